// Truncates a log: at its end, for a follower whose log has diverged, or completely, to restart at another
// offset. Contract: the order guarantees that a crash leaves either the old or the new log. First withdraw
// the manifest and lower the recovery point, then remove files from newest to oldest, then sync the truncated
// file and the directory. Appends are allowed only after that.

import { deferred } from '@tidemark/async';
import { DiskError, invariant } from '@tidemark/core';
import { batchLastOffset } from '@tidemark/record';
import type { LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';
import { rebuildProducers } from '../producer/producer-rebuild.ts';
import { ProducerState } from '../producer/producer-state.ts';
import { removeSnapshots } from '../producer/snapshot-files.ts';
import { BatchScanner } from '../segment/batch-scanner.ts';
import { removeSearchIndex, removeSegmentFiles } from '../segment/segment-removal.ts';
import { newSegment, type Segment } from '../segment/segment.ts';
import { loadAbortedTransactions } from '../producer/aborted-transaction-search.ts';
import { LeaderEpochCache } from './leader-epoch-cache.ts';
import { readFirstTimestamp } from '../segment/first-timestamp.ts';
import { scanSegment } from './segment-recovery.ts';

/**
 * The new log end: the end of the last batch that ends at or below `offset`, with its segment and file
 * position. This is also where a recovery would find the log end, so it can be below a gap left by
 * compaction.
 */
interface Cut {
  readonly index: number;
  readonly offset: number;
  readonly position: number;
}

/**
 * The log must be quiet: nothing is queued, being written or being synced. `offset` must be at or above the
 * log start offset and below the log end.
 */
export async function truncateLog(context: LogContext, state: LogState, offset: number): Promise<void> {
  const cut = await findCut(context, state, offset);
  // The log may start inside a batch. If that batch is removed, the log is empty.
  if (cut.offset < state.logStartOffset) {
    await truncateFully(context, state, state.logStartOffset);
    return;
  }
  invariant(cut.offset <= offset, 'a truncation removes at least what was requested', { offset, cut });
  await state.manifest.withdraw();
  await context.lowerRecoveryPoint(state.name, cut.offset, cut.offset);
  await whileTruncating(context, state, () => cutAt(context, state, cut));
  state.epochs.truncateFromEnd(cut.offset);
  await rebuildProducers(context, state, cut.offset);
}

async function cutAt(context: LogContext, state: LogState, cut: Cut): Promise<void> {
  state.tail.clear();
  const { segments } = state;
  const segment = segments.at(cut.index)!;
  // The segment becomes active again, so its indexes must be in memory and truncated, too.
  const endOffset = segments.endOffsetOf(cut.index, state.nextOffset);
  segment.indexes = await context.indexes.load(segment, endOffset);
  await context.indexes.retire(segment);
  await loadAbortedTransactions(context, state, segment, cut.offset);
  segment.stored = undefined;
  await removeSegmentFiles(context, segments.removeAfter(cut.index));
  // Remove the search index before anything is appended to the segment. The outdated index would hide the new
  // records from searches.
  await removeSearchIndex(context.disk, segment);
  await cutSegment(context, segment, cut);
  // Remove the producer snapshots above the cut before the directory is synced. If a crash brought one back,
  // it would describe the wrong records once the log has grown past its offset again.
  await removeSnapshots(context.disk, state.directory, (snapshot) => snapshot > cut.offset);
  await context.disk.syncDirectory(state.directory);
  state.isDirectoryDirty = false;
  setEnd(state, cut.offset);
}

/**
 * Removes everything and restarts the log at `offset`, in a segment that can contain batches from
 * `baseOffset` on. The log must be quiet.
 */
export async function truncateFully(
  context: LogContext,
  state: LogState,
  offset: number,
  baseOffset = offset,
): Promise<void> {
  await state.manifest.withdraw();
  await context.lowerRecoveryPoint(state.name, Math.min(baseOffset, state.logStartOffset), offset);
  try {
    await context.saveLogStart(state.name, offset);
  } catch (error) {
    // Nothing was removed, so the log continues at its current start offset.
    context.setLogStart(state.name, state.logStartOffset);
    throw error;
  }
  await whileTruncating(context, state, () => beginAt(context, state, offset, baseOffset));
}

async function beginAt(
  context: LogContext,
  state: LogState,
  offset: number,
  baseOffset: number,
): Promise<void> {
  state.tail.clear();
  await removeSegmentFiles(context, state.segments.removeAfter(0));
  // Remove the first segment last, after the removal of the others is durable. If one of the others survived
  // a crash without it, the log would start there.
  await context.disk.syncDirectory(state.directory);
  await removeSegmentFiles(context, state.segments.removeAfter(-1));
  state.segments.push(newSegment(state, baseOffset, context.clock.wallMs()));
  state.logStartOffset = offset;
  state.durableStartOffset = offset;
  setEnd(state, offset);
  state.flushedOffset = offset;
  state.syncedOffset = offset;
  state.epochs.clear();
  state.producers.clear();
  await removeSnapshots(context.disk, state.directory, () => true);
  await context.disk.syncDirectory(state.directory);
  state.isDirectoryDirty = false;
}

/**
 * Runs `work`, which truncates files, and makes readers wait until it ends. A disk error takes the folder
 * offline, because a partial truncation leaves memory and disk inconsistent until the folder is reopened.
 */
async function whileTruncating(
  context: LogContext,
  state: LogState,
  work: () => Promise<void>,
): Promise<void> {
  const over = deferred();
  state.truncation = over.promise;
  state.truncations += 1;
  try {
    await work();
  } catch (error) {
    if (error instanceof DiskError) context.goOffline(error);
    throw error;
  } finally {
    state.truncation = undefined;
    over.resolve();
  }
}

function setEnd(state: LogState, offset: number): void {
  state.nextOffset = offset;
  state.writtenOffset = offset;
  state.flushedOffset = Math.min(state.flushedOffset, offset);
  state.syncedOffset = Math.min(state.syncedOffset, offset);
  state.purges.truncated(offset);
}

async function findCut(context: LogContext, state: LogState, offset: number): Promise<Cut> {
  const { segments, nextOffset } = state;
  const index = segments.floorIndex(offset);
  const segment = segments.at(index)!;
  const endOffset = segments.endOffsetOf(index, nextOffset);
  const { offsets } = await context.indexes.load(segment, endOffset);
  const held = await context.files.hold(segment.path);
  try {
    // Look up a smaller offset, so that the scan includes the batch before the truncation point.
    const options = { position: offsets.lookup(offset - 1), checkCrc: false, endOffset: offset };
    const scanner = new BatchScanner(held.file, segment.sizeBytes, options);
    let end = segment.baseOffset;
    for (let step = scanner.next(); step !== 'end' && step !== 'corrupt'; step = scanner.next()) {
      if (step === 'fill') await scanner.fill();
      else if (batchLastOffset(scanner.bytes, scanner.at) >= offset) break;
      else end = batchLastOffset(scanner.bytes, scanner.at) + 1;
    }
    return { index, offset: end, position: scanner.position };
  } finally {
    await held.release();
  }
}

/** Truncates the file and restores the state of the segment, which is now the last one. */
async function cutSegment(context: LogContext, segment: Segment, cut: Cut): Promise<void> {
  segment.file ??= await context.files.hold(segment.path);
  await segment.file.file.truncate(cut.position);
  await segment.file.file.sync();
  segment.indexes!.rewindTo(cut.offset);
  segment.sizeBytes = cut.position;
  // The scan from the last remaining index entry restores the largest timestamp.
  await scanSegment(context, segment, {
    recoveryPoint: cut.offset,
    checkCrc: false,
    epochs: new LeaderEpochCache(),
    producers: new ProducerState(0),
    producersFrom: Infinity,
    onProgress: () => undefined,
  });
  segment.firstTimestamp = await readFirstTimestamp(context, segment);
}
