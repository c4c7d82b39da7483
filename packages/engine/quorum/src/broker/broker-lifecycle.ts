// A broker's lifecycle with the controller (KIP-631): registration, heartbeats, unfencing and controlled
// shutdown. Contract: at most one heartbeat is in flight. The last contact is the time at which an
// acknowledged heartbeat was sent, so this node considers itself isolated no later than the controller
// considers it dead.

import { jitterFrom, RetryTimer, type ListeningClock } from '@tidemark/async';
import type { DiskSpace, HeartbeatResponse, MetadataImage } from '@tidemark/controller';
import {
  type BrokerEpoch,
  failure,
  type Failure,
  invariant,
  isFailure,
  type Offset,
  TidemarkError,
  type Timer,
} from '@tidemark/core';
import type { Reachability } from '../peer/reachability.ts';
import {
  BrokerRegistration,
  MAX_RETRY_BACKOFF_MS,
  type Registration,
  type RegistrationOptions,
} from './broker-registration.ts';

export interface BrokerLifecycleOptions extends Omit<RegistrationOptions, 'onRetry'> {
  readonly listening: ListeningClock;
  /** `broker.heartbeat.interval.ms`; must be below the session timeout. */
  readonly heartbeatIntervalMs: number;
  /**
   * Whether the broker wants to be fenced for a local reason, such as a hanging disk. If the callback is
   * omitted, the answer is false.
   */
  readonly wantsFence?: (() => boolean) | undefined;
  /** See `SessionsView.diskSpace`. */
  readonly diskSpace?: (() => DiskSpace | undefined) | undefined;
  /** See `SessionsView.partitionStateBytes`. */
  readonly partitionStateBytes?: (() => number) | undefined;
  /**
   * Returns the monotonic time, in ms, until which this broker had given up its partitions because its disk
   * hung. If the callback is omitted, the broker never does that.
   */
  readonly withdrawnUntilMs?: (() => number) | undefined;
  /**
   * Detects when this node is cut off from all other nodes. If omitted, only the controller's responses show
   * whether the broker is connected.
   */
  readonly reachability?: Pick<Reachability, 'absentUntilMs' | 'isCutOff' | 'onReturn'> | undefined;
  /**
   * Called when a request failed and will be retried: on the first failure, when the error changes, and every
   * 10 s.
   */
  readonly onRetry: (cause: Failure, doing: 'register' | 'heartbeat') => void;
  /** Another incarnation has registered, or the broker was removed. This process must end. Called once. */
  readonly onFenced: (cause: Failure) => void;
  /** Called with an unexpected error, which is a bug. The process must end. */
  readonly onFatal: (cause: unknown) => void;
}

const RETRY_LOG_INTERVAL_MS = 10_000;
/**
 * Minimum delay between two heartbeats when the broker has a change to report that the controller is waiting
 * for, in ms.
 */
const PROMPT_HEARTBEAT_MS = 50;
/**
 * A controlled shutdown gives up once the controller has not responded for `sessionTimeoutMs` divided by this
 * number.
 */
const SILENT_PART_OF_SESSION = 3;
/** Heartbeat interval while the broker waits to be unfenced or to shut down, in ms. */
const IMPATIENT_HEARTBEAT_MS = 200;

interface Waiter {
  readonly resolve: () => void;
  readonly reject: (cause: TidemarkError) => void;
}

export class BrokerLifecycle {
  readonly #options: BrokerLifecycleOptions;
  readonly #registering: BrokerRegistration;
  readonly #retry: RetryTimer;
  readonly #waiters: Waiter[] = [];
  #stopWatching: (() => void) | undefined;
  #stopListening: (() => void) | undefined;
  #registration: Registration | undefined;
  /** Send time of the last acknowledged heartbeat, or of the registration before the first one. */
  #lastContactMs = -Infinity;
  /** When a response last showed that the local image is usable, on the listening clock. */
  #informedMs = -Infinity;
  #lastSentMs = -Infinity;
  #timer: Timer | undefined;
  #inFlight = false;
  /**
   * Whether the broker's state has changed since the heartbeat in flight was sent, so that the next one
   * should follow promptly.
   */
  #hasUpdates = false;
  #isReady = false;
  #shutdown: { readonly done: Promise<boolean>; readonly settle: (controlled: boolean) => void } | undefined;
  #shutdownMs = -Infinity;
  #reported: { readonly error: string; readonly atMs: number } | undefined;
  #isStarted = false;
  #isFenced = false;
  /** `fenced` of the last heartbeat response, which can be newer than the local image. */
  #isReportedFenced = false;
  #isClosed = false;

