// Keeps the cleanup after one load, such as deleting its files, out of the next measurement.
import { setTimeout as sleep } from 'node:timers/promises';
import { cpuSecondsOf } from '../side-by-side/meter.ts';

const INTERVAL_MS = 100;
const MAX_INTERVALS = 30;
/** One tick of the kernel's clock in an interval is idle, two are not. */
const BUSY_CPU_SECONDS = 0.015;

/** Resolves when the processes use hardly any CPU time, or after 3 s. */
export async function untilIdle(pids: readonly number[]): Promise<void> {
  for (let interval = 0; interval < MAX_INTERVALS; interval++) {
    const before = cpuSecondsOf(pids);
    await sleep(INTERVAL_MS);
    if (cpuSecondsOf(pids) - before < BUSY_CPU_SECONDS * pids.length) return;
  }
}
