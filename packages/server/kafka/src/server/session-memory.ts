// Fetch sessions and share sessions are charged to their connection. A client can do without a session or
// open it again, so sessions never take the memory that requests need.

import type { MemoryAccount } from '@tidemark/async';

/** A session grows only while less than this part of the node's heap for clients is in use. */
const SESSION_PART = 3 / 4;
/** A session without its partitions and strings. */
export const SESSION_BYTES = 1024;

/**
 * The heap of a partition in a session. Its name and its ID are kept twice, with up to two bytes for a
 * character.
 */
export const sessionPartitionBytes = (partition: {
  readonly topic: string;
  readonly topicId: string;
}): number => 320 + 4 * (partition.topic.length + partition.topicId.length);

/** Sets the charge of a session's account. Returns false if the session must be declined. */
export function resizeSession(account: MemoryAccount, heapBytes: number): boolean {
  const growth = heapBytes - account.heapBytes;
  if (growth <= 0) account.release(-growth);
  const { usedBytes, maxBytes } = account.node.total.heap;
  return growth <= 0 || (usedBytes + growth <= maxBytes * SESSION_PART && account.tryCharge(growth));
}
