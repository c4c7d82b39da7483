// The options that jobs and records of topics have in common.
import { inspect } from 'node:util';
import { TidemarkError } from '@tidemark/core';
import {
  DERIVED_JOB_ID_HEADER,
  isJobOptionHeader,
  JOB_CHILDREN_HEADER,
  JOB_ID_HEADER,
  JOB_PARENT_HEADER,
  JOB_OWNER_HEADER,
  JOB_REPLACE_HEADER,
  JOB_TOPIC_HEADER,
  type RecordHeader,
} from '@tidemark/record';
import {
  recordHeaders,
  validateRoutingKey,
  withRoutingKey,
  type HeadersInput,
} from '../producer/producer-record.ts';
import { withoutRequestHeaders } from '../queue/request-headers.ts';
import { durationMs, type Duration } from './duration.ts';
import type { TransactionBuffer, BufferedWrite } from './transaction-buffer.ts';

export interface SendOptions {
  /** Jobs and records with the same key are processed one after the other. */
  readonly key?: string | undefined;
  /** What the bindings of queues and groups match, such as `orders.eu.created`. Up to 255 bytes in UTF-8. */
  readonly routingKey?: string | undefined;
  /** A list, such as `job.record.headers`, is copied without the ID and options of a job, and the headers of a request. */
  readonly headers?: HeadersInput | undefined;
  /** Deliver after this time, up to 366 days. In a transaction, it is counted from the commit. */
  readonly delay?: Duration | undefined;
  /** Instead of `delay`: deliver at this time. A time in the past means now. */
  readonly at?: Date | undefined;
  /** Store it only if this transaction is committed. */
  readonly transaction?: TransactionBuffer | undefined;
}

/** Throws INVALID_REQUEST. */
export function toProducerRecord(
  topic: string,
  value: Uint8Array | null,
  { key, routingKey, headers, delay, at }: SendOptions,
  added: readonly RecordHeader[] = [],
): BufferedWrite['record'] {
  if (key !== undefined && typeof key !== 'string') throw invalid(`key is ${inspect(key)}; pass a string`);
  if (at !== undefined && !(at instanceof Date)) throw invalid(`at is ${inspect(at)}; pass a Date`);
  if (at !== undefined && delay !== undefined) throw invalid('both delay and at are set; set only one');
  const fault = validateRoutingKey(routingKey);
  if (fault !== undefined) throw invalid(fault);
  return {
    topic,
    key: key === undefined ? null : Buffer.from(key),
    value,
    headers: [...withRoutingKey(ownHeaders(headers), routingKey), ...added],
    delayMs: delay === undefined ? undefined : durationMs('delay', delay),
    deliverAtMs: at?.getTime(),
  };
}

const JOB_HEADERS = new Set([
  JOB_ID_HEADER,
  JOB_REPLACE_HEADER,
  DERIVED_JOB_ID_HEADER,
  JOB_OWNER_HEADER,
  JOB_TOPIC_HEADER,
  JOB_CHILDREN_HEADER,
  JOB_PARENT_HEADER,
]);

/** With the ID of another job, the record would be dropped as a duplicate. With its request headers, the caller could get the wrong result. */
export function ownHeaders(given: HeadersInput | undefined): readonly RecordHeader[] {
  const headers = recordHeaders(given);
  if (!Array.isArray(given)) return headers;
  return withoutRequestHeaders(headers).filter(
    ({ key }) => !JOB_HEADERS.has(key) && !isJobOptionHeader({ key }),
  );
}

const invalid = (text: string): TidemarkError => new TidemarkError('INVALID_REQUEST', text);
