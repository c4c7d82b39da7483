// Parses `auto.offset.reset`: latest, earliest, none or by_duration (KIP-1106). Durations have the syntax of
// java.time.Duration, as in Kafka clients.

import type { ConfigValue } from '../descriptor.ts';

export type OffsetReset =
  | { readonly kind: 'latest' | 'earliest' | 'none' }
  | { readonly kind: 'by-duration'; readonly durationMs: number };

const PREFIX = 'by_duration:';
const DURATION = /^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d{1,9})?)S)?)?$/i;

/** Returns undefined if the text is invalid. */
export function parseOffsetReset(text: string): OffsetReset | undefined {
  if (text === 'latest' || text === 'earliest' || text === 'none') return { kind: text };
  const match = text.startsWith(PREFIX) ? DURATION.exec(text.slice(PREFIX.length)) : null;
  // Groups that did not match are undefined.
  const parts: readonly (string | undefined)[] = match?.slice(1) ?? [];
  if (parts.every((part) => part === undefined)) return undefined;
  const [days = 0, hours = 0, minutes = 0, seconds = 0] = parts.map((part) => Number(part ?? 0));
  const durationMs = Math.round((((days * 24 + hours) * 60 + minutes) * 60 + seconds) * 1000);
  return Number.isSafeInteger(durationMs) ? { kind: 'by-duration', durationMs } : undefined;
}

export function validateOffsetReset(value: ConfigValue) {
  if (parseOffsetReset(String(value)) !== undefined) return undefined;
  return {
    cause: 'is not latest, earliest, none or by_duration:DURATION',
    remedy: 'Use one of these values. Examples of durations: by_duration:PT1H30M, by_duration:P7D.',
  };
}
