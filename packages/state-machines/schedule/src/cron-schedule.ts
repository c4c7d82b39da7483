// The due times of a recurring record: a Quartz or Unix cron expression in a time zone. `croner` calculates
// the times. This file accepts only what Quartz accepts, and translates what `croner` writes differently.
//
// Daylight-saving changes: times of day fire once, at the end of the gap if they are skipped. Expressions
// with `*` or a step in second, minute or hour follow elapsed time.

import { Cron } from 'croner';
import { failure, isFailure, type Failure, type TimestampMs } from '@tidemark/core';
import { isUnixCron, toQuartz } from './unix-cron.ts';

interface Field {
  readonly name: string;
  readonly first: number;
  readonly last: number;
  readonly names?: readonly string[];
}

const MONTHS = ['JAN', 'FEB', 'MAR', 'APR', 'MAY', 'JUN', 'JUL', 'AUG', 'SEP', 'OCT', 'NOV', 'DEC'];
/** The day of the week, which `croner` reads like Quartz, is not in this list. */
const fields: readonly (Field | undefined)[] = [
  { name: 'second', first: 0, last: 59 },
  { name: 'minute', first: 0, last: 59 },
  { name: 'hour', first: 0, last: 23 },
  { name: 'day of month', first: 1, last: 31 },
  { name: 'month', first: 1, last: 12, names: MONTHS },
  undefined,
];
const DAY_OF_MONTH = 3;
const DAY_OF_WEEK = 5;
const MAX_LENGTH = 256;
const DAY_MS = 86_400_000;
const MONTH_LENGTHS = [28, 29, 30, 31];
/** The largest n in `L-n` (n days before the last day of the month). Up to 27, every month has such a day. */
const MAX_BEFORE_LAST = 27;

/**
 * A part of a schedule. `croner` has no `L-3`, so such an expression has a part for each length of a month.
 */
interface Part<T> {
  readonly cron: T;
  /** Set if the part applies only to some months. */
  readonly only?: { readonly day: number; readonly monthLength: number };
}

/**
 * The result of parsing a cron expression. `dueMs` is the first time at which it fires, in milliseconds since
 * the Unix epoch.
 */
export type ParsedCron =
  | { readonly ok: true; readonly schedule: CronSchedule; readonly dueMs: TimestampMs }
  | Failure;

export class CronSchedule {
  readonly #parts: readonly Part<Cron>[];

  private constructor(parts: readonly Part<Cron>[]) {
    this.#parts = parts;
  }

  /**
   * `expression`: second, minute, hour, day of month, month, day of week and, optionally, year; or the five
   * fields of Unix cron. `timeZone`: an IANA name, such as `Europe/Berlin`. Returns INVALID_REQUEST if one of
   * them is not valid, or if the expression never fires after `nowMs`.
   */
  static parse(expression: string, timeZone: string, nowMs: TimestampMs): ParsedCron {
    const translated = translate(expression);
    if (isFailure(translated)) return translated;
    try {
      const cronOf = (pattern: string): Cron =>
        new Cron(pattern, {
          paused: true,
          timezone: timeZone,
          mode: '6-or-7-parts',
          alternativeWeekdays: true,
          sloppyRanges: true,
          fixedTimeRule: 'no-wildcard',
        });
      const schedule = new CronSchedule(translated.map((part) => ({ ...part, cron: cronOf(part.cron) })));
      const dueMs = schedule.nextAfter(nowMs);
      if (dueMs !== undefined) return { ok: true, schedule, dueMs };
    } catch (cause) {
      if (!isKnownTimeZone(timeZone, nowMs)) {
        const advice = 'use an IANA name, such as Europe/Berlin';
        return failure('INVALID_REQUEST', `the time zone "${timeZone.slice(0, 64)}" is unknown; ${advice}`);
      }
      return invalid(expression, `is not valid: ${(cause as Error).message.replace('CronPattern: ', '')}`);
    }
    return invalid(expression, 'never fires: check day, month and year');
  }

