// Reads and rewrites batches for compaction without blocking the event loop. A small batch is processed
// synchronously. For a large batch, the `BatchWorker` extracts the keys, the event loop looks them up with
// pauses, and the worker rewrites the batch. If no worker is configured, all batches are processed
// synchronously.

import { TidemarkError } from '@tidemark/core';
import {
  BATCH_HEADER_BYTES,
  batchCompression,
  batchRecordCount,
  compactBatch,
  forEachRecord,
  hasStoredRecordIds,
  inflateBatch,
  keyedRecords,
  type BatchKeys,
  type CompactedBatch,
  type CompactedRecord,
  type CompactionRules,
} from '@tidemark/record';
import type { LogContext } from '../log-context.ts';
import type { BatchWorker } from '../offload/batch-worker.ts';
import { EventLoopBudget } from '../offload/event-loop-budget.ts';

/**
 * Factor by which the event loop budget is reduced for compaction. Rewriting a batch compresses it again,
 * which takes several times as long as decompressing it.
 */
const REWRITE_COST = 4;
/** Looking up a key takes about as long as validating this many bytes. */
const KEY_COST_BYTES = 128;

type Rules = Omit<CompactionRules, 'codecs' | 'inflated'>;
type Visit = (record: CompactedRecord) => void;
/** The result of cleaning a batch: the original if it is unchanged, and undefined if no record is left. */
export type CleanedBatch = Uint8Array | undefined;

/**
 * Removes replaced records from single batches. Its methods throw or reject with a `TidemarkError` if the
 * batch cannot be read.
 */
export class BatchCleaner {
  readonly #context: LogContext;
  readonly #budget: EventLoopBudget;

  constructor(context: LogContext) {
    this.#context = context;
    this.#budget = new EventLoopBudget(
      context.clock,
      (context.batchWorker?.inlineBytes ?? Infinity) / REWRITE_COST,
    );
  }

  /**
   * A promise that is defined while the event loop budget is used up. Callers must await it before the next
   * batch.
   */
  get pause(): Promise<void> | undefined {
    return this.#budget.pause;
  }

  forEach(batch: Uint8Array, visit: Visit): Promise<void> | undefined {
    const { clock, codecs, batchWorker } = this.#context;
    const startedMs = clock.monotonicMs();
    const inflated = this.#inflateSmall(batch);
    if (inflated === undefined && batchWorker !== undefined) {
      return keysOf(batchWorker, batch).then((keys) => this.#visitKeys(keys, visit));
    }
    const fault = forEachRecord(batch, { codecs, inflated }, visit);
    if (fault !== undefined) throw TidemarkError.from(fault);
    this.#budget.spend(startedMs);
    return undefined;
  }

  compact(batch: Uint8Array, rules: Rules): CleanedBatch | Promise<CleanedBatch> {
    const { clock, codecs, batchWorker } = this.#context;
    const startedMs = clock.monotonicMs();
    const inflated = this.#inflateSmall(batch);
    if (inflated === undefined && batchWorker !== undefined)
      return this.#compactLarge(batchWorker, batch, rules);
    const compacted = compactBatch(batch, { codecs, inflated, ...rules });
    this.#budget.spend(startedMs);
    return remainderOf(batch, compacted);
  }

  hasRecordIds(batch: Uint8Array): boolean | Promise<boolean> {
    if (batchCompression(batch) === 'none') return hasStoredRecordIds(batch.subarray(BATCH_HEADER_BYTES));
    const { clock, codecs, batchWorker } = this.#context;
    const startedMs = clock.monotonicMs();
    const inflated = this.#inflateSmall(batch);
    if (inflated === undefined && batchWorker !== undefined) return hasRecordIdsOn(batchWorker, batch);
    const plain = inflateBatch(batch, { codecs, inflated });
    if (!plain.ok) throw TidemarkError.from(plain);
    const hasIds = hasStoredRecordIds(plain.bytes.subarray(BATCH_HEADER_BYTES));
    this.#budget.spend(startedMs);
    return hasIds;
  }

  #inflateSmall(batch: Uint8Array): Uint8Array | undefined {
    const { codecs, batchWorker } = this.#context;
    if (codecs === undefined || batchWorker === undefined) return undefined;
    if (Math.max(batch.length, batchRecordCount(batch) * KEY_COST_BYTES) > batchWorker.inlineBytes)
      return undefined;
    return this.#budget.inflate(batch, codecs);
  }

  async #compactLarge(
    worker: BatchWorker,
    batch: Uint8Array,
    { isKept, ...rules }: Rules,
  ): Promise<CleanedBatch> {
    const keys = await keysOf(worker, batch);
    const kept = new Uint8Array(keys.recordCount);
    const counts = { visited: 0, kept: 0, tombstones: 0 };
    await this.#visitKeys(keys, (record) => {
      const index = counts.visited++;
      if (!isKept(record)) return;
      kept[index] = 1;
      counts.kept += 1;
      if (record.isTombstone) counts.tombstones += 1;
    });
    if (counts.kept === 0) return undefined;
    const mayNeedHorizon = counts.tombstones > 0 || rules.isExpiring === true;
    if (counts.kept === kept.length && !mayNeedHorizon) return batch;
    const { result } = await worker.run({ name: 'compact', batch, options: { ...rules, kept } });
    return remainderOf(batch, result);
  }

  async #visitKeys(keys: BatchKeys, visit: Visit): Promise<void> {
    await this.#budget.forEach(keyedRecords(keys), visit);
  }
}

async function keysOf(worker: BatchWorker, batch: Uint8Array): Promise<BatchKeys> {
  const { result } = await worker.run({ name: 'keys', batch, options: undefined });
  if (!result.ok) throw TidemarkError.from(result);
  return result;
}

async function hasRecordIdsOn(worker: BatchWorker, batch: Uint8Array): Promise<boolean> {
  const { result } = await worker.run({ name: 'recordIds', batch, options: undefined });
  if (!result.ok) throw TidemarkError.from(result);
  return result.hasIds;
}

function remainderOf(batch: Uint8Array, compacted: CompactedBatch): CleanedBatch {
  if (!compacted.ok) throw TidemarkError.from(compacted);
  if (compacted.kept === 'some') return compacted.bytes;
  return compacted.kept === 'all' ? batch : undefined;
}
