// TransactionService.EndTxn. Responds when the decision is committed. The coordinator then writes it to the
// partitions.

import { failureDetail, type EndTxnRequestOutput, type EndTxnResponse } from '@tidemark/messages';
import { onTransactionalId } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { callTransactionCoordinator, producerOf, toTransactionVersion } from './transaction-requests.ts';

export const endTxn = defineRequest({
  name: 'EndTxn',
  cost: perEntry,
  allow: onTransactionalId('write'),
  async handle(context: BrokerContext, request: EndTxnRequestOutput, call: ApiCall): Promise<EndTxnResponse> {
    const response = await callTransactionCoordinator<'endTransaction'>(context, call, {
      type: 'endTransaction',
      ...producerOf(request),
      commit: request.commit,
      // Copy the bytes, because a view would keep the whole request buffer in memory.
      commitMetadata: request.commitMetadata && new Uint8Array(request.commitMetadata),
      clientVersion: toTransactionVersion(request.transactionVersion),
    });
    if (!response.ok) return { error: failureDetail(response), producerId: -1, producerEpoch: -1 };
    return { producerId: response.producerId, producerEpoch: response.producerEpoch };
  },
});
