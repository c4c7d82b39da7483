// Turns a job into the headers and the body of a post, signed as Standard Webhooks prescribes. No content of
// a job can make the request invalid.
import { createHash, createHmac } from 'node:crypto';
import type { QueueJob } from '@tidemark/client';
import { originOf } from '@tidemark/client/internal';
import { decodeUtf8Strict } from '@tidemark/core';
import type { PushSettings } from './push-settings.ts';

/** A job without a value has the data `undefined`. */
export type PushedJob = QueueJob<Uint8Array | undefined>;

export interface WebhookRequest {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

/** Longer values are left out, because servers refuse requests with more than about 8 KiB of headers. */
const MAX_HEADER_LENGTH = 1_024;
const PASSED_HEADERS = ['content-type', 'traceparent', 'tracestate'];

/** `nowMs` is the wall-clock time in ms since the Unix epoch. */
export function webhookRequest(
  job: PushedJob,
  { url, keys, headers }: PushSettings,
  nowMs: number,
): WebhookRequest {
  const body = job.data ?? new Uint8Array();
  const id = webhookId(job);
  const timestamp = String(Math.floor(nowMs / 1_000));
  const sign = (key: Buffer): string =>
    `v1,${createHmac('sha256', key).update(`${id}.${timestamp}.`).update(body).digest('base64')}`;
  return {
    body,
    // Node compares names without regard to case, and a later header replaces an earlier one.
    headers: {
      // Some servers need this header first, and Node would send it last.
      Host: url.host,
      'User-Agent': 'Tidemark',
      'Content-Length': String(body.length),
      'Accept-Encoding': 'identity',
      'content-type': isJson(body) ? 'application/json' : 'application/octet-stream',
      'webhook-id': id,
      'webhook-timestamp': timestamp,
      'webhook-signature': keys.map(sign).join(' '),
      ...Object.fromEntries(jobHeaders(job)),
      ...headers,
    },
  };
}

/**
 * Receivers drop a post whose ID they have seen. The ID of the job would be wrong for that, because
 * revisions, debounced jobs, other queues and later jobs can have the same one. The position of a record is
 * never reused.
 */
export function webhookId(job: PushedJob): string {
  const { topicId, partition, offset, leaderEpoch } = originOf(job);
  // Several queues can get the same record through their bindings.
  const position = [job.group, topicId, partition, offset, leaderEpoch].join(':');
  return `msg_${createHash('sha256').update(position).digest('hex').slice(0, 32)}`;
}

function jobHeaders(job: PushedJob): readonly (readonly [string, string])[] {
  const described = Object.entries({
    'tidemark-queue': job.group,
    'tidemark-attempt': String(job.attempt),
    'tidemark-job-id': job.id,
    'tidemark-job-name': job.name,
    'tidemark-job-key': job.key,
  }).flatMap(([name, value]) => (value === undefined ? [] : [[name, encodeURIComponent(value)] as const]));
  const passed = job.record.headers.flatMap(({ key, value }) => {
    const name = key.toLowerCase();
    if (value === null || !PASSED_HEADERS.includes(name)) return [];
    const text = Buffer.from(value).toString('latin1');
    return /^[ -~]+$/.test(text) ? [[name, text] as const] : [];
  });
  return [...described, ...passed].filter(([, value]) => value.length <= MAX_HEADER_LENGTH);
}

function isJson(bytes: Uint8Array): boolean {
  try {
    JSON.parse(decodeUtf8Strict(bytes) ?? '');
    return true;
  } catch {
    return false;
  }
}
