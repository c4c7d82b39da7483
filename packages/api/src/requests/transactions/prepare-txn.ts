// TransactionService.PrepareTxn. Responds when the prepared state is committed.

import { failureDetail, type PrepareTxnRequestOutput, type PrepareTxnResponse } from '@tidemark/messages';
import { onTransactionalId } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node.ts';
import { defineRequest, type Call } from '../../request.ts';
import { asked, producerOf } from './transaction-requests.ts';

export const prepareTxn = defineRequest({
  name: 'PrepareTxn',
  allow: onTransactionalId('write'),
  async handle(
    context: BrokerContext,
    request: PrepareTxnRequestOutput,
    call: Call,
  ): Promise<PrepareTxnResponse> {
    const answer = await asked<'prepareTransaction'>(context, call, {
      type: 'prepareTransaction',
      ...producerOf(request),
    });
    return answer.ok ? {} : { error: failureDetail(answer) };
  },
});
