// Decides what the outcome of a post means for the job, and what it says about the receiver.
import { parseExactly } from '@tidemark/client/exact-json';
import { decodeUtf8Strict } from '@tidemark/core';
import type { PushSettings } from './push-settings.ts';
import { isSuccess, type PostOutcome, type ReceiverResponse } from './receiver.ts';

export type ReceiverHealth = 'failing' | 'unreachable' | 'working';

export type Verdict = {
  /** One line for the output and the job's history. It contains no secrets and no control characters. */
  readonly detail: string;
  readonly health: ReceiverHealth;
} & (
  | { readonly type: 'completed'; readonly result: Uint8Array | undefined; readonly dropsBody: boolean }
  | { readonly type: 'postponed'; readonly delayMs: number; readonly isGone?: true }
  /** Without `delayMs`, the job's backoff applies. */
  | { readonly type: 'failed'; readonly delayMs: number | undefined }
);

/** The minimum prevents a busy loop. The maximum keeps a wrong header from blocking a key for days. */
const RETRY_AFTER_MS = { min: 1_000, default: 10_000, max: 60 * 60_000 };
/** These 4xx responses usually concern all jobs, while the others refuse the content of one. */
const RECEIVER_FAULTS: ReadonlySet<number> = new Set([401, 403, 404, 405, 407, 408, 421]);
const MAX_EXCERPT_LENGTH = 200;
/** Hiding shorter texts would make a response unreadable. */
const MIN_SECRET_LENGTH = 6;
const BYTE_ORDER_MARK = Buffer.from('\uFEFF');

/** `nowMs` is the wall-clock time in ms since the Unix epoch. */
export function verdictOn(outcome: PostOutcome, settings: PushSettings, nowMs: number): Verdict {
  if (outcome.type === 'unreachable') {
    const detail = `cannot connect: ${printable(outcome.cause)}`;
    // The command pauses, so the job needs no delay of its own.
    return { type: 'postponed', delayMs: 0, health: 'unreachable', detail };
  }
  if (outcome.type === 'no-response') {
    const detail = `no response: ${printable(outcome.cause)}`;
    return { type: 'failed', delayMs: undefined, health: 'failing', detail };
  }
  const { status, headers } = outcome;
  if (isSuccess(status)) return completion(outcome);
  const detail = describeRefusal(outcome, settings);
  const delayMs = retryAfterMs(headers['retry-after'], headers.date, nowMs);
  if (status === 410) return { type: 'postponed', delayMs: 0, isGone: true, health: 'unreachable', detail };
  if (status === 429)
    return { type: 'postponed', delayMs: delayMs ?? RETRY_AFTER_MS.default, health: 'failing', detail };
  const concernsJob = status >= 400 && status < 500 && !RECEIVER_FAULTS.has(status);
  return { type: 'failed', delayMs, health: concernsJob ? 'working' : 'failing', detail };
}

/** The work is done, so no body may fail the job. */
function completion({ status, headers, body, bodyProblem }: ReceiverResponse): Verdict {
  const json = body.subarray(BYTE_ORDER_MARK.equals(body.subarray(0, 3)) ? 3 : 0);
  const result = bodyProblem === undefined && isReadableJson(json) ? json : undefined;
  const lacksResult = result === undefined && body.length > 0 && headers['content-type']?.includes('json');
  const problem = bodyProblem ?? (lacksResult === true ? 'is not valid JSON' : undefined);
  const detail = `HTTP ${status}${problem === undefined ? '' : `, without a result: the body ${problem}`}`;
  return { type: 'completed', result, dropsBody: problem !== undefined, health: 'working', detail };
}

/** Uses the parser of the clients that read results, which has limits beyond those of `JSON.parse`. */
function isReadableJson(bytes: Uint8Array): boolean {
  try {
    parseExactly(decodeUtf8Strict(bytes) ?? '');
    return true;
  } catch {
    return false;
  }
}

/** Parses both forms of `Retry-After` (RFC 9110, section 10.2.3). Returns undefined for any other value. */
function retryAfterMs(
  value: string | undefined,
  date: string | undefined,
  nowMs: number,
): number | undefined {
  if (value === undefined) return undefined;
  // A date is compared with the receiver's own clock if possible.
  const ms = /^\d+(\.\d+)?$/.test(value)
    ? Math.ceil(1_000 * Number(value))
    : parseHttpDate(value) - (parseHttpDate(date ?? '') || nowMs);
  return Number.isNaN(ms) ? undefined : Math.min(Math.max(ms, RETRY_AFTER_MS.min), RETRY_AFTER_MS.max);
}

/** `Date.parse` alone accepts texts such as "-5", and reads the asctime form in the local time zone. */
const parseHttpDate = (text: string): number =>
  /^[A-Z][a-z]{2}.* \d\d:\d\d:\d\d /.test(text) ? Date.parse(text.replace(/ \d{4}$/, '$& GMT')) : Number.NaN;

function describeRefusal({ status, headers, body }: ReceiverResponse, settings: PushSettings): string {
  const excerpt = (text: string): string =>
    printable(withoutSecrets(text, settings)).slice(0, MAX_EXCERPT_LENGTH);
  if (status >= 300 && status < 400) {
    const target = headers.location === undefined ? '' : ` to ${excerpt(headers.location.split('?')[0]!)}`;
    return `HTTP ${status}: the redirect${target} is not followed; push to the final URL`;
  }
  const text = excerpt(body.toString());
  return `HTTP ${status}${text === '' ? '' : `: ${text}`}`;
}

/** Error pages can repeat parts of the request, and every reader of the queue sees a job's failures. */
function withoutSecrets(text: string, { url, keys, headers }: PushSettings): string {
  return [
    ...keys.map((key) => key.toString('base64').replace(/=+$/, '')),
    ...Object.values(headers).flatMap((value) => [value, ...value.split(/[ ;,]+/)]),
    url.search.slice(1),
    ...url.searchParams.values(),
  ]
    .filter((secret) => secret.length >= MIN_SECRET_LENGTH)
    .reduce((rest, secret) => rest.replaceAll(secret, '[hidden]'), text);
}

/** Makes one line without control characters. */
export const printable = (text: string): string => text.replaceAll(/[\s\p{Cc}\p{Cf}]+/gu, ' ').trim();
