// The headers with which one job gets a name, and overrides the options of its queue. Their values are text,
// because every client can write that. Brokers reject a record with an invalid value. If a header is
// repeated, the last one counts.

import { doublingRetryPolicy, parseQuantity, type RetryPolicy } from '@tidemark/config';
import { decodeUtf8, encodeUtf8, MAX_INT32 } from '@tidemark/core';
import type { RecordHeader } from './record-header.ts';

export interface JobOptions {
  readonly name?: string | undefined;
  readonly attempts?: number | undefined;
  readonly backoff?: RetryPolicy | undefined;
  readonly jitter?: number | undefined;
  readonly timeoutMs?: number | undefined;
  /**
   * An error message that makes the job dead at once. Brokers set this option on a parent job that has lost a
   * child.
   */
  readonly rejection?: string | undefined;
  /**
   * Allows a job ID to be reused: a job can be added after a finished job with the same ID and a lower
   * revision. Default: 0.
   */
  readonly revision?: number | undefined;
  /**
   * The position of a job in the same topic that the transaction of this record completes, so that it counts
   * as finished.
   */
  readonly predecessor?: { readonly partition: number; readonly offset: number } | undefined;
}

export const JOB_NAME_HEADER = 'tidemark.job.name';

export const JOB_REJECTION_HEADER = 'tidemark.job.rejection';

export const MAX_JOB_NAME_BYTES = 256;
export const MAX_JOB_ATTEMPTS = 100;
export const MAX_JOB_REVISION = MAX_INT32;
/** The limit of a backoff and of a timeout: 7 days. */
export const MAX_JOB_DURATION_MS = 7 * 24 * 3_600_000;
/**
 * A broker ends an attempt this long after its timeout, counted from the delivery, so that the worker can
 * stop first. In ms.
 */
export const JOB_TIMEOUT_GRACE_MS = 2_000;

const MAX_VALUE_BYTES = 2_048;

interface OptionHeader<Value> {
  readonly key: string;
  /** Completes the sentence "It must be ...". */
  readonly expected: string;
  /** Undefined for an invalid value. */
  parse(text: string): Value | undefined;
  format(value: Value): string;
}

const within = (value: number, min: number, max: number): number | undefined =>
  min <= value && value <= max ? value : undefined;

const parseMs = (text: string, min: number): number | undefined =>
  within(/^\d+$/.test(text) ? Number(text) : (parseQuantity(text, 'ms') ?? NaN), min, MAX_JOB_DURATION_MS);

function parseBackoff(text: string): RetryPolicy | undefined {
  const delaysMs = text
    .replace(/,$/, '')
    .split(',')
    .map((each) => parseMs(each.trim(), 0));
  if (delaysMs.length > MAX_JOB_ATTEMPTS || !delaysMs.every((ms) => ms !== undefined)) return undefined;
  return text.includes(',') ? { kind: 'list', delaysMs } : doublingRetryPolicy(delaysMs[0]!);
}

