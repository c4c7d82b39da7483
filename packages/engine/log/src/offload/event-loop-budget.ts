// Limits the work on batches in one turn of the event loop. Work is measured in elapsed time, and also in
// bytes, because the simulator's clock does not advance during synchronous work.
//
// Contract: callers start a piece of work only while `pause` is undefined, so a turn exceeds the budget by at
// most one piece.

import type { Clock } from '@tidemark/core';
import { BATCH_HEADER_BYTES, batchCompression, decompressBorrowed, type Codecs } from '@tidemark/record';

const TURN_MS = 4;
const CHUNKS_PER_TURN = 4;
/** Approximate time to decompress a byte, relative to LZ4. */
const COST = { lz4: 1, snappy: 1, zstd: 2, gzip: 4 } as const;
/**
 * The assumed compression ratio of each codec. `inflate` does not try to decompress a batch that would exceed
 * its size limit at this ratio.
 */
const LIKELY_RATIO = { lz4: 1, snappy: 1, zstd: 4, gzip: 4 } as const;
/** `forEach` counts an item as this many bytes, and reads the clock once for each group of items. */
const ITEM_BYTES = 64;
const ITEMS_PER_GROUP = 256;

export class EventLoopBudget {
  readonly #clock: Clock;
  readonly #chunkBytes: number;
  #bytes = 0;
  #workedMs = 0;
  #pause: Promise<void> | undefined;

  constructor(clock: Clock, chunkBytes: number) {
    this.#clock = clock;
    this.#chunkBytes = chunkBytes;
  }

  /**
   * Defined while the budget is used up. Resolves in the next turn. Check again afterwards, because another
   * caller may have been first.
   */
  get pause(): Promise<void> | undefined {
    return this.#pause;
  }

  /** Counts the work since `startedMs` on the monotonic clock, and returns its duration. */
  spend(startedMs: number, bytes = 0): number {
    const workedMs = this.#clock.monotonicMs() - startedMs;
    this.#workedMs += workedMs;
    this.#bytes += bytes;
    if (this.#workedMs < TURN_MS && this.#bytes < CHUNKS_PER_TURN * this.#chunkBytes) return workedMs;
    // The counters are reset only after a pause, so they include work from earlier turns of the event loop.
    // Counting that work causes a few needless pauses, but avoids setting a timer in every turn.
    this.#pause ??= new Promise((resolve) => {
      this.#clock.setTimer(0, () => {
        this.#bytes = 0;
        this.#workedMs = 0;
        this.#pause = undefined;
        resolve();
      });
    });
    return workedMs;
  }

  /**
   * Decompresses a batch if it is small enough for the event loop. Returns the bytes of its records, which
   * are valid until the next batch is decompressed. Returns undefined if the batch is too large or invalid.
   * Call `spend` afterwards.
   */
  inflate(batch: Uint8Array, codecs: Codecs, maxBytes = Infinity): Uint8Array | undefined {
    const type = batchCompression(batch);
    const packed = batch.subarray(BATCH_HEADER_BYTES);
    if (type === undefined) return undefined;
    if (type === 'none') return packed;
    const limit = Math.floor(this.#chunkBytes / COST[type]);
    if (packed.length * LIKELY_RATIO[type] > limit) return undefined;
    const inflated = decompressBorrowed(codecs[type], packed, Math.min(limit, maxBytes));
    this.#bytes += COST[type] * (inflated.ok ? inflated.bytes.length : limit);
    return inflated.ok ? inflated.bytes : undefined;
  }

  /** Runs one piece of work as soon as the budget allows it. */
  async run<T>(work: () => T): Promise<T> {
    while (this.#pause !== undefined) await this.#pause;
    const startedMs = this.#clock.monotonicMs();
    try {
      return work();
    } finally {
      this.spend(startedMs);
    }
  }

  /** Calls `visit` for each item, and lets other work run whenever the budget is used up. */
  async forEach<T>(items: Iterator<T>, visit: (item: T) => void): Promise<void> {
    for (let isDone = false; !isDone;) {
      // Yield once before awaiting the pause, so that other callers that are already waiting resume first.
      if (this.#pause !== undefined) await Promise.resolve();
      while (this.#pause !== undefined) await this.#pause;
      const startedMs = this.#clock.monotonicMs();
      let count = 0;
      for (; count < ITEMS_PER_GROUP && !isDone; count++) {
        const next = items.next();
        if (next.done === true) isDone = true;
        else visit(next.value);
      }
      this.spend(startedMs, count * ITEM_BYTES);
    }
  }
}
