// TransactionService.TxnHeartbeat: renews or ends the session of a transactional producer.

import { failureDetail, type TxnHeartbeatRequestOutput, type TxnHeartbeatResponse } from '@tidemark/messages';
import { onTransactionalId } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { callTransactionCoordinator, producerOf } from './transaction-requests.ts';

export const txnHeartbeat = defineRequest({
  name: 'TxnHeartbeat',
  cost: perEntry,
  allow: onTransactionalId('write'),
  isKeepAlive: () => true,
  async handle(
    context: BrokerContext,
    request: TxnHeartbeatRequestOutput,
    call: ApiCall,
  ): Promise<TxnHeartbeatResponse> {
    const response = await callTransactionCoordinator<'heartbeat'>(context, call, {
      type: 'heartbeat',
      ...producerOf(request),
      isLeaving: request.leaving,
    });
    return response.ok ? {} : { error: failureDetail(response) };
  },
});
