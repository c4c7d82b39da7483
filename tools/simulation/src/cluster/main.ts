// `make sim`: runs seeds of the simulated cluster on all cores. Progress goes to stderr. The last line of
// stdout is the result, and the exit code is 1 if a checker reported a violation. After an interrupt, running
// seeds finish before the results are printed. They also do after `--minutes`, which is no error.
//
//   node tools/simulation/dist/cluster/main.js [--seeds N] [--from N] [--minutes N] [--events N] [--jobs N] [--twice] [--no-shrink] [--replay FILE|FOLDER] [--profile NAME] [--clients] [--job copies|queue|later|routing|connect|gateway|results|memory|all] [--strict]

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { STRICT_VARIABLE } from '../clients/expectations.ts';
import { type Profile, profileNamed, profileOf } from './loads/profiles.ts';
import { clientWorkloadKinds, type ClientWorkloadSelection } from './loads/workloads.ts';
import type { Regression } from './regression.ts';
import { addRunStats, formatRunStats, emptyRunStats } from './run-stats.ts';
import { scenarioSize } from './scenarios.ts';
import { DEFAULT_LIMIT_MS, runSeeds, type SeedJob, type SeedReport } from './seed-runner.ts';

const SHOWN_EVENTS = 60;
const MAX_SHOWN_VIOLATIONS = 5;
const PROGRESS_EVERY_MS = 500;
/** The usual exit code after SIGINT. */
const INTERRUPTED = 130;

interface Totals {
  seeds: number;
  events: number;
  violations: number;
  processorMs: number;
}

function jobsOf(values: ReturnType<typeof options>): SeedJob[] {
  const minEvents = values.events === undefined ? undefined : Number(values.events);
  const common = {
    twice: values.twice,
    shrink: !values['no-shrink'],
    minEvents,
    limitMs: DEFAULT_LIMIT_MS,
    clients: clientsOf(values),
  };
  if (values.replay !== undefined) {
    return savedRuns(values.replay).map((file) => {
      const saved = JSON.parse(readFileSync(file, 'utf8')) as Regression;
      return { ...common, seed: saved.seed, scenario: saved, profile: profileOf(saved.seed), shrink: false };
    });
  }
  const from = Number(values.from);
  return Array.from({ length: Number(values.seeds) }, (_, at) => ({
    ...common,
    seed: from + at,
    profile: chosenProfile(values) ?? profileOf(from + at),
    scenario: undefined,
  }));
}

function savedRuns(path: string): readonly string[] {
  if (!statSync(path).isDirectory()) return [path];
  return readdirSync(path)
    .filter((name) => name.endsWith('.json'))
    .map((name) => join(path, name));
}

function options() {
  const { values } = parseArgs({
    options: {
      seeds: { type: 'string', default: '100' },
      from: { type: 'string', default: '1' },
      minutes: { type: 'string' },
      events: { type: 'string' },
      jobs: { type: 'string' },
      twice: { type: 'boolean', default: false },
      'no-shrink': { type: 'boolean', default: false },
      replay: { type: 'string' },
      clients: { type: 'boolean', default: false },
      profile: { type: 'string' },
      job: { type: 'string' },
      strict: { type: 'boolean', default: false },
    },
  });
  return values;
}

function clientsOf({ clients, job }: ReturnType<typeof options>): ClientWorkloadSelection {
  if (job === undefined) return clients ? 'always' : 'never';
  const known = clientWorkloadKinds.find((name) => name === job);
  if (known !== undefined) return known;
  throw new RangeError(`--job must be one of ${clientWorkloadKinds.join(', ')}, but is "${job}"`);
}

function chosenProfile({ profile, clients, job }: ReturnType<typeof options>): Profile | undefined {
  if (profile !== undefined) return profileNamed(profile);
  return clients || job !== undefined ? 'clients' : undefined;
}

