// Durations in the options of `connect()`.
import { inspect } from 'node:util';
import { parseQuantity, suggestQuantity } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';

/** Milliseconds, or a number with one of the units `ms`, `s`, `m`, `h`, `d` and `w`, such as `'10s'`. */
export type Duration = number | string;

/** Formats a duration with its unit, for error messages. */
export const durationText = (duration: Duration): string =>
  typeof duration === 'number' ? `${duration}ms` : duration;

/** Returns whole milliseconds. Throws INVALID_REQUEST with the name of the option. */
export function durationMs(option: string, duration: Duration): number {
  const isText = typeof duration === 'string';
  const ms = isText ? parseQuantity(duration, 'ms') : duration;
  if (ms !== undefined && Number.isFinite(ms) && ms >= 0) return Math.ceil(ms);
  const example = (isText ? suggestQuantity(duration, 'ms') : undefined) ?? '10s';
  const text = `${option} is ${inspect(duration)}; use milliseconds from 0, or a number with a unit, such as '${example}'`;
  throw new TidemarkError('INVALID_REQUEST', text);
}
