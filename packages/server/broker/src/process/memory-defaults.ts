// Lowers the defaults of buffers and caches until they fit into the memory limit beside the heap, which Node sizes from the same limit.
// Contract: an explicit setting never changes, no default grows, and the result passes the rules of the configuration.

import { getHeapStatistics } from 'node:v8';
import type { BrokerConfig } from '@tidemark/config';
import { memoryShareBytes } from './memory-limit.ts';
import { memoryNeededBytes } from './memory-sizing.ts';

const MIB = 1024 * 1024;
/** Left for the kernel's buffers and the page cache. */
const MARGIN_BYTES = 64 * MIB;
/** Defaults are lowered in steps of one part in this many. */
const STEPS = 32;
const SOURCE = { kind: 'default', where: 'memory limit' } as const;

/**
 * The minimum of each setting, in bytes. Clients with default settings stay below the limits for requests and batches. A minimum may depend
 * on the settings above it.
 */
const minimums = {
  'socket.request.max.bytes': (config) => Math.max(16 * MIB, 2 * config.get('message.max.bytes')),
  'queued.max.request.bytes': (config) => config.get('socket.request.max.bytes'),
  'max.inflated.batch.bytes': (config) => 16 * Math.max(MIB, config.get('message.max.bytes')),
  'fetch.max.bytes': () => 4 * MIB,
  'queued.max.response.bytes': (config) => Math.max(8 * MIB, config.get('fetch.max.bytes')),
  'replica.fetch.window.bytes': (config) => config.get('replica.fetch.response.max.bytes'),
  'record.ids.max.bytes': () => 2 * MIB,
  'log.tail.bytes': () => 4 * MIB,
  'log.index.cache.bytes': () => 4 * MIB,
  'log.search.cache.bytes': () => 4 * MIB,
  'remote.log.object.bytes': () => 4 * MIB,
  'remote.log.cache.bytes': () => 8 * MIB,
  'log.cleaner.dedupe.buffer.size': () => 4 * MIB,
} satisfies Record<string, (config: BrokerConfig) => number>;

/** Returns `config` with the largest defaults that fit, or with the minimums if none do. Sizes are in bytes. */
export function withMemoryDefaults(
  config: BrokerConfig,
  limitBytes = memoryShareBytes(config),
  heapBytes = getHeapStatistics().heap_size_limit,
): BrokerConfig {
  const withinHeap = withHeapShares(config, heapBytes);
  for (let step = STEPS; ; step--) {
    const lowered = scaled(withinHeap, step / STEPS);
    if (step === 0 || memoryNeededBytes(lowered, heapBytes) <= limitBytes - MARGIN_BYTES) return lowered;
  }
}

/** These settings limit objects in the heap. Each default is at most this part of it. */
const heapShares = [
  ['job.ids.max.bytes', 1 / 4],
  ['producer.ids.max.bytes', 1 / 6],
  ['record.streams.max.bytes', 1 / 4],
] as const;

function withHeapShares(config: BrokerConfig, heapBytes: number): BrokerConfig {
  let result = config;
  for (const [name, share] of heapShares) {
    const value = Math.max(1, Math.floor((heapBytes * share) / MIB)) * MIB;
    if (!config.isSet(name) && value < config.get(name))
      result = result.overlaid(new Map([[name, { value, source: SOURCE }]]));
  }
  return result;
}

function scaled(config: BrokerConfig, factor: number): BrokerConfig {
  let result = config;
  for (const name of Object.keys(minimums) as (keyof typeof minimums)[]) {
    const usual = config.get(name);
    const value = Math.max(Math.floor((usual * factor) / MIB) * MIB, minimums[name](result));
    if (!config.isSet(name) && value < usual)
      result = result.overlaid(new Map([[name, { value, source: SOURCE }]]));
  }
  return result;
}
