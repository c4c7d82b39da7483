// A record as passed by the application.
import { Buffer } from 'node:buffer';
import { inspect } from 'node:util';
import {
  DELAY_HEADER,
  DELIVER_AT_HEADER,
  type RecordHeader,
  MAX_ROUTING_KEY_BYTES,
  ROUTING_KEY_HEADER,
} from '@tidemark/record';
import { encodeExactly } from '../exact-text.ts';
import { createPropertyCheck } from '../settings/option-checks.ts';

type HeaderValue = Uint8Array | string | null;
type HeaderList = readonly { readonly key: string; readonly value: HeaderValue }[];
type HeaderMap = Readonly<Record<string, HeaderValue>>;
/** An ordered list that may repeat names, or a plain object. */
export type HeadersInput = HeaderList | HeaderMap;

export interface ProducerRecord<K, V> {
  readonly topic: string;
  /** Absent or null if the record has no key. */
  readonly key?: K | null | undefined;
  /** Absent or null for a tombstone. */
  readonly value?: V | null | undefined;
  readonly headers?: HeadersInput | undefined;
  /**
   * The key that the bindings of groups are matched against, up to 255 bytes in UTF-8. It is stored in the
   * header `routing-key`, replacing any such header, and does not affect the choice of partition.
   */
  readonly routingKey?: string | undefined;
  /** Default: chosen by the partitioner. */
  readonly partition?: number | undefined;
  /** Milliseconds since the Unix epoch. Default: the current time. */
  readonly timestampMs?: number | undefined;
  /**
   * Deliver the record at this time, in milliseconds since the Unix epoch, up to 366 days from now. A time in
   * the past means now.
   */
  readonly deliverAtMs?: number | undefined;
  /**
   * Delivers the record after this delay, in milliseconds. A negative delay means now. In a transaction, the
   * delay is counted from the commit. Cannot be combined with `deliverAtMs`.
   */
  readonly delayMs?: number | undefined;
}

/**
 * Finds unknown properties of a record. Without this check, a misspelled `value` would silently store a
 * tombstone.
 */
export const unknownRecordProperty = createPropertyCheck<ProducerRecord<never, never>>(
  {
    topic: true,
    key: true,
    value: true,
    headers: true,
    routingKey: true,
    partition: true,
    timestampMs: true,
    deliverAtMs: true,
    delayMs: true,
  },
  {
    messages: 'call send({ topic, key, value }) for each record, and the producer collects them in batches',
    acks: 'set config: { acks: ... } when you create the producer',
    offset:
      'to forward a record of a consumer, pass its keyBytes as key, its valueBytes as value, and its headers',
  },
);

export const NO_HEADERS: readonly RecordHeader[] = [];

function recordHeader(key: string, value: HeaderValue): RecordHeader {
  if (typeof value === 'string') return { key, value: encodeExactly(value, `the header ${key}`) };
  // JavaScript callers may pass anything.
  if (value === null || ArrayBuffer.isView(value)) return { key, value };
  throw new TypeError(`the header ${key} is of type ${typeof value}, not text or bytes; pass a string`);
}

/** Throws TypeError if a value is neither text nor bytes. */
export function recordHeaders(headers: HeadersInput | undefined): readonly RecordHeader[] {
  if (headers === undefined) return NO_HEADERS;
  if (isList(headers)) return headers.map(({ key, value }) => recordHeader(key, value));
  if (Symbol.iterator in headers)
    throw new TypeError('headers is neither a list nor a plain object; use Object.fromEntries(headers)');
  return Object.entries(headers).map(([key, value]) => recordHeader(key, value));
}

/**
 * Sets the `routing-key` header, replacing any that a forwarded record already carries. Throws TypeError
 * unless the routing key is a string of at most 255 bytes.
 */
export function withRoutingKey(
  headers: readonly RecordHeader[],
  routingKey: string | undefined,
): readonly RecordHeader[] {
  if (routingKey === undefined) return headers;
  const fault = validateRoutingKey(routingKey);
  if (fault !== undefined) throw new TypeError(fault);
  const others = headers.filter(({ key }) => key !== ROUTING_KEY_HEADER);
  return [...others, recordHeader(ROUTING_KEY_HEADER, routingKey)];
}

/** The error message for an invalid option `routingKey`. */
export function validateRoutingKey(routingKey: unknown): string | undefined {
  if (routingKey === undefined) return undefined;
  if (typeof routingKey !== 'string') return `routingKey is ${inspect(routingKey)}; pass a string`;
  const sizeBytes = Buffer.byteLength(routingKey);
  if (sizeBytes <= MAX_ROUTING_KEY_BYTES) return undefined;
  return `routingKey has ${sizeBytes} bytes, above the maximum of ${MAX_ROUTING_KEY_BYTES}; use a shorter one`;
}

/**
 * Returns the record's headers plus the headers for `deliverAtMs` and `delayMs`, which the broker removes
 * before delivery. Throws TypeError if a time is not a number.
 */
export function scheduledHeaders({
  headers,
  deliverAtMs,
  delayMs,
}: Pick<ProducerRecord<never, never>, 'delayMs' | 'deliverAtMs' | 'headers'>): readonly RecordHeader[] {
  const given = recordHeaders(headers);
  if (deliverAtMs === undefined && delayMs === undefined) return given;
  const added: RecordHeader[] = [];
  if (deliverAtMs !== undefined) added.push(timeHeader(DELIVER_AT_HEADER, 'deliverAtMs', deliverAtMs));
  if (delayMs !== undefined) added.push(timeHeader(DELAY_HEADER, 'delayMs', delayMs));
  return [...given, ...added];
}

function timeHeader(key: string, field: string, value: number): RecordHeader {
  // Brokers reject a negative value in the header, so send 0, which also means "now".
  const wholeMs = Math.max(0, Math.ceil(value));
  if (Number.isFinite(wholeMs)) return { key, value: Buffer.from(String(wholeMs)) };
  throw new TypeError(`${field} is ${inspect(value)}, but must be a number of milliseconds`);
}

function isList(headers: HeadersInput): headers is HeaderList {
  return Array.isArray(headers);
}
