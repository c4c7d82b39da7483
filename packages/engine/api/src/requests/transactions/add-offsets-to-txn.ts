// AddOffsetsToTxn: adds the partition that stores a consumer group's offsets to a
// transaction. Producers older than Kafka 4.0 send this request.

import { isFailure } from '@tidemark/core';
import {
  failureDetail,
  type AddOffsetsToTxnRequestOutput,
  type AddOffsetsToTxnResponse,
} from '@tidemark/messages';
import { onTransactionalId, allOf, onGroup } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { callTransactionCoordinator, offsetsPartition, producerOf } from './transaction-requests.ts';

export const addOffsetsToTxn = defineRequest({
  name: 'AddOffsetsToTxn',
  cost: perEntry,
  allow: allOf(onTransactionalId('write'), onGroup('read')),
  async handle(
    context: BrokerContext,
    request: AddOffsetsToTxnRequestOutput,
    call: ApiCall,
  ): Promise<AddOffsetsToTxnResponse> {
    const topicPartition = await offsetsPartition(context, request.groupId);
    if (isFailure(topicPartition)) return { error: failureDetail(topicPartition) };
    const response = await callTransactionCoordinator<'addPartitions'>(context, call, {
      type: 'addPartitions',
      ...producerOf(request),
      partitions: [topicPartition],
      clientVersion: 0,
    });
    return { error: response.ok ? null : failureDetail(response) };
  },
});
