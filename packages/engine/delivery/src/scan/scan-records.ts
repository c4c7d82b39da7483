// Reads a range of a led partition for counts, lists, indexes and dead letters. Only deliveries to members
// read the log in another way.
//
// Contract: a scan visits offsets in ascending order, each at most once, and none at or above the high
// watermark. It passes over those that retention has deleted, also during the scan. It pauses between reads,
// so that it takes at most half of the event loop's time.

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
  /** The end offset of the range (exclusive). */
  readonly to: number;
  /**
   * Makes the scan sparse: returns the first wanted offset at or after `offset`, or Infinity. The scan then
   * jumps between wanted offsets with small reads.
   */
  readonly next?: (offset: number) => number;
  /**
   * Returns the first offset at or after `offset` that the caller needs (see `UnifiedReadOptions`). Without
   * this hint, a scan of a tiered queue may download finished jobs that were removed from the local disk.
   */
  readonly nextNeeded?: (offset: number) => number;
}

export interface ScanBudget {
  /**
   * Monotonic time after which the scan starts no further read. The first read is made even after this
   * deadline.
   */
  readonly deadlineMs?: number;
  /** Maximum number of bytes to read. The scan can exceed it by one batch. */
  readonly maxBytes?: number;
  /**
   * Whether to wait for records that are only in the object store, or to end the scan there. Default:
   * `always`.
   */
  readonly waitsForStore?: 'always' | 'until-deadline' | 'never';
  /**
   * Replaces the default CPU throttle, to share one throttle among several scans or to get shorter pauses.
   */
  readonly throttle?: CpuThrottle;
  /**
   * Lets the scan reuse its read buffers. Set this only if the visitor keeps no reference to the bytes of the
   * records.
   */
  readonly reusesBuffers?: boolean;
}

export interface ScanResult {
  readonly ok: true;
  /**
   * The offset at which to continue. It is below `to` if the visitor, the budget or the high watermark ended
   * the scan early.
   */
  readonly nextOffset: number;
  /** Number of bytes that were charged against `maxBytes`. */
  readonly readBytes: number;
}

/** Called after each read. `stop` ends the scan, and a failure becomes its result. */
export type ScanVisitor = (records: ScannedRecords) => 'continue' | 'stop' | Failure;

export const READ_BYTES = 512 * 1024;
const SPARSE_READ_BYTES = 64 * 1024;
/** Every read counts as at least this many bytes, so that the byte budget also limits the number of reads. */
const MIN_CHARGED_BYTES = 4 * 1024;

/**
 * Reads a range of the log within a budget, and calls `visit` after each read. Fails if a read fails, a batch
 * cannot be decoded, or `visit` returns a failure.
 */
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
    // Error paths need not release the lease, because its buffers are then garbage collected.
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
    // Restart the throttle's measurement, because waiting for the object store is not CPU time.
    if (isRemote) throttle.begin();
    const isFinal = isStable || !selection.isCommitted;
    const selected = isFinal ? stableBatches(read) : await unstableBatches(log, offset, read);
    if (isFailure(selected)) return selected;

    // An empty read means that compaction has removed all remaining readable records, so the scan skips to
    // their end.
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

/**
 * Returns a sparse scan range for these offsets, which must be ascending. The visitor also sees neighboring
 * records, and has to filter them out.
 */
export function rangeOfOffsets(selection: JobSelection, offsets: readonly number[]): ScanRange {
  const wanted = OffsetSet.fromRanges(offsets.map((offset) => [offset, offset + 1]));
  const next = (offset: number): number => wanted.next(offset);
  return { selection, from: 0, to: (offsets.at(-1) ?? -1) + 1, next, nextNeeded: next };
}

/**
 * Returns an error if a scan could miss committed records, because this broker does not lead the partition or
 * does not know its high watermark yet.
 */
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
