// Holds fetches that cannot be answered yet. A waiting fetch watches its partitions and counts the bytes that become readable, without
// polling. The number of waiting fetches is bounded; a fetch beyond the limit does not wait.

import type { Clock, Failure, IsolationLevel } from '@tidemark/core';

/** Events of a partition for its watchers. */
export interface PartitionWatcher {
  /** The high watermark advanced and `bytes` more bytes of batches are readable. */
  progressed(bytes: number): void;
  /** The last stable offset advanced, and about `bytes` more bytes are readable for readers of committed data. */
  stabilized?(bytes: number): void;
  /** Leadership, epoch, log start offset or existence changed. Earlier reads may be invalid. */
  disturbed(): void;
  /** This broker leads the partition but cannot commit for now: too few replicas are in sync, or the broker has lost the controller. */
  fellShort?(why: Failure): void;
}

export interface Watchable {
  watch(watcher: PartitionWatcher): void;
  unwatch(watcher: PartitionWatcher): void;
}

export type WakeReason = 'progressed' | 'disturbed' | 'timed-out' | 'cancelled' | 'full';

export interface Waiting {
  readonly woken: Promise<WakeReason>;
  /** Ends the wait with `cancelled`. No effect after the wait has ended. */
  cancel(): void;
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
   * Waits until `bytes` more bytes are readable across all partitions, one of them is disturbed, or `maxWaitMs` has passed. The watchers
   * are registered synchronously, so events after the call are not missed. With `read_committed`, only bytes below the last stable offset
   * count.
   */
  wait(
    partitions: readonly Watchable[],
    bytes: number,
    maxWaitMs: number,
    isolationLevel?: IsolationLevel,
  ): Waiting {
    if (this.#closed) return { woken: Promise.resolve('cancelled'), cancel: () => undefined };
    if (this.#waiting.size >= this.#maxWaiting) {
      return { woken: Promise.resolve('full'), cancel: () => undefined };
    }
    let missing = bytes;
    let settle: (reason: WakeReason) => void = () => undefined;
    const woken = new Promise<WakeReason>((resolve) => {
      settle = resolve;
    });
    let over = false;
    const end = (reason: WakeReason): void => {
      if (over) return;
      over = true;
      timer.cancel();
      this.#waiting.delete(cancel);
      for (const partition of partitions) partition.unwatch(watcher);
      settle(reason);
    };
    const cancel = (): void => end('cancelled');
    const readable = (more: number): void => {
      missing -= more;
      if (missing <= 0) end('progressed');
    };
    const ignored = (): void => undefined;
    const isCommitted = isolationLevel === 'read_committed';
    const watcher: PartitionWatcher = {
      progressed: isCommitted ? ignored : readable,
      stabilized: isCommitted ? readable : ignored,
      disturbed: () => end('disturbed'),
    };
    const timer = this.#clock.setTimer(maxWaitMs, () => end('timed-out'));
    this.#waiting.add(cancel);
    for (const partition of partitions) partition.watch(watcher);
    return { woken, cancel };
  }

  /** Wakes all waiting fetches, and every later one immediately, with `cancelled`. */
  close(): void {
    this.#closed = true;
    for (const cancel of [...this.#waiting]) cancel();
  }
}
