#!/usr/bin/env node
// Compares the `Queue` of the client with BullMQ on Redis. Progress goes to stderr, the result to stdout.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { choices, positive, runCommand } from '../command.ts';
import { alignedTable, count, fixed } from '../report.ts';
import { measureInTurn, median, range } from '../rounds.ts';
import { installBullMq } from './libraries.ts';
import type { Load, LoadResult } from './loads.ts';
import { hasRedis, QueueSystem, type FlushPolicy } from './queue-system.ts';

const USAGE = `usage: node tools/bench/dist/queues/main.js [options]

Compares job queues with BullMQ, one server each. Needs redis-server and redis-cli. Installs BullMQ in a temporary folder.

  --flush os,ack        os: no fsync. ack: fsync before each acknowledgement
  --rounds 3            measure each system this many times in turn, after one round that does not count
  --seconds 3           about how long each measurement takes
  --backlog 5000000     waiting jobs with which the memory is measured, or "none"
  --only TEXT           only the loads whose name contains the text
`;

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

interface Options {
  readonly flushPolicies: readonly FlushPolicy[];
  readonly rounds: number;
  readonly seconds: number;
  readonly backlog: number | undefined;
  readonly loads: readonly string[];
}

interface Measurement extends LoadResult {
  readonly system: string;
  readonly load: string;
}

type Systems = ReadonlyMap<string, QueueSystem>;
type Row = readonly string[];

function parse(): Options | undefined {
  const { values } = parseArgs({
    options: {
      flush: { type: 'string', default: 'os,ack' },
      rounds: { type: 'string', default: '3' },
      seconds: { type: 'string', default: '3' },
      backlog: { type: 'string', default: '5000000' },
      only: { type: 'string', default: '' },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (values.help) return undefined;
  return {
    flushPolicies: choices(values.flush, 'flush', ['os', 'ack']),
    rounds: positive('rounds', values.rounds),
    seconds: positive('seconds', values.seconds),
    backlog: values.backlog === 'none' ? undefined : positive('backlog', values.backlog),
    loads: [...LOADS.keys()].filter((name) => name.includes(values.only)),
  };
}

/** `folder` has BullMQ, and gets the data of the servers. */
async function withSystems<T>(
  folder: string,
  flush: FlushPolicy,
  work: (systems: Systems) => Promise<T>,
): Promise<T> {
  const directory = (): Promise<string> => mkdtemp(join(folder, 'data-'));
  const systems = new Map<string, QueueSystem>();
  try {
    systems.set('tidemark', await QueueSystem.tidemark(await directory(), flush));
    systems.set('bullmq', await QueueSystem.bullMq(await directory(), flush, folder));
    return await work(systems);
  } finally {
    await Promise.all([...systems.values()].map((system) => system.stop()));
  }
}

async function measureSpeed(systems: Systems, options: Options): Promise<readonly Measurement[]> {
  const rates = new Map<string, number>();
  const round = async (name: string): Promise<readonly Measurement[]> => {
    const system = systems.get(name)!;
    const measurements: Measurement[] = [];
    for (const load of options.loads) {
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
    process.stderr.write(`warming up: ${name}\n`);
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
    process.stderr.write(`adding ${count(jobs)} jobs: ${name}\n`);
    await system.run({ type: 'backlog', jobs });
    mebibytes.push([system.rssBytes / 1_048_576]);
  }
  return row(['os', `memory with ${count(jobs)} waiting jobs`], mebibytes, 'MiB');
}

async function main(options: Options): Promise<void> {
  const { flushPolicies, loads, backlog } = options;
  if (!(await hasRedis())) {
    process.stdout.write('skipped the comparison with BullMQ: redis-server is not installed\n');
    return;
  }
  const folder = await mkdtemp(join(tmpdir(), 'tidemark-queues-'));
  const rows: Row[] = [['FLUSH', 'LOAD', 'UNIT', 'TIDEMARK', 'BULLMQ', 'ADVANTAGE']];
  try {
    await installBullMq(folder);
    for (const flush of loads.length === 0 ? [] : flushPolicies) {
      const measurements = await withSystems(folder, flush, (systems) => measureSpeed(systems, options));
      rows.push(...loads.flatMap((load) => speedRows(flush, load, measurements)));
    }
    if (backlog !== undefined)
      rows.push(await withSystems(folder, 'os', (systems) => memoryRow(systems, backlog)));
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
  process.stdout.write(alignedTable(rows));
}

await runCommand(USAGE, parse, main);
