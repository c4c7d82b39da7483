// Keeps short-lived buffers from causing full garbage collections. With HTTP/2 and TLS, Node allocates a
// buffer for each read. V8 schedules the collections of young objects without regard to these bytes, but
// starts a full one for every 25 to 64 MB of them. That took over a third of the CPU time of a broker with
// gRPC clients.

import { constants, PerformanceObserver, type NodeGCPerformanceDetail } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const MIB = 1024 * 1024;
/**
 * Growth of buffer memory that triggers a minor collection. With a lower threshold, records that wait for
 * their leader would survive two collections and be promoted to the old generation.
 */
const NEW_BUFFER_BYTES = 24 * MIB;
const POLL_MS = 10;
const MAX_IDLE_POLLS = 200;
/**
 * Polling costs over 1 % of a core, so it ends early if the buffers grow as little as those of an idle
 * server.
 */
const QUIET_POLLS = 10;
const QUIET_BYTES = MIB / 4;
/**
 * While full collections are less than this interval apart, the heap's growth limit is raised to leave about
 * BUSY_HEADROOM_BYTES or more for the heap and its buffers.
 */
const BUSY_INTERVAL_MS = 60_000;
const BUSY_HEADROOM_BYTES = 96 * MIB;

type Collect = (options: { readonly type: 'minor' }) => void;

const bufferBytes = (): number => getHeapStatistics().external_memory;

/**
 * Starts polling the buffer memory after each full collection. An idle server has no full collections, so it
 * runs no timer. `growthPercent` is the value of V8's `--heap-growing-percent` while the server is not busy.
 */
export function collectBuffersEarly(growthPercent: number): void {
  const watch = new BufferWatch();
  let percent = growthPercent;
  let collectedMs = -Infinity;
  new PerformanceObserver((list) => {
    const entries = list.getEntries() as readonly { startTime: number; detail?: NodeGCPerformanceDetail }[];
    const full = entries.findLast(({ detail }) => detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR);
    if (full !== undefined || performance.now() < collectedMs + BUSY_INTERVAL_MS) watch.start();
    if (full === undefined) return;
    const isBusy = full.startTime < collectedMs + BUSY_INTERVAL_MS;
    const steps = isBusy ? Math.round((2 * BUSY_HEADROOM_BYTES) / getHeapStatistics().used_heap_size) : 0;
    const wanted = Math.max(growthPercent, 50 * steps);
    if (wanted !== percent) setFlagsFromString(`--heap-growing-percent=${wanted}`);
    percent = wanted;
    collectedMs = full.startTime;
  }).observe({ type: 'gc' });
}

/**
 * Collects the young objects whenever the buffers have grown. It stops when that has not happened for a
 * while.
 */
class BufferWatch {
  #timer: NodeJS.Timeout | undefined;
  #collect: Collect | undefined;
  #lowestBytes = 0;
  #idlePolls = 0;

  start(): void {
    this.#lowestBytes = bufferBytes();
    this.#idlePolls = 0;
    this.#timer ??= setInterval(() => this.#poll(), POLL_MS).unref();
  }

  #poll(): void {
    const bytes = bufferBytes();
    this.#lowestBytes = Math.min(this.#lowestBytes, bytes);
    const grownBytes = bytes - this.#lowestBytes;
    if (grownBytes >= NEW_BUFFER_BYTES) {
      (this.#collect ??= exposeCollector())({ type: 'minor' });
      this.start();
    } else if (++this.#idlePolls >= (grownBytes < QUIET_BYTES ? QUIET_POLLS : MAX_IDLE_POLLS)) {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
  }
}

/**
 * Returns V8's `gc` function. It comes from a new context, because V8 exposes it only to contexts that are
 * created after the flag was set.
 */
function exposeCollector(): Collect {
  setFlagsFromString('--expose-gc');
  return runInNewContext('gc') as Collect;
}
