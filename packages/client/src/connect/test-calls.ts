// Calls a handler with a made-up record or job, without a broker, and reports what it has written.
import { decodeUtf8, encodeUtf8, type Offset } from '@tidemark/core';
import { JOB_ID_HEADER, jobHeaders, jobOptionsOf, type RecordHeader } from '@tidemark/record';
import { ConsumerRecord, deserializersOf } from '../consumer/consumer-record.ts';
import type { ChildJob } from '../jobs/flow-types.ts';
import { decodeJson } from '../jobs/job-events.ts';
import { bytesSerializer, jsonSerializer, stringDeserializer, type Serializer } from '../serializers.ts';
import { applicationHeaders, type ApplicationHeaders } from './application-headers.ts';
import { TOMBSTONE } from './data-format.ts';
import { JobAttempt } from './job-attempt.ts';
import { encodeResult } from './job-content.ts';
import { QueueJob } from './queue-job.ts';
import { toProducerRecord, type SendOptions } from './record-options.ts';
import { TopicEvent } from './topic-event.ts';
import type { BufferedWrite } from './transaction-buffer.ts';

/** What made-up records and jobs have in common. */
interface TestInput<T> extends Pick<SendOptions, 'headers' | 'key' | 'routingKey'> {
  /** The name of the topic or queue. Default: `'test'`. */
  readonly topic?: string | undefined;
  /** The number of the attempt. Default: 1. */
  readonly attempt?: number | undefined;
  /** Produces the bytes in `record`. The handler gets `data` itself. Default: JSON, or bytes unchanged. */
  readonly serializer?: Serializer<T> | undefined;
}

export interface TestRecord<T> extends TestInput<T> {
  readonly data: T | typeof TOMBSTONE;
}

export interface TestJob<T> extends TestInput<T> {
  readonly data: T;
  /** Default: `'test-job'`. */
  readonly id?: string | undefined;
  readonly name?: string | undefined;
  /** Default: false. */
  readonly isLastAttempt?: boolean | undefined;
  /** What `job.children()` resolves with. Default: no children. */
  readonly children?: readonly ChildJob[] | undefined;
  /** Becomes `job.signal`. Default: a signal that is never aborted. */
  readonly signal?: AbortSignal | undefined;
}

/** A job or record that a handler has written with its transaction. */
export interface TestWrite {
  /** The name of the topic or queue. */
  readonly topic: string;
  readonly key: string | undefined;
  /** The value, parsed as JSON. It is text if the value is not JSON, and undefined if there is none. */
  readonly data: unknown;
  /** The serialized value. Null for a tombstone. */
  readonly value: Uint8Array | null;
  readonly isTombstone: boolean;
  readonly headers: ApplicationHeaders;
  /** The options `id` and `name` of a job. */
  readonly id: string | undefined;
  readonly name: string | undefined;
  /** The options `delay`, in ms, and `at`. */
  readonly delayMs: number | undefined;
  readonly at: Date | undefined;
}

export interface HandlerOutcome<R> {
  /** What the handler has returned. */
  readonly result: R;
  /** What the handler has written with its `transaction`, in order. Other writes need a broker. */
  readonly writes: readonly TestWrite[];
  /** The values of `job.progress` and the lines of `job.log`, in order. Both are empty for a record. */
  readonly progress: readonly unknown[];
  readonly logs: readonly string[];
}

/**
 * Calls the handler of a topic with a made-up record. Rejects with what the handler throws, such as
 * `Postpone`, and with the error of an invalid write.
 *
 * @example
 * const invoices = tidemark.queue('invoices');
 * const { writes } = await callWithRecord(({ data, transaction }) => invoices.add(data, { transaction }), { data: 7 });
 */
export async function callWithRecord<T, R>(
  handler: (event: TopicEvent<T>) => R,
  given: TestRecord<T>,
): Promise<HandlerOutcome<Awaited<R>>> {
  const data = (given.data === TOMBSTONE ? undefined : given.data) as T;
  const event = new TopicEvent(toRecord(data, given), data, given.attempt ?? 1, 'test');
  const { result, writes } = await event.transaction.collect(() => handler(event));
  return { result, writes: writes.map(toTestWrite), progress: [], logs: [] };
}

/**
 * Calls the handler of a queue with a made-up job. Rejects like `callWithRecord`, and with
 * `UnrecoverableError` if a worker could not store the result.
 *
 * @example
 * const { result } = await callWithJob((job: QueueJob<number>) => job.data * 2, { data: 21 });
 */
export async function callWithJob<T, R>(
  handler: (job: QueueJob<T>) => R,
  given: TestJob<T>,
): Promise<HandlerOutcome<Awaited<R>>> {
  const { data, id = 'test-job', name, attempt = 1, isLastAttempt = false, children = [] } = given;
  const record = toRecord(data, given, [{ key: JOB_ID_HEADER, value: encodeUtf8(id) }]);
  const progress: unknown[] = [];
  const logs: string[] = [];
  const writer = new JobAttempt({
    report: (reported) => {
      if (reported.progress !== undefined) progress.push(decodeJson(reported.progress));
      logs.push(...(reported.logs ?? []));
    },
  });
  const queue = {
    groupId: record.topic,
    namespace: undefined,
    flows: () => ({ requireChildren: () => Promise.resolve([...children]) }),
  };
  const delivery = {
    record,
    deliveryCount: attempt,
    signal: given.signal ?? new AbortController().signal,
    locked: {
      topicId: '',
      deliveryCount: attempt,
      recordEpoch: 0,
      deliveryLimit: attempt + (isLastAttempt ? 0 : 1),
    },
  };
  const job = new QueueJob(queue, delivery, data, { name }, writer);
  const { result, writes } = await writer.transaction.collect(() => handler(job)).finally(() => writer.end());
  // A worker treats a returned error as thrown.
  if (result instanceof Error) throw result;
  encodeResult(result);
  return { result, writes: writes.map(toTestWrite), progress, logs };
}

function toRecord<T>(
  data: T,
  { topic = 'test', key, routingKey, headers, serializer }: TestInput<T>,
  added: readonly RecordHeader[] = [],
): ConsumerRecord<string, Uint8Array> {
  const serialize =
    serializer ?? ((data instanceof Uint8Array ? bytesSerializer : jsonSerializer) as Serializer<T>);
  const value = data === undefined ? null : serialize(data, topic);
  const sent = toProducerRecord(topic, value, { key, routingKey, headers }, added);
  const cursor = {
    offset: 0 as Offset,
    leaderEpoch: 0,
    timestampMs: Date.now(),
    headerCount: sent.headers.length,
    headers: () => [...sent.headers],
    key: () => sent.key ?? null,
    value: () => value,
  };
  return new ConsumerRecord(topic, 0, cursor, deserializersOf({ keyDeserializer: stringDeserializer }));
}

function toTestWrite({ record }: BufferedWrite): TestWrite {
  const { topic, key, value = null, headers, delayMs, deliverAtMs } = record;
  return {
    topic,
    key: key ? decodeUtf8(key) : undefined,
    data: value === null ? undefined : decodeJson(value),
    value,
    isTombstone: value === null,
    headers: applicationHeaders(headers),
    id: jobHeaders(headers)?.id,
    name: jobOptionsOf(headers)?.name,
    delayMs,
    at: deliverAtMs === undefined ? undefined : new Date(deliverAtMs),
  };
}
