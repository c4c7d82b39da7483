// Decides what happens to the records of an append that no binding matches: they are kept, rejected, or
// forwarded to another topic.
//
// Contract: a decision is valid only for an append in the same turn. The log then contains it, so no later
// change of bindings or leaders affects it.

import { UNROUTABLE_ORIGIN_HEADER } from '@tidemark/config';
import type { MetadataImage, TopicImage } from '@tidemark/controller';
import {
  encodeUtf8,
  failure,
  isFailure,
  type Failure,
  type Offset,
  type PartitionIndex,
  type TopicId,
  type TopicName,
} from '@tidemark/core';
import {
  MAX_INVALID_RECORDS,
  MAX_ROUTING_KEY_BYTES,
  RecordCursor,
  rewriteBatch,
  ROUTING_KEY_HEADER,
  routingKeyOf,
  type Codecs,
  type RejectedBatches,
} from '@tidemark/record';
import type { Forwarding } from '@tidemark/schedule';
import type { Partition } from '../partition.ts';
import type { TopicSettings } from '../topic-settings.ts';
import type { PartitionBatches } from './job-batches.ts';
import { ChainLink, type ChainContext } from './unroutable-chain.ts';
import type { WriteCheck } from './write-intent.ts';

export interface UnroutableRecordsOptions extends Pick<ChainContext, 'route'> {
  readonly codecs: Codecs;
  readonly image: () => MetadataImage;
  readonly settings: (image: MetadataImage, topic: TopicName) => TopicSettings;
}

type Counts = Record<'forwarded' | 'rejected', number>;

/**
 * Maximum number of forwarded records per partition of a request. Staging takes several hundred bytes of
 * memory even for an empty record.
 */
const MAX_FORWARDED = 20_000;
/** Number of different routing keys in an error message. */
const MAX_SHOWN_KEYS = 3;

export class UnroutableRecords {
  readonly #options: UnroutableRecordsOptions;
  /**
   * Cache, per metadata image, of the settings of the topics that records are forwarded to. These topics may
   * have no replica on this broker.
   */
  readonly #settings = new WeakMap<MetadataImage, Map<TopicName, TopicSettings>>();
  readonly #counts = new Map<TopicId, Counts>();

  constructor(options: UnroutableRecordsOptions) {
    this.#options = options;
  }

  /**
   * Map from topic ID to the numbers of forwarded and rejected records since this broker started. It may
   * contain deleted topics.
   */
  get counts(): ReadonlyMap<TopicId, Readonly<Counts>> {
    return this.#counts;
  }

