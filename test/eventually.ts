// Polling for tests in real time, where no event announces a change. Tests on a simulated clock advance the
// clock instead.
import { setTimeout as sleep } from 'node:timers/promises';

const MIN_PAUSE_MS = 20;
const MAX_PAUSE_MS = 500;
/**
 * Only ends the wait for a condition that never comes. A test passes no shorter limit, because it would fail
 * on a slow machine.
 */
const LIMIT_MS = 120_000;

/**
 * A costly probe, such as reading a topic, would keep a core busy during a long wait, and slow down what it
 * waits for. It therefore gets a fifth of the time, unless that would prolong the wait by more than a tenth.
 */
function pauseAfter(probeMs: number, waitedMs: number): number {
  return Math.max(MIN_PAUSE_MS, Math.min(4 * probeMs, waitedMs / 10, MAX_PAUSE_MS));
}

/** Resolves when `condition` is true. Rejects if it throws, or after `withinMs`. */
export async function until(condition: () => boolean | Promise<boolean>, withinMs = LIMIT_MS): Promise<void> {
  const startMs = performance.now();
  for (let probedMs = startMs; !(await condition()); probedMs = performance.now()) {
    const nowMs = performance.now();
    if (nowMs - startMs >= withinMs) throw new Error(`not true within ${withinMs} ms: ${String(condition)}`);
    await sleep(pauseAfter(nowMs - probedMs, nowMs - startMs));
  }
}

/**
 * Returns the first result of `probe` other than undefined and false. Unlike `until`, it retries after
 * errors, such as those of a failover.
 */
export async function eventually<T>(
  what: string,
  probe: () => Promise<T | undefined> | T | undefined,
  withinMs = LIMIT_MS,
): Promise<T> {
  let found: T | undefined;
  let lastError = '';
  const isFound = async (): Promise<boolean> => {
    try {
      found = await probe();
    } catch (error) {
      lastError = `; last error: ${String(error)}`;
    }
    return found !== undefined && found !== false;
  };
  await until(isFound, withinMs).catch(() => {
    throw new Error(`not seen within ${withinMs} ms: ${what}${lastError}`);
  });
  return found!;
}
