// TransactionService.AddPartitionsToTxn, for producers of before Kafka 4.0. Adds all partitions or none.

import { failure, isFailure, type PartitionIndex, type TopicName } from '@tidemark/core';
import {
  errorDetail,
  failureDetail,
  type AddPartitionsToTxnRequestOutput,
  type AddPartitionsToTxnResponse,
} from '@tidemark/messages';
import { findTopicIn } from '@tidemark/replica';
import { onTopics, allOf, onTransactionalId } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node.ts';
import { defineRequest, type Call } from '../../request.ts';
import { asked, producerOf } from './transaction-requests.ts';

export const addPartitionsToTxn = defineRequest({
  name: 'AddPartitionsToTxn',
  allow: allOf(onTransactionalId('write'), onTopics('partitions', 'write')),
  async handle(
    context: BrokerContext,
    request: AddPartitionsToTxnRequestOutput,
    call: Call,
  ): Promise<AddPartitionsToTxnResponse> {
    const partitions = request.partitions.map(({ topic, partition }) => ({
      topic,
      partition: partition as PartitionIndex,
    }));
    const unknown = partitions.map((place) => unknownPartition(context, place));
    if (unknown.some(isFailure)) {
      const notAttempted = errorDetail(
        'OPERATION_NOT_ATTEMPTED',
        'other partitions of the request do not exist',
      );
      const results = partitions.map((place, at) => {
        const refused = unknown[at];
        return { ...place, error: refused === undefined ? notAttempted : failureDetail(refused) };
      });
      return { results };
    }
    const answer = await asked<'addPartitions'>(context, call, {
      type: 'addPartitions',
      ...producerOf(request),
      partitions,
      clientVersion: 0,
    });
    const error = answer.ok ? null : failureDetail(answer);
    return { results: partitions.map((place) => ({ ...place, error })) };
  },
});

function unknownPartition({ metadata }: BrokerContext, place: { topic: string; partition: number }) {
  const topic = findTopicIn(metadata.image, place.topic as TopicName, undefined);
  if (isFailure(topic)) return topic;
  if (topic.partitions[place.partition] !== undefined) return undefined;
  return failure('UNKNOWN_TOPIC_OR_PARTITION', `topic ${topic.name} has no partition ${place.partition}`);
}
