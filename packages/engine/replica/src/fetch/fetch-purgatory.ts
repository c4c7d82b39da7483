// Holds fetches that cannot be completed yet. A waiting fetch watches its partitions and counts the bytes
// that become readable, without polling. The number of waiting fetches is bounded; a fetch beyond the limit
// does not wait.

import type { Clock, Failure, IsolationLevel } from '@tidemark/core';

/** Events of a partition for its watchers. */
export interface PartitionWatcher {
  /** The high watermark advanced and `bytes` more bytes of batches are readable. */
  onHighWatermark(bytes: number): void;
  /**
   * The last stable offset advanced, and about `bytes` more bytes are readable for readers of committed data.
   */
  onLastStableOffset?(bytes: number): void;
  /** Leadership, epoch, log start offset or existence changed. Earlier reads may be invalid. */
  onInvalidated(): void;
  /**
   * This broker leads the partition but cannot commit for now: too few replicas are in sync, or the broker
   * has lost the controller.
   */
  onUnderMinIsr?(why: Failure): void;
}

export interface WatchablePartition {
  watch(watcher: PartitionWatcher): void;
  unwatch(watcher: PartitionWatcher): void;
}

type WakeReason = 'data-available' | 'invalidated' | 'timed-out' | 'cancelled' | 'full';

export interface DelayedFetch {
  readonly woken: Promise<WakeReason>;
  /** Ends the wait with `cancelled`. No effect after the wait has ended. */
  cancel(): void;
  /** Like `cancel`, with `invalidated`. */
  wake?(): void;
}

export class FetchPurgatory {
  readonly #clock: Clock;
  readonly #maxWaiting: number;
  readonly #waiting = new Set<() => void>();
  #closed = false;

  /** `maxWaiting` limits the number of waiting fetches. Further ones are woken immediately with `full`. */
  constructor(clock: Clock, maxWaiting: number) {
    this.#clock = clock;
    this.#maxWaiting = maxWaiting;
  }

  get waitingCount(): number {
    return this.#waiting.size;
  }

  /**
   * Waits until `bytes` more bytes are readable across all partitions, one of them is disturbed, or
   * `maxWaitMs` has passed. The watchers are registered synchronously, so events after the call are not
   * missed. With `read_committed`, only bytes below the last stable offset count.
   */
  wait(
    partitions: readonly WatchablePartition[],
    bytes: number,
    maxWaitMs: number,
    isolationLevel?: IsolationLevel,
  ): DelayedFetch {
    if (this.#closed) return { woken: Promise.resolve('cancelled'), cancel: () => undefined };
    if (this.#waiting.size >= this.#maxWaiting) {
      return { woken: Promise.resolve('full'), cancel: () => undefined };
    }
    let missing = bytes;
    let settle: (reason: WakeReason) => void = () => undefined;
    const woken = new Promise<WakeReason>((resolve) => {
      settle = resolve;
    });
    let isDone = false;
    const end = (reason: WakeReason): void => {
      if (isDone) return;
      isDone = true;
      timer.cancel();
      this.#waiting.delete(cancel);
      for (const partition of partitions) partition.unwatch(watcher);
      settle(reason);
    };
    const cancel = (): void => end('cancelled');
    const readable = (more: number): void => {
      missing -= more;
      if (missing <= 0) end('data-available');
    };
    const ignored = (): void => undefined;
    const isCommitted = isolationLevel === 'read_committed';
    const watcher: PartitionWatcher = {
      onHighWatermark: isCommitted ? ignored : readable,
      onLastStableOffset: isCommitted ? readable : ignored,
      onInvalidated: () => end('invalidated'),
    };
    const timer = this.#clock.setTimer(maxWaitMs, () => end('timed-out'));
    this.#waiting.add(cancel);
    for (const partition of partitions) partition.watch(watcher);
    return { woken, cancel, wake: () => end('invalidated') };
  }

  /** Wakes all waiting fetches, and every later one immediately, with `cancelled`. */
  close(): void {
    this.#closed = true;
    for (const cancel of [...this.#waiting]) cancel();
  }
}