  constructor(options: BrokerLifecycleOptions) {
    this.#options = options;
    const maxMs = Math.min(MAX_RETRY_BACKOFF_MS, options.heartbeatIntervalMs);
    const policy = { firstMs: options.retryBackoffMs, maxMs, random: jitterFrom(options.prng) };
    this.#retry = new RetryTimer(options.clock, policy, () => void this.#beat().catch(options.onFatal));
    const onRetry = (cause: Failure): void => this.#reportRetry(cause, 'register');
    this.#registering = new BrokerRegistration({ ...options, onRetry });
  }

  /**
   * Registers this incarnation and retries until it succeeds. Resolves with the broker epoch once this node's
   * image contains it. Call once. Rejects with TidemarkError when the cluster rejects the registration
   * permanently, i.e. with any error that is not retriable. DUPLICATE_BROKER_REGISTRATION is permanent only
   * after the session of an earlier incarnation must have expired.
   */
  async register(): Promise<BrokerEpoch> {
    this.#registration = await this.#registering.run();
    this.#lastContactMs = this.#registration.contactMs;
    this.#informedMs = this.#options.listening.monotonicMs();
    return this.#registration.epoch;
  }

  /** Starts the heartbeats. The broker stays fenced until `ready`. Call once, after `register`. */
  start(): void {
    invariant(this.#registration !== undefined && !this.#isStarted, 'started once, after it registered');
    if (this.#isClosed) return;
    this.#isStarted = true;
    this.#stopWatching = this.#options.metadata.onImage((image) => this.#check(image));
    // When connectivity returns, send a heartbeat immediately, because the broker counts as isolated until
    // the controller has responded.
    this.#stopListening = this.#options.reachability?.onReturn(() => this.#prompt(0));
    this.#schedule(0);
    this.#check(this.#options.metadata.image);
  }

  /** Called when the broker's partitions are open and it can be unfenced. */
  ready(): void {
    this.#isReady = true;
    this.#prompt(0);
  }

  /** Called when the result of `wantsFence` may have changed, or the disk has become full or free. */
  onDiskChanged(): void {
    this.#prompt(0);
  }

  /**
   * Resolves once this node's image shows the broker unfenced. Rejects with TidemarkError when the lifecycle
   * has ended.
   */
  unfenced(): Promise<void> {
    if (this.#isClosed) return Promise.reject(closedError());
    if (this.#isUnfenced(this.#options.metadata.image)) return Promise.resolve();
    return new Promise((resolve, reject) => this.#waiters.push({ resolve, reject }));
  }

  /**
   * Send time of the last acknowledged heartbeat, by the monotonic clock in ms. -Infinity before the
   * registration.
   */
  get lastContactMs(): number {
    return this.#lastContactMs;
  }

  /**
   * Whether other brokers may lead this broker's partitions, so that it must not acknowledge writes. True if
   * one of these holds:
   * - The broker is fenced permanently.
   * - The controller fenced it, or it wants to be fenced, and the local image does not show it yet. With a
   *   full disk, a node may neither store that metadata nor find the controller.
   * - The controller has not responded for a whole session timeout.
   * - The broker was paused or cut off from all other nodes, or had withdrawn, and the controller has not
   *   responded since.
   */
  get isIsolated(): boolean {
    const { clock, sessionTimeoutMs, metadata, reachability } = this.#options;
    if (this.#hasGivenUp || (this.#isReportedFenced && this.#isUnfenced(metadata.image))) return true;
    if (clock.monotonicMs() - this.#lastContactMs >= sessionTimeoutMs) return true;
    return reachability !== undefined && this.#lastContactMs < reachability.absentUntilMs;
  }

  /**
   * Whether the broker is isolated and cannot expect to learn the new leaders soon, so that its clients
   * should use another broker. A broker that was only paused or busy is not cut off, even if it was fenced.
   */
  get isCutOff(): boolean {
    const { listening, sessionTimeoutMs, reachability } = this.#options;
    if (!this.isIsolated) return false;
    if (this.#hasGivenUp || reachability?.isCutOff === true) return true;
    return listening.monotonicMs() - this.#informedMs >= sessionTimeoutMs;
  }

  /** Whether the broker is isolated for a reason that it knows without waiting for other nodes. */
  get #hasGivenUp(): boolean {
    const { metadata, withdrawnUntilMs, wantsFence } = this.#options;
    if (withdrawnUntilMs !== undefined && this.#lastContactMs < withdrawnUntilMs()) return true;
    return this.#isFenced || (wantsFence?.() === true && this.#isUnfenced(metadata.image));
  }

  /**
   * Requests a controlled shutdown. Resolves with true when the controller has moved all leaderships and the
   * process may end. Resolves with false after `timeoutMs` or when no controller responds. Stops the
   * heartbeats. Later calls return the same promise.
   */
  shutDown(timeoutMs: number): Promise<boolean> {
    if (this.#shutdown !== undefined) return this.#shutdown.done;
    if (this.#isClosed || !this.#isStarted) return Promise.resolve(false);
    let resolveDone: (controlled: boolean) => void = () => undefined;
    const done = new Promise<boolean>((resolve) => (resolveDone = resolve));
    const deadline = this.#options.clock.setTimer(timeoutMs, () => settle(false));
    const settle = (controlled: boolean): void => {
      deadline.cancel();
      resolveDone(controlled);
      this.#end(closedError());
    };
    this.#shutdown = { done, settle };
    this.#shutdownMs = this.#options.clock.monotonicMs();
    this.#prompt(0);
    return done;
  }

  /**
   * Stops the heartbeats and rejects pending calls. Idempotent. The session then expires on the controller.
   */
  close(): void {
    this.#registering.close();
    this.#end(closedError());
  }

  #end(cause: TidemarkError): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#retry.close();
    this.#stopWatching?.();
    this.#stopListening?.();
    for (const { reject } of this.#waiters.splice(0)) reject(cause);
    this.#shutdown?.settle(false);
  }

  #fence(cause: Failure): void {
    if (this.#isClosed) return;
    this.#isFenced = true;
    this.#end(TidemarkError.from(cause));
    this.#options.onFenced(cause);
  }

  #check(image: MetadataImage): void {
    if (this.#isClosed) return;
    const { brokerId } = this.#options.identity;
    const shown = image.broker(brokerId);
    if (shown?.epoch !== this.#registration?.epoch) {
      const what = shown === undefined ? 'was removed from the cluster' : 'was registered by another process';
      this.#fence(failure('STALE_BROKER_EPOCH', `Broker ${brokerId} ${what}.`));
      return;
    }
    if (this.#isUnfenced(image)) for (const { resolve } of this.#waiters.splice(0)) resolve();
    // Report the new applied offset promptly if the controller is waiting for it: before it unfences this
    // broker, and before it lets another broker shut down.
    const isAwaited = this.#isReady && shown?.fenced === true;
    if (isAwaited || image.brokers().some((broker) => broker.inControlledShutdown && !broker.fenced)) {
      this.#prompt(PROMPT_HEARTBEAT_MS);
    }
  }

  #isUnfenced(image: MetadataImage): boolean {
    const shown = image.broker(this.#options.identity.brokerId);
    return shown !== undefined && shown.epoch === this.#registration?.epoch && !shown.fenced;
  }

  /**
   * Sends the next heartbeat `afterLastMs` after the previous one was sent, but never before the one in
   * flight has its response.
   */
  #prompt(afterLastMs: number): void {
    if (this.#isClosed || !this.#isStarted) return;
    if (this.#inFlight) this.#hasUpdates = true;
    else if (this.#retry.failures === 0 || afterLastMs === 0)
      this.#schedule(this.#lastSentMs + afterLastMs - this.#options.clock.monotonicMs());
  }

  #schedule(delayMs: number): void {
    this.#retry.cancel();
    this.#timer?.cancel();
    this.#timer = this.#options.clock.setTimer(Math.max(0, delayMs), () => {
      this.#beat().catch(this.#options.onFatal);
    });
  }

  async #beat(): Promise<void> {
    const { metadata, clock, requestTimeoutMs } = this.#options;
    const sentMs = clock.monotonicMs();
    this.#lastSentMs = sentMs;
    this.#inFlight = true;
    this.#hasUpdates = false;
    const response = await metadata.submit(
      {
        type: 'heartbeat',
        brokerId: this.#options.identity.brokerId,
        brokerEpoch: this.#registration!.epoch,
        wantFence: !this.#isReady || this.#options.wantsFence?.() === true,
        wantShutDown: this.#shutdown !== undefined,
        diskSpace: this.#options.diskSpace?.(),
        appliedOffset: (metadata.image.offset + 1) as Offset,
        partitionStateBytes: this.#options.partitionStateBytes?.(),
      },
      requestTimeoutMs,
    );
    this.#inFlight = false;
    if (this.#isClosed) return;
    if (isFailure(response)) this.#beatFailed(response);
    else this.#onHeartbeatResponse(response, sentMs);
  }

  #beatFailed(cause: Failure): void {
    if (cause.error === 'STALE_BROKER_EPOCH' || cause.error === 'BROKER_ID_NOT_REGISTERED') {
      this.#fence(cause);
      return;
    }
    const { clock, sessionTimeoutMs } = this.#options;
    const silentMs = clock.monotonicMs() - Math.max(this.#lastContactMs, this.#shutdownMs);
    if (this.#shutdown !== undefined && silentMs >= sessionTimeoutMs / SILENT_PART_OF_SESSION) {
      // Give up the controlled shutdown, because no controller responds. The controllers may be shutting
      // down, too. The next active controller will move this broker's leaderships.
      this.#shutdown.settle(false);
      return;
    }
    this.#reportRetry(cause, 'heartbeat');
    this.#retry.backOff();
  }

  #onHeartbeatResponse(response: HeartbeatResponse, sentMs: number): void {
    const { clock, listening, metadata, heartbeatIntervalMs } = this.#options;
    this.#lastContactMs = sentMs;
    this.#isReportedFenced = response.fenced;
    if (!response.fenced || !this.#isUnfenced(metadata.image)) this.#informedMs = listening.monotonicMs();
    this.#retry.reset();
    this.#reported = undefined;
    if (this.#shutdown !== undefined && response.shouldShutDown) {
      this.#shutdown.settle(true);
      return;
    }
    const isWaiting = response.fenced && this.#isReady && this.#options.wantsFence?.() !== true;
    const paceMs = this.#shutdown === undefined && !isWaiting ? heartbeatIntervalMs : IMPATIENT_HEARTBEAT_MS;
    const afterMs = this.#hasUpdates ? PROMPT_HEARTBEAT_MS : Math.min(paceMs, heartbeatIntervalMs);
    this.#schedule(sentMs + afterMs - clock.monotonicMs());
  }

  #reportRetry(cause: Failure, doing: 'register' | 'heartbeat'): void {
    const nowMs = this.#options.clock.monotonicMs();
    const reported = this.#reported;
    if (reported?.error === cause.error && nowMs - reported.atMs < RETRY_LOG_INTERVAL_MS) return;
    this.#reported = { error: cause.error, atMs: nowMs };
    this.#options.onRetry(cause, doing);
  }
}

const closedError = (): TidemarkError =>
  new TidemarkError('NETWORK_EXCEPTION', 'This node is shutting down.');
