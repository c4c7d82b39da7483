// TransactionService.AddOffsetsToTxn, for producers of before Kafka 4.0: announces the offsets of a consumer group.

import { isFailure } from '@tidemark/core';
import {
  failureDetail,
  type AddOffsetsToTxnRequestOutput,
  type AddOffsetsToTxnResponse,
} from '@tidemark/messages';
import { onTransactionalId, allOf, onGroup } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node.ts';
import { defineRequest, type Call } from '../../request.ts';
import { asked, offsetsPartition, producerOf } from './transaction-requests.ts';

export const addOffsetsToTxn = defineRequest({
  name: 'AddOffsetsToTxn',
  allow: allOf(onTransactionalId('write'), onGroup('read')),
  async handle(
    context: BrokerContext,
    request: AddOffsetsToTxnRequestOutput,
    call: Call,
  ): Promise<AddOffsetsToTxnResponse> {
    const place = await offsetsPartition(context, request.groupId);
    if (isFailure(place)) return { error: failureDetail(place) };
    const answer = await asked<'addPartitions'>(context, call, {
      type: 'addPartitions',
      ...producerOf(request),
      partitions: [place],
      clientVersion: 0,
    });
    return { error: answer.ok ? null : failureDetail(answer) };
  },
});
