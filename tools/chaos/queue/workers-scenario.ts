// Lets 100 workers process the jobs of a topic with four partitions. Every job must be finished, except those
// that always fail, which must become dead letters after the last attempt. Prints how much of the workers'
// time was used, with and without the time in which they were frozen or their process was being replaced.
import type { ChildProcess } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { Consumer, Producer } from '@tidemark/client';
import { defineScenario, option, print, type OptionValues, type Verdict } from '@tidemark/harness';
import { SimPrng } from '@tidemark/simulation';
import { eventually } from '../../../test/eventually.ts';
import { Cluster } from '../../../test/integration/cluster.ts';
import { ended, startWorker } from '../worker-process.ts';
import { costMs, drawJob, type QueueJob } from './jobs.ts';

const WORKER = new URL('worker.ts', import.meta.url);
const PROCESSES = 5;
const JOBS_EACH = 20;
const ATTEMPTS = 5;
const LOCK_MS = 15_000;
const BETWEEN_KILLS_MS = 3_000;
const START_MS = 180_000;

const OPTIONS = {
  jobs: option.positive('number of jobs').default(10_000),
  kills: option.nonNegative('worker processes to kill; every third one is frozen instead').default(0),
  seed: option.nonNegative('seed of the random choices').default(1),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: '100 workers process jobs while some are killed or frozen',
  options: OPTIONS,
  run,
});

async function run(values: Options): Promise<Verdict> {
  const prng = new SimPrng(values.seed);
  const draw = (bound: number): number => prng.uint32() % bound;

  const cluster = await Cluster.start({ nodes: [{ id: 1 }, { id: 2 }, { id: 3 }] });
  const brokers = cluster.addresses();
  const admin = cluster.admin();
  await admin.topics.createMany([
    { name: 'jobs', partitions: 4, replicationFactor: 3 },
    { name: 'jobs-dead', partitions: 1, replicationFactor: 3 },
  ]);
  await admin.configs.alter({
    resource: { type: 'group', name: 'workers' },
    changes: {
      'share.auto.offset.reset': 'earliest',
      'share.record.lock.duration.ms': String(LOCK_MS),
      'share.delivery.count.limit': String(ATTEMPTS),
      'errors.deadletterqueue.topic.name': 'jobs-dead',
    },
  });

  const jobs = Array.from({ length: values.jobs }, (_, number) => drawJob(number, draw));
  const finished = new Map<number, number>();
  let ready = 0;
  let newestMs = 0;
  /** Periods in which a process could not work. Joining the group counts as working time. */
  const absences: { readonly fromMs: number; toMs: number }[] = [];
  const running = new Set<ChildProcess>();
  process.on('exit', () => {
    for (const child of running) child.kill('SIGKILL');
  });
  for (let count = 0; count < PROCESSES; count++) start(() => ready++);
  await eventually('all workers', () => (ready === PROCESSES ? true : undefined), START_MS);
  await write(jobs);
  await eventually('the first finished job', () => (finished.size > 0 ? true : undefined));
  const beganMs = performance.now();
  for (let kill = 0; kill < values.kills; kill++) {
    await pause(BETWEEN_KILLS_MS);
    await strike(kill % 3 === 2);
  }
  const lasting = jobs.filter(({ fails }) => fails !== 'always');
  await eventually('all jobs', () => (finished.size >= lasting.length ? true : undefined), 600_000);
  const dead = await deadLetters(jobs.length - lasting.length);

  const missing = lasting.filter(({ number }) => !finished.has(number));
  const wrong = [...dead].filter(([number]) => jobs[number]!.fails !== 'always');
  const early = [...dead].filter(([, attempts]) => attempts !== ATTEMPTS);
  const usefulMs = jobs.reduce((sum, job) => sum + costMs(job, ATTEMPTS), 0);
  const allMs = PROCESSES * (newestMs - beganMs);
  const absentMs = absences.reduce(
    (sum, { fromMs, toMs }) => sum + Math.max(0, Math.min(toMs, newestMs) - fromMs),
    0,
  );
  const percentOf = (processMs: number): string => ((100 * usefulMs) / (JOBS_EACH * processMs)).toFixed(1);
  const again = [...finished.values()].filter((count) => count > 1).length;
  print(
    `${jobs.length} jobs in ${((newestMs - beganMs) / 1_000).toFixed(1)} s, ${percentOf(allMs)} % of the time of 100 workers`,
  );
  if (absentMs > 0)
    print(`${percentOf(allMs - absentMs)} % of the time in which workers were neither frozen nor dead`);
  print(
    `finished ${finished.size}, ${again} of them more than once; dead letters ${dead.size}, ${early.length} with another number of attempts`,
  );
  const isRight =
    missing.length + wrong.length + early.length === 0 && dead.size === jobs.length - lasting.length;
  await cluster.dispose();
  const problems = `${missing.length} jobs missing, ${wrong.length + early.length} wrong dead letters`;
  return { passed: isRight, detail: isRight ? 'every job is finished or a dead letter' : problems };

  async function write(all: readonly QueueJob[]): Promise<void> {
    const producer = new Producer({ brokers });
    await Promise.all(
      all.map((job) =>
        producer.send({ topic: 'jobs', partition: job.number % 4, value: JSON.stringify(job) }),
      ),
    );
    await producer.close();
  }

  function start(onReady: () => void): void {
    const args = [brokers.join(','), 'jobs', 'workers', String(JOBS_EACH)];
    const child = startWorker(WORKER, args, 'inherit', (line) => {
      if (line === 'ready') {
        onReady();
        return;
      }
      newestMs = performance.now();
      finished.set(Number(line), (finished.get(Number(line)) ?? 0) + 1);
    });
    running.add(child);
  }

  /** Kills a worker process, or freezes it until others have its jobs, and starts another one. */
  async function strike(isFrozen: boolean): Promise<void> {
    const child = [...running][draw(running.size)]!;
    const absence = { fromMs: performance.now(), toMs: Infinity };
    absences.push(absence);
    const back = (): void => {
      absence.toMs = performance.now();
    };
    if (isFrozen) {
      child.kill('SIGSTOP');
      await pause(LOCK_MS + 1_000);
      child.kill('SIGCONT');
      back();
      return;
    }
    running.delete(child);
    await ended(child);
    start(back);
  }

  /** The dead jobs with their numbers of attempts. Waits for `expected` of them. */
  async function deadLetters(expected: number): Promise<ReadonlyMap<number, number>> {
    const consumer = new Consumer({ brokers });
    consumer.assign([{ topic: 'jobs-dead', partition: 0, position: 'start' }]);
    const found = new Map<number, number>();
    const deadlineMs = performance.now() + 120_000;
    while (found.size < expected && performance.now() < deadlineMs) {
      for (const record of await consumer.poll({ timeoutMs: 1_000 })) {
        const { number } = JSON.parse(Buffer.from(record.valueBytes!).toString()) as QueueJob;
        found.set(number, Number(Buffer.from(record.header('__dlq.errors.delivery.count')!).toString()));
      }
    }
    await consumer.close();
    return found;
  }
}
