// The syntax of positions in `--from` and all other options that take an offset:
//   start | end | 47 | +2 (two after the start) | -3 (three before the end) | @2026-01-01T00:00:00Z | @1767225600000 | @-90m
import type { OffsetSpec } from '@tidemark/operations';
import { usageFailure } from './exit.ts';
import { parseDurationMs } from './output/quantity.ts';

export const OFFSET_GRAMMAR =
  'start, end, 47, +2 (after the start), -3 (before the end), @2026-01-01T00:00:00Z, @UNIX-MS or @-1h';

const bad = (text: string, why: string): Error =>
  usageFailure(`"${text}" is not a position: ${why}`, `use ${OFFSET_GRAMMAR}`);

/** The number of digits determines the unit, as in rpk: up to 10 for seconds, up to 13 for milliseconds. */
function parseUnixTime(digits: string, text: string): number {
  if (digits.length <= 10) return Number(digits) * 1_000;
  if (digits.length <= 13) return Number(digits);
  throw bad(text, 'a Unix time has 10 digits (seconds) or 13 (milliseconds)');
}

/**
 * Parses a date (midnight) or a date and time. Without a time zone it is in UTC, so that scripts work the
 * same everywhere (see `assumedTimeZoneNote`).
 */
function parseIsoTime(iso: string, text: string): number {
  const zoned = /^\d{4}-\d{2}-\d{2}T[\d:.]+$/.test(iso) ? `${iso}Z` : iso;
  const ms = /^\d{4}-\d{2}-\d{2}(?:$|T)/.test(zoned) ? Date.parse(zoned) : Number.NaN;
  if (Number.isNaN(ms)) throw bad(text, 'after @ comes a date, a date and time, a Unix time or -DURATION');
  return ms;
}

function parseCountOf(digits: string, text: string): number {
  const count = Number(digits);
  if (!/^\d+$/.test(digits) || !Number.isSafeInteger(count)) throw bad(text, 'the number is not whole');
  return count;
}

/** Returns a message if UTC was assumed for a time without a time zone, or undefined. */
export function assumedTimeZoneNote(text: string): string | undefined {
  const match = /^@(\d{4}-\d{2}-\d{2}(?:T[\d:.]+)?)$/.exec(text);
  return match === null
    ? undefined
    : `${match[1]!} has no time zone: UTC is assumed; add Z, or an offset such as +02:00`;
}

/** `nowMs` is the wall-clock time for `@-DURATION`. Throws a usage failure. */
export function parseOffsetSpec(text: string, nowMs: number): OffsetSpec {
  switch (text) {
    case 'start':
    case 'earliest':
    case 'beginning':
      return { kind: 'start' };
    case 'end':
    case 'latest':
      return { kind: 'end' };
    default:
  }
  const rest = text.slice(1);
  switch (text.charAt(0)) {
    case '+':
      return { kind: 'after-start', count: parseCountOf(rest, text) };
    case '-':
      return { kind: 'before-end', count: parseCountOf(rest, text) };
    case '@': {
      if (/^\d+$/.test(rest)) return { kind: 'timestamp', timestampMs: parseUnixTime(rest, text) };
      if (rest.startsWith('-')) {
        return { kind: 'timestamp', timestampMs: nowMs - parseDurationMs(rest.slice(1), `"${text}"`) };
      }
      return { kind: 'timestamp', timestampMs: parseIsoTime(rest, text) };
    }
    default:
      if (/^\d+$/.test(text)) return { kind: 'exact', offset: parseCountOf(text, text) };
      throw bad(text, 'unknown word');
  }
}
