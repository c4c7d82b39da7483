// The headers with which a producer schedules a record. Their values are text, because every client can write
// that.

import {
  decodeUtf8,
  encodeUtf8,
  EXPIRATION_HEADER,
  failure,
  isFailure,
  type Failure,
  type TimestampMs,
} from '@tidemark/core';
import type { RecordHeader } from './record-header.ts';

export const DELIVER_AT_HEADER = 'tidemark.deliver.at';
export const DELAY_HEADER = 'tidemark.delay.ms';
export const DELAY_LEVEL_HEADER = 'tidemark.delay.level';

/** Only the headers for scheduling begin with this prefix. */
export const SCHEDULE_HEADER_PREFIX: Uint8Array = encodeUtf8('tidemark.de');

const SECOND_MS = 1_000;
const MINUTE_MS = 60 * SECOND_MS;
const HOUR_MS = 60 * MINUTE_MS;

/**
 * With this value of `DELIVER_AT_HEADER`, a record waits until a broker releases it. The parent of a flow has
 * it.
 */
export const HELD = 'never';
/** Due time of a record that is {@link HELD}: the latest time that a `Date` can represent. */
export const HELD_DUE_MS = 8.64e15;

/** The longest allowed delay, which covers a leap year. */
export const MAX_DELAY_MS = 366 * 24 * HOUR_MS;

/** RocketMQ's default levels 1 to 18, in this order (`messageDelayLevel`). */
export const delayLevels: ReadonlyMap<string, number> = new Map([
  ['1s', SECOND_MS],
  ['5s', 5 * SECOND_MS],
  ['10s', 10 * SECOND_MS],
  ['30s', 30 * SECOND_MS],
  ['1m', MINUTE_MS],
  ['2m', 2 * MINUTE_MS],
  ['3m', 3 * MINUTE_MS],
  ['4m', 4 * MINUTE_MS],
  ['5m', 5 * MINUTE_MS],
  ['6m', 6 * MINUTE_MS],
  ['7m', 7 * MINUTE_MS],
  ['8m', 8 * MINUTE_MS],
  ['9m', 9 * MINUTE_MS],
  ['10m', 10 * MINUTE_MS],
  ['20m', 20 * MINUTE_MS],
  ['30m', 30 * MINUTE_MS],
  ['1h', HOUR_MS],
  ['2h', 2 * HOUR_MS],
]);

export type RequestedDelivery =
  | { readonly ok: true; readonly at: 'once' }
  | { readonly ok: true; readonly at: 'time'; readonly timestampMs: TimestampMs }
  /** The delay counts from the append of the record, or from the end of its transaction. */
  | { readonly ok: true; readonly at: 'delay'; readonly delayMs: number };

const AT_ONCE: RequestedDelivery = { ok: true, at: 'once' };

export function isScheduleHeader({ key }: Pick<RecordHeader, 'key'>): boolean {
  return key === DELIVER_AT_HEADER || key === DELAY_HEADER || key === DELAY_LEVEL_HEADER;
}

/**
 * When a record is to be delivered. `nowMs`: milliseconds since the Unix epoch. Returns INVALID_RECORD for
 * values that are not valid, and if the record expires before.
 */
export function requestedDelivery(
  headers: readonly RecordHeader[],
  nowMs: TimestampMs,
): RequestedDelivery | Failure {
  const requested = deliveryIn(headers, nowMs);
  if (isFailure(requested) || requested.at === 'once') return requested;
  const dueMs = requested.at === 'time' ? requested.timestampMs : nowMs + requested.delayMs;
  return checkExpiration(headers, dueMs) ?? requested;
}

/** Returns INVALID_RECORD if a record with these headers expires before it is delivered. */
export function checkExpiration(headers: readonly RecordHeader[], dueMs: TimestampMs): Failure | undefined {
  const expiration = headers.findLast(({ key }) => key === EXPIRATION_HEADER)?.value;
  const expiresAtMs = expiration == null ? 0 : Number(decodeUtf8(expiration));
  if (!(expiresAtMs > 0 && expiresAtMs <= dueMs)) return undefined;
  return invalid(
    `the record expires at ${expiresAtMs} (${EXPIRATION_HEADER}), but is to be delivered at ${dueMs}: deliver it earlier, or let it expire later`,
  );
}

function deliveryIn(headers: readonly RecordHeader[], nowMs: TimestampMs): RequestedDelivery | Failure {
  const [header, other] = headers.filter(isScheduleHeader);
  if (header === undefined) return AT_ONCE;
  if (other !== undefined) {
    return invalid(`the record has the headers ${header.key} and ${other.key}: set only one, and only once`);
  }
  const text = header.value === null ? '' : decodeUtf8(header.value);
  if (header.key === DELAY_LEVEL_HEADER) {
    const delayMs = delayLevels.get(text);
    if (delayMs !== undefined) return { ok: true, at: 'delay', delayMs };
    return invalid(
      `${header.key} is ${quoted(text)}, but must be one of ${[...delayLevels.keys()].join(' ')}`,
    );
  }
  if (header.key === DELIVER_AT_HEADER && text === HELD)
    return { ok: true, at: 'time', timestampMs: HELD_DUE_MS };
  const value = /^\d{1,16}$/.test(text) ? Number(text) : NaN;
  if (!Number.isSafeInteger(value)) {
    return invalid(`${header.key} is ${quoted(text)}, but must be a whole number of milliseconds from 0`);
  }
  const isTime = header.key === DELIVER_AT_HEADER;
  const delayMs = isTime ? value - nowMs : value;
  if (delayMs > MAX_DELAY_MS) {
    return invalid(
      `${header.key} is ${value}, a delay of ${delayMs} ms, above the maximum of ${MAX_DELAY_MS} ms`,
    );
  }
  return isTime ? { ok: true, at: 'time', timestampMs: value } : { ok: true, at: 'delay', delayMs };
}

const invalid = (message: string): Failure => failure('INVALID_RECORD', message);
const quoted = (text: string): string => JSON.stringify(text.slice(0, 64));
