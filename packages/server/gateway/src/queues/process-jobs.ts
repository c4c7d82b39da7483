// QueueService.ProcessJobs: runs a worker of the client library, whose handler is at the other end of the stream.

import { fieldInRange, defineStream, type StreamHandler } from '@tidemark/api';
import { deferred, settledWithin } from '@tidemark/async';
import { processRemotely, type RemoteProcessing } from '@tidemark/client/internal';
import { TidemarkError } from '@tidemark/core';
import type { ProcessJobsRequestOutput, WorkerStartOutput } from '@tidemark/messages';
import { fetchBytesPerBroker, shuttingDownError } from '../caller-connection.ts';
import { LEAVE_TIMEOUT_MS } from '../group-member.ts';
import { openQueueClient, type QueueClient } from './queue-client.ts';
import type { QueueServiceContext, WorkerStream } from './queue-gateway.ts';
import { WorkerOutbox, type JobStream } from './worker-outbox.ts';
import { isReportedFailure, MAX_SLOTS, WorkerSlots } from './worker-slots.ts';

/**
 * How long the jobs of a worker that has closed its side wait for a reset of the stream, in ms. A failed connection looks like a half-close at
 * first, and grpc-js sends one before it cancels a call.
 */
const RESET_WAIT_MS = 500;

export const processJobs = defineStream({
  name: 'ProcessJobs',
  open: (context: QueueServiceContext, stream: JobStream): StreamHandler =>
    new ConnectedWorker(context, stream),
});

class ConnectedWorker implements StreamHandler, WorkerStream {
  readonly #context: QueueServiceContext;
  readonly #stream: JobStream;
  readonly #outbox: WorkerOutbox;
  readonly #slots: WorkerSlots;
  #client: QueueClient | undefined;
  #processing: RemoteProcessing | undefined;
  #unregister: (() => void) | undefined;
  /** Set during a shutdown. Called when the worker has no jobs left. */
  #onEmpty: (() => void) | undefined;
  /** Resolves when the results are stored and the client is closed. */
  #closing: Promise<void> | undefined;

  constructor(context: QueueServiceContext, stream: JobStream) {
    this.#context = context;
    this.#stream = stream;
    this.#outbox = new WorkerOutbox(stream);
    this.#slots = new WorkerSlots(stream, this.#outbox, () => {
      this.#processing?.slotsChanged();
      if (this.#slots.isEmpty) this.#onEmpty?.();
    });
    stream.onMessage((request) => this.#receive(request));
    stream.onHalfClose(() => this.#halfClosed());
  }

  /** Unless this side has ended the stream, the worker may have crashed, and one of its jobs may be the cause. */
  close(): void {
    this.#breakOff();
    // A worker that does not read keeps its last responses in memory until the stream has ended.
    void this.#closing!.then(() => this.#client?.release());
  }

  /** Never resolves, because `#end` ends the stream itself, after its last response. */
  async drain(): Promise<void> {
    await this.#end(shuttingDownError());
    await new Promise(() => undefined);
  }

  async shutDown(timeoutMs: number): Promise<void> {
    this.#slots.stop();
    if (this.#closing === undefined && !this.#slots.isEmpty) {
      const empty = deferred();
      this.#onEmpty = () => empty.resolve();
      await settledWithin(this.#context.clock, [empty.promise], timeoutMs);
    }
    await this.#end(shuttingDownError());
  }

  #halfClosed(): void {
    this.#slots.stop();
    if (this.#slots.isEmpty) void this.#end();
    else this.#context.clock.setTimer(RESET_WAIT_MS, () => void this.#end());
  }

  #receive({ start, slots, results, reports }: ProcessJobsRequestOutput): void {
    if (this.#closing !== undefined) return;
    try {
      if ((start === null) === (this.#client === undefined)) {
        const text =
          'the first request must have `start`, and later ones must not; use one stream for each queue';
        throw new TidemarkError('INVALID_REQUEST', text);
      }
      if (slots !== undefined) this.#slots.resize(slots);
      for (const report of reports) this.#slots.report(report);
      for (const result of results) this.#slots.finish(result, this.#client?.tidemark);
      if (start !== null) this.#start(start);
    } catch (thrown) {
      if (!(thrown instanceof TidemarkError)) throw thrown;
      // Jobs use an attempt, or a worker that cannot report the result of a job would get it for ever.
      this.#breakOff();
      void this.#closing!.then(() => this.#outbox.end(thrown));
    }
  }

  #start({ queue, maxProcessingMs }: WorkerStartOutput): void {
    const context = this.#context;
    const { caller } = this.#stream;
    const maxProcessingTime = fieldInRange('start.max_processing_ms', maxProcessingMs, 1, 2 ** 31 - 1);
    this.#unregister = context.queueGateway.addWorker(this);
    this.#client = openQueueClient(context, caller, {
      queue,
      onError: (error) => {
        if (!isReportedFailure(error)) this.#outbox.error(TidemarkError.wrap(error));
      },
    });
    caller.connection?.addGroup(queue);
    this.#processing = processRemotely(this.#client.queue, (job) => this.#slots.deliver(job), {
      worker: this.#slots,
      concurrency: MAX_SLOTS,
      maxProcessingTime,
      fetchBytes: fetchBytesPerBroker(context),
    });
  }

  /** Gives back all jobs without using attempts, and ends the stream when the results are stored. */
  #end(error?: TidemarkError): Promise<void> {
    if (this.#closing !== undefined) return this.#closing;
    this.#slots.releaseAll(error?.detail);
    this.#closing = this.#closeClient();
    void this.#closing.then(() => this.#outbox.end(error));
    return this.#closing;
  }

  /** Jobs that the worker has received use an attempt. */
  #breakOff(): void {
    if (this.#closing !== undefined) return;
    this.#slots.stop();
    // Results and releases of this turn are passed on first.
    this.#closing = new Promise<void>((resolve) => void this.#context.clock.setTimer(0, resolve))
      .then(() => this.#processing?.abandon())
      .then(() => this.#closeClient());
  }

  async #closeClient(): Promise<void> {
    this.#onEmpty?.();
    await this.#client?.close(LEAVE_TIMEOUT_MS);
    this.#unregister?.();
  }
}
