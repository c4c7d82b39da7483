// Writes the dead letters of share groups to their topics, on behalf of the user who configured the group's
// dead-letter topic.
//
// Contract: a dead letter contains the whole record or is not written. This class does not retry. After a
// timeout or a crash, a dead letter can be written twice.

import { DEAD_LETTER_TOPIC_CONFIG } from '@tidemark/config';
import {
  failure,
  isFailure,
  type ErrorName,
  type Failure,
  type PartitionIndex,
  type TopicName,
} from '@tidemark/core';
import type { DeadLetter } from '@tidemark/queue';
import { readBatchHeader, RecordCursor, type Codecs, type CompressionType } from '@tidemark/record';
import {
  type CallContext,
  type InternalProducer,
  type InternalWrite,
  type WriteOutcome,
} from '@tidemark/replica';
import { ALL_RECORDS } from '../scan/job-selection.ts';
import { scanRecords } from '../scan/scan-records.ts';
import { batchBytes } from '../scan/scanned-records.ts';
import {
  buildDeadLetterBatch,
  copyToDeadLetters,
  type DeadLetterOrigin,
  type DeadLetterCopy,
} from './dead-letter-batches.ts';

export interface DeadLetterWriterOptions extends CallContext {
  readonly codecs: Codecs;
  readonly producer: Pick<InternalProducer, 'check' | 'write'>;
}

/**
 * The outcome for a run of dead letters. The run starts after the previous result in the list, and ends with
 * the original record at `lastOffset`.
 */
export interface DeadLetterResult {
  readonly lastOffset: number;
  readonly outcome: WriteOutcome;
}

type Destination = Omit<InternalWrite, 'batch'>;

/** Copies of records, with the compression and the size of the batch that contains the records. */
interface Source {
  readonly copies: readonly DeadLetterCopy[];
  readonly compression: CompressionType;
  readonly sizeBytes: number;
}

/** Target size of a batch of dead letters. The last record of a batch can exceed it. */
const BATCH_BYTES = 256 * 1024;

/**
 * Read errors that are specific to one record. That record is set aside, so that the partition's other dead
 * letters can continue.
 */
const UNREADABLE: ReadonlySet<ErrorName> = new Set([
  'CORRUPT_MESSAGE',
  'INVALID_RECORD',
  'KAFKA_STORAGE_ERROR',
  'MESSAGE_TOO_LARGE',
]);

export class DeadLetterWriter {
  readonly #options: DeadLetterWriterOptions;

  constructor(options: DeadLetterWriterOptions) {
    this.#options = options;
  }

  /**
   * Makes one attempt to write dead letters for a prefix of the ascending ranges `letters`, starting at
   * `firstOffset`. Returns at least one result.
   *
   * A rejection with the scope `batch` always concerns a single record. Any other failure also affects the
   * remaining records, and is the last result.
   */
  async write(
    letters: readonly DeadLetter[],
    firstOffset: number,
    origin: DeadLetterOrigin,
    topic: TopicName,
  ): Promise<readonly DeadLetterResult[]> {
    const first = (outcome: WriteOutcome): readonly DeadLetterResult[] => [
      { lastOffset: firstOffset, outcome },
    ];
    const destination = this.#destination(origin, topic);
    if (isFailure(destination)) return first({ type: 'rejected', scope: 'destination', error: destination });
    const blocked = this.#options.producer.check(destination);
    if (blocked !== undefined) return first(blocked);
    const source = await this.#read(letters, firstOffset, origin);
    if (!isFailure(source)) return this.#write(destination, source, source.copies);
    if (UNREADABLE.has(source.error)) return first({ type: 'rejected', scope: 'batch', error: source });
    return first({ type: 'retriable', error: source });
  }

  #destination({ groupId, partition }: DeadLetterOrigin, name: TopicName): Destination | Failure {
    const image = this.#options.image();
    const topic = image.topicByName(name);
    if (topic === undefined) {
      return failure('UNKNOWN_TOPIC_OR_PARTITION', `the dead-letter topic ${name} does not exist: create it`);
    }
    const chosen = image.deadLetterOwner(groupId);
    if (chosen !== undefined && chosen.topicId !== topic.id) {
      const message = `the dead-letter topic ${name} was created again, but not by ${chosen.owner.principal}: set ${DEAD_LETTER_TOPIC_CONFIG} again to use it`;
      return failure('INCONSISTENT_TOPIC_ID', message);
    }
    // As in Kafka, the dead-letter partition is the source partition modulo the partition count.
    const index = (partition.index % topic.partitions.length) as PartitionIndex;
    return { topicId: topic.id, partition: index, owner: chosen?.owner, source: partition.topic };
  }

  async #read(
    letters: readonly DeadLetter[],
    firstOffset: number,
    origin: DeadLetterOrigin,
  ): Promise<Source | Failure> {
    const { clock, codecs } = this.#options;
    const { partition } = origin;
    if (partition.highWatermark <= firstOffset)
      return failure('OFFSET_NOT_AVAILABLE', 'a new leader cannot read the record yet');
    const batches: Uint8Array[] = [];
    const nextNeeded = (offset: number): number =>
      Math.max(offset, letters.find(({ lastOffset }) => lastOffset >= offset)?.firstOffset ?? Infinity);
    const range = { selection: ALL_RECORDS, from: firstOffset, to: firstOffset + 1, nextNeeded };
    const scanned = await scanRecords({ partition, clock, codecs }, range, { maxBytes: 1 }, (records) => {
      batches.push(...records.batches.map(batchBytes));
      return 'stop';
    });
    if (isFailure(scanned)) return scanned;
    const [batch] = batches;
    if (batch === undefined) {
      const copies = copyToDeadLetters(letters, firstOffset, undefined, origin, BATCH_BYTES);
      return { copies, compression: 'none', sizeBytes: 0 };
    }
    // Always verify the CRC here. The dead letter gets a new CRC and the original record is then given up, so
    // corruption would otherwise go unnoticed for good.
    const cursor = new RecordCursor({ codecs });
    cursor.load(batch, firstOffset);
    const copies = copyToDeadLetters(letters, firstOffset, cursor, origin, BATCH_BYTES);
    const { compression, sizeBytes } = readBatchHeader(batch);
    return cursor.failure ?? { copies, compression, sizeBytes };
  }

  /** Halves a rejected batch until the records that cause the error are found. */
  async #write(
    destination: Destination,
    source: Source,
    copies: readonly DeadLetterCopy[],
  ): Promise<readonly DeadLetterResult[]> {
    const { clock, codecs, producer } = this.#options;
    const bytes = buildDeadLetterBatch(copies, clock.wallMs(), { compression: source.compression, codecs });
    // Exempt a single record's growth from the size limit. If it fit as it was produced, it must also fit as
    // a dead letter, despite more headers and weaker compression.
    const addedBytes =
      copies.length > 1 ? 0 : Math.max(copies[0]!.addedBytes, bytes.length - source.sizeBytes);
    const outcome = await producer.write({ ...destination, addedBytes, batch: () => Promise.resolve(bytes) });
    if (copies.length === 1 || !isRecordError(outcome))
      return [{ lastOffset: copies.at(-1)!.offset, outcome }];
    const half = copies.length >> 1;
    const results = await this.#write(destination, source, copies.slice(0, half));
    const last = results.at(-1)!.outcome;
    if (last.type !== 'written' && !isRecordError(last)) return results;
    return [...results, ...(await this.#write(destination, source, copies.slice(half)))];
  }
}

const isRecordError = (outcome: WriteOutcome): boolean =>
  outcome.type === 'rejected' && outcome.scope === 'batch';