/** Default: one process per core. The results of seeds do not depend on it. */
function workersOf(jobs: string | undefined): number | undefined {
  if (jobs === undefined) return undefined;
  const workers = Number(jobs);
  if (Number.isInteger(workers) && workers >= 1) return workers;
  throw new RangeError(`--jobs must be at least 1, but is "${jobs}"`);
}

/** Returns the time after which no further seed starts. */
function durationMsOf(minutes: string | undefined): number {
  if (minutes === undefined) return Infinity;
  if (Number(minutes) > 0) return Number(minutes) * 60_000;
  throw new RangeError(`--minutes must be above 0, but is "${minutes}"`);
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function showViolation({ seed, digest, violation, scenario }: SeedReport): void {
  if (violation === undefined) return;
  const { checker, what, atMs, event, trace } = violation;
  say(`seed ${seed}: ${checker}`);
  say(`  ${what}`);
  say(`  ${atMs.toFixed(3)} ms, event ${event}, trace ${digest}; the last events:`);
  for (const line of trace.slice(-SHOWN_EVENTS)) say(`    ${line}`);
  if (scenario === undefined) return;
  say(`  ${scenarioSize(scenario)} are enough to reproduce it. File for test/regressions:`);
  const regression: Regression = { checker, note: 'what was wrong, and where', seed, ...scenario };
  say(JSON.stringify(regression, undefined, 1));
}

async function main(): Promise<void> {
  const values = options();
  const jobs = jobsOf(values);
  const totals: Totals = { seeds: 0, events: 0, violations: 0, processorMs: 0 };
  const work = emptyRunStats();
  const started = performance.now();
  const endMs = started + durationMsOf(values.minutes);
  let lastProgress = 0;
  const interrupt = new AbortController();
  const rate = (): string => Math.round((totals.events / (performance.now() - started)) * 1_000).toString();
  const onReport = (report: SeedReport): boolean => {
    totals.seeds++;
    totals.events += report.events;
    totals.processorMs += report.processorMs;
    addRunStats(work, report.work);
    const isUnsteady = report.secondDigest !== undefined && report.secondDigest !== report.digest;
    if (isUnsteady)
      say(`seed ${report.seed}: the second run differs: ${report.digest} and ${report.secondDigest}`);
    if (jobs.length <= 4) {
      say(
        `seed ${report.seed}: trace ${report.digest}, ${report.events} events, ${report.virtualMs} virtual ms`,
      );
    }
    if (report.violation !== undefined || isUnsteady) totals.violations++;
    if (totals.violations <= MAX_SHOWN_VIOLATIONS) showViolation(report);
    else if (report.violation !== undefined) say(`seed ${report.seed}: ${report.violation.checker}`);
    if (process.stderr.isTTY && performance.now() - lastProgress > PROGRESS_EVERY_MS) {
      lastProgress = performance.now();
      process.stderr.write(
        `\r${totals.seeds} of ${jobs.length} seeds, ${totals.events} events, ${rate()} a second `,
      );
    }
    return !interrupt.signal.aborted && performance.now() < endMs;
  };
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => {
      interrupt.abort();
      process.stderr.write('\nfinishing the running seeds; press Ctrl-C again to stop them\n');
    });
  }
  const workers = workersOf(values.jobs);
  await runSeeds(jobs[Symbol.iterator](), {
    onReport,
    ...(workers === undefined ? {} : { workers }),
    ...(values.strict ? { env: { [STRICT_VARIABLE]: '1' } } : {}),
  });
  if (process.stderr.isTTY) process.stderr.write('\n');
  const seconds = totals.processorMs / 1_000;
  say(`${seconds.toFixed(1)} s of CPU time: ${work.records} records, ${work.faults} faults`);
  say(formatRunStats(work, totals.processorMs));
  if (interrupt.signal.aborted) say(`interrupted after ${totals.seeds} of ${jobs.length} seeds`);
  say(`${totals.seeds} seeds, ${totals.events} events, ${totals.violations} violations`);
  process.exitCode = totals.violations > 0 ? 1 : interrupt.signal.aborted ? INTERRUPTED : 0;
}

await main();
