// Lets the leaders count what groups have not read. A difference of offsets includes transaction markers and
// scheduled, aborted and compacted records, so an idle group would seem to be behind.
import type { Admin, RecordCount, RecordsToCount } from '@tidemark/client/admin';
import { RESPONSE_TIMEOUT_MS, undefinedOnError } from '../operation-context.ts';
import { formatPartition } from '../partitions/partition-names.ts';

/** The count of a position, or undefined if no leader has reported it. */
export type UnreadRecords = (position: RecordsToCount) => RecordCount | undefined;

const POSITIONS_PER_REQUEST = 2_000;

const keyOf = (position: RecordsToCount): string => `${formatPartition(position)}@${position.fromOffset}`;

/** Groups at the same position share a count. After an error, the remaining positions are not counted. */
export async function countUnread(
  admin: Admin,
  positions: readonly RecordsToCount[],
  timeoutMs = RESPONSE_TIMEOUT_MS,
): Promise<UnreadRecords> {
  const distinct = [...new Map(positions.map((each) => [keyOf(each), each])).values()];
  const counts = new Map<string, RecordCount>();
  for (let from = 0; from < distinct.length; from += POSITIONS_PER_REQUEST) {
    const some = distinct.slice(from, from + POSITIONS_PER_REQUEST);
    const counted = await undefinedOnError(admin.topics.countRecords(some, { timeoutMs }));
    if (counted === undefined) break;
    for (const [at, count] of counted.entries()) counts.set(keyOf(some[at]!), count);
  }
  return (position) => counts.get(keyOf(position));
}

/**
 * Returns true if an open transaction comes before the next record. A group that has passed the last stable
 * offset reads uncommitted records, and does not wait for it.
 */
export function isAtOpenTransaction(
  { fromOffset }: RecordsToCount,
  { count, firstOffset, lastStableOffset, highWatermark }: RecordCount,
): boolean {
  const nextOffset = count === 0 ? highWatermark : (firstOffset ?? fromOffset);
  return lastStableOffset < highWatermark && fromOffset <= lastStableOffset && lastStableOffset <= nextOffset;
}
