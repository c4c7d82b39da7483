// Registers one incarnation of a broker with the controller (KIP-631). Contract: retries until this node's
// metadata image shows the registration, and gives up only on a permanent rejection. A lost response is
// harmless because the controller recognizes the incarnation id.

import { jitterFrom, retryUntilDone, Sleeper } from '@tidemark/async';
import type {
  ControllerCommand,
  Endpoint,
  MetadataImage,
  RegisterBrokerCommand,
  ResponseTo,
} from '@tidemark/controller';
import {
  type BrokerEpoch,
  type BrokerId,
  type Clock,
  errorTable,
  failure,
  type Failure,
  isFailure,
  type Prng,
  TidemarkError,
  topicIdFromBytes,
} from '@tidemark/core';

/** The part of its node's metadata replica that a broker uses. */
export interface BrokerMetadata {
  readonly image: MetadataImage;
  /** Term of the quorum, as far as this node knows. */
  readonly term: number;
  onImage(listener: (image: MetadataImage, previous: MetadataImage) => void): () => void;
  submit<C extends ControllerCommand>(command: C, timeoutMs: number): Promise<ResponseTo<C> | Failure>;
}

/** The data that a broker registers with. */
interface BrokerIdentity {
  readonly clusterId: string;
  readonly brokerId: BrokerId;
  readonly endpoints: readonly Endpoint[];
  /** Empty if not configured. */
  readonly rack: string;
  /** `host.id`, if it is set. */
  readonly hostId?: string | undefined;
  /** See `BrokerImage`. */
  readonly stateCapacityBytes?: number | undefined;
  /** UUID of the broker's log directory. */
  readonly directoryId: string;
  /** The broker epoch of the previous run, from the clean shutdown marker; -1 if there is no marker. */
  readonly previousBrokerEpoch: BrokerEpoch | -1;
  /** `flush.policy` of the broker's configuration file. */
  readonly flushPolicy: 'ack' | 'os';
  /** True if the journal of the previous run is missing or damaged, and otherwise undefined. */
  readonly hasLostJournal?: true | undefined;
}

export interface RegistrationOptions {
  readonly metadata: BrokerMetadata;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly identity: BrokerIdentity;
  /** `broker.session.timeout.ms`. */
  readonly sessionTimeoutMs: number;
  /** Timeout of one request in ms: `controller.quorum.request.timeout.ms`. */
  readonly requestTimeoutMs: number;
  /** Delay before the first retry in ms: `controller.quorum.retry.backoff.ms`. Doubles up to 1 s. */
  readonly retryBackoffMs: number;
  readonly onRetry: (cause: Failure) => void;
}

export interface Registration {
  readonly epoch: BrokerEpoch;
  /** Send time of the request that the controller responded to. The broker's session started no earlier. */
  readonly contactMs: number;
}

export const MAX_RETRY_BACKOFF_MS = 1000;
/**
 * An earlier incarnation that crashed counts as alive until its session expires, and every new active
 * controller restarts the sessions. If a broker is still registered this many session timeouts after the last
 * controller change, it is another live process with the same id.
 */
const SESSIONS_TO_WAIT = 2;

export class BrokerRegistration {
  readonly #options: RegistrationOptions;
  readonly #command: RegisterBrokerCommand;
  readonly #stopWatching: () => void;
  #settle: (outcome: BrokerEpoch | Failure) => void = () => undefined;
  /** Resolves with the epoch once the image shows it, or with the permanent error. */
  readonly #shown: Promise<BrokerEpoch | Failure>;
  #grantedEpoch: BrokerEpoch | undefined;
  #duplicateSince: { readonly atMs: number; readonly term: number } | undefined;
  /**
   * Waits between retries. It is closed, which ends the retries, once the registration has succeeded or
   * failed permanently.
   */
  readonly #sleeper: Sleeper;

  constructor(options: RegistrationOptions) {
    this.#options = options;
    const incarnationId = topicIdFromBytes(options.prng.bytes(16));
    this.#command = { type: 'registerBroker', incarnationId, ...options.identity };
    this.#sleeper = new Sleeper(options.clock);
    this.#shown = new Promise((resolve) => {
      this.#settle = (outcome) => {
        resolve(outcome);
        this.#stopWatching();
        this.#sleeper.close();
      };
    });
    this.#stopWatching = options.metadata.onImage((image) => this.#check(image));
  }

  /**
   * Call once. Rejects with TidemarkError when the registration is rejected permanently, superseded or
   * closed.
   */
  async run(): Promise<Registration> {
    const { metadata, clock, prng, requestTimeoutMs, retryBackoffMs } = this.#options;
    const policy = { firstMs: retryBackoffMs, maxMs: MAX_RETRY_BACKOFF_MS, random: jitterFrom(prng) };
    const firstMs = clock.monotonicMs();
    let contactMs = firstMs;
    this.#check(metadata.image);
    await retryUntilDone(this.#sleeper, policy, async () => {
      contactMs = clock.monotonicMs();
      const shown = this.#shown.then(() => undefined);
      const response = await Promise.race([metadata.submit(this.#command, requestTimeoutMs), shown]);
      if (response === undefined) return true;
      if (!isFailure(response)) {
        this.#grantedEpoch = response.brokerEpoch;
        this.#check(metadata.image);
      } else if (this.#isFinal(response)) this.#settle(response);
      else {
        this.#options.onRetry(response);
        return false;
      }
      return true;
    });
    const outcome = await this.#shown;
    if (isFailure(outcome)) throw TidemarkError.from(outcome);
    return { epoch: outcome, contactMs: this.#grantedEpoch === undefined ? firstMs : contactMs };
  }

  /** Stops an unfinished registration: `run` rejects. */
  close(): void {
    this.#settle(failure('NETWORK_EXCEPTION', 'This node is shutting down.'));
  }

  #check(image: MetadataImage): void {
    const { brokerId } = this.#options.identity;
    const shown = image.broker(brokerId);
    if (shown?.incarnationId === this.#command.incarnationId) this.#settle(shown.epoch);
    else if (shown !== undefined && this.#grantedEpoch !== undefined && shown.epoch > this.#grantedEpoch) {
      this.#settle(failure('STALE_BROKER_EPOCH', `Another process registered as broker ${brokerId}.`));
    }
  }

  /** Whether retrying is pointless. */
  #isFinal(cause: Failure): boolean {
    const { metadata, clock, sessionTimeoutMs } = this.#options;
    if (cause.error === 'DUPLICATE_BROKER_REGISTRATION') {
      const { term } = metadata;
      if (this.#duplicateSince?.term !== term) this.#duplicateSince = { atMs: clock.monotonicMs(), term };
      return clock.monotonicMs() - this.#duplicateSince.atMs >= SESSIONS_TO_WAIT * sessionTimeoutMs;
    }
    this.#duplicateSince = undefined;
    // Retry if this node's image has no cluster ID yet, because the cluster is still being formed and will
    // get one.
    if (cause.error === 'INCONSISTENT_CLUSTER_ID') return metadata.image.clusterId !== '';
    return !errorTable[cause.error].retriable;
  }
}
