// Numbers, sizes and times for people. Offsets and IDs are shown as they are, so that they can be copied.

export const UNKNOWN = '–';

const numbers = new Intl.NumberFormat('en-US', { maximumFractionDigits: 1 });

export const formatCount = (count: number | undefined): string =>
  count === undefined || count < 0 ? UNKNOWN : numbers.format(count);

/** "1 job", "2 jobs". */
export const counted = (count: number, singular: string, plural = `${singular}s`): string =>
  `${formatCount(count)} ${count === 1 ? singular : plural}`;

function scaled(value: number | undefined, units: Readonly<Record<string, number>>): string {
  if (value === undefined || value < 0) return UNKNOWN;
  const [unit, size] = Object.entries(units).findLast(([, each], at) => at === 0 || value >= each)!;
  return `${numbers.format(value >= 10 * size ? Math.round(value / size) : value / size)} ${unit}`;
}

export const formatBytes = (bytes: number | undefined): string =>
  scaled(bytes, { B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 });

export const formatDuration = (ms: number | undefined): string =>
  scaled(ms, { ms: 1, s: 1_000, min: 60_000, h: 3_600_000, d: 86_400_000 });

/**
 * In the time zone of the browser, as `2026-01-31 14:05:09`. A record can have a timestamp that is no valid
 * date.
 */
export function formatTime(timestampMs: number): string {
  const local = new Date(timestampMs - new Date(timestampMs).getTimezoneOffset() * 60_000);
  return Number.isNaN(local.getTime())
    ? `${timestampMs} ms`
    : local.toISOString().replace('T', ' ').slice(0, -5);
}

export function formatRelativeTime(timestampMs: number): string {
  const ageMs = Math.round((Date.now() - timestampMs) / 1_000) * 1_000;
  if (ageMs === 0) return 'now';
  return ageMs > 0 ? `${formatDuration(ageMs)} ago` : `in ${formatDuration(-ageMs)}`;
}
