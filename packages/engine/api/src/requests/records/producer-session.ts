// The state of a producer's stream after its last result. It is pure, and is the payload of the resume token.
//
// Contract: the partition and the sequence of a record depend only on this state and on the writes before it.
// So an old stream that is still running stores the same records under the same sequences as the stream that
// resumes it, and the log keeps one copy.

import { FieldReader, FieldWriter, MalformedRecord } from '@tidemark/codec';
import type { TopicImage } from '@tidemark/controller';
import { FIRST_INTERNAL_PRODUCER_ID, decodeUtf8, invariant, MAX_INT32, type TopicId } from '@tidemark/core';
import { addSequence } from '@tidemark/replica';
import type { TopicRecordsOutput } from '@tidemark/messages';
import { partitionRecords, spreadPartition, type PartitionRecords } from './new-records.ts';

export const MAX_SESSION_TOPICS = 100;
/**
 * Sentinel stored in place of a partition's next sequence after a record was rejected there. The session
 * writes no further records to that partition.
 */
export const REFUSED = 2 ** 31;
const MAX_TIME_MS = 2 ** 48;

export interface SessionTopic {
  /** The number of partitions over which keys are spread. The topic may have more by now. */
  partitionCount: number;
  /** The next sequence of each partition to which the session has written. */
  readonly sequences: Map<number, number>;
}

export class ProducerSession {
  readonly producerId: number;
  readonly topics = new Map<TopicId, SessionTopic>();
  /** Lower bound for the wall-clock time at which any broker received a write that still has no result. */
  notBeforeMs = 0;
  /** The number of writes with a result. It wraps around like a sequence. */
  #writeCount = 0;
  #hasRejectedRecord = false;

  constructor(producerId: number, topics: readonly TopicImage[]) {
    invariant(topics.length <= MAX_SESSION_TOPICS, 'a session has no more topics than its token can hold');
    this.producerId = producerId;
    for (const { id, partitions } of topics) {
      this.topics.set(id, { partitionCount: partitions.length, sequences: new Map() });
    }
  }

  /** Returns undefined if the bytes are not a session. */
  static decode(payload: Uint8Array): ProducerSession | undefined {
    const reader = new FieldReader(payload);
    try {
      const session = new ProducerSession(reader.unsigned(FIRST_INTERNAL_PRODUCER_ID - 1), []);
      session.notBeforeMs = reader.unsigned(MAX_TIME_MS);
      session.#writeCount = reader.unsigned(MAX_INT32);
      for (let topics = reader.unsigned(MAX_SESSION_TOPICS); topics > 0; topics--) {
        const id = decodeUtf8(reader.bytes(reader.count())) as TopicId;
        const topic = { partitionCount: reader.unsigned(MAX_INT32), sequences: new Map<number, number>() };
        if (topic.partitionCount === 0) return undefined;
        for (let partitions = reader.count(); partitions > 0; partitions--) {
          session.#setSequence(topic, reader.unsigned(MAX_INT32), reader.unsigned(REFUSED));
        }
        session.topics.set(id, topic);
      }
      return reader.left === 0 ? session : undefined;
    } catch (thrown) {
      if (thrown instanceof MalformedRecord) return undefined;
      throw thrown;
    }
  }

  get hasRejectedRecord(): boolean {
    return this.#hasRejectedRecord;
  }

  encode(): Uint8Array {
    const writer = new FieldWriter();
    writer.unsigned(this.producerId);
    writer.unsigned(Math.floor(this.notBeforeMs));
    writer.unsigned(this.#writeCount);
    writer.unsigned(this.topics.size);
    for (const [id, { partitionCount, sequences }] of this.topics) {
      writer.text(id);
      writer.unsigned(partitionCount);
      writer.unsigned(sequences.size);
      sequences.forEach((sequence, partition) => {
        writer.unsigned(partition);
        writer.unsigned(sequence);
      });
    }
    return writer.handOver();
  }

  /** Returns true if the session covers exactly these topics, and refers only to partitions that exist. */
  matches(topics: readonly TopicImage[]): boolean {
    const matchesTopic = ({ id, partitions: { length } }: TopicImage): boolean => {
      const topic = this.topics.get(id);
      if (topic === undefined || topic.partitionCount > length) return false;
      return [...topic.sequences.keys()].every((partition) => partition < length);
    };
    return topics.length === this.topics.size && topics.every(matchesTopic);
  }

  /**
   * Assigns the records of a write to partitions. `pendingCount` is the number of earlier writes that have no
   * result yet. Throws the errors of `partitionRecords`.
   */
  plan(
    { partitionCount }: SessionTopic,
    write: TopicRecordsOutput,
    pendingCount: number,
  ): PartitionRecords[] {
    const number = this.producerId + addSequence(this.#writeCount, pendingCount);
    const keylessPartition = spreadPartition(number, partitionCount);
    return partitionRecords(write, { partitionCount, keylessPartition, allowsIds: false });
  }

  /**
   * Updates the sequences when the oldest pending write gets its result. `isStored` returns whether the
   * record at an index of that write was stored.
   */
  advance(
    topic: SessionTopic,
    groups: readonly Omit<PartitionRecords, 'records'>[],
    isStored: (index: number) => boolean,
  ): void {
    this.#writeCount = addSequence(this.#writeCount, 1);
    for (const { partition, indexes } of groups) {
      const sequence = topic.sequences.get(partition) ?? 0;
      if (isStored(indexes.at(-1)!)) {
        invariant(sequence !== REFUSED && isStored(indexes[0]!), 'no record overtakes a refused one');
        this.#setSequence(topic, partition, addSequence(sequence, indexes.length));
      } else this.#setSequence(topic, partition, REFUSED);
    }
  }

  #setSequence(topic: SessionTopic, partition: number, sequence: number): void {
    topic.sequences.set(partition, sequence);
    this.#hasRejectedRecord ||= sequence === REFUSED;
  }
}
