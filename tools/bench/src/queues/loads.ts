// The loads of the queue benchmark. Each gets an empty queue, and fails unless every job is processed exactly once.
import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchQueue, JobData } from './libraries.ts';

export type Load =
  | { readonly type: 'add'; readonly jobs: number; readonly perCall: number }
  | { readonly type: 'process'; readonly jobs: number; readonly concurrency: number }
  | { readonly type: 'latency'; readonly jobs: number }
  /** Leaves the jobs waiting, except for the first ones. */
  | { readonly type: 'backlog'; readonly jobs: number };

export interface LoadResult {
  readonly jobsPerSecond: number;
  /** From the call of `add` to that of the handler. */
  readonly p50Ms?: number;
  readonly p99Ms?: number;
}

const JOBS_PER_CALL = 1_000;
/** The worker is waiting again when the next job is added. */
const LATENCY_PAUSE_MS = 5;

const jobData = (order: number): JobData => ({ to: `customer-${order}@example.com`, order });
const rate = (jobs: number, startMs: number): number => (1_000 * jobs) / (performance.now() - startMs);

export async function runLoad(queue: BenchQueue, load: Load): Promise<LoadResult> {
  try {
    switch (load.type) {
      case 'add':
        return await add(queue, load.jobs, load.perCall);
      case 'process':
        return await processAll(queue, load.jobs, load.concurrency);
      case 'latency':
        return await latency(queue, load.jobs);
      case 'backlog':
        return await backlog(queue, load.jobs);
    }
  } finally {
    await queue.close();
  }
}

/** The first job is not measured, because it connects and creates the queue. */
async function add(queue: BenchQueue, jobs: number, perCall: number): Promise<LoadResult> {
  await queue.add(jobData(0));
  const startMs = performance.now();
  for (let first = 1; first < jobs; first += perCall) {
    const length = Math.min(perCall, jobs - first);
    if (perCall === 1) await queue.add(jobData(first));
    else await queue.addMany(Array.from({ length }, (_, at) => jobData(first + at)));
  }
  return { jobsPerSecond: rate(jobs - 1, startMs) };
}

/** From the start of the first job to that of the last one. */
async function processAll(queue: BenchQueue, jobs: number, concurrency: number): Promise<LoadResult> {
  await add(queue, jobs, JOBS_PER_CALL);
  const seen = new Uint8Array(jobs);
  let count = 0;
  let startMs = 0;
  return new Promise((resolve, reject) => {
    queue.process(({ order }) => {
      if (seen[order]!++ > 0) reject(new Error(`job ${order} was processed twice`));
      if (count++ === 0) startMs = performance.now();
      if (count === jobs) resolve({ jobsPerSecond: rate(jobs - 1, startMs) });
    }, concurrency);
  });
}

async function latency(queue: BenchQueue, jobs: number): Promise<LoadResult> {
  let onStart = (_atMs: number): void => undefined;
  queue.process(() => onStart(performance.now()), 1);
  const delayMs = async (order: number): Promise<number> => {
    const started = new Promise<number>((resolve) => (onStart = resolve));
    const addedMs = performance.now();
    await queue.add(jobData(order));
    return (await started) - addedMs;
  };
  await delayMs(0);
  const startMs = performance.now();
  const delaysMs = new Float64Array(jobs);
  for (let order = 0; order < jobs; order++) {
    await sleep(LATENCY_PAUSE_MS);
    delaysMs[order] = await delayMs(order + 1);
  }
  delaysMs.sort();
  const percentile = (share: number): number => delaysMs[Math.ceil(share * jobs) - 1]!;
  return { jobsPerSecond: rate(jobs, startMs), p50Ms: percentile(0.5), p99Ms: percentile(0.99) };
}

/** A worker takes some jobs, so that the memory includes what the server needs to serve the backlog. */
async function backlog(queue: BenchQueue, jobs: number): Promise<LoadResult> {
  const result = await add(queue, jobs + JOBS_PER_CALL, JOBS_PER_CALL);
  let count = 0;
  await new Promise<void>((resolve) => queue.process(() => ++count === JOBS_PER_CALL && resolve(), 1));
  return result;
}
