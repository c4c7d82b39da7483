// Formats sizes, counts and durations, and parses those that command-line options accept.
import { parseQuantity, suggestQuantity } from '@tidemark/config';
import { usageFailure } from '../exit.ts';

const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'] as const;

/** Formats 1536 as `1.5 KiB`. */
export function formatBytes(bytes: number): string {
  let value = bytes;
  let unit = 0;
  while (Math.abs(value) >= 1024 && unit < BYTE_UNITS.length - 1) {
    value /= 1024;
    unit++;
  }
  const digits = unit === 0 || Number.isInteger(value) ? 0 : value < 10 ? 2 : 1;
  return `${value.toFixed(digits)} ${BYTE_UNITS[unit]!}`;
}

/** Rounds to one decimal place, for rates in JSON. */
export const roundToTenths = (value: number): number => Math.round(value * 10) / 10;

/** Formats 1234567 as `1,234,567` in every locale. */
export function formatCount(count: number): string {
  return Math.round(count)
    .toString()
    .replace(/\B(?=(\d{3})+(?!\d))/g, ',');
}

/** Formats a duration in ms as `0.12 ms`, `3.4 ms`, `1.25 s` or `2m 05s`. */
export function formatMs(ms: number): string {
  if (ms < 1) return `${ms.toFixed(2)} ms`;
  if (ms < 1_000) return `${ms.toFixed(1)} ms`;
  if (ms < 60_000) return `${(ms / 1_000).toFixed(2)} s`;
  const seconds = Math.round(ms / 1_000);
  return `${Math.floor(seconds / 60)}m ${String(seconds % 60).padStart(2, '0')}s`;
}

/** Formats a time in ms with its two largest units, as `45s`, `2m 05s`, `3h 20m` or `2d 04h`. */
export function formatAge(ms: number): string {
  const seconds = Math.floor(ms / 1_000);
  const [minutes, hours] = [Math.floor(seconds / 60), Math.floor(seconds / 3_600)];
  const padded = (value: number): string => String(value).padStart(2, '0');
  if (minutes === 0) return `${seconds}s`;
  if (hours === 0) return `${minutes}m ${padded(seconds % 60)}s`;
  return hours < 24
    ? `${hours}h ${padded(minutes % 60)}m`
    : `${Math.floor(hours / 24)}d ${padded(hours % 24)}h`;
}

function requireKnownUnit(text: string, what: string, unit: 'ms' | 'bytes'): void {
  const similar = suggestQuantity(text, unit);
  if (similar !== undefined) throw usageFailure(`${what}: unknown unit in "${text}"; use e.g. ${similar}`);
}

/**
 * Parses `500ms`, `10s`, `2m`, `1h` or `7d`. A number without a unit is in seconds. Returns whole
 * milliseconds. Throws a usage failure.
 */
export function parseDurationMs(text: string, what: string): number {
  const value = parseQuantity(/^\d+(?:\.\d+)?$/.test(text) ? `${text}s` : text, 'ms');
  if (value !== undefined) return value;
  requireKnownUnit(text, what, 'ms');
  throw usageFailure(`${what} must be a duration such as 500ms, 10s or 2m, but is "${text}"`);
}

const COUNT_UNITS: Readonly<Record<string, number>> = { k: 1e3, m: 1e6, g: 1e9 };

/**
 * Parses `1000`, `1k` or `2.5m`. The result must be a whole number of at least `minimum`. Throws a usage
 * failure.
 */
export function parseCount(text: string, what: string, minimum = 0): number {
  const match = /^(\d+(?:\.\d+)?)([kmg])?$/i.exec(text.replaceAll('_', ''));
  const value =
    match === null
      ? Number.NaN
      : Number(match[1]) * COUNT_UNITS[match[2]?.toLowerCase() ?? '']! || Number(match[1]);
  if (!Number.isSafeInteger(value) || value < minimum) {
    throw usageFailure(`${what} must be a whole number of at least ${minimum}, but is "${text}"`);
  }
  return value;
}

/**
 * Parses `100`, `1KiB`, `1KB` or `4MiB`. The result must be at least 1. KB and KiB both mean 1024 bytes, as
 * in Kafka's tools. Throws a usage failure.
 */
export function parseBytes(text: string, what: string): number {
  const value = parseQuantity(/^\d+$/.test(text) ? `${text}b` : text, 'bytes');
  if (value !== undefined && value >= 1) return value;
  requireKnownUnit(text, what, 'bytes');
  throw usageFailure(`${what} must be a size in bytes such as 100 or 1KiB, but is "${text}"`);
}
