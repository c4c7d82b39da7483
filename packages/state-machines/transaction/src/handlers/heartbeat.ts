// TxnHeartbeat: a producer with a session is still alive, or has closed.

import { failure, type Failure } from '@tidemark/core';
import { nextProducerIdAndEpoch } from '../outcome.ts';
import type { HeartbeatRequest } from '../transaction-request.ts';
import { isIdle, type Transaction } from '../transaction.ts';

/** Returns undefined if the request may renew or end the session. */
export function checkHeartbeat(
  current: Transaction | undefined,
  request: HeartbeatRequest,
): Failure | undefined {
  if (current?.sessionTimeoutMs === undefined)
    return failure('INVALID_PRODUCER_ID_MAPPING', 'the transactional ID has no session');
  const { producerId, producerEpoch } =
    current.state === 'Ongoing' ? current : nextProducerIdAndEpoch(current);
  if (request.producerId !== producerId || request.producerEpoch !== producerEpoch)
    return failure('PRODUCER_FENCED', `the transaction of epoch ${request.producerEpoch} has ended`);
  return request.isLeaving && !isIdle(current) ? failure('CONCURRENT_TRANSACTIONS') : undefined;
}
