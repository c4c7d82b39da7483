// Implements `Topic.read` with a consumer that has no group and lives as long as the iteration.
import { inspect } from 'node:util';
import { unlessAborted } from '@tidemark/async';
import { partitionName, TidemarkError } from '@tidemark/core';
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import type { AssignmentChange } from '../consumer/all-partitions-assigner.ts';
import { Consumer, type Assignment } from '../consumer/consumer.ts';
import { warnOfTruncation, type ResumedTruncation } from '../fetch/log-truncation.ts';
import type { OffsetSpec } from '../metadata/offset-lookup.ts';
import { stringDeserializer } from '../serializers.ts';
import { requireInteger } from '../settings/argument-checks.ts';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import type { DataFormat } from './data-format.ts';
import type { SharedClients } from './shared-clients.ts';
import { TopicRecord } from './topic-record.ts';

export interface ReadTopicOptions {
  /**
   * Where reading begins: at the earliest record, after the latest one (only with `follow`), at the first
   * record from a time on, or at an offset for each partition, such as `{ 0: 42 }`. Partitions without an
   * offset begin at their earliest record. Default: `'earliest'`.
   */
  readonly start?: 'earliest' | 'latest' | Date | Readonly<Record<number, number>> | undefined;
  /** The partitions to read. Default: all, with `follow` including partitions that are added later. */
  readonly partitions?: readonly number[] | undefined;
  /** Ends the iteration after this many records. At least 1. Default: no limit. */
  readonly limit?: number | undefined;
  /**
   * Keeps waiting for new records. Default: false, which ends after the records that existed at the start.
   */
  readonly follow?: boolean | undefined;
  /** Ends the iteration without an error. */
  readonly signal?: AbortSignal | undefined;
}

type Start = NonNullable<ReadTopicOptions['start']>;

const readOptions = createPropertyCheck<ReadTopicOptions>(
  { start: true, partitions: true, limit: true, follow: true, signal: true },
  { fromBeginning: 'use start', group: 'use process(group, handler)' },
);

/**
 * How long a poll waits before the end is checked again. A partition can end with offsets that a poll does
 * not return, such as transaction markers.
 */
const END_CHECK_MS = 50;
const FOLLOW_POLL_MS = 60_000;

export async function* readTopic<T>(
  clients: SharedClients,
  topic: string,
  format: DataFormat<T>,
  options: ReadTopicOptions,
): AsyncGenerator<TopicRecord<T>, void, undefined> {
  requireReadOptions(options);
  const { limit = Infinity, signal } = options;
  const reader = clients.open(() => new TopicReader(clients, topic, options));
  const stop = (): void => void clients.release(reader);
  const isAborted = (): boolean => signal?.aborted === true;
  signal?.addEventListener('abort', stop);
  let count = 0;
  try {
    while (!isAborted()) {
      const records = await reader.next();
      if (records === undefined) return;
      for (const record of records) {
        if (isAborted()) return;
        yield new TopicRecord(record, format);
        if (++count === limit) return;
      }
    }
  } catch (error) {
    if (isAborted()) return;
    // The consumer's own error would name a class that the application has not used.
    clients.requireOpen();
    throw error;
  } finally {
    signal?.removeEventListener('abort', stop);
    await clients.release(reader);
  }
}

class TopicReader {
  readonly #clients: SharedClients;
  readonly #topic: string;
  readonly #options: ReadTopicOptions;
  readonly #consumer: Consumer<string>;
  readonly #closing = new AbortController();
  readonly #assigned: Promise<void>;
  /** Without `follow`: map from each unfinished partition to the offset at which its read ends. */
  readonly #ends = new Map<number, number>();