  /**
   * The first time after `timestampMs`, in milliseconds since the Unix epoch; undefined if there is none.
   * After an outage, pass the current time, so that missed times are not made up for.
   */
  nextAfter(timestampMs: TimestampMs): TimestampMs | undefined {
    const firstMs = Math.min(...this.#parts.map((part) => nextOf(part, timestampMs) ?? Infinity));
    return firstMs === Infinity ? undefined : firstMs;
  }
}

/**
 * Returns the next time at which one part of a schedule fires. For a part that applies only to months of one
 * length, checking two months is enough: the day may have passed in the current month, and one of the
 * schedule's parts applies to the next month.
 */
function nextOf({ cron, only }: Part<Cron>, timestampMs: TimestampMs): TimestampMs | undefined {
  const after = (fromMs: number): TimestampMs | undefined => cron.nextRun(new Date(fromMs))?.getTime();
  const applies = (atMs: number): boolean => {
    if (only === undefined) return true;
    // The middle of a month is in the same month in all time zones.
    const end = new Date(atMs + (15 - only.day) * DAY_MS);
    end.setUTCMonth(end.getUTCMonth() + 1, 0);
    return end.getUTCDate() === only.monthLength;
  };
  const first = after(timestampMs);
  if (first === undefined || applies(first)) return first;
  const second = after(first + 2 * DAY_MS);
  return second !== undefined && applies(second) ? second : undefined;
}

function isKnownTimeZone(timeZone: string, nowMs: TimestampMs): boolean {
  try {
    new Cron('* * * * *', { paused: true, timezone: timeZone }).nextRun(new Date(nowMs));
    return true;
  } catch {
    return false;
  }
}

/** Returns the expressions for `croner`. */
function translate(expression: string): readonly Part<string>[] | Failure {
  if (expression.length > MAX_LENGTH) return invalid(expression, `has more than ${MAX_LENGTH} characters`);
  const inQuartz = isUnixCron(expression) ? toQuartz(expression) : [expression];
  if (typeof inQuartz === 'string') return invalid(expression, inQuartz);
  const all: Part<string>[] = [];
  for (const quartz of inQuartz) {
    const parts = translateQuartz(quartz, expression);
    if (isFailure(parts)) return parts;
    all.push(...parts);
  }
  return all;
}

/** `expression`: as the user has written it, for errors. */
function translateQuartz(quartz: string, expression: string): readonly Part<string>[] | Failure {
  const parts = quartz.trim().toUpperCase().split(/\s+/);
  if (parts.length !== 6 && parts.length !== 7) {
    return invalid(
      expression,
      'must have 5 fields (minute hour day-of-month month day-of-week), or 6 or 7 as in Quartz, with the second in front and optionally the year at the end',
    );
  }
  if ((parts[DAY_OF_MONTH] === '?') === (parts[DAY_OF_WEEK] === '?')) {
    return invalid(
      expression,
      'must have ? in either day-of-month or day-of-week, and a value in the other one; with six fields, Sunday is 1, so prefer names such as MON',
    );
  }
  const isDay = (at: number): boolean => at === DAY_OF_MONTH || at === DAY_OF_WEEK;
  const wrong = parts.find((part, at) => !/^[A-Z0-9,*/#-]+$/.test(part) && !(isDay(at) && part === '?'));
  if (wrong !== undefined) return invalid(expression, `has an invalid field: ${wrong}`);
  // In Quartz, L alone is the last day of the week.
  if (parts[DAY_OF_WEEK] === 'L') parts[DAY_OF_WEEK] = 'SAT';
  const withDay = (day: string): string =>
    parts.map((part, at) => unwrapped(at === DAY_OF_MONTH ? day : part, fields[at])).join(' ');
  const [, beforeLast] = /^L-(\d+)$/.exec(parts[DAY_OF_MONTH]!) ?? [];
  if (beforeLast === undefined) return [{ cron: withDay(parts[DAY_OF_MONTH]!) }];
  if (Number(beforeLast) > MAX_BEFORE_LAST) {
    return invalid(
      expression,
      `has a day that some months lack: only L-1 to L-${MAX_BEFORE_LAST} are supported`,
    );
  }
  return MONTH_LENGTHS.map((monthLength) => {
    const day = monthLength - Number(beforeLast);
    return { cron: withDay(String(day)), only: { day, monthLength } };
  });
}

/** Splits ranges that continue at the beginning: hours `22-2` become `22-23,0-2`. */
function unwrapped(part: string, field: Field | undefined): string {
  if (field === undefined) return part;
  const { first, last } = field;
  const split = (member: string): string => {
    const [, from, to, step = '1'] = /^(\w+)-(\w+)(?:\/(\d+))?$/.exec(member) ?? [];
    const start = valueOf(from, field);
    const end = valueOf(to, field);
    const width = Number(step);
    if (!(start > end) || start > last || end < first || width < 1) return member;
    const suffix = width === 1 ? '' : `/${width}`;
    const next = start + Math.ceil((last + 1 - start) / width) * width - (last + 1 - first);
    const head = `${start}-${last}${suffix}`;
    return next > end ? head : `${head},${next}-${end}${suffix}`;
  };
  return part.split(',').map(split).join(',');
}

/** Parses a number or a month name in a cron field. Returns NaN if the text is neither. */
function valueOf(text: string | undefined, { first, names = [] }: Field): number {
  const at = names.indexOf(text ?? '');
  return at < 0 ? Number(text) : at + first;
}

function invalid(expression: string, why: string): Failure {
  return failure('INVALID_REQUEST', `the cron expression "${expression.slice(0, MAX_LENGTH)}" ${why}`);
}
