// Compares the `Queue` of the client with BullMQ on Redis, one server each. Installs BullMQ in a temporary folder.
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import {
  defineScenario,
  option,
  progress,
  requirePrograms,
  type OptionValues,
  type RunContext,
} from '@tidemark/harness';
import { alignedTable, count, fixed } from '../report.ts';
import { measureInTurn, median, range } from '../rounds.ts';
import { installBullMq } from './libraries.ts';
import type { Load, LoadResult } from './loads.ts';
import { QueueSystem, type FlushPolicy } from './queue-system.ts';

const OPTIONS = {
  flush: option
    .choice(['os', 'ack'], 'no fsync, or fsync before each acknowledgement')
    .list()
    .default(['os', 'ack']),
  rounds: option.positive('measure each system this many times in turn').default(3),
  seconds: option.positive('about how long each measurement takes').default(3),
  backlog: option
    .nonNegative('waiting jobs with which the memory is measured; 0 skips that')
    .default(5_000_000),
  only: option.text('text', 'only the loads whose name contains the text').default(''),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Job queues, next to BullMQ (needs Redis)',
  options: OPTIONS,
  run,
});

const SYSTEMS = ['tidemark', 'bullmq'] as const;
const LOADS: ReadonlyMap<string, (jobs: number) => Load> = new Map<string, (jobs: number) => Load>([
  ['add, one at a time', (jobs) => ({ type: 'add', jobs, perCall: 1 })],
  ['add, 1,000 at a time', (jobs) => ({ type: 'add', jobs, perCall: 1_000 })],
  ['process, concurrency 1', (jobs) => ({ type: 'process', jobs, concurrency: 1 })],
  ['process, concurrency 10', (jobs) => ({ type: 'process', jobs, concurrency: 10 })],
  ['process, concurrency 100', (jobs) => ({ type: 'process', jobs, concurrency: 100 })],
  ['from add to start', (jobs) => ({ type: 'latency', jobs })],
]);
/** Of the run that finds out how many jobs fill the time. */
const FIRST_JOBS = { add: 2_000, process: 2_000, latency: 100, backlog: 0 };

interface Measurement extends LoadResult {
  readonly system: string;
  readonly load: string;
}

type Systems = ReadonlyMap<string, QueueSystem>;
type Row = readonly string[];

/** `folder` has BullMQ, and gets the data of Redis. */
async function withSystems<T>(
  folder: string,
  flush: FlushPolicy,
  work: (systems: Systems) => Promise<T>,
): Promise<T> {
  const systems = new Map<string, QueueSystem>();
  try {
    systems.set('tidemark', await QueueSystem.tidemark(flush));
    systems.set('bullmq', await QueueSystem.bullMq(await mkdtemp(join(folder, 'data-')), flush, folder));
    return await work(systems);
  } finally {
    await Promise.all([...systems.values()].map((system) => system.stop()));
  }
}

async function measureSpeed(
  systems: Systems,
  loads: readonly string[],
  options: Options,
): Promise<readonly Measurement[]> {
  const rates = new Map<string, number>();
  const round = async (name: string): Promise<readonly Measurement[]> => {
    const system = systems.get(name)!;
    const measurements: Measurement[] = [];
    for (const load of loads) {
      const withJobs = LOADS.get(load)!;
      const rate =
        rates.get(name + load) ?? (await system.run(withJobs(FIRST_JOBS[withJobs(0).type]))).jobsPerSecond;
      const result = await system.run(withJobs(Math.ceil(rate * options.seconds) + 1));
      rates.set(name + load, result.jobsPerSecond);
      measurements.push({ system: name, load, ...result });
    }
    await system.clean();
    return measurements;
  };
  for (const name of SYSTEMS) {
    progress(`warming up: ${name}`);
    await round(name);
  }
  return measureInTurn(options.rounds, SYSTEMS, round);
}

/** The last column is above 1 where Tidemark is better. */
function row(names: Row, [ours, theirs]: readonly number[][], unit: 'jobs/s' | 'ms' | 'MiB'): Row {
  const format = unit === 'ms' ? (value: number): string => fixed(value, 2) : count;
  const ratio = median(ours!) / median(theirs!);
  const advantage = fixed(unit === 'jobs/s' ? ratio : 1 / ratio, 2);
  return [...names, unit, range(ours!, format), range(theirs!, format), advantage];
}

function speedRows(flush: FlushPolicy, load: string, measurements: readonly Measurement[]): readonly Row[] {
  const values = (figure: keyof LoadResult): number[][] =>
    SYSTEMS.map((name) =>
      measurements.filter((each) => each.system === name && each.load === load).map((each) => each[figure]!),
    );
  if (LOADS.get(load)!(0).type !== 'latency') return [row([flush, load], values('jobsPerSecond'), 'jobs/s')];
  return [
    row([flush, `${load}, p50`], values('p50Ms'), 'ms'),
    row([flush, `${load}, p99`], values('p99Ms'), 'ms'),
  ];
}

async function memoryRow(systems: Systems, jobs: number): Promise<Row> {
  const mebibytes: number[][] = [];
  for (const [name, system] of systems) {
    progress(`adding ${count(jobs)} jobs: ${name}`);
    await system.run({ type: 'backlog', jobs });
    mebibytes.push([system.rssBytes / 1_048_576]);
  }
  return row(['os', `memory with ${count(jobs)} waiting jobs`], mebibytes, 'MiB');
}

async function run(options: Options, { folder }: RunContext): Promise<void> {
  requirePrograms('redis-server', 'redis-cli');
  const { flush: flushPolicies, only, backlog } = options;
  const loads = [...LOADS.keys()].filter((name) => name.includes(only));
  const rows: Row[] = [['FLUSH', 'LOAD', 'UNIT', 'TIDEMARK', 'BULLMQ', 'ADVANTAGE']];
  await installBullMq(folder);
  for (const flush of loads.length === 0 ? [] : flushPolicies) {
    const measurements = await withSystems(folder, flush, (systems) => measureSpeed(systems, loads, options));
    rows.push(...loads.flatMap((load) => speedRows(flush, load, measurements)));
  }
  if (backlog > 0) rows.push(await withSystems(folder, 'os', (systems) => memoryRow(systems, backlog)));
  process.stdout.write(alignedTable(rows));
}
