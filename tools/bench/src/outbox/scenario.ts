// Compares the outbox with pg-boss in one PostgreSQL server: what a job costs at a fixed rate, how fast a
// backlog drains, and what an idle relay costs. The application and its worker run in this process.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import pg from 'pg';
import { connect } from '@tidemark/client';
import {
  defineScenario,
  familyUsage,
  findPostgres,
  option,
  Postgres,
  processUsage,
  progress,
  Skipped,
  type OptionValues,
  type RunContext,
} from '@tidemark/harness';
import { outputOf } from '../child.ts';
import { installPackages } from '../npm-packages.ts';
import { alignedTable, count, fixed } from '../report.ts';
import { measureInTurn, range } from '../rounds.ts';
import { CLI, startTidemark } from '../tidemark-system.ts';

const OPTIONS = {
  rounds: option.positive('number of rounds').default(5),
  seconds: option.positive('length of each measurement').default(10),
  rate: option.positive('jobs per second').default(200),
  backlog: option.positive('rows of the backlog').default(100_000),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Jobs that commit with a change in PostgreSQL, next to pg-boss',
  options: OPTIONS,
  run,
});

const PG_BOSS = 'pg-boss@12.38.2';
const CONNECTIONS = 8;
const PADDING = 'x'.repeat(170);
const COMMAND_MS = 60_000;

interface JobData {
  readonly addedAtMs: number;
  readonly padding: string;
}

interface JobSystem {
  add(data: JobData): Promise<unknown>;
  /** The processes besides PostgreSQL and this one. */
  readonly pids: readonly number[];
  stop(): Promise<unknown>;
}

interface PgBoss {
  start(): Promise<unknown>;
  createQueue(name: string, options: object): Promise<unknown>;
  send(name: string, data: JobData): Promise<unknown>;
  work(
    name: string,
    options: object,
    handler: (jobs: readonly { data: JobData }[]) => Promise<unknown>,
  ): Promise<unknown>;
  stop(): Promise<unknown>;
}

/** Includes the server's processes that have ended, such as those of autovacuum. */
function databaseSeconds({ pid }: Postgres): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return familyUsage(pid).cpuSeconds + (Number(fields[13]) + Number(fields[14])) / 100;
}

async function waitFor(isDone: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isDone())) await delay(20);
}

/** Returns the CPU time of a job in the database and in all processes, and the delays, all in ms. */
async function measureJobs(
  postgres: Postgres,
  start: (onJob: (data: JobData) => void) => Promise<JobSystem>,
  { rate, seconds }: Options,
) {
  let delaysMs: number[] = [];
  const system = await start(({ addedAtMs }) => void delaysMs.push(performance.now() - addedAtMs));
  const usage = () => {
    const database = databaseSeconds(postgres);
    return [
      database,
      [process.pid, ...system.pids].reduce((sum, pid) => sum + processUsage(pid).cpuSeconds, database),
    ];
  };
  const addJobs = async (jobs: number): Promise<void> => {
    delaysMs = [];
    const adds = [];
    for (const startMs = performance.now(); adds.length < jobs;) {
      await delay(startMs + (1_000 * adds.length) / rate - performance.now());
      adds.push(system.add({ addedAtMs: performance.now(), padding: PADDING }));
    }
    await Promise.all(adds);
    await waitFor(() => delaysMs.length >= jobs);
  };
  await addJobs((rate * seconds) / 2);
  const before = usage();
  await addJobs(rate * seconds);
  const [databaseMs, totalMs] = usage().map(
    (after, at) => (1_000 * (after - before[at]!)) / (rate * seconds),
  );
  await system.stop();
  delaysMs.sort((a, b) => a - b);
  return [databaseMs, totalMs, ...[0.5, 0.99].map((part) => delaysMs[Math.floor(part * delaysMs.length)])];
}

