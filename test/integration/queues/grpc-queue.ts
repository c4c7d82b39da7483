// A client of QueueService for tests: a plain grpc-js client, as third-party clients are.
import { queueService } from '@tidemark/grpc';
import type {
  AddJobsRequest,
  DeliveredJobOutput,
  ErrorDetailOutput,
  JobOutcome,
  JobResult,
  LostJobOutput,
  NewJob,
  ProcessJobsRequest,
  ProcessJobsResponseOutput,
  WorkerStart,
} from '@tidemark/messages';
import type { ClientDuplexStream } from '@grpc/grpc-js';
import type { TestCaller } from '../../../packages/server/broker/test/security-harness.ts';
import { until } from '../../eventually.ts';

export type TextJob = Omit<NewJob, 'data'> & { readonly data: string };

export const textOf = ({ data }: { readonly data: Uint8Array }): string => Buffer.from(data).toString();

export class GrpcQueue {
  readonly caller: TestCaller;
  readonly name: string;

  constructor(caller: TestCaller, name: string) {
    this.caller = caller;
    this.name = name;
  }

  /** Returns `added`, `duplicate` or the name of the error for each job, or only the error of the whole call. */
  async tryAdd(jobs: readonly (string | TextJob)[], rest: AddJobsRequest = {}): Promise<string[]> {
    const { error, results } = await this.caller.call(queueService.AddJobs, {
      queue: this.name,
      jobs: jobs
        .map((job) => (typeof job === 'string' ? { data: job } : job))
        .map((job) => ({ ...job, data: Buffer.from(job.data) })),
      ...rest,
    });
    if (results.length === 0) return error === null ? [] : [error.name];
    return results.map((each) => each.error?.name ?? (each.duplicate ? 'duplicate' : 'added'));
  }

  async add(...jobs: readonly (string | TextJob)[]): Promise<void> {
    const failed = (await this.tryAdd(jobs)).find((each) => each !== 'added' && each !== 'duplicate');
    if (failed !== undefined) throw new Error(`${this.name}: ${failed}`);
  }

  /** The counts other than 0, such as `waiting 2, dead 1`, or the name of the error. */
  async counts(): Promise<string> {
    const counts = await this.caller.call(queueService.GetJobCounts, { queue: this.name });
    const states = ['waiting', 'delayed', 'active', 'retrying', 'dead'] as const;
    const text = states.flatMap((state) => (counts[state] === 0 ? [] : `${state} ${counts[state]}`));
    return counts.error?.name ?? text.join(', ');
  }

  untilCounts(expected: string): Promise<void> {
    return until(async () => (await this.counts()) === expected);
  }

  work(slots?: number, start: WorkerStart = {}): GrpcWorker {
    return new GrpcWorker(this.caller, {
      start: { queue: this.name, ...start },
      ...(slots !== undefined && { slots }),
    });
  }
}

export class GrpcWorker {
  readonly call: ClientDuplexStream<ProcessJobsRequest, ProcessJobsResponseOutput>;
  /** Received, but not returned by `next` yet. */
  readonly jobs: DeliveredJobOutput[] = [];
  readonly lost: LostJobOutput[] = [];
  readonly errors: ErrorDetailOutput[] = [];
  /** Resolves with the names of all errors, followed by `broken` unless the broker has ended the stream. */
  readonly ended: Promise<string[]>;
  #hasEnded = false;

  constructor({ client }: TestCaller, first: ProcessJobsRequest) {
    const { path, requestSerialize, responseDeserialize } = queueService.ProcessJobs;
    this.call = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    this.call.on('data', ({ job, lost, error }: ProcessJobsResponseOutput) => {
      if (job !== null) this.jobs.push(job);
      if (lost !== null) this.lost.push(lost);
      if (error !== null) this.errors.push(error);
    });
    this.ended = new Promise<string[]>((resolve) => {
      this.call.on('error', () => resolve(['broken'])).on('end', () => resolve([]));
    }).then((last) => {
      this.#hasEnded = true;
      return [...this.errors.map(({ name }) => name), ...last];
    });
    this.call.write(first);
  }

  async next(): Promise<DeliveredJobOutput> {
    await until(() => this.jobs.length > 0 || this.#hasEnded);
    const job = this.jobs.shift();
    if (job === undefined) throw new Error(`the stream has ended: ${JSON.stringify(this.errors)}`);
    return job;
  }

  finish(
    { deliveryId }: { readonly deliveryId: number },
    outcome: JobOutcome = 'JOB_OUTCOME_COMPLETED',
    rest: JobResult = {},
  ): void {
    this.call.write({ results: [{ deliveryId, outcome, ...rest }] });
  }

  /** Closes the sending side, and waits for the end of the stream. */
  stop(): Promise<string[]> {
    this.call.end();
    return this.ended;
  }
}
