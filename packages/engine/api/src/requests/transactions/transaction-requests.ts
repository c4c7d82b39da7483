// Shared by the transaction handlers: calls the coordinator and converts the fields of requests.

import type { TransactionResponseOf } from '@tidemark/coordinators';
import {
  failure,
  isFailure,
  OFFSETS_TOPIC,
  coordinatorPartitionFor,
  type Failure,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
} from '@tidemark/core';
import type {
  ClientTransactionVersion,
  Transaction,
  TransactionalId,
  TransactionReply,
} from '@tidemark/transaction';
import type { BrokerContext } from '../../node-context.ts';
import type { ApiCall } from '../../request.ts';

/** Time to wait for the creation of an internal topic, in ms. The client retries after that. */
export const TOPIC_CREATION_TIMEOUT_MS = 5_000;

/** Sends a request to the coordinator, which completes it even if the client disconnects. */
export function callTransactionCoordinator<T extends TransactionReply['type']>(
  { transactions }: BrokerContext,
  call: ApiCall,
  request: Parameters<typeof transactions.send<T>>[0],
): Promise<TransactionResponseOf<T>> {
  const pending = transactions.send<T>(request);
  call.onEnd(() => pending.cancel());
  return pending.response;
}

interface WireProducer {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
}

/** Does not validate the producer: an invalid one is unknown to the coordinator. */
export const producerOf = ({ transactionalId, producerId, producerEpoch }: WireProducer) => ({
  transactionalId: transactionalId as TransactionalId,
  producerId: producerId as ProducerId,
  producerEpoch: producerEpoch as ProducerEpoch,
});

export const preparedTimestampField = ({
  state,
  updateTimestampMs,
}: Transaction): { readonly preparedTimestampMs?: number } =>
  state === 'Prepared' ? { preparedTimestampMs: updateTimestampMs } : {};

export const toTransactionVersion = (transactionVersion: number): ClientTransactionVersion =>
  transactionVersion >= 2 ? 2 : 0;

/** The partition of `__consumer_offsets` that stores the offsets of the group. */
export async function offsetsPartition(
  { offsetsTopic }: BrokerContext,
  groupId: string,
): Promise<{ readonly topic: string; readonly partition: PartitionIndex } | Failure> {
  if (groupId === '') return failure('INVALID_GROUP_ID');
  const topic = await offsetsTopic.ensure(TOPIC_CREATION_TIMEOUT_MS);
  if (isFailure(topic)) return topic;
  const partition = coordinatorPartitionFor(groupId, topic.partitions.length) as PartitionIndex;
  return { topic: OFFSETS_TOPIC, partition };
}
