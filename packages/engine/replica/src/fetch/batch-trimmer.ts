// Removes the records that a reader does not get from fetched batches. The result looks like a compacted log,
// so every client can read it. Contract: a batch whose records all match keeps its bytes. All readers share
// one budget per turn of the event loop. Large batches are decompressed and rebuilt on the `BatchWorker`, one
// at a time.

import { NO_LIMIT } from '@tidemark/config';
import { invariant, isFailure, totalByteLength, type Clock, type Failure } from '@tidemark/core';
import { DEFAULT_INLINE_BYTES, EventLoopBudget, type BatchWorker } from '@tidemark/log';
import {
  BATCH_HEADER_BYTES,
  batchBaseOffset,
  batchCompression,
  batchLastOffset,
  batchRecordCount,
  inflateBatch,
  RecordCursor,
  runBatchTask,
  type BatchTask,
  type BatchTaskName,
  type BatchTaskResult,
  type Codecs,
} from '@tidemark/record';

/** Decides which records a reader gets. Its methods are called in offset order. */
export interface RecordSelector {
  matches(record: RecordCursor): boolean;
  /**
   * Returns true if all records in this offset range match. Their batch is then kept without being decoded.
   */
  matchesAll?(firstOffset: number, lastOffset: number): boolean;
}

export interface TrimmedBatches {
  /** The batches, reduced to their matching records. Batches without any are left out. */
  readonly batches: readonly Uint8Array[];
  /** The first batch that could not be trimmed, by its index. `batches` ends before it. */
  readonly failed?: { readonly at: number; readonly failure: Failure } | undefined;
  readonly workedMs: number;
}

/** The clock is read after this many records. */
const RECORDS_PER_STEP = 32;

interface Scan {
  readonly selector: RecordSelector;
  readonly cursor: RecordCursor;
  workedMs: number;
}

/** What is left of a batch after trimming. Undefined if no record matches. */
type Remainder = Uint8Array | Failure | undefined;

export class BatchTrimmer {
  readonly #clock: Clock;
  readonly #codecs: Codecs;
  readonly #worker: BatchWorker | undefined;
  readonly #inlineBytes: number;
  readonly #budget: EventLoopBudget;
  /**
   * Settles when the latest large batch is done. Large batches wait for each other, so that only one is in
   * memory in decompressed form.
   */
  #lastLarge: Promise<unknown> = Promise.resolve();

  constructor(clock: Clock, codecs: Codecs, worker: BatchWorker | undefined) {
    this.#clock = clock;
    this.#codecs = codecs;
    this.#worker = worker;
    this.#inlineBytes = worker?.inlineBytes ?? DEFAULT_INLINE_BYTES;
    this.#budget = new EventLoopBudget(clock, this.#inlineBytes);
  }

  /**
   * Removes the records that `selector` does not match. Each item of `stored` must be one complete batch
   * whose CRC the log has checked.
   */
  async trim(stored: readonly Uint8Array[], selector: RecordSelector): Promise<TrimmedBatches> {
    const scan = {
      selector,
      cursor: new RecordCursor({ codecs: this.#codecs, checkCrcs: false }),
      workedMs: 0,
    };
    const batches: Uint8Array[] = [];
    let failed: TrimmedBatches['failed'];
    for (const [at, batch] of stored.entries()) {
      const isWhole = selector.matchesAll?.(batchBaseOffset(batch), batchLastOffset(batch)) === true;
      const remainder = isWhole ? batch : await this.#trimBatch(batch, scan);
      if (isFailure(remainder)) {
        failed = { at, failure: remainder };
        break;
      }
      if (remainder !== undefined) batches.push(remainder);
    }
    // If less than half of the bytes remain, copy them. The reader is charged for only what is sent, so a
    // few small batches must not keep the buffer of a large read in memory.
    const isSparse = 2 * totalByteLength(batches) < totalByteLength(stored);
    return { batches: isSparse ? batches.map(withOwnBuffer) : batches, failed, workedMs: scan.workedMs };
  }

  async #trimBatch(batch: Uint8Array, scan: Scan): Promise<Remainder> {
    const isPlain = batchCompression(batch) === 'none';
    if (isPlain) return this.#select(batch, batch, scan, batch.length > this.#inlineBytes);
    const small = await this.#inline(scan, () => {
      const inflated = this.#budget.inflate(batch, this.#codecs);
      return inflated && inflateBatch(batch, { codecs: undefined, inflated });
    });
    if (small !== undefined) return small.ok ? this.#select(batch, small.bytes, scan, false) : small;
    const remainder = this.#lastLarge.then(async () => {
      const large = await this.#offload(scan, { name: 'inflate', batch, options: undefined });
      return large.ok ? this.#select(batch, large.bytes, scan, true) : large;
    });
    // The next large batch waits for this one whether it succeeds or fails. Errors reach the caller through
    // `remainder`.
    this.#lastLarge = Promise.allSettled([remainder]).then(() => undefined);
    return remainder;
  }

  /** `plain` is `batch` without compression. */
  async #select(batch: Uint8Array, plain: Uint8Array, scan: Scan, isLarge: boolean): Promise<Remainder> {
    const { cursor, selector } = scan;
    const kept = new Uint8Array(batchRecordCount(batch));
    let index = 0;
    const step = (): void => {
      const end = Math.min(index + RECORDS_PER_STEP, kept.length);
      for (; index < end; index++) if (cursor.next() && selector.matches(cursor)) kept[index] = 1;
    };
    cursor.load(plain);
    while (index < kept.length && cursor.failure === undefined) await this.#inline(scan, step);
    const { failure } = cursor;
    // Load the original batch, so that the cursor does not keep the decompressed records in memory while this
    // scan waits for its next turn.
    cursor.load(batch);
    if (failure !== undefined || !kept.includes(1)) return failure;
    if (!kept.includes(0)) return batch;
    const inflated = isLarge ? undefined : plain.subarray(BATCH_HEADER_BYTES);
    const task = { name: 'compact', batch, options: { kept, inflated, deleteHorizonMs: NO_LIMIT } } as const;
    const rebuilt = await (isLarge
      ? this.#offload(scan, task)
      : this.#inline(scan, () => runBatchTask(task, this.#codecs)));
    if (!rebuilt.ok) return rebuilt;
    invariant(rebuilt.kept === 'some', 'a part of the batch was selected');
    return rebuilt.bytes;
  }

  async #inline<T>(scan: Scan, work: () => T): Promise<T> {
    while (this.#budget.pause !== undefined) await this.#budget.pause;
    const startedMs = this.#clock.monotonicMs();
    const result = work();
    scan.workedMs += this.#budget.spend(startedMs);
    return result;
  }

  async #offload<N extends BatchTaskName>(
    scan: Scan,
    task: BatchTask<N>,
  ): Promise<BatchTaskResult<N> | Failure> {
    if (this.#worker === undefined) return this.#inline(scan, () => runBatchTask(task, this.#codecs));
    const { result, workedMs } = await this.#worker.run(task);
    scan.workedMs += workedMs;
    return result;
  }
}

const withOwnBuffer = (batch: Uint8Array): Uint8Array =>
  batch.length === batch.buffer.byteLength ? batch : new Uint8Array(batch);
