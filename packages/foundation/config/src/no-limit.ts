// "No limit" as a value of its own. Kafka's settings write it as a very large number (9223372036854775807) or
// as -1. Neither may take part in arithmetic: `now + 2^53 - 1` is rounded, and `now + -1` is a moment ago.
// Contract: a configuration holds `NO_LIMIT` for both.

/**
 * What a setting without a limit holds. Infinity stays Infinity in every sum, and every finite number is
 * below it. A timer with this delay never runs. Do not write it to a wire or disk format: check for it first.
 */
export const NO_LIMIT = Infinity;

/**
 * The largest finite value of a `long`. The sum of such a value and a time or offset up to 2^52 is exact.
 * Larger values are read as `NO_LIMIT`: 2^52 ms are 142,000 years.
 */
export const MAX_FINITE_LIMIT = 2 ** 52 - 1;
