// A worker that has nothing but the protos, and follows the rules of ProcessJobs for resuming.

import type { CallStream, Connection } from '@tidemark/client/internal';
import { errorFromStatus, queueService } from '@tidemark/grpc';
import type {
  DeliveredJobOutput,
  JobResult,
  ProcessJobsRequest,
  ProcessJobsResponseOutput,
  WorkerStart,
} from '@tidemark/messages';
import type { ClientProcess } from './client-process.ts';

export interface WorkerCall {
  readonly connection: Connection;
  readonly stream: CallStream<ProcessJobsRequest, ProcessJobsResponseOutput>;
  /** Resolves with `OK` or the name of the error. */
  readonly ended: Promise<string>;
}

const toKey = (deliveryId: Uint8Array): string => deliveryId.join();

export class ResumingWorker {
  readonly #process: ClientProcess;
  readonly #start: WorkerStart;
  readonly #onResponse: (response: ProcessJobsResponseOutput) => void;
  readonly #unconfirmed = new Map<string, { readonly deliveryId: Uint8Array; result?: JobResult }>();
  #token: Uint8Array | undefined;
  #streamNumber = 0;
  #current: WorkerCall | undefined;

  constructor(
    process: ClientProcess,
    start: WorkerStart,
    onResponse: (response: ProcessJobsResponseOutput) => void,
  ) {
    this.#process = process;
    this.#start = start;
    this.#onResponse = onResponse;
  }

  get unconfirmedCount(): number {
    return this.#unconfirmed.size;
  }

  /** Returns the first request of the next stream. */
  nextStart(): WorkerStart {
    const deliveryIds = [...this.#unconfirmed.values()].map(({ deliveryId }) => deliveryId);
    const streamNumber = this.#streamNumber++;
    return {
      ...this.#start,
      ...(this.#token && { resume: { resumeToken: this.#token, streamNumber, deliveryIds } }),
    };
  }

  /** The previous stream is ignored from now on, but stays open, as it can behind a proxy. */
  connect(address: string, start = this.nextStart()): WorkerCall {
    const connection = this.#process.options.transport!(address);
    const stream = connection.stream(queueService.ProcessJobs);
    const ended = new Promise<string>((resolve) => {
      const end = (name: string): void => {
        if (this.#current === call) this.detach();
        resolve(name);
      };
      stream.on('error', (cause) => end(errorFromStatus(cause, address).error));
      stream.on('end', () => end('OK'));
    });
    const call: WorkerCall = { connection, stream, ended };
    stream.on('data', (response) => {
      if (this.#current === call) this.#receive(response);
    });
    stream.write({ start });
    const results = [...this.#unconfirmed.values()].flatMap(({ result }) => result ?? []);
    if (results.length > 0) stream.write({ update: { results } });
    return (this.#current = call);
  }

  /** From now on, the messages of the current stream are lost in both directions. */
  detach(): void {
    this.#current = undefined;
  }

  finish({ deliveryId }: DeliveredJobOutput, outcome: JobResult = { completed: {} }): void {
    const result = { deliveryId, ...outcome };
    this.#unconfirmed.get(toKey(deliveryId))!.result = result;
    this.#current?.stream.write({ update: { results: [result] } });
  }

  #receive(response: ProcessJobsResponseOutput): void {
    const { started, job, confirmed } = response;
    if (started) this.#token = started.resumeToken;
    if (job) this.#unconfirmed.set(toKey(job.deliveryId), { deliveryId: job.deliveryId });
    for (const { deliveryId } of confirmed?.results ?? []) this.#unconfirmed.delete(toKey(deliveryId));
    this.#onResponse(response);
  }
}
