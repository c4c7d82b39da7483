// TransactionService.PrepareTxn. Responds when the prepared state is committed.

import { failureDetail, type PrepareTxnRequestOutput, type PrepareTxnResponse } from '@tidemark/messages';
import { onTransactionalId } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { callTransactionCoordinator, producerOf } from './transaction-requests.ts';

export const prepareTxn = defineRequest({
  name: 'PrepareTxn',
  cost: perEntry,
  allow: onTransactionalId('write'),
  async handle(
    context: BrokerContext,
    request: PrepareTxnRequestOutput,
    call: ApiCall,
  ): Promise<PrepareTxnResponse> {
    const response = await callTransactionCoordinator<'prepareTransaction'>(context, call, {
      type: 'prepareTransaction',
      ...producerOf(request),
    });
    return response.ok
      ? { preparedTimestampMs: response.preparedTimestampMs }
      : { error: failureDetail(response) };
  },
});
