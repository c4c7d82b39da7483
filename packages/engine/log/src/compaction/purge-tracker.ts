// Tracks where compaction may have purged (removed) tombstones or transaction markers. A follower that has a
// value but never receives its tombstone would keep that value forever. The same applies to the records of a
// transaction and its marker.
//
// Contract: nothing at or above `offset` was purged, neither from this log nor from a log that it was
// replicated from. The state is not persisted, so no file can be lost, outdated or too new. Instead, `offset`
// starts at the log end when the log is opened.

import { batchBaseOffset, batchEnd, batchLastOffset, batchRecordCount } from '@tidemark/record';
import { isCompacted, type LogConfig } from '../log-config.ts';
import type { LogContext } from '../log-context.ts';

export class PurgeTracker {
  /** A gap below this offset may have contained a tombstone or a marker. */
  offset: number;
  /** Number of times that the cleaner has purged since the log was opened. */
  count = 0;
  /**
   * Returns how long to keep tombstones and markers after their delete horizon, in ms. The cleaner calls it
   * again for each batch with a horizon.
   */
  delayMs: () => number = () => 0;
  /**
   * Number of batches whose tombstones or marker the latest complete cleaning kept only because of `delayMs`.
   */
  delayedBatches = 0;

  constructor(logEndOffset: number) {
    this.offset = logEndOffset;
  }

  /**
   * Called when a cleaned segment becomes readable. `endOffset` is the end of the last batch from which a
   * tombstone or marker was removed.
   */
  purged(endOffset: number): void {
    this.offset = Math.max(this.offset, endOffset);
    this.count += 1;
  }

  /**
   * Called when a follower appends a batch with missing offsets in or before it. The leader does not say what
   * it has removed, so the gap may have contained a tombstone or marker.
   */
  copiedGap(batchEndOffset: number): void {
    this.offset = Math.max(this.offset, batchEndOffset);
  }

  truncated(logEndOffset: number): void {
    this.offset = Math.min(this.offset, logEndOffset);
  }
}

interface NamedLog {
  readonly config: LogConfig;
  readonly name: string;
}

export const mayBeCleaned = (context: LogContext, { config, name }: NamedLog): boolean =>
  isCompacted(config) || context.firstDirtyOffset(name) !== undefined;

/**
 * Finds the first gap that compaction may have left in consecutive batches that were read from `offset` on.
 * Returns an offset at or below it, or Infinity if there is none.
 */
export function firstCompactionGap(
  context: LogContext,
  log: NamedLog,
  parts: readonly Uint8Array[],
  offset: number,
): number {
  // Missing offsets inside a batch count as a compaction gap only if the log may have been compacted, because
  // scheduled records leave such gaps, too. An empty batch always counts, because scheduled records never
  // leave one.
  const hasCleanedBatches = mayBeCleaned(context, log);
  let expected = offset;
  for (const bytes of parts) {
    for (let at = 0; at < bytes.length; at = batchEnd(bytes, at)) {
      const baseOffset = batchBaseOffset(bytes, at);
      const endOffset = batchLastOffset(bytes, at) + 1;
      const minRecords = hasCleanedBatches ? endOffset - baseOffset : 1;
      if (baseOffset > expected || batchRecordCount(bytes, at) < minRecords) return expected;
      expected = endOffset;
    }
  }
  return Infinity;
}
