// Checks the numbers in requests, in which 0 stands for a field that is not set.

import { TidemarkError } from '@tidemark/core';

/**
 * Returns `value`, or undefined if it is 0, which means not set. Throws INVALID_REQUEST if it is outside of
 * `min` to `max`.
 */
export function fieldInRange(name: string, value: number, min: number, max: number): number | undefined {
  if (value === 0) return undefined;
  if (value >= min && value <= max) return value;
  const unset = min > 0 ? ', or 0 for the default' : '';
  throw new TidemarkError('INVALID_REQUEST', `${name} is ${value}; use ${min} to ${max}${unset}`);
}
