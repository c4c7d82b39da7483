// The headers of requests and replies. Those of Spring for Apache Kafka, so that its listeners can respond to requests (`@SendTo`), and
// `Consumer.reply` responds to those of its ReplyingKafkaTemplate.
import { Buffer } from 'node:buffer';
import { EXPIRATION_HEADER, REPLY_TOPIC_HEADER } from '@tidemark/core';
import type { RecordHeader } from '@tidemark/record';

/** Bytes that the reply repeats. */
export const CORRELATION_ID = 'kafka_correlationId';
/** See `ConsumerOptions.readerId`. */
const REQUESTER_ID = 'tidemark.requester.id';
/** 4 bytes, big-endian. */
const REPLY_PARTITION = 'kafka_replyPartition';

export interface ReplyAddress {
  readonly topic: string;
  readonly partition: number | undefined;
  readonly correlationId: Uint8Array;
  /** Undefined for requesters of other clients. */
  readonly requesterId: string | undefined;
  /** When the requester stops waiting, in ms since the Unix epoch. Undefined if the request does not say. */
  readonly expiresAtMs: number | undefined;
}

export function requestHeaders({
  topic,
  partition = 0,
  correlationId,
  requesterId = '',
  expiresAtMs = 0,
}: ReplyAddress): readonly RecordHeader[] {
  const number = Buffer.alloc(4);
  number.writeInt32BE(partition);
  return [
    { key: REPLY_TOPIC_HEADER, value: Buffer.from(topic) },
    { key: REPLY_PARTITION, value: number },
    { key: CORRELATION_ID, value: correlationId },
    ...jobRequestHeaders({ requesterId, expiresAtMs }),
  ];
}

/** What a job of `Queue.request` says about its caller. */
export interface JobRequest {
  readonly requesterId: string;
  /** When the caller stops waiting, in ms since the Unix epoch. */
  readonly expiresAtMs: number;
}

export const jobRequestHeaders = ({ requesterId, expiresAtMs }: JobRequest): readonly RecordHeader[] => [
  { key: REQUESTER_ID, value: Buffer.from(requesterId) },
  { key: EXPIRATION_HEADER, value: Buffer.from(`${expiresAtMs}`) },
];

/** Undefined for other jobs. A resent request has no time of expiry, and no caller waits for it. */
export function jobRequestOf(headers: readonly RecordHeader[]): JobRequest | undefined {
  const requesterId = headerValue(headers, REQUESTER_ID)?.toString();
  if (requesterId === undefined || headerValue(headers, REPLY_TOPIC_HEADER) !== undefined) return undefined;
  const expiresAtMs = readExpiry(headers);
  return Number.isNaN(expiresAtMs) ? undefined : { requesterId, expiresAtMs };
}

/** Removes what `requestHeaders` or `jobRequestHeaders` has added. Other records keep their time of expiry. */
export function withoutRequestHeaders(headers: readonly RecordHeader[]): readonly RecordHeader[] {
  if (replyAddress(headers) === undefined && jobRequestOf(headers) === undefined) return headers;
  const names = [REPLY_TOPIC_HEADER, REPLY_PARTITION, CORRELATION_ID, REQUESTER_ID, EXPIRATION_HEADER];
  return headers.filter(({ key }) => !names.includes(key));
}

/** Whether a record is a request or a reply of `Requester`, from its headers. Undefined for other records. */
export function exchangeOf(
  headers: readonly RecordHeader[],
): { readonly kind: 'request'; readonly replyTo: ReplyAddress } | { readonly kind: 'reply' } | undefined {
  const replyTo = replyAddress(headers);
  if (replyTo !== undefined) return { kind: 'request', replyTo };
  return headers.some(({ key }) => key === CORRELATION_ID) ? { kind: 'reply' } : undefined;
}

/** Undefined if the record is not a request. */
export function replyAddress(headers: readonly RecordHeader[]): ReplyAddress | undefined {
  const read = (name: string): Buffer | undefined => headerValue(headers, name);
  const topic = read(REPLY_TOPIC_HEADER)?.toString();
  const correlationId = read(CORRELATION_ID);
  if (!topic || correlationId === undefined) return undefined;
  const partition = read(REPLY_PARTITION);
  const expiresAtMs = readExpiry(headers);
  return {
    topic,
    correlationId,
    requesterId: read(REQUESTER_ID)?.toString(),
    partition: partition?.length === 4 ? partition.readInt32BE() : undefined,
    expiresAtMs: Number.isNaN(expiresAtMs) ? undefined : expiresAtMs,
  };
}

/** Returns when a record expires, in ms since the Unix epoch, or NaN if its headers do not say. */
export function readExpiry(headers: readonly RecordHeader[]): number {
  return Number(headerValue(headers, EXPIRATION_HEADER)?.toString() || Number.NaN);
}

function headerValue(headers: readonly RecordHeader[], name: string): Buffer | undefined {
  const value = headers.findLast(({ key }) => key === name)?.value;
  return value == null ? undefined : Buffer.from(value.buffer, value.byteOffset, value.byteLength);
}
