// Reads the leader's log for a follower. Contract: a follower that may have missed a purged tombstone or
// transaction marker gets no batches from behind it. It is told to copy the partition again, because it would
// otherwise keep deleted or aborted records.

import type { BufferLease, Offset } from '@tidemark/core';
import type { PartitionLog, ReadResult } from '@tidemark/log';

export type FollowerRead = ReadResult | 'copyAgain';

/** `mayMissPurges` is evaluated after the read, because the cleaner can purge in the meantime. */
export function readForFollower(
  log: PartitionLog,
  offset: Offset,
  maxBytes: number,
  lease: BufferLease,
  mayMissPurges: () => boolean,
): FollowerRead | Promise<FollowerRead> {
  const reading = log.read(offset, { maxBytes, upTo: log.logEndOffset, atLeastOne: true, lease });
  if (!(reading instanceof Promise) && !mayMissPurges()) return reading;
  return checkGaps(log, offset, reading, mayMissPurges);
}

async function checkGaps(
  log: PartitionLog,
  offset: Offset,
  reading: ReadResult | Promise<ReadResult>,
  mayMissPurges: () => boolean,
): Promise<FollowerRead> {
  const read = await reading;
  if (!read.ok || !mayMissPurges()) return read;
  if (log.firstGap(read.parts, offset) < log.purgeOffset) return 'copyAgain';
  const previous = (offset - 1) as Offset;
  if (previous < log.logStartOffset || log.epochAt(previous) === log.epochAt(offset)) return read;
  // A log that was copied with gaps knows an epoch only from its first remaining batch. If a gap precedes
  // that batch, the epoch may have begun earlier, and the follower's last records may never have been
  // committed.
  const before = await log.read(previous, { maxBytes: 0, upTo: offset, atLeastOne: true });
  if (!before.ok) return before;
  return before.sizeBytes > 0 ? read : 'copyAgain';
}
