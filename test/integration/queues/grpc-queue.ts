// A client of QueueService for tests: a plain grpc-js client, as third-party clients are.
import { errorFromStatus, queueService, type CallDefinition } from '@tidemark/grpc';
import type {
  ConfirmedResultOutput,
  DeliveredJobOutput,
  ItemErrorOutput,
  JobResult,
  LostJobOutput,
  NewJob,
  ProcessJobsRequest,
  ProcessJobsResponseOutput,
  WorkerStart,
} from '@tidemark/messages';
import type { ClientDuplexStream, ClientReadableStream } from '@grpc/grpc-js';
import type { TestCaller } from '../../../packages/server/broker/test/security-harness.ts';
import { until } from '../../eventually.ts';

export type TextJob = Omit<NewJob, 'data'> & { readonly data: string };

export const textOf = ({ data }: { readonly data: Uint8Array }): string => Buffer.from(data).toString();

/** Returns the name of the error in the status of a failed call. */
export const errorName = (status: unknown): string => errorFromStatus(status, 'the broker').error;

export class GrpcQueue {
  readonly caller: TestCaller;
  readonly name: string;

  constructor(caller: TestCaller, name: string) {
    this.caller = caller;
    this.name = name;
  }

  /**
   * Returns `added`, `duplicate` or the name of the error for each job, or only the error of the whole call.
   */
  tryAdd(jobs: readonly (string | TextJob)[], { timeoutMs = 600_000 } = {}): Promise<string[]> {
    const request = {
      queue: this.name,
      jobs: jobs
        .map((job) => (typeof job === 'string' ? { data: job } : job))
        .map((job) => ({ ...job, data: Buffer.from(job.data) })),
    };
    const { path, requestSerialize, responseDeserialize } = queueService.AddJobs;
    const options = { deadline: Date.now() + timeoutMs };
    return new Promise((resolve) => {
      this.caller.client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        options,
        (error, response) =>
          resolve(
            response?.results.map((each) => each.error?.name ?? (each.duplicate ? 'duplicate' : 'added')) ?? [
              errorName(error),
            ],
          ),
      );
    });
  }

  /** Opens WaitForJob or WatchJobs. */
  follow<I, O>(
    { path, requestSerialize, responseDeserialize }: CallDefinition<I, O>,
    request: I,
  ): ClientReadableStream<O> {
    return this.caller.client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, {
      queue: this.name,
      ...request,
    });
  }

  async add(...jobs: readonly (string | TextJob)[]): Promise<void> {
    const failed = (await this.tryAdd(jobs)).find((each) => each !== 'added' && each !== 'duplicate');
    if (failed !== undefined) throw new Error(`${this.name}: ${failed}`);
  }

  /** The counts other than 0, such as `waiting 2, dead 1`. */
  async counts(): Promise<string> {
    const counts = await this.caller.call(queueService.GetJobCounts, { queue: this.name });
    const states = ['waiting', 'delayed', 'active', 'retrying', 'dead'] as const;
    const text = states.flatMap((state) => (counts[state] === 0 ? [] : `${state} ${counts[state]}`));
    return text.join(', ');
  }

  untilCounts(expected: string): Promise<void> {
    return until(async () => (await this.counts()) === expected);
  }

  work(slots?: number, start: WorkerStart = {}): GrpcWorker {
    return new GrpcWorker(this.caller, {
      start: { queue: this.name, ...start, ...(slots !== undefined && { slots }) },
    });
  }
}

export class GrpcWorker {
  readonly call: ClientDuplexStream<ProcessJobsRequest, ProcessJobsResponseOutput>;
  /** Received, but not returned by `next` yet. */
  readonly jobs: DeliveredJobOutput[] = [];
  readonly lost: LostJobOutput[] = [];
  readonly warnings: ItemErrorOutput[] = [];
  readonly confirmed: ConfirmedResultOutput[] = [];
  resumeToken: Uint8Array = new Uint8Array();
  /** Resolves with the names of all warnings, followed by that of the error in the status, if any. */
  readonly ended: Promise<string[]>;
  #hasEnded = false;

  constructor({ client }: TestCaller, first: ProcessJobsRequest) {
    const { path, requestSerialize, responseDeserialize } = queueService.ProcessJobs;
    this.call = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    this.call.on('data', ({ started, job, confirmed, lost, warning }: ProcessJobsResponseOutput) => {
      if (started) this.resumeToken = started.resumeToken;
      if (job) this.jobs.push(job);
      if (confirmed) this.confirmed.push(...confirmed.results);
      if (lost) this.lost.push(lost);
      if (warning) this.warnings.push(warning);
    });
    this.ended = new Promise<string[]>((resolve) => {
      this.call.on('error', (error) => resolve([errorName(error)])).on('end', () => resolve([]));
    }).then((last) => {
      this.#hasEnded = true;
      return [...this.warnings.map(({ name }) => name), ...last];
    });
    this.call.write(first);
  }

  async next(): Promise<DeliveredJobOutput> {
    await until(() => this.jobs.length > 0 || this.#hasEnded);
    const job = this.jobs.shift();
    if (job === undefined) throw new Error(`the stream has ended: ${(await this.ended).join()}`);
    return job;
  }

  finish(
    { deliveryId }: Pick<DeliveredJobOutput, 'deliveryId'>,
    outcome: JobResult = { completed: {} },
  ): void {
    this.call.write({ update: { results: [{ deliveryId, ...outcome }] } });
  }

  /** Returns the fields with which a second stream continues these jobs. */
  resuming(...jobs: readonly DeliveredJobOutput[]): WorkerStart {
    return {
      resume: {
        resumeToken: this.resumeToken,
        streamNumber: 1,
        deliveryIds: jobs.map(({ deliveryId }) => deliveryId),
      },
    };
  }

  /** Closes the sending side, and waits for the end of the stream. */
  stop(): Promise<string[]> {
    this.call.end();
    return this.ended;
  }
}
