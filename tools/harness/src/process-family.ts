// A process with all its descendants, such as a host with its brokers. Linux only.
import { readdirSync, readFileSync } from 'node:fs';
import { processUsage, type ProcessUsage } from './process-usage.ts';

/** A process or a thread can end between the listing and the access. */
function unlessEnded<T>(access: () => T): T | undefined {
  try {
    return access();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ESRCH') return undefined;
    throw error;
  }
}

/** Parents come before their children. */
export function descendantsOf(pid: number): readonly number[] {
  const threads = unlessEnded(() => readdirSync(`/proc/${pid}/task`)) ?? [];
  return threads
    .map((thread) => unlessEnded(() => readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8')))
    .flatMap((children) => children?.match(/\d+/g) ?? [])
    .flatMap((child) => familyOf(Number(child)));
}

export const familyOf = (pid: number): readonly number[] => [pid, ...descendantsOf(pid)];

/** The sum over the family. Throws if the process has ended. */
export function familyUsage(pid: number): ProcessUsage {
  const descendants = descendantsOf(pid).flatMap((each) => unlessEnded(() => processUsage(each)) ?? []);
  const usages = [processUsage(pid), ...descendants];
  return {
    cpuSeconds: usages.reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0),
    rssBytes: usages.reduce((sum, { rssBytes }) => sum + rssBytes, 0),
  };
}

/**
 * Signals only descendants of this process, because the pid of a server that has ended may be in use again.
 */
export function signalOwn(pids: readonly number[], signal: NodeJS.Signals): void {
  const own = descendantsOf(process.pid).filter((pid) => pids.includes(pid));
  for (const pid of own) unlessEnded(() => process.kill(pid, signal));
}
