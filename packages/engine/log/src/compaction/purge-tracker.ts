// To purge is to remove a tombstone or a transaction marker. A replica that has the records which they end, but has not received them,
// would keep those records forever. Contract: nothing at or above `offset` was purged, neither from this log nor from one that it was copied
// from. Nothing is stored: what happened before the log was opened counts as unknown, so no file can be lost, outdated or too new.

import { batchBaseOffset, batchLastOffset, batchRecordCount, batchSizeBytes } from '@tidemark/record';
import { isCompacted, type LogConfig } from '../log-config.ts';
import type { LogContext } from '../log-context.ts';

export class PurgeTracker {
  /** A gap below this offset may have contained a tombstone or a marker. */
  offset: number;
  /** Number of times that the cleaner has purged since the log was opened. */
  count = 0;
  /** How long to keep tombstones and markers after their delete horizon, in ms. Evaluated for each of them. */
  delayMs: () => number = () => 0;
  /** Number of batches whose tombstones or marker the latest complete cleaning kept only because of `delayMs`. */
  delayedBatches = 0;

  constructor(logEndOffset: number) {
    this.offset = logEndOffset;
  }

  /** Called when a cleaned segment becomes readable. `endOffset`: the end of the last batch that it has purged from. */
  purged(endOffset: number): void {
    this.offset = Math.max(this.offset, endOffset);
    this.count += 1;
  }

  /** Called when a batch with a gap in or before it was copied from a leader, which does not say what it has removed. */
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
 * Finds the first gap that compaction may have left in consecutive batches that were read from `offset` on. Returns an offset at or below
 * it, or Infinity if there is none.
 */
export function firstCompactionGap(
  context: LogContext,
  log: NamedLog,
  parts: readonly Uint8Array[],
  offset: number,
): number {
  // Scheduled records also leave gaps within a batch, but never an empty batch.
  const hasCleanedBatches = mayBeCleaned(context, log);
  let expected = offset;
  for (const bytes of parts) {
    for (let at = 0; at < bytes.length; at += batchSizeBytes(bytes, at)) {
      const baseOffset = batchBaseOffset(bytes, at);
      const endOffset = batchLastOffset(bytes, at) + 1;
      const minRecords = hasCleanedBatches ? endOffset - baseOffset : 1;
      if (baseOffset > expected || batchRecordCount(bytes, at) < minRecords) return expected;
      expected = endOffset;
    }
  }
  return Infinity;
}
