// Ends the process of a run that never ends. It measures processor time instead of elapsed time, because a
// run takes longer on a busy machine. It uses its own thread, because a run in an endless loop blocks the
// main thread.

import { isMainThread, Worker, workerData } from 'node:worker_threads';

/** The signal that ends the process, as for an exceeded processor time limit. */
export const WATCHDOG_SIGNAL = 'SIGVTALRM';
const POLL_INTERVAL_MS = 500;

/**
 * Shared by both threads: the total processor time of the process at which the run must have ended, in
 * milliseconds. 0: no run.
 */
type Deadline = Float64Array<SharedArrayBuffer>;

export class SeedWatchdog {
  readonly #deadline: Deadline = new Float64Array(new SharedArrayBuffer(8));

  constructor() {
    new Worker(new URL(import.meta.url), { workerData: this.#deadline, execArgv: [] }).unref();
  }

  /**
   * Runs `work`. Ends the process with `WATCHDOG_SIGNAL` if it uses more than `limitMs` of processor time.
   */
  async watch<T>(limitMs: number, work: () => Promise<T>): Promise<T> {
    this.#deadline[0] = cpuTimeMs() + limitMs;
    try {
      return await work();
    } finally {
      this.#deadline[0] = 0;
    }
  }
}

/** Processor time of all threads of this process, in milliseconds. */
export function cpuTimeMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

if (!isMainThread) {
  const deadline = workerData as Deadline;
  setInterval(() => {
    const [atMs = 0] = deadline;
    if (atMs > 0 && cpuTimeMs() > atMs) process.kill(process.pid, WATCHDOG_SIGNAL);
  }, POLL_INTERVAL_MS);
}
