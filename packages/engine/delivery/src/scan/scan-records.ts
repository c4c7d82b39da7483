// Reads a range of a led partition for counts, lists, indexes and dead letters. Only deliveries to members read the log in another way.
//
// Contract: a scan visits offsets in ascending order, each at most once, and none at or above the high watermark. It passes over those that
// retention has deleted, also during the scan. It pauses between reads, so that it takes at most half of the event loop's time.

import { withTimeout } from '@tidemark/async';
import {
  BufferLease,
  failure,
  invariant,
  isFailure,
  OffsetSet,
  type Clock,
  type Failure,
  type Offset,
} from '@tidemark/core';
import type { Codecs } from '@tidemark/record';
import { CpuThrottle, readPartition, type Partition } from '@tidemark/replica';
import { stableBatches, unstableBatches, type JobSelection } from './job-selection.ts';
import { ScannedRecords } from './scanned-records.ts';

export interface ScanSource {
  readonly partition: Partition;
  readonly clock: Clock;
  readonly codecs: Codecs;
}

export interface ScanRange {
  readonly selection: JobSelection;
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
  /** For records that can be far apart: the first wanted offset from `offset` on, or Infinity. Reads are then small. */
  readonly next?: (offset: number) => number;
  /** See `UnifiedReadOptions`. Without it, a scan behind an old job of a tiered queue can need the object store. */
  readonly nextNeeded?: (offset: number) => number;
}

export interface ScanBudget {
  /** From this time of the monotonic clock on, no further read begins. The first one always does. */
  readonly deadlineMs?: number;
  /** Exceeded by at most one batch. */
  readonly maxBytes?: number;
  /** Whether to wait for records that are only in the object store, or to end the scan there. Default: `always`. */
  readonly waitsForStore?: 'always' | 'until-deadline' | 'never';
  /** For a caller that runs several scans, or that needs shorter pauses. */
  readonly throttle?: CpuThrottle;
  /** The visitor keeps no view of the records, so a long scan can reuse its buffers. */
  readonly reusesBuffers?: boolean;
}

export interface ScanResult {
  readonly ok: true;
  /** Where the next read would begin, at most `to`. It is lower if the visitor, the budget or the high watermark has ended the scan. */
  readonly nextOffset: number;
  /** What counts against `maxBytes`. */
  readonly readBytes: number;
}

/** Called after each read. `stop` ends the scan, and a failure becomes its result. */
export type ScanVisitor = (records: ScannedRecords) => 'continue' | 'stop' | Failure;

export const READ_BYTES = 512 * 1024;
const SPARSE_READ_BYTES = 64 * 1024;
/** What a smaller read is charged, which limits the number of reads. */
const MIN_CHARGED_BYTES = 4 * 1024;

/** Fails with the errors of a read from the log, or of a batch that cannot be decoded. */
export async function scanRecords(
  { partition, clock, codecs }: ScanSource,
  { selection, from, to, next, nextNeeded }: ScanRange,
  budget: ScanBudget,
  visit: ScanVisitor,
): Promise<ScanResult | Failure> {
  const { deadlineMs = Infinity, maxBytes = Infinity, waitsForStore = 'always' } = budget;
  const { throttle = new CpuThrottle(clock) } = budget;
  const { log } = partition;
  let [offset, readBytes] = [from, 0];
  for (let isFirst = true; ; isFirst = false) {
    offset = Math.max(offset, log.logStartOffset);
    offset = next?.(offset) ?? offset;
    const isRemote = offset < (nextNeeded === undefined ? log.localCompleteFrom : log.localLogStartOffset);
    const isSpent = readBytes >= maxBytes || (!isFirst && clock.monotonicMs() >= deadlineMs);
    if (offset >= Math.min(to, partition.highWatermark) || isSpent) break;
    if (isRemote && waitsForStore === 'never') break;

    const isStable = selection.isCommitted && offset < partition.lastStableOffset;
    const readableEnd = isStable ? partition.lastStableOffset : partition.highWatermark;
    throttle.begin();
    // A lease that an error leaves behind goes to the garbage collector.
    const lease = budget.reusesBuffers === true ? new BufferLease() : undefined;
    const read = await readPartition(partition, {
      offset: offset as Offset,
      currentLeaderEpoch: undefined,
      isolationLevel: isStable ? 'read_committed' : 'read_uncommitted',
      maxBytes: Math.min(next === undefined ? READ_BYTES : SPARSE_READ_BYTES, maxBytes - readBytes),
      atLeastOne: true,
      lease,
      nextNeeded,
      mayDefer: waitsForStore === 'until-deadline',
    });
    if (read.failure?.error === 'OFFSET_OUT_OF_RANGE') {
      if (offset < log.logStartOffset) continue;
      return failure('OFFSET_NOT_AVAILABLE', read.failure.message);
    }
    if (read.failure !== undefined) return read.failure;
    if (read.download !== undefined) {
      await waitUntil(clock, deadlineMs, read.download);
      continue;
    }
    // A download is no work.
    if (isRemote) throttle.begin();
    const isFinal = isStable || !selection.isCommitted;
    const selected = isFinal ? stableBatches(read) : await unstableBatches(log, offset, read);
    if (isFailure(selected)) return selected;

    // If a read returns nothing, compaction has removed the rest.
    const endOffset = Math.min(to, read.nextOffset > offset ? read.nextOffset : readableEnd);
    invariant(endOffset > offset, 'every read of a scan makes progress');
    const range = { firstOffset: offset, endOffset, isFinal };
    const records = new ScannedRecords(codecs, selection, read, selected, range);
    const step = visit(records);
    lease?.release();
    if (isFailure(step)) return step;
    if (records.failure !== undefined) return records.failure;
    offset = endOffset;
    readBytes += Math.max(read.sizeBytes, MIN_CHARGED_BYTES);
    if (step === 'stop') break;
    await throttle.keep();
  }
  return { ok: true, nextOffset: Math.min(offset, to), readBytes };
}

/** The range of a scan for these offsets, which are in ascending order. Reads also return their neighbors. */
export function rangeOfOffsets(selection: JobSelection, offsets: readonly number[]): ScanRange {
  const wanted = OffsetSet.fromRanges(offsets.map((offset) => [offset, offset + 1]));
  const next = (offset: number): number => wanted.next(offset);
  return { selection, from: 0, to: (offsets.at(-1) ?? -1) + 1, next, nextNeeded: next };
}

/** Why a scan would miss committed records: this broker does not lead the partition, or does not know its high watermark yet. */
export function checkLeaderCaughtUp(partition: Partition): Failure | undefined {
  const error = partition.checkLeader(undefined) ?? partition.isolation;
  if (error !== undefined || partition.leading?.isHighWatermarkKnown === true) return error;
  return failure('OFFSET_NOT_AVAILABLE', `the new leader of ${partition.log.name} is not ready: try again`);
}

function waitUntil(clock: Clock, deadlineMs: number, download: Promise<unknown>): Promise<unknown> {
  const leftMs = Math.max(0, Math.ceil(deadlineMs - clock.monotonicMs()));
  return withTimeout(
    clock,
    leftMs,
    () => download,
    () => undefined,
  );
}
