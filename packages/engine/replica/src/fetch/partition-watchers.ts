// Tells the readers that wait on one partition when more of it is readable, or when they must read again.

import type { Failure, Offset } from '@tidemark/core';
import type { PartitionWatcher } from './fetch-purgatory.ts';
import { StableBytesCounter } from './stable-bytes-counter.ts';

/** Totals since the partition was opened. They never decrease. */
export interface ReadProgress {
  /** Bytes of batches that became readable. */
  readonly readableBytes: number;
  /** The same for readers of committed data. It counts some bytes twice while transactions overlap. */
  readonly stableBytes: number;
  /** Number of `onInvalidated` events. */
  readonly invalidations: number;
}

interface ReadableEnds {
  readonly highWatermark: Offset;
  readonly lastStableOffset: Offset;
}

export class PartitionWatchers implements ReadProgress {
  readonly #ends: ReadableEnds;
  readonly #watchers = new Set<PartitionWatcher>();
  readonly #stable = new StableBytesCounter();
  readableBytes = 0;
  invalidations = 0;

  constructor(ends: ReadableEnds) {
    this.#ends = ends;
  }

  get stableBytes(): number {
    return this.#stable.total;
  }

  add(watcher: PartitionWatcher): void {
    this.#watchers.add(watcher);
  }

  delete(watcher: PartitionWatcher): void {
    this.#watchers.delete(watcher);
  }

  /**
   * Tells the watchers that `bytes` more bytes are readable. If `isCounted` is false, `bytes` may be too low,
   * so all watchers are woken regardless of how much they wait for.
   */
  becameReadable(bytes: number, isCounted: boolean): void {
    this.readableBytes += bytes;
    const stable = this.#stable.advance(this.#ends.lastStableOffset, this.#ends.highWatermark, bytes);
    if (!isCounted) this.invalidate();
    else {
      for (const watcher of [...this.#watchers]) {
        watcher.onHighWatermark(bytes);
        if (stable !== undefined) watcher.onLastStableOffset?.(stable);
      }
    }
  }

  invalidate(): void {
    this.invalidations += 1;
    for (const watcher of [...this.#watchers]) watcher.onInvalidated();
  }

  underMinIsr(why: Failure): void {
    for (const watcher of [...this.#watchers]) watcher.onUnderMinIsr?.(why);
  }
}
