// Parses durations and sizes with units, such as `90s`, `1d` or `50KiB`, in settings, on the command line and
// in files.

const DURATIONS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};

const SIZES = 'kmgtp';

/**
 * Converts a number with a unit to milliseconds or bytes. Returns undefined for any other text, including a
 * number without a unit. KB and KiB both mean 1024 bytes, as in Kafka's tools.
 */
export function parseQuantity(text: string, unit: 'ms' | 'bytes'): number | undefined {
  const match = /^(\d+(?:\.\d+)?)\s*([a-z]+)$/i.exec(text.trim());
  if (match === null) return undefined;
  const name = match[2]!.toLowerCase();
  const factor =
    unit === 'ms' ? (Object.hasOwn(DURATIONS, name) ? DURATIONS[name] : undefined) : sizeOf(name);
  if (factor === undefined) return undefined;
  const value = Math.round(Number(match[1]) * factor);
  return Number.isSafeInteger(value) ? value : undefined;
}

/**
 * For a number with an unknown unit, such as `7days`, returns the same number with a similar unit, such as
 * `7d`. Returns undefined for any other text.
 */
export function suggestQuantity(text: string, unit: 'ms' | 'bytes'): string | undefined {
  const match = /^(\d+(?:\.\d+)?)\s*([a-z]+)$/i.exec(text.trim());
  if (match === null || parseQuantity(`1${match[2]!}`, unit) !== undefined) return undefined;
  const name = match[2]!.toLowerCase();
  if (unit === 'bytes') return `${match[1]!}${SIZES.includes(name[0]!) ? name[0]!.toUpperCase() : 'K'}iB`;
  const short = /^m(?:s|illi)/.test(name) ? 'ms' : name[0]!;
  return `${match[1]!}${Object.hasOwn(DURATIONS, short) ? short : 's'}`;
}

function sizeOf(name: string): number | undefined {
  if (name === 'b') return 1;
  const match = /^([kmgtp])(?:i?b)?$/.exec(name);
  return match === null ? undefined : 1024 ** (SIZES.indexOf(match[1]!) + 1);
}