  constructor(clients: SharedClients, topic: string, options: ReadTopicOptions) {
    this.#clients = clients;
    this.#topic = topic;
    this.#options = options;
    this.#consumer = new Consumer<string>({
      ...clients.options,
      config: {
        ...clients.options.config,
        'auto.offset.reset': 'earliest',
        'isolation.level': 'read_committed',
      },
      keyDeserializer: stringDeserializer,
      onError: (error) => clients.onError(error),
      onTruncation: (truncation) => this.#onTruncation(truncation),
    });
    this.#assigned = unlessAborted(this.#assign(), this.#closing.signal);
    this.#assigned.catch(() => undefined);
  }

  /** Returns the next records, possibly none. Returns undefined at the end. */
  async next(): Promise<readonly ConsumerRecord<string, Uint8Array>[] | undefined> {
    const { signal } = this.#closing;
    await this.#assigned;
    signal.throwIfAborted();
    if (this.#options.follow === true) return this.#consumer.poll({ timeoutMs: FOLLOW_POLL_MS, signal });
    for (const [partition, end] of this.#ends) {
      const at = { topic: this.#topic, partition };
      if ((await this.#consumer.position(at, { signal })) < end) continue;
      this.#consumer.pause([at]);
      this.#ends.delete(partition);
    }
    if (this.#ends.size === 0) return undefined;
    const records = await this.#consumer.poll({ timeoutMs: END_CHECK_MS, signal });
    return records.filter(({ partition, offset }) => offset < this.#ends.get(partition)!);
  }

  close(): Promise<void> {
    this.#closing.abort(new TidemarkError('INVALID_REQUEST', 'the client is closed'));
    return this.#consumer.close();
  }

  async #assign(): Promise<void> {
    const topic = this.#topic;
    const { start = 'earliest', partitions, follow = false } = this.#options;
    const { topics } = this.#clients.provisioner.admin;
    const count = (await topics.describe(topic)).partitions.length;
    const listed = isOffsets(start) ? Object.keys(start).map(Number) : [];
    const missing = [...(partitions ?? []), ...listed].find((partition) => partition >= count);
    if (missing !== undefined) {
      const text = `${topic} has no partition ${missing}; use 0 to ${count - 1}`;
      throw new TidemarkError('UNKNOWN_TOPIC_OR_PARTITION', text);
    }
    const assignments = [...new Set(partitions ?? Array(count).keys())].map((partition) => ({
      topic,
      partition,
      position: positionIn(start, partition),
    }));
    await this.#requireWithinLog(assignments);
    for (const { partition, offset } of follow ? [] : await this.#consumer.endOffsets(assignments))
      this.#ends.set(partition, offset);
    const positions = new Map(assignments.map(({ partition, position }) => [partition, position]));
    const readsAll = follow && partitions === undefined;
    // Assign the whole topic even for some partitions, because only then does the consumer report its
    // deletion.
    const onChange = ({ added, removed }: AssignmentChange): void => {
      if (removed.length > 0) this.#onDeleted();
      else if (!readsAll) this.#consumer.pause(added.filter(({ partition }) => !positions.has(partition)));
    };
    await this.#consumer.assignAll([topic], { position: (at) => positions.get(at.partition), onChange });
  }

  #onDeleted(): void {
    const text = `${this.#topic} was deleted while it was being read`;
    this.#closing.abort(new TidemarkError('UNKNOWN_TOPIC_OR_PARTITION', text));
  }

  #onTruncation(truncation: ResumedTruncation): void {
    const { partition, isOtherTopic = false, divergentOffset = 0 } = truncation;
    if (isOtherTopic) {
      this.#onDeleted();
      return;
    }
    warnOfTruncation(truncation);
    // The records up to the old end are lost, so the read must not wait for them.
    const end = this.#ends.get(partition);
    if (end !== undefined) this.#ends.set(partition, Math.min(end, divergentOffset));
  }

  /** The consumer would take an offset beyond the end as a reason to start again from the earliest record. */
  async #requireWithinLog(assignments: readonly Assignment[]): Promise<void> {
    const offsets = new Map(
      assignments.flatMap(({ partition, position }) =>
        typeof position === 'number' ? [[partition, position]] : [],
      ),
    );
    if (offsets.size === 0) return;
    const topic = this.#topic;
    const targets = [...offsets.keys()].map((partition) => ({ topic, partition, spec: 'end' as const }));
    for (const { partition, offset } of await this.#clients.provisioner.admin.topics.listOffsets(targets)) {
      if (offsets.get(partition)! <= offset) continue;
      const text = `start is ${offsets.get(partition)}, but ${partitionName(topic, partition)} ends at offset ${offset}`;
      throw new TidemarkError('OFFSET_OUT_OF_RANGE', text);
    }
  }
}

const isOffsets = (start: unknown): start is Readonly<Record<number, number>> =>
  Object.prototype.toString.call(start) === '[object Object]';

function positionIn(start: Start, partition: number): OffsetSpec {
  if (isOffsets(start)) return start[partition] ?? 'start';
  if (typeof start !== 'string') return { timestampMs: Math.max(0, start.getTime()) };
  return start === 'latest' ? 'end' : 'start';
}

function requireReadOptions(options: ReadTopicOptions): void {
  requireKnownProperties('read', readOptions, options);
  const { start = 'earliest', partitions = [0], limit, follow } = options;
  requireInteger('limit', limit, 1);
  if (!Array.isArray(partitions) || partitions.length === 0)
    throw invalid(`partitions is ${inspect(partitions)}; pass a list such as [0, 1], or leave it out`);
  for (const partition of partitions as readonly number[]) requireInteger('a partition', partition, 0);
  if (start === 'latest' && follow !== true)
    throw invalid("start is 'latest', so there is nothing to read; set follow: true");
  if (isOffsets(start)) {
    for (const [partition, offset] of Object.entries(start)) {
      requireInteger('a partition in start', Number(partition), 0);
      requireInteger('an offset in start', offset, 0, Number.MAX_SAFE_INTEGER);
    }
  } else if (
    !(start instanceof Date ? !Number.isNaN(start.getTime()) : ['earliest', 'latest'].includes(start))
  )
    throw invalid(
      `start is ${inspect(start)}; use 'earliest', 'latest', a Date, or offsets such as { 0: 42 }`,
    );
}

const invalid = (text: string): TidemarkError => new TidemarkError('INVALID_REQUEST', `read: ${text}`);
