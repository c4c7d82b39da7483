// Draws, runs and shrinks the scenarios of all profiles.

import { drawBackupScenario } from '../backups/backup-options.ts';
import { runBackups } from '../backups/backup-run.ts';
import { drawMixedScenario } from '../mixed/mixed-options.ts';
import { runMixed } from '../mixed/mixed-run.ts';
import { drawRestoreScenario } from '../restores/restore-options.ts';
import { runRestores } from '../restores/restore-run.ts';
import type { Profile } from './loads/profiles.ts';
import type { ClientWorkloadSelection } from './loads/workloads.ts';
import { runProduction } from './production-run.ts';
import type { Scenario } from './regression.ts';
import { type RunResult, scenarioForSeed } from './run-seed.ts';
import type { CheckerName } from './checkers/violations.ts';
import { shrinkList, shrinkSchedule } from './shrink.ts';

export function drawScenario(seed: number, clients: ClientWorkloadSelection, profile: Profile): Scenario {
  if (profile === 'backups') return drawBackupScenario(seed);
  if (profile === 'mixed') return drawMixedScenario(seed);
  return profile === 'restores' ? drawRestoreScenario(seed) : scenarioForSeed(seed, clients, profile);
}

/** The number of its steps or faults, as text. */
export function scenarioSize(scenario: Scenario): string {
  if ('steps' in scenario) return `${scenario.steps.length} steps`;
  const schedules = 'clusters' in scenario ? scenario.clusters : [scenario.schedule];
  return `${schedules.flatMap(({ faults }) => faults).length} faults`;
}

export function runScenario(seed: number, scenario: Scenario, minEvents?: number): Promise<RunResult> {
  if ('steps' in scenario) return runRestores(seed, scenario);
  if ('clusters' in scenario) return runBackups(seed, scenario);
  if ('episodes' in scenario) return runMixed(seed, scenario);
  const { schedule, loads } = scenario;
  return runProduction({ seed, schedule, loads, ...(minEvents === undefined ? {} : { minEvents }) });
}

/** Resolves with a smaller scenario for which `trial` names the same checker. */
export async function shrinkScenario(
  scenario: Scenario,
  checker: CheckerName,
  trial: (candidate: Scenario) => Promise<CheckerName | undefined>,
): Promise<Scenario> {
  // It has few faults, and any change moves the moment of the backup.
  if ('clusters' in scenario) return scenario;
  if ('steps' in scenario) {
    const fails = async (steps: typeof scenario.steps) => (await trial({ ...scenario, steps })) === checker;
    return { ...scenario, steps: await shrinkList(scenario.steps, fails) };
  }
  const shrunk = await shrinkSchedule(scenario.schedule, checker, (schedule) =>
    trial({ ...scenario, schedule }),
  );
  return { ...scenario, schedule: shrunk.schedule };
}