  count(topicId: TopicId, outcome: keyof Counts, records: number): void {
    if (!this.#counts.has(topicId)) {
      const image = this.#options.image();
      for (const id of this.#counts.keys()) if (image.topicById(id) === undefined) this.#counts.delete(id);
      this.#counts.set(topicId, { forwarded: 0, rejected: 0 });
    }
    this.#counts.get(topicId)![outcome] += records;
  }

  /**
   * Returns the records to forward or the rejection of the validated batches, or undefined if the partition
   * stores all records. `isAccepted` means that the records were acknowledged earlier. They then stay in this
   * topic instead of being rejected, and any error is retriable.
   */
  decide(
    partition: Partition,
    request: PartitionBatches,
    checkWrite: WriteCheck,
    isAccepted = false,
  ): Forwarding | RejectedBatches | undefined {
    const { settings, topicId, log } = partition;
    const hasLongKey = request.batches.some(({ hasLongRoutingKey }) => hasLongRoutingKey);
    if (settings.unroutable === 'keep' && !hasLongKey) return undefined;
    // The retry of stored batches needs no new decision. The log responds with the offset of the first
    // attempt.
    if (request.batches.every((batch) => log.producers.isDuplicate(batch))) return undefined;
    if (hasLongKey && this.#options.route(topicId) !== undefined)
      return this.#rejectLongKeys(partition, request);
    return settings.unroutable === 'keep'
      ? undefined
      : this.#route(partition, request, checkWrite, isAccepted);
  }

  #route(
    partition: Partition,
    request: PartitionBatches,
    checkWrite: WriteCheck,
    isAccepted: boolean,
  ): Forwarding | RejectedBatches | undefined {
    const chain = this.#chain(partition, (intent) => checkWrite({ ...intent, isAccepted }));
    if (isFailure(chain)) return chain;
    const indexes = new Set<number>();
    const rejected: number[] = [];
    const keys = new Set<string>();
    let target: TopicImage | undefined;
    let error: Failure | undefined;
    const cursor = new RecordCursor({ codecs: this.#options.codecs, checkCrcs: false });
    for (const index of recordIndexes(cursor, request)) {
      const outcome = chain.decide(cursor);
      if (outcome === undefined) continue;
      if (!isFailure(outcome)) {
        target = outcome;
        if (indexes.add(index).size > MAX_FORWARDED) return TOO_MANY;
        continue;
      }
      if (outcome.error !== 'INVALID_RECORD') return outcome;
      // A response has one message. Records with another reason are reported when the producer resends them.
      if (isAccepted || (error ??= outcome).message !== outcome.message) continue;
      if (keys.size <= MAX_SHOWN_KEYS)
        keys.add((routingKeyOf(cursor.headers()) ?? '').slice(0, MAX_ROUTING_KEY_BYTES));
      if (rejected.push(index) === MAX_INVALID_RECORDS) break;
    }
    if (error !== undefined) {
      this.count(partition.topicId, 'rejected', rejected.length);
      const shown = [...keys]
        .map((key, at) => (at < MAX_SHOWN_KEYS ? JSON.stringify(key) : '...'))
        .join(', ');
      return rejection(
        request,
        rejected,
        `no binding of topic ${partition.topic} matches the record (routing key ${shown}), and ${error.message}`,
      );
    }
    return (
      target && {
        indexes,
        // Map each source partition to one target partition, as for dead letters. This keeps the records of a
        // key in order.
        target: {
          topicId: target.id,
          partition: (partition.index % target.partitions.length) as PartitionIndex,
        },
        header: { key: UNROUTABLE_ORIGIN_HEADER, value: encodeUtf8(partition.topic) },
      }
    );
  }

  #rejectLongKeys({ topic }: Partition, request: PartitionBatches): RejectedBatches {
    const cursor = new RecordCursor({ codecs: this.#options.codecs, checkCrcs: false });
    const rejected: number[] = [];
    let sizeBytes = 0;
    for (const index of recordIndexes(cursor, request)) {
      const long = cursor
        .headers()
        .find(({ key, value }) => key === ROUTING_KEY_HEADER && (value?.length ?? 0) > MAX_ROUTING_KEY_BYTES);
      if (long === undefined) continue;
      sizeBytes ||= long.value!.length;
      if (rejected.push(index) === MAX_INVALID_RECORDS) break;
    }
    return rejection(
      request,
      rejected,
      `a routing key has ${sizeBytes} bytes, but the bindings of topic ${topic} allow at most ${MAX_ROUTING_KEY_BYTES}: use a shorter one`,
    );
  }

  #chain(partition: Partition, checkWrite: WriteCheck): ChainLink | Failure {
    const image = this.#options.image();
    const topic = image.topicById(partition.topicId);
    if (topic === undefined) return failure('UNKNOWN_TOPIC_OR_PARTITION');
    const context: ChainContext = {
      image,
      route: this.#options.route,
      settings: (name) => this.#settingsOf(image, name),
      checkWrite,
    };
    return new ChainLink(context, topic, partition.settings);
  }

  #settingsOf(image: MetadataImage, topic: TopicName): TopicSettings {
    const known = this.#settings.get(image) ?? new Map<TopicName, TopicSettings>();
    if (!known.has(topic)) this.#settings.set(image, known.set(topic, this.#options.settings(image, topic)));
    return known.get(topic)!;
  }
}

/** The error is MESSAGE_TOO_LARGE, because producers react to it by splitting the batch. */
const TOO_MANY = failure(
  'MESSAGE_TOO_LARGE',
  `the request has more than ${MAX_FORWARDED} unroutable records for one partition: send smaller batches`,
);

/** Moves the cursor to each record, and yields its index in the request. */
export function* recordIndexes(cursor: RecordCursor, { bytes, batches }: PartitionBatches): Iterable<number> {
  let index = 0;
  for (const { at, sizeBytes, partitionLeaderEpoch } of batches) {
    // Reset the base offset to 0, because a client can send any value, even one that `RecordCursor` rejects.
    // The log overwrites it anyway.
    rewriteBatch(bytes, at, 0 as Offset, partitionLeaderEpoch);
    cursor.load(bytes.subarray(at, at + sizeBytes));
    while (cursor.next()) yield index++;
  }
}

function rejection(
  { batches }: PartitionBatches,
  indexes: readonly number[],
  message: string,
): RejectedBatches {
  return {
    ...failure('INVALID_RECORD', message),
    invalidRecords: indexes.filter((index) => index < batches[0]!.recordCount),
  };
}
