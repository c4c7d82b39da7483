// `make mutants`: plants one mistake at a time into production code and runs seeds until one of the expected
// checkers reports it. The number of seeds limits the search, so that the result does not depend on the load
// of the machine. A watchdog ends runs that use too much processor time, and these are reported separately.
// The last line shows how many mutants were found. The exit code is 1 unless all were found. The seed that
// found a mutant in the last run is tried first.
//
//   node tools/simulation/dist/mutants/main.js [--seeds N] [--from N] [--jobs N] [--only TEXT] [--profile NAME]

import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import type { CheckerName } from '../cluster/checkers/violations.ts';
import type { Profile } from '../cluster/loads/profiles.ts';
import { runSeeds, type SeedJob, type SeedReport } from '../cluster/seed-runner.ts';
import { readLastSeeds, writeLastSeed } from './last-seeds.ts';
import { DEFAULT_SEEDS, MUTANT_VARIABLE, applyMutant, type Mutant } from './mutant.ts';
import { mutants } from './mutants.ts';

const PACKAGES = new URL('../../../../node_modules/@tidemark/', import.meta.url);
const PLANT = new URL('./plant.js', import.meta.url).href;
/**
 * Processor time in milliseconds after which a run is considered hung. Normal runs take a few seconds, and
 * ten with clients.
 */
const LIMIT_MS = 60_000;
/** Stop after this many hung runs, because each costs as much as ten normal ones. */
const MAX_HUNG = 2;

interface Bounds {
  readonly from: number;
  /** Overrides the mutant's own number. */
  readonly seeds: number | undefined;
  /** Overrides the mutant's own profile. */
  readonly profile: Profile | undefined;
  readonly workers: number;
}

interface Verdict {
  /** Undefined if no expected checker reported the mutant. */
  readonly caught: { readonly seed: number; readonly checker: CheckerName } | undefined;
  /** Runs ended by the watchdog. */
  readonly hung: number;
  readonly seeds: number;
  readonly seconds: number;
  /** The seeds that other checkers have reported. Such a seed may fail without the mutant, too. */
  readonly others: ReadonlyMap<CheckerName, readonly number[]>;
}

async function evaluate(
  mutant: Mutant,
  { from, seeds = mutant.seeds ?? DEFAULT_SEEDS, profile = mutant.profile ?? 'metadata', workers }: Bounds,
): Promise<Verdict> {
  let caught: Verdict['caught'];
  let done = 0;
  let used = 0;
  let hung = 0;
  const others = new Map<CheckerName, number[]>();
  const job = {
    twice: false,
    shrink: false,
    minEvents: undefined,
    scenario: undefined,
    clients: mutant.clients ?? ('never' as const),
    profile,
    limitMs: LIMIT_MS,
  };
  const lastSeed = readLastSeeds()[mutant.name];
  const jobs = Array.from({ length: seeds }, (_, at): SeedJob => ({ ...job, seed: from + at })).sort(
    (a, b) => Number(b.seed === lastSeed) - Number(a.seed === lastSeed),
  );
  const onReport = ({ seed, violation, processorMs, isHung }: SeedReport): boolean => {
    done++;
    used += processorMs / 1_000;
    if (isHung) return ++hung < MAX_HUNG;
    if (violation === undefined) return true;
    const { checker } = violation;
    if (!mutant.expected.includes(checker)) {
      others.set(checker, [...(others.get(checker) ?? []), seed]);
      return true;
    }
    caught ??= { seed, checker };
    return false;
  };
  await runSeeds(jobs[Symbol.iterator](), {
    execArgv: ['--import', PLANT],
    env: { [MUTANT_VARIABLE]: JSON.stringify(mutant) },
    workers,
    onReport,
  });
  if (caught !== undefined) writeLastSeed(mutant.name, caught.seed);
  return { caught, hung, seeds: done, seconds: used, others };
}

function row(name: string, seed: string, checker: string, seeds: string, seconds: string): void {
  const columns = [
    name.padEnd(70),
    seed.padStart(6),
    checker.padEnd(26),
    seeds.padStart(6),
    seconds.padStart(8),
  ];
  process.stdout.write(`${columns.join('  ')}\n`);
}

/** The profiles import most of the simulator, which takes seconds, and otherwise only the workers need. */
async function loadProfile(name: string): Promise<Profile> {
  return (await import('../cluster/loads/profiles.ts')).profileNamed(name);
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      seeds: { type: 'string' },
      from: { type: 'string', default: '1' },
      profile: { type: 'string' },
      only: { type: 'string', default: '' },
      jobs: { type: 'string', default: `${availableParallelism()}` },
    },
  });
  const chosen = mutants.filter(({ name }) => name.includes(values.only));
  for (const mutant of chosen) applyMutant(mutant, readFileSync(new URL(mutant.file, PACKAGES), 'utf8'));
  row('mutant', 'seed', 'checker', 'seeds', 'seconds');
  const bounds = {
    from: Number(values.from),
    seeds: values.seeds === undefined ? undefined : Number(values.seeds),
    profile: values.profile === undefined ? undefined : await loadProfile(values.profile),
    workers: Number(values.jobs),
  };
  let count = 0;
  let endless = 0;
  for (const mutant of chosen) {
    const { caught, hung, seeds, seconds, others } = await evaluate(mutant, bounds);
    if (caught !== undefined) count++;
    else if (hung > 0) endless++;
    const checker = caught?.checker ?? (hung > 0 ? 'does not finish' : 'none');
    row(mutant.name, `${caught?.seed ?? '-'}`, checker, `${seeds}`, seconds.toFixed(1));
    for (const [checker, reported] of others)
      process.stdout.write(`    ${checker} in seeds ${reported.join(', ')}, not counted\n`);
  }
  const ended = endless === 0 ? '' : `, ${endless} caused runs that do not finish`;
  process.stdout.write(`${count} of ${chosen.length} caught${ended}\n`);
  process.exitCode = count === chosen.length ? 0 : 1;
}

await main();
