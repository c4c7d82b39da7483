// The loads of the queue benchmark. Each uses new queues. Those that add jobs for a worker fail unless each
// job succeeds exactly once.
import { setTimeout as sleep } from 'node:timers/promises';
import { Countdown } from '../side-by-side/countdown.ts';
import { closedLoop, type Figures, type Meter } from '../side-by-side/meter.ts';
import type { BenchQueue, JobData, JobResult } from './libraries.ts';

export interface LoadContext {
  readonly newQueue: () => BenchQueue;
  readonly meter: Meter;
  readonly seconds: number;
  /** Of each parent in the load `flow`. */
  readonly children: number;
}

interface Load {
  /** The rows of the table. */
  readonly shown: readonly (keyof Figures)[];
  readonly run: (context: LoadContext) => Promise<Figures>;
}

const RATE = ['perSecond', 'serverCpuUs', 'clientCpuUs'] as const;
const LATENCY = ['p50Ms', 'p99Ms', 'serverCpuUs', 'clientCpuUs'] as const;

export const LOADS = {
  'add-1': { shown: RATE, run: (context) => add(context, 1, (queue, sequence) => queue.add(job(sequence))) },
  'add-ids-20': {
    shown: RATE,
    run: (context) =>
      add(context, 20, (queue, sequence) => queue.add(job(sequence), { id: `job-${sequence}` })),
  },
  'add-bulk': {
    shown: RATE,
    run: (context) =>
      add(context, 1, (queue) => queue.addMany(sequences(0, JOBS_PER_CALL).map(job)), JOBS_PER_CALL),
  },
  'work-10ms-10': { shown: RATE, run: (context) => work(context, 10, 600) },
  'work-10ms-100': { shown: RATE, run: (context) => work(context, 100, 3_000) },
  trickle: { shown: LATENCY, run: (context) => trickle(context, {}) },
  delayed: { shown: LATENCY, run: (context) => trickle(context, { delayMs: 500 }) },
  retries: {
    shown: LATENCY,
    run: (context) => trickle(context, { failsOnce: (sequence) => sequence % 5 === 0 }),
  },
  request: { shown: RATE, run: request },
  flow: { shown: ['p50Ms', ...RATE], run: flow },
  'queues-100': { shown: [...LATENCY, 'setupMs'], run: (context) => trickle(context, { queueCount: 100 }) },
} satisfies Record<string, Load>;

export type LoadName = keyof typeof LOADS;

const JOBS_PER_CALL = 1_000;
const WORK_MS = 10;
const TRICKLE_JOBS_PER_SECOND = 200;
const TRICKLE_CONCURRENCY = 20;
/** For handlers that return at once. */
const BULK_CONCURRENCY = 100;
const POLL_MS = 10;
const TEXT = 'x'.repeat(200);

const job = (sequence: number): JobData => ({ to: 'ann@example.com', text: TEXT, sequence });
const smallJob = (sequence: number): JobData => ({ to: `customer-${sequence}@example.com`, sequence });
const result = (sequence: number): JobResult => ({ receipt: sequence });
const sequences = (first: number, length: number): number[] => Array.from({ length }, (_, at) => first + at);

async function fill(queue: BenchQueue, jobs: number, dataOf: (sequence: number) => JobData): Promise<void> {
  for (let first = 0; first < jobs; first += JOBS_PER_CALL)
    await queue.addMany(sequences(first, Math.min(JOBS_PER_CALL, jobs - first)).map(dataOf));
}

/** The first job is not measured, because it connects and creates the queue. */
async function add(
  { newQueue, meter, seconds }: LoadContext,
  callers: number,
  call: (queue: BenchQueue, sequence: number) => Promise<unknown>,
  jobsPerCall = 1,
): Promise<Figures> {
  const queue = newQueue();
  await queue.add(job(0));
  const caller = (sequence: number): Promise<unknown> => call(queue, sequence);
  return closedLoop(
    meter,
    seconds,
    Array.from({ length: callers }, () => caller),
    jobsPerCall,
  );
}

async function request({ newQueue, meter, seconds }: LoadContext): Promise<Figures> {
  const queue = newQueue();
  queue.process(({ sequence }) => result(sequence), 1);
  await queue.request(job(0));
  return closedLoop(meter, seconds, [(sequence) => queue.request(job(sequence))]);
}

/**
 * Works off a backlog of `jobsPerSecond` for each second. Measures from the start of the first job to the end
 * of the last one.
 */
