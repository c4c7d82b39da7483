// The three kinds of client of a queue behind one interface, for guarantees.test.ts. Each uses only what its
// own API or protocol has.
import { deferred } from '@tidemark/async';
import type { Tidemark } from '@tidemark/client';
import { publicAdminService, queueService } from '@tidemark/grpc';
import type { TestCaller } from '../../../packages/server/broker/test/security-harness.ts';
import { until } from '../../eventually.ts';
import { GrpcQueue, textOf } from './grpc-queue.ts';

export interface TestJob {
  readonly data: string;
  readonly id?: string;
  readonly key?: string;
  readonly priority?: number;
  readonly delayMs?: number;
}

export interface ReceivedJob {
  readonly data: string;
  readonly attempt: number;
  complete(): unknown;
  fail(): unknown;
}

export interface TestWorker {
  /** The next job that has arrived, if any. */
  poll(): Promise<ReceivedJob | undefined> | ReceivedJob | undefined;
  /** Shuts down cleanly, without a result for running jobs. */
  close(): Promise<unknown>;
}

export interface QueueUser {
  add(queue: string, jobs: readonly TestJob[]): Promise<unknown>;
  work(queue: string, slots: number): Promise<TestWorker> | TestWorker;
  /** Looks at the queue and its dead jobs. */
  read(queue: string): Promise<unknown>;
  setPaused(queue: string, isPaused: boolean): Promise<unknown>;
  /** Undefined if the protocol has no such call. */
  readonly resendAll?: (queue: string) => Promise<unknown>;
}

export async function nextJob(worker: TestWorker): Promise<ReceivedJob> {
  let job: ReceivedJob | undefined;
  await until(async () => (job = await worker.poll()) !== undefined);
  return job!;
}

export const libraryUser = (tidemark: Tidemark): QueueUser => ({
  add: (name, jobs) =>
    Promise.all(
      jobs.map(({ data, delayMs, ...options }) =>
        tidemark.queue(name).add(data, { ...options, delay: delayMs }),
      ),
    ),
  work(name, concurrency) {
    const jobs: ReceivedJob[] = [];
    const worker = tidemark.queue<string>(name).process(
      ({ data, attempt }) => {
        const result = deferred();
        jobs.push({
          data,
          attempt,
          complete: () => result.resolve(),
          fail: () => result.reject(new Error('failed')),
        });
        return result.promise;
      },
      { concurrency },
    );
    return { poll: () => jobs.shift(), close: () => worker.close({ timeout: 0 }) };
  },
  read: (name) => Promise.all([tidemark.queue(name).counts(), tidemark.queue(name).list('dead')]),
  setPaused: (name, isPaused) => tidemark.queue(name)[isPaused ? 'pause' : 'resume'](),
  resendAll: (name) => tidemark.queue(name).resendAll(),
});

export const grpcUser = (caller: TestCaller): QueueUser => ({
  add: (name, jobs) =>
    new GrpcQueue(caller, name).add(...jobs.map((job) => ({ ...job, data: JSON.stringify(job.data) }))),
  work(name, slots) {
    const worker = new GrpcQueue(caller, name).work(slots);
    let stopping: Promise<unknown> | undefined;
    return {
      poll() {
        const job = worker.jobs.shift();
        return (
          job && {
            data: JSON.parse(textOf(job)) as string,
            attempt: job.attempt,
            complete: () => worker.finish(job),
            fail: () => worker.finish(job, { failed: {} }),
          }
        );
      },
      close: () => (stopping ??= worker.stop()),
    };
  },
  read: (queue) =>
    Promise.all([
      caller.call(queueService.GetJobCounts, { queue }),
      caller.call(queueService.ListQueueJobs, { queue, state: 'QUEUE_JOB_STATE_DEAD' }),
    ]),
  setPaused: (queue, paused) => caller.call(publicAdminService.AlterQueue, { queue, options: { paused } }),
  resendAll: (queue) => caller.call(queueService.ResendJobs, { queue, all: true }),
});
