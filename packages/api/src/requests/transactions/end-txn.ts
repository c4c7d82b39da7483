// TransactionService.EndTxn. Responds when the decision is committed. The coordinator then writes it to the partitions.

import { failureDetail, type EndTxnRequestOutput, type EndTxnResponse } from '@tidemark/messages';
import { onTransactionalId } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node.ts';
import { defineRequest, type Call } from '../../request.ts';
import { asked, producerOf, versionOf } from './transaction-requests.ts';

export const endTxn = defineRequest({
  name: 'EndTxn',
  allow: onTransactionalId('write'),
  async handle(context: BrokerContext, request: EndTxnRequestOutput, call: Call): Promise<EndTxnResponse> {
    const answer = await asked<'endTransaction'>(context, call, {
      type: 'endTransaction',
      ...producerOf(request),
      commit: request.commit,
      clientVersion: versionOf(request.transactionVersion),
    });
    if (!answer.ok) return { error: failureDetail(answer), producerId: -1, producerEpoch: -1 };
    return { producerId: answer.producerId, producerEpoch: answer.producerEpoch };
  },
});
