// Measures a load from inside the application, so that connecting, creating queues and closing do not count.
import { familyUsage } from '@tidemark/harness';

export interface Figures {
  /** Jobs, calls or records. */
  readonly perSecond: number;
  /** Processor time for each of them, of all servers together. */
  readonly serverCpuUs: number;
  readonly clientCpuUs: number;
  readonly p50Ms: number | undefined;
  readonly p99Ms: number | undefined;
  /** From the creation of the meter to `start`. */
  readonly setupMs: number;
  /** Of the largest server at the end, without the page cache. */
  readonly rssMebibytes: number;
  /** How much that has grown since `start`. */
  readonly addedRssMebibytes: number;
}

export const cpuSecondsOf = (pids: readonly number[]): number =>
  pids.reduce((sum, pid) => sum + familyUsage(pid).cpuSeconds, 0);

export class Meter {
  readonly #serverPids: readonly number[];
  readonly #createdMs = performance.now();
  readonly #latenciesMs: number[] = [];
  #start = { timeMs: NaN, serverCpuUs: NaN, clientCpuUs: NaN, rssMebibytes: NaN };

  constructor(serverPids: readonly number[]) {
    this.#serverPids = serverPids;
  }

  start(): void {
    this.#start = this.#read();
  }

  /** Records the time since `sinceMs`, a value of `performance.now()`. */
  addLatency(sinceMs: number): void {
    this.#latenciesMs.push(performance.now() - sinceMs);
  }

  /** `count` is the number of operations since `start`. */
  stop(count: number): Figures {
    const [start, end] = [this.#start, this.#read()];
    const sorted = Float64Array.from(this.#latenciesMs).sort();
    const percentile = (share: number): number | undefined => sorted[Math.ceil(share * sorted.length) - 1];
    return {
      perSecond: (1_000 * count) / (end.timeMs - start.timeMs),
      serverCpuUs: (end.serverCpuUs - start.serverCpuUs) / count,
      clientCpuUs: (end.clientCpuUs - start.clientCpuUs) / count,
      p50Ms: percentile(0.5),
      p99Ms: percentile(0.99),
      setupMs: start.timeMs - this.#createdMs,
      rssMebibytes: end.rssMebibytes,
      addedRssMebibytes: end.rssMebibytes - start.rssMebibytes,
    };
  }

  #read() {
    const servers = this.#serverPids.map((pid) => familyUsage(pid));
    const serverCpuUs = servers.reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0) * 1e6;
    const rssMebibytes = Math.max(...servers.map(({ rssBytes }) => rssBytes)) / 1_048_576;
    const { user, system } = process.cpuUsage();
    return { timeMs: performance.now(), serverCpuUs, clientCpuUs: user + system, rssMebibytes };
  }
}

/**
 * Measures callers that each wait for one call before they make the next. A call counts as `perCall`
 * operations.
 */
export async function closedLoop(
  meter: Meter,
  seconds: number,
  callers: readonly ((sequence: number) => Promise<unknown>)[],
  perCall = 1,
): Promise<Figures> {
  meter.start();
  const endMs = performance.now() + seconds * 1_000;
  let calls = 0;
  await Promise.all(
    callers.map(async (call) => {
      for (let nowMs = performance.now(); nowMs < endMs; nowMs = performance.now()) {
        await call(calls++);
        meter.addLatency(nowMs);
      }
    }),
  );
  return meter.stop(calls * perCall);
}
