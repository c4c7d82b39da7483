// AddPartitionsToTxn from version 4 on, only in Kafka's protocol: adds or verifies the partitions of several
// transactions (KIP-890). In Kafka, only brokers send it.

import { errorTable, type Failure, type PartitionIndex } from '@tidemark/core';
import { failureDetail, type ResponseError } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { producerOf } from './transaction-requests.ts';

interface Transaction {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly verifyOnly: boolean;
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[];
}

export interface AddedPartitions {
  /** An error that applies to all partitions of the transaction. */
  readonly error?: Partial<ResponseError> | null;
  readonly results?: readonly { readonly error?: Partial<ResponseError> | null }[];
}

export const addPartitionsAsBroker = defineRequest({
  name: 'AddPartitionsToTxn',
  cost: perEntry,
  allow: onCluster('cluster-action'),
  async handle(context: BrokerContext, { transactions }: { readonly transactions: readonly Transaction[] }) {
    return { transactions: await Promise.all(transactions.map((each) => resultsOf(context, each))) };
  },
});

async function resultsOf(
  { transactions, metadata }: BrokerContext,
  request: Transaction,
): Promise<AddedPartitions> {
  const partitions = request.partitions.map(({ topic, partition }) => ({
    topic,
    partition: partition as PartitionIndex,
  }));
  // The coordinator could never write the marker for a partition that does not exist.
  const exist = partitions.map(
    ({ topic, partition }) => metadata.image.topicByName(topic)?.partitions[partition] !== undefined,
  );
  if (exist.includes(false)) {
    return {
      results: exist.map((exists) => ({
        error: exists ? errorTable.OPERATION_NOT_ATTEMPTED : errorTable.UNKNOWN_TOPIC_OR_PARTITION,
      })),
    };
  }
  const producer = producerOf(request);
  const errorOf = (response: { readonly ok: true } | Failure) =>
    response.ok ? null : failureDetail(response);
  if (!request.verifyOnly) {
    const added = { type: 'addPartitions', ...producer, partitions, clientVersion: 2 } as const;
    return { error: errorOf(await transactions.send<'addPartitions'>(added).response) };
  }
  const verified = partitions.map(async (partition) => {
    const verify = { type: 'verifyPartitions', ...producer, partitions: [partition] } as const;
    return { error: errorOf(await transactions.send<'verifyPartitions'>(verify).response) };
  });
  return { results: await Promise.all(verified) };
}
