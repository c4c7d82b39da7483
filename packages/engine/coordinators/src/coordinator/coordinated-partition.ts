// Coordinates one partition of an internal topic during one leadership of this broker: loads the partition
// into its shard, serves requests, and resigns. This class decides whether to accept a request;
// `coordinator-event-loop.ts` executes it.
//
// Contract: created when the leadership begins; `end` is the last call. Requests are served only after all
// loaded records are committed, and only while the controllers are reachable. Every request gets a response.

import { Sleeper } from '@tidemark/async';
import {
  confirmedTime,
  partitionName,
  failure,
  NO_OUTPUT,
  type Failure,
  type Shard,
  type ShardOutput,
  type ShardTime,
  type ShardTypes,
  STATE_REMEDY,
  type StateGrowth,
} from '@tidemark/core';
import type { PartitionWatcher } from '@tidemark/replica';
import { CoordinatorEventLoop, type ShardInputResult } from './coordinator-event-loop.ts';
import type { CoordinatedPartitionOptions } from './coordinator-options.ts';
import { loadPartition } from './partition-loader.ts';
import { immediateResponse, PendingRequests, type PendingResponse } from './pending-requests.ts';

/** `unloaded`: the state does not fit into the memory of this broker. */
export type CoordinatorState = 'loading' | 'unloaded' | 'active' | 'failed' | 'over';

/** A request without its `requestId`. */
export type WithoutRequestId<R> = R extends unknown ? Omit<R, 'requestId'> : never;

const ISOLATED = failure(
  'COORDINATOR_NOT_AVAILABLE',
  'the coordinator has lost its connection to the controllers',
);
const ABANDONED = failure('REQUEST_TIMED_OUT', 'the client has disconnected');

export class CoordinatedPartition<T extends ShardTypes> implements PartitionWatcher {
  protected readonly options: CoordinatedPartitionOptions;
  protected readonly sleeper: Sleeper;
  readonly #shard: Shard<T>;
  readonly #parked: PendingRequests;
  readonly #eventLoop: CoordinatorEventLoop<T>;
  #committedTo = -1;
  #isLoaded = false;
  #state: CoordinatorState = 'loading';
  /** Why an expired deadline may add state. */
  protected readonly tickGrowth: StateGrowth = 'required';
  /** Requests were rejected since the last tick because the controllers were unreachable. */
  #wasIsolated = false;
  #failure: Failure | undefined;

