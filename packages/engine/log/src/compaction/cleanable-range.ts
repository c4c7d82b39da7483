// Determines how much of a compacted log can be cleaned, and whether cleaning is due (Kafka's
// LogCleanerManager). Contract: only complete segments, and never:
// - the active segment
// - segments above the last stable offset, because the outcome of a transaction may still be unknown
// - segments above the durable recovery point, where recovery would treat a gap between two segments as a
//   torn write
// - segments with records younger than `min.compaction.lag.ms`
// - segments in which an earlier pass has stopped at a record ID, until `record.id.window.ms` has passed

import { NO_LIMIT } from '@tidemark/config';
import { confirmedTime, type OffsetSet } from '@tidemark/core';
import type { LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';
import type { TimeLookup } from '../read/time-lookup.ts';
import type { Segment } from '../segment/segment.ts';
import { isInRecordIdWindow } from './held-record-ids.ts';

export interface CleanableRange {
  /** All segments that can be cleaned, from the first one on, including those already clean. */
  readonly segments: readonly Segment[];
  /** End of the clean part. */
  readonly firstDirtyOffset: number;
  /** End offset of the last segment in `segments`. */
  readonly endOffset: number;
  /** Bytes that were never cleaned, as a fraction of all bytes in `segments`. */
  readonly dirtyRatio: number;
  /**
   * Whether the ratio exceeds `min.cleanable.dirty.ratio` or a record has waited longer than
   * `max.compaction.lag.ms`.
   */
  readonly isDue: boolean;
  /** Offsets of records that compaction must keep even if a later record has the same key. */
  readonly held?: OffsetSet;
}

const DEFAULT_DIRTY_RATIO = 0.5;

/**
 * Returns the part of the log that can be compacted now, or undefined if that part is empty.
 * Segments that end at or below `visitedEnd` were processed by an earlier pass, and do not count as dirty
 * here.
 */
export async function findCleanableRange(
  context: LogContext,
  state: LogState,
  times: TimeLookup,
  lastStableOffset: number,
  nowMs: number,
  visitedEnd = 0,
): Promise<CleanableRange | undefined> {
  const { segments, config, syncedOffset, logStartOffset, name, nextOffset } = state;
  const recoveryPoint = await context.durableRecoveryPoint(name);
  const limit = Math.min(lastStableOffset, syncedOffset, recoveryPoint);
  const lagMs = config.minCompactionLagMs ?? 0;
  const confirmedMs = confirmedTime(context.clock, nowMs);
  const firstDirtyOffset = firstDirtyOffsetOf(context, state);
  const part: Segment[] = [];
  let endOffset = logStartOffset;
  let cleanBytes = 0;
  let dirtyBytes = 0;
  let oldestDirtyMs = Infinity;
  for (const [index, segment] of segments.all().entries()) {
    const next = segments.at(index + 1);
    segment.writtenBy(nowMs);
    // The file of the next segment must exist: if cleaning removes the end of this segment, only the next
    // one's name shows where it ended.
    if (next === undefined || !next.isCreated) break;
    const end = segments.endOffsetOf(index, nextOffset);
    if (end > limit) break;
    const isDirty = end > firstDirtyOffset;
    if (isDirty && lagMs > 0 && (await times.newestTime(segment)) > confirmedMs - lagMs) break;
    if (isDirty && segment.hasRecordIds && isInRecordIdWindow(segment, config, context.clock, nowMs)) break;
    if (isDirty && end > visitedEnd) {
      dirtyBytes += segment.sizeBytes;
      const firstMs = await times.firstTimestamp(segment);
      // Records without a timestamp, or with one in the future, count from the time they were written.
      const isTimed = firstMs >= 0 && firstMs <= segment.writtenMs;
      oldestDirtyMs = Math.min(oldestDirtyMs, isTimed ? firstMs : nowMs - segment.ageMs(nowMs));
    } else cleanBytes += segment.sizeBytes;
    part.push(segment);
    endOffset = end;
  }
  if (cleanBytes + dirtyBytes === 0) return undefined;
  const dirtyRatio = dirtyBytes / (cleanBytes + dirtyBytes);
  const isOverdue = nowMs - oldestDirtyMs > (config.maxCompactionLagMs ?? NO_LIMIT);
  const isDue = isOverdue || dirtyRatio > (config.minCleanableDirtyRatio ?? DEFAULT_DIRTY_RATIO);
  return { segments: part, firstDirtyOffset, endOffset, dirtyRatio, isDue };
}

/**
 * Returns the first offset that was never compacted. If the checkpointed offset is above the log end (the log
 * was recreated, or the checkpoint comes from a backup), the whole log counts as dirty, which is always safe.
 */
export function firstDirtyOffsetOf(context: LogContext, state: LogState): number {
  const { logStartOffset, nextOffset, name } = state;
  const saved = context.firstDirtyOffset(name) ?? 0;
  return saved > nextOffset ? logStartOffset : Math.max(saved, logStartOffset);
}