const headers: { readonly [Name in keyof JobOptions]-?: OptionHeader<NonNullable<JobOptions[Name]>> } = {
  name: {
    key: JOB_NAME_HEADER,
    expected: `text of 1 to ${MAX_JOB_NAME_BYTES} bytes`,
    parse: (text) =>
      within(encodeUtf8(text).length, 1, MAX_JOB_NAME_BYTES) === undefined ? undefined : text,
    format: (name) => name,
  },
  attempts: {
    key: 'tidemark.job.attempts',
    expected: `a whole number from 1 to ${MAX_JOB_ATTEMPTS}`,
    parse: (text) => (/^\d+$/.test(text) ? within(Number(text), 1, MAX_JOB_ATTEMPTS) : undefined),
    format: String,
  },
  backoff: {
    key: 'tidemark.job.backoff',
    expected: `a delay of up to 7d, such as 10s, or up to ${MAX_JOB_ATTEMPTS} of them, such as 1s,1m`,
    parse: parseBackoff,
    // A comma marks a list, also one with a single delay.
    format: (policy) => (policy.kind === 'list' ? `${policy.delaysMs.join()},` : `${policy.firstMs}`),
  },
  jitter: {
    key: 'tidemark.job.jitter',
    expected: 'a number from 0 to 1',
    parse: (text) => (/^\d[\d.e-]*$/.test(text) ? within(Number(text), 0, 1) : undefined),
    format: String,
  },
  timeoutMs: {
    key: 'tidemark.job.timeout',
    expected: 'a duration from 1ms to 7d, such as 30s',
    parse: (text) => parseMs(text, 1),
    format: String,
  },
  revision: {
    key: 'tidemark.job.revision',
    expected: `a whole number from 0 to ${MAX_JOB_REVISION}`,
    parse: (text) => (/^\d+$/.test(text) ? within(Number(text), 0, MAX_JOB_REVISION) : undefined),
    format: String,
  },
  predecessor: {
    key: 'tidemark.job.predecessor',
    expected: 'a partition and an offset, such as 3:1042',
    parse: (text) => {
      const match = /^(\d{1,9}):(\d{1,15})$/.exec(text);
      return match === null ? undefined : { partition: Number(match[1]), offset: Number(match[2]) };
    },
    format: ({ partition, offset }) => `${partition}:${offset}`,
  },
  rejection: {
    key: JOB_REJECTION_HEADER,
    expected: `text of up to ${MAX_VALUE_BYTES} bytes`,
    parse: String,
    format: String,
  },
};

const entries = Object.entries(headers) as [keyof JobOptions, OptionHeader<unknown>][];
const byKey = new Map(entries.map(([name, header]) => [header.key, { name, header }]));

const parsed = (header: OptionHeader<unknown>, value: Uint8Array | null): unknown =>
  value === null || value.length > MAX_VALUE_BYTES ? undefined : header.parse(decodeUtf8(value));

export const isJobOptionHeader = ({ key }: Pick<RecordHeader, 'key'>): boolean => byKey.has(key);

/** Parses the job options in a record's headers. Returns undefined if the record has no option header. */
export function jobOptionsOf(recordHeaders: readonly RecordHeader[]): JobOptions | undefined {
  let options: Record<string, unknown> | undefined;
  for (const { key, value } of recordHeaders) {
    const known = byKey.get(key);
    if (known !== undefined) (options ??= {})[known.name] = parsed(known.header, value);
  }
  return options;
}

export function jobNameOf(recordHeaders: readonly RecordHeader[]): string | undefined {
  const value = recordHeaders.findLast(({ key }) => key === JOB_NAME_HEADER)?.value;
  return value == null ? undefined : decodeUtf8(value);
}

export function jobRevision(recordHeaders: readonly RecordHeader[]): number {
  const value = recordHeaders.findLast(({ key }) => key === headers.revision.key)?.value;
  return value == null ? 0 : (headers.revision.parse(decodeUtf8(value)) ?? 0);
}

/** Encodes job options as record headers, without validating them. */
export const jobOptionHeaders = (options: JobOptions): RecordHeader[] =>
  entries.flatMap(([name, header]) =>
    options[name] === undefined ? [] : [{ key: header.key, value: encodeUtf8(header.format(options[name])) }],
  );

/** Why the header is invalid, as a sentence. Undefined for a valid one, and for any other header. */
export function validateJobOptionHeader({ key, value }: RecordHeader): string | undefined {
  const header = byKey.get(key)?.header;
  if (header === undefined || parsed(header, value) !== undefined) return undefined;
  const text = value === null ? 'null' : JSON.stringify(decodeUtf8(value.subarray(0, 64)));
  return `${key} is ${text}, but must be ${header.expected}`;
}

const OPTION_KEYS = entries.map(([, { key }]) => encodeUtf8(key));

/** Like `isJobOptionHeader`, for a key that is not decoded. */
export function isJobOptionKey(bytes: Uint8Array, keyAt: number, keyLength: number): boolean {
  for (const key of OPTION_KEYS) {
    if (key.length !== keyLength) continue;
    // The comparison starts at the end, because the option keys share a prefix.
    let at = keyLength - 1;
    while (at >= 0 && bytes[keyAt + at] === key[at]) at--;
    if (at < 0) return true;
  }
  return false;
}
