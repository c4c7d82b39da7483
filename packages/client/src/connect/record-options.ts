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
import { encodeExactly } from '../exact-text.ts';
import { serializationError } from '../producer/record-serialization.ts';
import {
  recordHeaders,
  validateRoutingKey,
  withRoutingKey,
  type HeadersInput,
} from '../producer/producer-record.ts';
import { withoutRequestHeaders } from '../queue/request-headers.ts';
import { durationMs, type Duration } from '../settings/duration.ts';
import type { TransactionBuffer, BufferedWrite } from './transaction-buffer.ts';

export interface SendOptions {
  /** Jobs and records with the same key are processed one after the other. */
  readonly key?: string | undefined;
  /** What the bindings of queues and groups match, such as `orders.eu.created`. Up to 255 bytes in UTF-8. */
  readonly routingKey?: string | undefined;
  /**
   * The headers of the record. If you pass a list such as `job.record.headers`, Tidemark's own headers for
   * job IDs, job options and requests are left out, so forwarding headers is safe.
   */
  readonly headers?: HeadersInput | undefined;
  /**
   * Delays the delivery by this time, up to 366 days. In a transaction, the delay starts at the commit.
   * Default: no delay.
   */
  readonly delay?: Duration | undefined;
  /**
   * Delays the delivery until this time. A time in the past means now. It cannot be combined with `delay`.
   */
  readonly at?: Date | undefined;
  /**
   * Makes the job or record part of this transaction, so that it is stored only if the transaction commits.
   */
  readonly transaction?: TransactionBuffer | undefined;
}

/** Builds the record to produce. Throws INVALID_REQUEST for an invalid option. */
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
    key: key === undefined ? null : encodeKey(topic, key),
    value,
    headers: [...withRoutingKey(ownHeaders(headers), routingKey), ...added],
    delayMs: delay === undefined ? undefined : durationMs('delay', delay),
    deliverAtMs: at?.getTime(),
  };
}

function encodeKey(topic: string, key: string): Uint8Array {
  try {
    return encodeExactly(key, 'the key');
  } catch (cause) {
    throw serializationError(topic, cause);
  }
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

/**
 * Removes Tidemark's job headers from a header list, which may have been copied from another job. That job's
 * ID would make the new record a duplicate, and its request headers could give a caller the wrong result.
 */
export function ownHeaders(given: HeadersInput | undefined): readonly RecordHeader[] {
  const headers = recordHeaders(given);
  if (!Array.isArray(given)) return headers;
  return withoutRequestHeaders(headers).filter(
    ({ key }) => !JOB_HEADERS.has(key) && !isJobOptionHeader({ key }),
  );
}

const invalid = (text: string): TidemarkError => new TidemarkError('INVALID_REQUEST', text);
