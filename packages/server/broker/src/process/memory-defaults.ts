// Lowers the defaults of buffers and caches until they fit into the memory limit beside the heap. Contract:
// an explicit setting never changes, no default grows, and the result passes the rules of the configuration.

import type { BrokerConfig } from '@tidemark/config';
import { heapLimitBytes, YOUNG_BYTES } from './heap-limits.ts';
import { memoryShareBytes } from './memory-limit.ts';
import { memoryNeededBytes } from './memory-sizing.ts';

const MIB = 1024 * 1024;
/** Memory that is left free for the kernel's buffers and the page cache. */
const MARGIN_BYTES = 64 * MIB;
/** The number of steps from the usual default down to `smallMib`, and from there to `minMib`. */
const STEPS = 32;
/** The least that the limits for clients and for stored state leave for everything else. */
const RUNTIME_BYTES = 32 * MIB;
/**
 * The heap for 2,000 streams of mixed kinds, each with its own connection, and the room that is kept for
 * light clients.
 */
const MIN_CLIENT_BYTES = 208 * MIB;
const SOURCE = { kind: 'default', where: 'memory limit' } as const;

interface BufferSize {
  /** The default in a container of 1 GiB. */
  readonly smallMib: number;
  /**
   * The lowest value to which the default is reduced. Requests and batches of clients with default settings
   * still fit within these minimums.
   */
  readonly minMib: number;
  /**
   * Returns a lower bound in bytes, which is the size of the data that must fit into the buffer. It may
   * depend on settings that come earlier in `buffers`, because those are scaled first.
   */
  readonly holds?: (config: BrokerConfig) => number;
}

const buffers = {
  'socket.request.max.bytes': {
    smallMib: 16,
    minMib: 16,
    holds: (config) => 2 * config.get('message.max.bytes'),
  },
  'max.inflated.batch.bytes': {
    smallMib: 16,
    minMib: 16,
    holds: (config) => 16 * config.get('message.max.bytes'),
  },
  'fetch.max.bytes': { smallMib: 8, minMib: 4 },
  'client.buffer.max.bytes': {
    smallMib: 192,
    minMib: 64,
    // The largest request must fit into the share of appends, which is a quarter.
    holds: (config) => 4 * config.get('socket.request.max.bytes'),
  },
  'record.ids.max.bytes': { smallMib: 40, minMib: 2 },
  'remote.log.cache.bytes': { smallMib: 8, minMib: 8 },
  'log.cleaner.dedupe.buffer.size': { smallMib: 16, minMib: 8 },
} satisfies Record<string, BufferSize>;

/** The largest default of each setting that limits objects in the heap. */
const heapShares = {
  // A third is too little for the streams that move to a small node when another one fails. So clients get up
  // to `MIN_CLIENT_BYTES` of what stored state and the runtime leave. `shareHeap` keeps the sum in bounds.
  'client.heap.max.bytes': (heapBytes) => {
    const oldBytes = heapBytes - YOUNG_BYTES;
    return Math.max(oldBytes / 3, Math.min(MIN_CLIENT_BYTES, (oldBytes * 5) / 8 - RUNTIME_BYTES));
  },
  // The limits for job IDs and producers are derived from this one.
  'state.max.bytes': (heapBytes) => ((heapBytes - YOUNG_BYTES) * 3) / 8,
} satisfies Record<string, (heapBytes: number) => number>;

type BufferName = keyof typeof buffers;
type HeapShareName = keyof typeof heapShares;

/**
 * Returns `config` with the largest defaults that fit, or with the minimums if none do. Sizes are in bytes.
 */
export function withMemoryDefaults(
  config: BrokerConfig,
  limitBytes = memoryShareBytes(config),
  heapBytes = heapLimitBytes(),
): BrokerConfig {
  let withinHeap = config;
  for (const name of Object.keys(heapShares) as HeapShareName[])
    withinHeap = lowered(withinHeap, name, Math.max(1, Math.floor(heapShares[name](heapBytes) / MIB)) * MIB);
  for (let step = STEPS; ; step--) {
    const result = scaled(withinHeap, step / STEPS);
    if (step === -STEPS || memoryNeededBytes(result, heapBytes) <= limitBytes - MARGIN_BYTES) return result;
  }
}

/** `level` is 1 for the usual defaults, 0 for `smallMib` and -1 for `minMib`. */
function scaled(config: BrokerConfig, level: number): BrokerConfig {
  let result = config;
  for (const name of Object.keys(buffers) as BufferName[]) {
    const { smallMib, minMib, holds }: BufferSize = buffers[name];
    const rangeMib = level > 0 ? Math.ceil(config.get(name) / MIB) - smallMib : smallMib - minMib;
    const bytes = Math.floor(smallMib + level * rangeMib) * MIB;
    result = lowered(result, name, Math.max(bytes, holds?.(result) ?? 0));
  }
  return result;
}

function lowered(config: BrokerConfig, name: BufferName | HeapShareName, value: number): BrokerConfig {
  if (config.isSet(name) || value >= config.get(name)) return config;
  return config.overlaid(new Map([[name, { value, source: SOURCE }]]));
}
