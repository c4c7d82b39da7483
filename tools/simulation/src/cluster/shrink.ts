// Shrinks the schedule of a failed run: fewer faults, then shorter ones, as long as the same checker reports
// a violation. `maxRuns` limits the number of attempts and thus how small the result gets.

import { type Fault, type FaultSchedule } from './faults/faults.ts';
import { type CheckerName } from './checkers/violations.ts';

/** Runs a schedule. Returns the checker that reported a violation, or undefined. */
export type ShrinkAttempt = (schedule: FaultSchedule) => Promise<CheckerName | undefined>;

export interface ShrinkResult {
  readonly schedule: FaultSchedule;
  readonly runs: number;
}

export async function shrinkSchedule(
  schedule: FaultSchedule,
  checker: CheckerName,
  trial: ShrinkAttempt,
  maxRuns = 60,
): Promise<ShrinkResult> {
  let best = schedule;
  let runs = 0;
  const attempt = async (candidate: FaultSchedule): Promise<boolean> => {
    if (runs >= maxRuns) return false;
    runs++;
    if ((await trial(candidate)) !== checker) return false;
    best = candidate;
    return true;
  };
  await shrinkList(schedule.faults, (faults) => attempt({ ...best, faults }));
  if (best.network !== undefined) await attempt({ ...best, network: undefined });
  const end = Math.max(0, ...best.faults.map(({ atMs, forMs }) => atMs + forMs));
  if (end + 200 < best.durationMs) await attempt({ ...best, durationMs: end + 200 });
  for (let at = 0; at < best.faults.length && runs < maxRuns; at++) await attempt(shortened(best, at));
  return { schedule: best, runs };
}

/**
 * Removes halves first, then quarters, down to single items, and keeps each list for which the run still
 * `fails`.
 */
export async function shrinkList<T>(
  items: readonly T[],
  fails: (candidate: readonly T[]) => Promise<boolean>,
): Promise<readonly T[]> {
  let best = items;
  for (let size = Math.ceil(best.length / 2); size >= 1; size = Math.floor(size / 2)) {
    for (let at = best.length - size; at >= 0; at -= size) {
      const candidate = best.toSpliced(at, size);
      if (await fails(candidate)) best = candidate;
    }
  }
  return best;
}

function shortened(schedule: FaultSchedule, at: number): FaultSchedule {
  const faults = schedule.faults.map((fault, index): Fault =>
    index === at ? { ...fault, forMs: Math.ceil(fault.forMs / 4) } : fault,
  );
  return { ...schedule, faults };
}
