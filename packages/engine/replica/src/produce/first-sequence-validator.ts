// Decides with which sequence a producer may start in a partition that does not know it. Producers send
// several batches without waiting. If the first one is lost or rejected and the second is appended, the first
// can never be appended.
//
// The rule: an unknown producer starts with sequence 0, unless the partition may have forgotten it. It needs
// no knowledge of earlier requests, so it holds after a restart and on another leader. Kafka 4.5 has it only
// for partitions without records (KAFKA-15591).
//
// A forgotten producer must be able to continue with any sequence, because librdkafka and kafkajs do not
// recover from an error. Its batches are kept in order as far as this broker has seen them.

import type { MetadataImage } from '@tidemark/controller';
import {
  failure,
  partitionName,
  RecentMap,
  type Clock,
  type Failure,
  type ProducerId,
  type TopicName,
} from '@tidemark/core';
import {
  BATCH_HEADER_BYTES,
  BATCH_MAGIC,
  batchBaseSequence,
  batchMagic,
  batchProducerEpoch,
  batchProducerId,
  type ValidatedBatch,
} from '@tidemark/record';
import type { Partition } from '../partition.ts';
import type { PartitionAddress, ProducePartition } from '../requests.ts';

/** The rejected batch of a producer with the lowest sequence. */
interface Rejected {
  readonly baseSequence: number;
  readonly atMs: number;
  /**
   * The most recent batch that has arrived while the rejected batch is outstanding, and how many times in a
   * row it has arrived.
   */
  later?: { readonly baseSequence: number; readonly times: number };
}

/**
 * How long a rejected batch is remembered. This is the default of `delivery.timeout.ms`, after which the
 * producer has given up on the batch.
 */
const REMEMBERED_MS = 120_000;
/**
 * How many times in a row a later batch is refused while a rejected batch is outstanding. A producer retries
 * its batches in order, so if it keeps retrying only the later batch, another leader has appended the
 * rejected one.
 */
const MAX_RETRIES = 5;
/** Limits the rejected batches. Each takes up to 400 bytes. */
const MAX_ENTRIES = 10_000;

export class FirstSequenceValidator {
  readonly #clock: Clock;
  readonly #rejected = new RecentMap<string, Rejected>(MAX_ENTRIES, (rejected) => this.#isExpired(rejected));
  readonly #image: () => MetadataImage;

  constructor(clock: Clock, image: () => MetadataImage) {
    this.#clock = clock;
    this.#image = image;
  }

  /**
   * Producers with a lower ID may have written to a deleted topic of this name, and continue their sequences.
   * 0 if none is known.
   */
  formerProducersEnd(topic: TopicName): ProducerId {
    return (this.#image().deletedTopic(topic)?.nextProducerId ?? 0) as ProducerId;
  }

  /**
   * Call this in the turn of the append. Returns OUT_OF_ORDER_SEQUENCE_NUMBER if an earlier batch of a
   * producer is missing.
   */
  check(
    address: PartitionAddress,
    partition: Partition,
    batches: readonly ValidatedBatch[],
  ): Failure | undefined {
    for (const batch of batches) {
      const { producerId, baseSequence } = batch;
      if (producerId < 0 || baseSequence <= 0 || partition.log.producers.get(producerId) !== undefined)
        continue;
      // Check only the producer's first batch in the request. The log checks that its other batches follow in
      // sequence.
      if (batches.find((each) => each.producerId === producerId) !== batch) continue;
      const isForgotten =
        partition.log.producers.mayHaveForgotten(producerId) ||
        producerId < this.formerProducersEnd(partition.topic);
      const expected = isForgotten ? this.#awaited(address, batch) : 0;
      if (expected === undefined) continue;
      const name = partitionName(partition.topic, partition.index);
      const message = `Producer ${producerId} starts in ${name} with sequence ${baseSequence} instead of ${expected}. Send the earlier batches first.`;
      return failure('OUT_OF_ORDER_SEQUENCE_NUMBER', message);
    }
    return undefined;
  }

  /**
   * Remembers that a request was not appended, so that later batches of its producer cannot overtake it. This
   * is called for every kind of rejection, so `bytes` may be malformed.
   */
  rejected({ address, bytes }: ProducePartition, partition?: Partition): void {
    if (bytes.length < BATCH_HEADER_BYTES || batchMagic(bytes) !== BATCH_MAGIC) return;
    const [producerId, baseSequence] = [batchProducerId(bytes), batchBaseSequence(bytes)];
    if (producerId < 0 || baseSequence < 0 || partition?.log.producers.get(producerId) !== undefined) return;
    const key = producerKey(address, producerId, batchProducerEpoch(bytes));
    if (baseSequence > (this.#recent(key)?.baseSequence ?? Infinity)) return;
    this.#rejected.set(key, { baseSequence, atMs: this.#clock.monotonicMs() });
  }

  /** The sequence of a rejected batch that must be appended before this one. */
  #awaited(
    address: PartitionAddress,
    { producerId, producerEpoch, baseSequence }: ValidatedBatch,
  ): number | undefined {
    const key = producerKey(address, producerId, producerEpoch);
    const rejected = this.#recent(key);
    if (rejected === undefined) return undefined;
    const times = rejected.later?.baseSequence === baseSequence ? rejected.later.times + 1 : 1;
    rejected.later = { baseSequence, times };
    if (rejected.baseSequence < baseSequence && times <= MAX_RETRIES) return rejected.baseSequence;
    this.#rejected.delete(key);
    return undefined;
  }

  #recent(key: string): Rejected | undefined {
    const rejected = this.#rejected.get(key);
    return rejected === undefined || this.#isExpired(rejected) ? undefined : rejected;
  }

  #isExpired({ atMs }: Rejected): boolean {
    return this.#clock.monotonicMs() - atMs >= REMEMBERED_MS;
  }
}

/**
 * Returns the key of a producer in `#rejected`. It uses the topic name or ID as the client has sent it,
 * because this broker may not know the topic yet.
 */
function producerKey(
  { topic, topicId, partition }: PartitionAddress,
  producerId: number,
  epoch: number,
): string {
  return `${topic ?? topicId}-${partition} ${producerId} ${epoch}`;
}
