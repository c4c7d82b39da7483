// Draws, runs and shrinks the scenarios of all profiles.

import { drawRestoreScenario } from '../restores/restore-options.ts';
import { runRestores } from '../restores/restore-run.ts';
import type { Profile } from './loads/profiles.ts';
import type { ClientWorkloadSelection } from './loads/workloads.ts';
import { runProduction } from './production-run.ts';
import type { Scenario } from './regression.ts';
import { type RunResult, scenarioForSeed } from './run-seed.ts';
import type { CheckerName } from './checkers/violations.ts';
import { shrinkList, shrinkSchedule } from './shrink.ts';

export const drawScenario = (seed: number, clients: ClientWorkloadSelection, profile: Profile): Scenario =>
  profile === 'restores' ? drawRestoreScenario(seed) : scenarioForSeed(seed, clients, profile);

export function runScenario(seed: number, scenario: Scenario, minEvents?: number): Promise<RunResult> {
  if ('steps' in scenario) return runRestores(seed, scenario);
  const { schedule, loads } = scenario;
  return runProduction({ seed, schedule, loads, ...(minEvents === undefined ? {} : { minEvents }) });
}

/** Resolves with a smaller scenario for which `trial` names the same checker. */
export async function shrinkScenario(
  scenario: Scenario,
  checker: CheckerName,
  trial: (candidate: Scenario) => Promise<CheckerName | undefined>,
): Promise<Scenario> {
  if ('steps' in scenario) {
    const fails = async (steps: typeof scenario.steps) => (await trial({ ...scenario, steps })) === checker;
    return { ...scenario, steps: await shrinkList(scenario.steps, fails) };
  }
  const { schedule, loads } = scenario;
  const shrunk = await shrinkSchedule(schedule, checker, (each) => trial({ schedule: each, loads }));
  return { schedule: shrunk.schedule, loads };
}