  constructor(options: CoordinatedPartitionOptions, shard: Shard<T>) {
    this.options = options;
    this.sleeper = new Sleeper(options.clock);
    this.#shard = shard;
    this.#parked = new PendingRequests();
    this.#eventLoop = new CoordinatorEventLoop({
      ...options,
      shard,
      parked: this.#parked,
      isActive: () => this.#state === 'active',
      tick: (time) => this.#tick(time),
      tickGrowth: () => this.tickGrowth,
      onForeignWrite: (why) => this.#fail(why),
      onReverted: (endOffset) => this.onReverted?.(endOffset),
    });
  }

  get state(): CoordinatorState {
    return this.#state;
  }

  get waitingRequests(): number {
    return this.#parked.count;
  }

  get uncommittedBytes(): number {
    return this.#eventLoop.uncommittedBytes;
  }

  begin(isRetry = false): void {
    this.#state = 'loading';
    this.options.partition.watch(this);
    this.#load(isRetry).catch(this.options.onFatal);
  }

  /**
   * Called instead of `begin` after an earlier attempt has run out of memory. `neededBytes` is 0 unless the
   * final state is known to be too large. Loading begins again when there is room.
   */
  postpone(neededBytes: number): void {
    if (neededBytes > 0) {
      this.#state = 'unloaded';
      this.#failure = failure(
        'COORDINATOR_NOT_AVAILABLE',
        `${this.name} is not loaded, because it needs at least ${neededBytes} bytes and the broker has no room for them: ${STATE_REMEDY}`,
      );
      this.options.onError(this.#failure, `loading ${this.name}`);
    }
    this.options.held.postpone(neededBytes, () => this.begin(true));
  }

  /** Called when this broker stops leading the partition or shuts down. */
  end(): void {
    if (this.#state === 'over') return;
    this.#state = 'over';
    this.options.partition.unwatch(this);
    this.sleeper.close();
    this.#eventLoop.resign();
  }

  /**
   * Passes a request to the shard, unless the partition is unavailable or overloaded.
   */
  send(request: WithoutRequestId<T['request']>): PendingResponse<T['reply']['response']> {
    const error = this.rejection() ?? this.overload();
    return error === undefined ? this.submit(request) : immediateResponse(error);
  }

  /** Why the partition currently cannot serve requests. Reads must check it, too. */
  rejection(): Failure | undefined {
    switch (this.#state) {
      case 'over':
        return failure('NOT_COORDINATOR');
      case 'unloaded':
      case 'failed':
        return this.#failure;
      case 'loading':
        return failure(
          'COORDINATOR_LOAD_IN_PROGRESS',
          this.#isLoaded
            ? `${this.name} has records that are not yet committed, because too few in-sync replicas are available`
            : `this broker is still loading ${this.name}`,
        );
      case 'active':
        // Another broker may be the coordinator by now, so the state here may be outdated.
        return this.options.leading.isIsolated ? ISOLATED : undefined;
    }
  }

  onHighWatermark(): void {
    this.#watermarkMoved();
  }

  onInvalidated(): void {
    this.#watermarkMoved();
    if (!this.options.leading.isIsolated) return;
    this.#wasIsolated = true;
    // Fail the requests that wait in the shard. They cannot complete while this broker is cut off from the
    // controllers, so their clients must look up the coordinator again.
    if (this.#state !== 'active') return;
    this.#eventLoop.input((time) => this.#shard.respondToPending?.(ISOLATED, time) ?? NO_OUTPUT);
  }

  onUnderMinIsr(why: Failure): void {
    this.#eventLoop.onUnderMinIsr(why);
  }

  protected get name(): string {
    const { topic, index } = this.options.partition;
    return partitionName(topic, index);
  }

  /** End offset of all replayed records. */
  protected get endOffset(): number {
    return this.#eventLoop.endOffset;
  }

  /** Why a request may add state. Default: `required`. */
  protected growthOf?(request: WithoutRequestId<T['request']>): StateGrowth;
  /** Called once, when the partition begins to serve requests. */
  protected onActive?(): void;
  /** Called when records have been committed. The shard may only learn of them after this call. */
  protected onCommitted?(): void;
  /** Called when records from `endOffset` on were reverted. */
  protected onReverted?(endOffset: number): void;

  /**
   * Returns COORDINATOR_LOAD_IN_PROGRESS if there is no capacity for another request. The error names the
   * exceeded limit. A rejected request has no effect and can be retried.
   */
  protected overload(): Failure | undefined {
    const { maxWaitingRequests, maxUncommittedBytes } = this.options.limits;
    const { waitingRequests, uncommittedBytes } = this;
    if (waitingRequests >= maxWaitingRequests) {
      return tooMuch(`${waitingRequests} requests are waiting for the coordinator`);
    }
    if (uncommittedBytes < maxUncommittedBytes) return undefined;
    return tooMuch(`${uncommittedBytes} bytes are waiting to be committed in ${this.name}`);
  }

  /** Returns the error if the state of this partition must not grow by `addedBytes`. */
  protected checkRoom(addedBytes: number, growth: StateGrowth): Failure | undefined {
    return this.#eventLoop.checkRoom(addedBytes, growth);
  }

  /** Passes a request to the shard. Only the limit for stored state is checked. */
  protected submit(request: WithoutRequestId<T['request']>): PendingResponse<T['reply']['response']> {
    const { requestId, response } = this.#parked.park();
    const growth = this.growthOf?.(request);
    this.#eventLoop.input((time) => this.#shard.handle({ ...request, requestId }, time), undefined, growth);
    return { response, cancel: () => this.#parked.settle(requestId, ABANDONED) };
  }

  /** The time by which the shard may remove state for its age. */
  protected confirmed({ nowMs, timestampMs }: ShardTime): ShardTime {
    return { nowMs, timestampMs: confirmedTime(this.options.clock, timestampMs) };
  }

  /**
   * Calls `next` until it returns no records, in writes that each fit into one batch. Other requests can run
   * in between. Resolves with false when a write failed. At most `maxUncommittedBytes` plus one batch are
   * uncommitted.
   */
  protected async writeAll(
    next: (time: ShardTime, maxRecords: number) => ShardOutput<T>,
    maxRecordsPerWrite: number,
  ): Promise<boolean> {
    const { background, clock, limits, onError } = this.options;
    let maxRecords = maxRecordsPerWrite;
    for (;;) {
      while (background.pause !== undefined) await background.pause;
      if (this.rejection() !== undefined) return false;
      if (this.uncommittedBytes >= limits.maxUncommittedBytes) {
        await this.sleeper.sleep(limits.retryMs);
        continue;
      }
      const startedMs = clock.monotonicMs();
      let outcome = 'failed' as ShardInputResult;
      this.#eventLoop.input(
        (time) => next(time, maxRecords),
        (came) => {
          outcome = came;
        },
      );
      background.spend(startedMs);
      if (outcome === 'tooLarge' && maxRecords > 1) maxRecords = Math.floor(maxRecords / 2);
      else if (outcome === 'tooLarge') {
        const cause = failure('MESSAGE_TOO_LARGE', 'a single record is too large for a batch');
        onError(cause, `writing to ${this.name}`);
        return false;
      } else if (outcome !== 'written') return outcome === 'nothing';
      await this.sleeper.sleep(0);
    }
  }

  /**
   * A log that is not compacted yet can pass through states that are much larger than its final one. So a
   * first attempt that runs out of memory proves nothing. The retry loads only the final state.
   */
  async #load(isRetry: boolean): Promise<void> {
    const { held, memory, onNoRoom } = this.options;
    const shard = this.#shard;
    const outcome = await loadPartition(this.options, shard, this.sleeper, {
      skipsReplaced: isRetry || shard.skipsReplaced === true,
      onChunk: (endOffset, keyBytes) => {
        // The shard then keeps only one version of the state, however far the high watermark is behind.
        this.#eventLoop.committed(endOffset);
        // Only one retry runs at a time, so the bound of the loader is enough for its keys.
        const sizeBytes = shard.sizeBytes + (isRetry ? 0 : keyBytes);
        held.resize(sizeBytes);
        return sizeBytes === 0 || memory.freeBytes >= 0;
      },
    });
    if (this.#state === 'over') return;
    if (outcome === 'noRoom') {
      onNoRoom(isRetry ? shard.sizeBytes : 0);
      return;
    }
    held.resize(shard.sizeBytes);
    held.loaded();
    if (outcome !== undefined) {
      this.#fail(outcome);
      return;
    }
    this.#isLoaded = true;
    this.#activate();
  }

  /** Starts serving once all replayed records are committed. */
  #activate(): void {
    const { partition, leading } = this.options;
    const { highWatermark } = partition;
    if (!this.#isLoaded || this.#state !== 'loading' || highWatermark < leading.epochStartOffset) return;
    this.#state = 'active';
    this.#committedTo = highWatermark;
    this.#eventLoop.committed(highWatermark);
    this.#eventLoop.input((time) => this.#shard.activate(time));
    this.onActive?.();
  }

  /**
   * Timeouts do not expire while the broker is isolated, and restart afterwards, because the clients may have
   * been alive.
   */
  #tick(time: ShardTime): ShardOutput<T> {
    const { leading, limits } = this.options;
    if (leading.isIsolated) {
      this.#wasIsolated = true;
      return { ...NO_OUTPUT, nextDeadlineMs: time.nowMs + limits.retryMs };
    }
    const isBack = this.#wasIsolated;
    this.#wasIsolated = false;
    return (isBack ? this.#shard.renewDeadlines?.(time) : undefined) ?? this.#shard.tick(time);
  }

  #watermarkMoved(): void {
    const { highWatermark } = this.options.partition;
    const isServed = this.#state === 'loading' || this.#state === 'active';
    if (isServed && highWatermark > this.#committedTo) {
      this.#committedTo = highWatermark;
      this.#eventLoop.committed(highWatermark);
      if (this.#state === 'active') this.onCommitted?.();
    }
    this.#activate();
  }

  #fail(failed: Failure): void {
    this.#state = 'failed';
    this.#failure = failure(
      'COORDINATOR_NOT_AVAILABLE',
      `${this.name} is not served until another broker becomes its leader or this broker restarts: ${failed.message}`,
    );
    this.options.onError(failed, `the coordinator of ${this.name} has stopped`);
  }
}

function tooMuch(what: string): Failure {
  return failure('COORDINATOR_LOAD_IN_PROGRESS', `${what}: try again later`);
}
