// The expected content of a partition's log: what was appended at which offset, what the log promised to be
// durable, and what may be present but need not be. `log-checks.ts` contains the rules (P1 ...).

import type { ScenarioBatch } from './scenario-batches.ts';

export interface ModelBatch extends ScenarioBatch {
  readonly baseOffset: number;
  readonly lastOffset: number;
  /** The bytes in the log, with base offset and leader epoch. */
  readonly stored: Uint8Array;
}

/** What a disk must contain at one moment, whatever happens to it afterwards. Immutable. */
export interface DurabilityExpectation {
  /**
   * The current history, in ascending order. Batches after `durableEnd` may be missing from some offset on.
   */
  readonly batches: readonly ModelBatch[];
  /** Batches that are being truncated. They may be present until the truncation has finished. */
  readonly leaving: readonly ModelBatch[];
  /** The log promised that everything below this offset is durable (P1). */
  readonly durableEnd: number;
  /** The log end offset, including appends in progress. */
  readonly highestEnd: number;
  readonly startAtLeast: number;
  readonly startAtMost: number;
}

export class LogModel {
  #batches: ModelBatch[] = [];
  #leaving: ModelBatch[] = [];
  /** Batches rejected after they were queued. They may have been written but were never acknowledged. */
  #rejected: ModelBatch[] = [];
  #durableEnd = 0;
  #claimLimit = Infinity;
  #startAtLeast = 0;
  #startAtMost = 0;
  #highestEnd = 0;
  #taken: DurabilityExpectation | undefined;

  get batches(): readonly ModelBatch[] {
    return this.#batches;
  }

  appended(batch: ScenarioBatch, baseOffset: number, stored: Uint8Array): void {
    const lastOffset = baseOffset + batch.recordCount - 1;
    // Copy the array, because an expectation may refer to the old one.
    this.#batches = [...this.#batches, { ...batch, baseOffset, lastOffset, stored }];
    this.#highestEnd = Math.max(this.#highestEnd, lastOffset + 1);
    this.#taken = undefined;
  }

  /** The log rolled back the queued batches from `offset` on. */
  rolledBack(offset: number): void {
    this.#rejected.push(...this.#batches.filter((batch) => batch.baseOffset >= offset));
    this.#batches = this.#batches.filter((batch) => batch.baseOffset < offset);
    this.#taken = undefined;
  }

  /**
   * Whether the log has rolled back batches. After that it only needs to know the last batch of each affected
   * producer.
   */
  get hasRolledBack(): boolean {
    return this.#rejected.length > 0;
  }

  /** The log promises that everything below `endOffset` is durable. */
  claimed(endOffset: number): void {
    const claim = Math.min(endOffset, this.#claimLimit);
    if (claim <= this.#durableEnd) return;
    this.#durableEnd = claim;
    this.#taken = undefined;
  }

  startMoving(startOffset: number): void {
    if (startOffset <= this.#startAtMost) return;
    this.#startAtMost = startOffset;
    this.#taken = undefined;
  }

  startMoved(startOffset: number): void {
    this.startMoving(startOffset);
    this.#startAtLeast = Math.max(this.#startAtLeast, startOffset);
    this.#taken = undefined;
  }

  /** Call this before truncating the log. Returns the expected end offset, which is a batch boundary. */
  truncating(offset: number): number {
    const cut = this.#batches.find((batch) => batch.lastOffset >= offset)?.baseOffset ?? offset;
    this.#leaving = this.#batches.filter((batch) => batch.baseOffset >= cut);
    this.#batches = this.#batches.filter((batch) => batch.baseOffset < cut);
    this.#durableEnd = Math.min(this.#durableEnd, cut);
    this.#claimLimit = cut;
    this.#taken = undefined;
    return cut;
  }

  truncated(endOffset: number): void {
    this.#leaving = [];
    this.#claimLimit = Infinity;
    this.#highestEnd = endOffset;
    this.#taken = undefined;
  }

  /** Like `truncating`, but all batches may be gone, and the log continues at `startOffset`. */
  restarting(startOffset: number): void {
    this.#leaving = this.#batches;
    this.#batches = [];
    this.#durableEnd = 0;
    this.#claimLimit = 0;
    this.#highestEnd = Math.max(this.#highestEnd, startOffset);
    this.startMoving(startOffset);
    this.#taken = undefined;
  }

  restarted(startOffset: number): void {
    this.#startAtLeast = startOffset;
    this.#startAtMost = startOffset;
    this.truncated(startOffset);
  }

  /** The last `count` batches of a producer in the current history, newest last. */
  lastOf(producerId: number, count: number): readonly ModelBatch[] {
    return this.#batches.filter((batch) => batch.producerId === producerId).slice(-count);
  }

  expectation(): DurabilityExpectation {
    this.#taken ??= {
      batches: this.#batches,
      leaving: [...this.#rejected, ...this.#leaving],
      durableEnd: this.#durableEnd,
      highestEnd: this.#highestEnd,
      startAtLeast: this.#startAtLeast,
      startAtMost: this.#startAtMost,
    };
    return this.#taken;
  }
}
