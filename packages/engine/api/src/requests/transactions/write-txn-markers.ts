// WriteTxnMarkers, which exists only in Kafka's protocol, lets an operator abort hanging transactions
// (KIP-664). Unlike Kafka's coordinators, Tidemark's do not use this request, so commit markers are rejected.

import {
  failure,
  isTopicName,
  type Failure,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
} from '@tidemark/core';
import { failureDetail } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';

interface Marker {
  readonly topic: string;
  readonly partition: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly coordinatorEpoch: number;
  readonly isCommit: boolean;
}

const TIMEOUT_MS = 5_000;
/**
 * Maximum number of markers in a request, because each one causes a request to every transaction coordinator.
 */
const MAX_PARTITIONS = 100;

/** `errors` has an entry for each marker, which is undefined if it was written. */
export const writeTxnMarkers = defineRequest({
  name: 'WriteTxnMarkers',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(context: BrokerContext, { markers }: { readonly markers: readonly Marker[] }) {
    const tooMany =
      markers.length > MAX_PARTITIONS
        ? failure(
            'INVALID_REQUEST',
            `${markers.length} partitions are above the limit of ${MAX_PARTITIONS}: split the request`,
          )
        : undefined;
    const failures = await Promise.all(markers.map(async (marker) => tooMany ?? abort(context, marker)));
    return { errors: failures.map((failed) => failed && failureDetail(failed)) };
  },
});

async function abort(
  { hangingTransactions, metadata }: BrokerContext,
  { topic, partition, producerId, producerEpoch, coordinatorEpoch, isCommit }: Marker,
): Promise<Failure | undefined> {
  if (isCommit) return failure('INVALID_REQUEST', 'only the coordinator of a transaction can commit it');
  if (!isTopicName(topic) || metadata.image.topicByName(topic)?.partitions[partition] === undefined) {
    return failure('UNKNOWN_TOPIC_OR_PARTITION');
  }
  const transaction = {
    topic,
    partition: partition as PartitionIndex,
    producerId: producerId as ProducerId,
    producerEpoch: producerEpoch as ProducerEpoch,
    coordinatorEpoch,
  };
  return hangingTransactions.abort(transaction, TIMEOUT_MS);
}
