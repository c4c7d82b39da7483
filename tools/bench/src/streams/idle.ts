// Waits until servers have finished what they do in the background, such as deleting the previous topic.
import { existsSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { cpuSecondsOf } from '../side-by-side/meter.ts';

const SAMPLE_MS = 200;
/** All servers together use at most this share of one core. */
const IDLE_SHARE = 0.15;
/** With thousands of partitions, servers are never idle by this measure. */
const MAX_SAMPLES = 15;

/** A server that has exited is left out, so that it fails only the loads of its own system. */
const cpuSecondsOfRunning = (pids: readonly number[]): number =>
  cpuSecondsOf(pids.filter((pid) => existsSync(`/proc/${pid}`)));

export async function untilIdle(pids: readonly number[]): Promise<void> {
  for (let sample = 0; sample < MAX_SAMPLES; sample++) {
    const before = cpuSecondsOfRunning(pids);
    await pause(SAMPLE_MS);
    if (1_000 * (cpuSecondsOfRunning(pids) - before) <= IDLE_SHARE * SAMPLE_MS) return;
  }
}