async function run(options: Options, { folder, defer }: RunContext): Promise<void> {
  const { rounds } = options;
  const programs = findPostgres();
  if (programs === undefined || process.platform !== 'linux')
    throw new Skipped('it needs Linux and PostgreSQL');
  await installPackages(folder, [PG_BOSS]);
  const { PgBoss } = createRequire(join(folder, 'index.js'))('pg-boss') as {
    PgBoss: new (options: object) => PgBoss;
  };
  // Under root, the server runs as another user, which must be able to reach its folder in this one.
  chmodSync(folder, 0o711);
  const postgres = await Postgres.create(programs);
  defer(() => postgres.dispose());
  await postgres.start();
  const url = postgres.url();
  const pool = new pg.Pool({ connectionString: url, max: CONNECTIONS });
  defer(() => pool.end());
  const cluster = await startTidemark({ brokers: 3, maxSeconds: 60 });
  defer(() => cluster.stop());
  const brokers = cluster.servers!;
  const cli = (...args: string[]) => outputOf(process.execPath, [CLI, ...args], COMMAND_MS);
  await cli('outbox', 'install', '--database', url);
  await cli('topic', 'create', 'orders', '-p', '6', '--brokers', brokers);
  const startRelay = () => {
    const args = [CLI, 'outbox', 'relay', '--database', url, '--brokers', brokers];
    const relay = spawn(process.execPath, args, { stdio: 'ignore' });
    const ended = once(relay, 'exit');
    const stop = () => (relay.kill(), ended);
    defer(stop);
    return { pid: relay.pid!, stop };
  };

  const startOutbox =
    (relayCount: number) =>
    (onJob: (data: JobData) => void): Promise<JobSystem> => {
      const relays = Array.from({ length: relayCount }, startRelay);
      const tidemark = connect(brokers);
      tidemark.queue<JobData>('mails').process(({ data }) => onJob(data), { concurrency: 50 });
      return Promise.resolve({
        add: (data) => pool.query(`SELECT tidemark.add_job('mails', $1)`, [data]),
        pids: [...cluster.pids, ...relays.map(({ pid }) => pid)],
        stop: () => Promise.all([tidemark.close(), ...relays.map(({ stop }) => stop())]),
      });
    };
  const startBoss =
    (work: object, notify = false) =>
    async (onJob: (data: JobData) => void): Promise<JobSystem> => {
      const boss = new PgBoss({ connectionString: url, useListenNotify: notify });
      await boss.start();
      const queue = notify ? 'notified' : 'polled';
      await boss.createQueue(queue, { notify });
      await boss.work(queue, work, (jobs) => {
        for (const { data } of jobs) onJob(data);
        return Promise.resolve();
      });
      return { add: (data) => boss.send(queue, data), pids: [], stop: () => boss.stop() };
    };
  const systems = new Map([
    ['outbox, 1 relay', startOutbox(1)],
    ['outbox, 2 relays', startOutbox(2)],
    // By default, a worker fetches one job every 2 s. These are the fastest and the cheapest way to keep up.
    ['pg-boss, NOTIFY', startBoss({ batchSize: 1_000 }, true)],
    ['pg-boss, polling', startBoss({ batchSize: 1_000, pollingIntervalSeconds: 0.5 })],
  ]);
  const jobs = await measureInTurn(rounds, [...systems.keys()], async (name) => [
    { name, figures: await measureJobs(postgres, systems.get(name)!, options) },
  ]);
  const jobRows = [...systems.keys()].map((name) => [
    name,
    ...[2, 2, 0, 0].map((digits, at) =>
      range(
        jobs.filter((each) => each.name === name).map(({ figures }) => figures[at]),
        (ms) => fixed(ms, digits),
      ),
    ),
  ]);
  process.stdout.write(
    alignedTable([['SYSTEM', 'DATABASE-MS/JOB', 'TOTAL-MS/JOB', 'P50-MS', 'P99-MS'], ...jobRows]),
  );
  await measureBacklog(postgres, pool, startRelay, options);
}

async function measureBacklog(
  postgres: Postgres,
  pool: pg.Pool,
  startRelay: () => Pick<JobSystem, 'stop'>,
  { rounds, seconds, backlog }: Options,
): Promise<void> {
  const SEND = `SELECT count(tidemark.send('orders', '${PADDING}', key => n::text)) FROM generate_series(1, $1) n`;
  const batchCount = async () =>
    (await pool.query<{ count: string }>('SELECT sum(number) AS count FROM tidemark.outbox_destinations'))
      .rows[0]!.count;
  const isDrained = async () =>
    (
      await pool.query(
        `SELECT FROM tidemark.outbox WHERE kind = 'topic' AND destination = 'orders' ORDER BY id DESC LIMIT 1`,
      )
    ).rowCount === 0;
  const [commitRates, drainRates] = [[] as number[], [] as number[]];
  for (let round = 1; round <= rounds; round++) {
    progress(`backlog, round ${round} of ${rounds}`);
    const script = postgres.writeFile(
      'send.sql',
      `SELECT tidemark.send('orders', '${PADDING}', key => 'k');`,
    );
    const report = await postgres.run('pgbench', [
      '-n',
      '-M',
      'prepared',
      '-c',
      `${CONNECTIONS}`,
      '-T',
      `${seconds}`,
      '-f',
      script,
    ]);
    commitRates.push(Number(/tps = ([\d.]+)/.exec(report)![1]));
    await pool.query('TRUNCATE tidemark.outbox');
    await pool.query(SEND, [backlog]);
    const batchesBefore = await batchCount();
    const relay = startRelay();
    await waitFor(async () => (await batchCount()) !== batchesBefore);
    const startMs = performance.now();
    await waitFor(isDrained);
    drainRates.push((1_000 * backlog) / (performance.now() - startMs));
    await relay.stop();
  }

  progress('an idle relay');
  const relay = startRelay();
  const idleMs = async (): Promise<number> => {
    await pool.query('CHECKPOINT');
    const before = databaseSeconds(postgres);
    // This period includes one of the relay's full scans.
    await delay(30_000);
    return (1_000 * (databaseSeconds(postgres) - before)) / 30;
  };
  await pool.query('VACUUM');
  const idleBeforeMs = await idleMs();
  const old = await pool.connect();
  await old.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT pg_current_xact_id()');
  await pool.query(SEND, [backlog]);
  await waitFor(isDrained);
  const idleAfterMs = await idleMs();
  old.release(true);
  await relay.stop();
  process.stdout.write(
    `\n${alignedTable([
      ['FIGURE', 'VALUE'],
      [`single rows that ${CONNECTIONS} connections commit per second`, range(commitRates, count)],
      ['rows of a backlog that are sent per second', range(drainRates, count)],
      ['database ms per second with an idle relay', fixed(idleBeforeMs, 1)],
      [`the same after ${count(backlog)} rows under an old snapshot`, fixed(idleAfterMs, 1)],
    ])}`,
  );
}
