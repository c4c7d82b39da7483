// AddPartitionsToTxn, which producers older than Kafka 4.0 send. The handler adds either
// all partitions that have passed authorization or none.

import { failure, isFailure, type PartitionIndex, type TopicName } from '@tidemark/core';
import {
  errorDetail,
  failureDetail,
  type AddPartitionsToTxnRequestOutput,
  type AddPartitionsToTxnResponse,
} from '@tidemark/messages';
import { findTopicIn } from '@tidemark/replica';
import { onTopics, allOf, onTransactionalId } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { callTransactionCoordinator, producerOf } from './transaction-requests.ts';

export const addPartitionsToTxn = defineRequest({
  name: 'AddPartitionsToTxn',
  cost: perEntry,
  allow: allOf(onTransactionalId('write'), onTopics('partitions', 'write')),
  async handle(
    context: BrokerContext,
    request: AddPartitionsToTxnRequestOutput,
    call: ApiCall,
  ): Promise<AddPartitionsToTxnResponse> {
    const partitions = request.partitions.map(({ topic, partition }) => ({
      topic,
      partition: partition as PartitionIndex,
    }));
    const unknown = partitions.map((topicPartition) => unknownPartition(context, topicPartition));
    if (unknown.some(isFailure)) {
      const notAttempted = errorDetail(
        'OPERATION_NOT_ATTEMPTED',
        'other partitions of the request do not exist',
      );
      const results = partitions.map((topicPartition, at) => {
        const error = unknown[at];
        return { ...topicPartition, error: error === undefined ? notAttempted : failureDetail(error) };
      });
      return { results };
    }
    const response = await callTransactionCoordinator<'addPartitions'>(context, call, {
      type: 'addPartitions',
      ...producerOf(request),
      partitions,
      clientVersion: 0,
    });
    const error = response.ok ? null : failureDetail(response);
    return { results: partitions.map((topicPartition) => ({ ...topicPartition, error })) };
  },
});

function unknownPartition({ metadata }: BrokerContext, topicPartition: { topic: string; partition: number }) {
  const topic = findTopicIn(metadata.image, topicPartition.topic as TopicName, undefined);
  if (isFailure(topic)) return topic;
  if (topic.partitions[topicPartition.partition] !== undefined) return undefined;
  return failure(
    'UNKNOWN_TOPIC_OR_PARTITION',
    `topic ${topic.name} has no partition ${topicPartition.partition}`,
  );
}
