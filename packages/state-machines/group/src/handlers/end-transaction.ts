// The end of a transaction in one partition of `__consumer_offsets`: its offsets become those of their
// groups, or are dropped.

import type { GroupContext } from '../group-output.ts';
import type { EndTransactionRequest } from '../group-request.ts';
import type { PendingOffsets } from '../pending-offsets.ts';

export function endTransaction(
  request: EndTransactionRequest,
  pending: PendingOffsets,
  { records, replies }: GroupContext,
): void {
  const { requestId, producerId, producerEpoch, commit, raisesEpoch, maxBytes } = request;
  // A late marker of the transaction before must not end the current one, which has the epoch of that marker.
  const lastEpoch = raisesEpoch ? producerEpoch - 1 : producerEpoch;
  const ended = pending.end(producerId, (value) => value.producerEpoch <= lastEpoch, commit, maxBytes);
  records.push(...ended.records);
  replies.push({ type: 'endTransaction', requestId, response: { ok: true, isDone: ended.isDone } });
}