async function work(
  { newQueue, meter, seconds }: LoadContext,
  concurrency: number,
  jobsPerSecond: number,
): Promise<Figures> {
  const queue = newQueue();
  const jobs = Math.ceil(jobsPerSecond * seconds);
  await fill(queue, jobs, job);
  const finished = new Countdown(jobs);
  let started = 0;
  queue.process(async ({ sequence }) => {
    if (started++ === 0) meter.start();
    await sleep(WORK_MS);
    finished.arrive(sequence);
    return result(sequence);
  }, concurrency);
  await finished.done;
  return meter.stop(jobs);
}

/**
 * Adds one flow after the other. Latency runs from the add to the start of the parent. The first flow has one
 * child, and is not measured.
 */
async function flow({ newQueue, meter, seconds, children }: LoadContext): Promise<Figures> {
  const [parentQueue, childQueue] = [newQueue(), newQueue()];
  let finished: Countdown;
  let started: Countdown;
  childQueue.process(({ sequence }) => {
    finished.arrive(sequence);
    return result(sequence);
  }, BULK_CONCURRENCY);
  parentQueue.process(({ sequence }) => {
    started.arrive(sequence);
    return result(sequence);
  }, 1);
  const run = async (count: number): Promise<void> => {
    [finished, started] = [new Countdown(count), new Countdown(1)];
    const added = parentQueue.addFlow(job(0), childQueue, sequences(0, count).map(job));
    await Promise.all([added, finished.done, started.done]);
  };
  await run(1);
  return closedLoop(meter, seconds, [() => run(children)], children);
}

interface Trickle {
  readonly queueCount?: number;
  readonly delayMs?: number;
  readonly failsOnce?: (sequence: number) => boolean;
}

/**
 * Adds jobs at a fixed rate, once every queue has processed a first job. Latency runs from when a job should
 * start to its successful attempt.
 */
async function trickle(
  { newQueue, meter, seconds }: LoadContext,
  { queueCount = 1, delayMs, failsOnce }: Trickle,
): Promise<Figures> {
  const jobs = Math.ceil(TRICKLE_JOBS_PER_SECOND * seconds);
  const [ready, finished] = [new Countdown(queueCount), new Countdown(jobs)];
  const handle = ({ sequence, dueMs }: JobData, attempt: number): JobResult => {
    if (dueMs === undefined) {
      ready.arrive(sequence);
      return result(sequence);
    }
    if (attempt === 1 && failsOnce?.(sequence) === true) throw new Error('the first attempt fails');
    meter.addLatency(dueMs);
    finished.arrive(sequence);
    return result(sequence);
  };
  const queues = Array.from({ length: queueCount }, newQueue);
  for (const queue of queues) queue.process(handle, TRICKLE_CONCURRENCY);
  await Promise.all([ready.done, ...queues.map((queue, at) => queue.add(job(at)))]);
  meter.start();
  const startMs = performance.now();
  const added = [];
  for (let sequence = 0; sequence < jobs; sequence++) {
    const waitMs = startMs + (1_000 * sequence) / TRICKLE_JOBS_PER_SECOND - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    const data = { ...job(sequence), dueMs: performance.now() + (delayMs ?? 0) };
    added.push(queues[sequence % queueCount]!.add(data, { delay: delayMs }));
  }
  await Promise.all([finished.done, ...added]);
  return meter.stop(jobs);
}

/**
 * Leaves jobs of about 50 bytes waiting. A worker takes some more, so that the memory includes what the
 * server needs to serve them.
 */
export async function backlog({ newQueue, meter }: LoadContext, jobs: number): Promise<Figures> {
  const queue = newQueue();
  meter.start();
  await fill(queue, jobs + JOBS_PER_CALL, smallJob);
  let taken = 0;
  await new Promise<void>((resolve) => {
    queue.process(({ sequence }) => {
      if (++taken === JOBS_PER_CALL) resolve();
      return result(sequence);
    }, 1);
  });
  return meter.stop(jobs);
}

/**
 * Completes jobs of about 50 bytes, and looks up the first one, so that the memory includes an index by ID.
 * The measurement begins after 5 % more of them, so that the added memory does not include what a server
 * needs to work at this rate.
 */
export async function finishedJobs({ newQueue, meter }: LoadContext, jobs: number): Promise<Figures> {
  const queue = newQueue();
  let finished: Countdown;
  queue.process(({ sequence }) => {
    finished.arrive(sequence);
    return result(sequence);
  }, JOBS_PER_CALL);
  /** Resolves with the ID of the first job. */
  const complete = async (count: number): Promise<string> => {
    finished = new Countdown(count);
    const { id } = await queue.add(smallJob(0));
    await Promise.all([finished.done, fill(queue, count - 1, (sequence) => smallJob(sequence + 1))]);
    return id;
  };
  await complete(Math.ceil(jobs / 20));
  meter.start();
  const id = await complete(jobs);
  while ((await queue.findResult(id)) === undefined) await sleep(POLL_MS);
  return meter.stop(jobs);
}
