// The limits of V8's heap, from which the defaults of the memory settings follow.

import { getHeapStatistics } from 'node:v8';

const MIB = 1024 * 1024;
/** The limit that V8 reports includes about this much for young objects. */
export const YOUNG_BYTES = 48 * MIB;

/**
 * Returns the heap limit for the old and the young generation together. V8 may report a higher limit, but the
 * `tidemark` command keeps the young generation small.
 */
export const heapLimitBytes = (): number => oldSpaceLimitBytes() + YOUNG_BYTES;

export function oldSpaceLimitBytes(): number {
  const options = [process.env['NODE_OPTIONS'] ?? '', ...process.execArgv].join(' ');
  const configuredMib = [...options.matchAll(/--max[-_]old[-_]space[-_]size=([1-9]\d*)/g)].at(-1)?.[1];
  return configuredMib === undefined
    ? getHeapStatistics().heap_size_limit - YOUNG_BYTES
    : Number(configuredMib) * MIB;
}
