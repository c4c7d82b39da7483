// Limits the work on batches in one turn of the event loop. Work is counted in time and in bytes, because simulated time stands still.
// Contract: callers start a piece of work only while `pause` is undefined, so a turn exceeds the budget by at most one piece.

import type { Clock } from '@tidemark/core';
import { BATCH_HEADER_BYTES, batchCompression, decompressBorrowed, type Codecs } from '@tidemark/record';

const TURN_MS = 4;
const CHUNKS_PER_TURN = 4;
/** Approximate time to decompress a byte, relative to LZ4. */
const COST = { lz4: 1, snappy: 1, zstd: 2, gzip: 4 } as const;
/** A batch that would exceed the limit at this ratio is not tried. */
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

  /** Defined while the budget is used up. Resolves in the next turn. Check again afterwards, because another caller may have been first. */
  get pause(): Promise<void> | undefined {
    return this.#pause;
  }

  /** Counts the work since `startedMs` on the monotonic clock, and returns its duration. */
  spend(startedMs: number, bytes = 0): number {
    const workedMs = this.#clock.monotonicMs() - startedMs;
    this.#workedMs += workedMs;
    this.#bytes += bytes;
    if (this.#workedMs < TURN_MS && this.#bytes < CHUNKS_PER_TURN * this.#chunkBytes) return workedMs;
    // Work of earlier turns counts, too. That causes a few needless pauses, but saves a timer in every turn.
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
   * Decompresses a batch if that is at most one piece of work. Returns its records, which are valid until the next batch
   * is decompressed. Undefined if the batch is too large or invalid. Call `spend` afterwards.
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

  /** Calls `visit` for each item, and lets other work run whenever the budget is used up. */
  async forEach<T>(items: Iterator<T>, visit: (item: T) => void): Promise<void> {
    for (let isDone = false; !isDone;) {
      // Callers that are already waiting go first.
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
