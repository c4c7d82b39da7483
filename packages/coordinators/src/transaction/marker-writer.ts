// Writes the outcome of transactions to their partitions, on any broker.
//
// Contract: `write` resolves with true when the marker is committed or the partition no longer exists, and retries every error until then.
// It resolves with false when `sleeper` is closed, because another coordinator continues.

import { Backoff, type Sleeper } from '@tidemark/async';
import { flag, integer, struct, topicName, uuid } from '@tidemark/codec';
import {
  type Failure,
  isFailure,
  OFFSETS_TOPIC,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
  type TopicId,
  type TopicPartition,
} from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import {
  batchedCalls,
  type BrokerCalls,
  type CallContext,
  type TransactionMarker,
  type TransactionPartition,
  type TransactionPartitions,
} from '@tidemark/replica';

export interface MarkerWriterOptions extends CallContext {
  /** Resolves when `image` contains everything that was committed at the time of the call. */
  readonly readBarrier: () => Promise<unknown>;
  readonly partitions: Pick<TransactionPartitions, 'appendMarker'>;
  /** Makes the offsets of a transaction visible or drops them, in one partition of `__consumer_offsets`. */
  readonly endOffsets: (partition: PartitionIndex, marker: TransactionMarker) => Promise<Failure | undefined>;
  /** Called when an error is retried, for the process log. */
  readonly onError: (cause: unknown, doing: string) => void;
}

interface MarkerRequest extends TransactionPartition {
  readonly marker: TransactionMarker;
}

const MAX_INT32 = 2 ** 31 - 1;
const TIMEOUT_MS = 10_000;
const RETRY = { firstMs: 20, maxMs: 1_000 };

const codec = struct<MarkerRequest>({
  topic: topicName,
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
  marker: struct<TransactionMarker>({
    producerId: integer<ProducerId>(Number.MAX_SAFE_INTEGER),
    producerEpoch: integer<ProducerEpoch>(2 ** 15 - 1),
    coordinatorEpoch: integer<number>(MAX_INT32),
    transactionVersion: integer<0 | 1 | 2>(2),
    committed: flag,
  }),
});

export class MarkerWriter {
  readonly #options: MarkerWriterOptions;
  readonly #calls: BrokerCalls<MarkerRequest, undefined>;

  constructor(options: MarkerWriterOptions) {
    this.#options = options;
    this.#calls = batchedCalls(options, {
      kind: requestKinds.transactionMarkers,
      timeoutMs: TIMEOUT_MS,
      request: codec,
      handle: (batch, timeoutMs) => Promise.all(batch.map((each) => this.#append(each, timeoutMs))),
    });
  }

  async write(topicPartition: TopicPartition, marker: TransactionMarker, sleeper: Sleeper): Promise<boolean> {
    const { image, onError, readBarrier } = this.#options;
    const { partition } = topicPartition;
    const backoff = new Backoff(RETRY);
    let isImageCurrent = false;
    while (!sleeper.isClosed) {
      const topic = image().topicByName(topicPartition.topic);
      if (topic?.partitions[partition] === undefined) {
        // Another broker may have added the partition with newer metadata.
        if (isImageCurrent) return true;
        isImageCurrent = !isFailure(await readBarrier());
      } else {
        const request = { topic: topic.name, topicId: topic.id, partition, marker };
        const failed = await this.#calls.callLeader(topic, partition, request);
        // The producer has begun a later transaction there, so this marker was written before.
        if (failed === undefined || failed.error === 'INVALID_PRODUCER_EPOCH') return true;
        if (backoff.isAtMax) {
          onError(failed, `ending a transaction in ${topicPartition.topic}-${topicPartition.partition}`);
        }
      }
      await sleeper.sleep(backoff.next());
    }
    return false;
  }

  #append({ marker, ...partition }: MarkerRequest, timeoutMs: number): Promise<Failure | undefined> {
    const { partitions, endOffsets } = this.#options;
    return partition.topic === OFFSETS_TOPIC
      ? endOffsets(partition.partition, marker)
      : partitions.appendMarker(partition, marker, timeoutMs);
  }
}
