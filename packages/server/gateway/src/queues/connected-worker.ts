// One stream of a worker. It runs a worker of the client library, whose handler is at the other end of the stream.
//
// Contract: only a half-close releases running jobs. After any other end they stay locked at their leaders, and this
// broker keeps nothing, so the worker can resume on any broker.

import { fieldInRange } from '@tidemark/api';
import { settledWithin } from '@tidemark/async';
import {
  processRemotely,
  toResumable,
  type RemoteProcessing,
  type SuspendOptions,
} from '@tidemark/client/internal';
import { TidemarkError } from '@tidemark/core';
import type { WorkerStartOutput, WorkerUpdateOutput } from '@tidemark/messages';
import { openQueueClient, type QueueClient } from './queue-client.ts';
import type { QueueServiceContext } from './queue-gateway.ts';
import { WorkerIdentity } from './worker-identity.ts';
import { WorkerOutbox, type JobStream } from './worker-outbox.ts';
import { findQueueId, requireQueue, resolveJob } from './worker-queue.ts';
import { MAX_SLOTS, WorkerSlots } from './worker-slots.ts';

/**
 * The jobs of a worker that has closed its side wait this long for a reset of the stream. A failed connection looks
 * like a half-close at first, and grpc-js sends one before it cancels a call.
 */
const RESET_WAIT_MS = 500;
/** A stream that ends waits this long for the results that it has received. */
const STORE_WAIT_MS = { broken: 5_000, shutdown: 1_000 };
const HOUR_MS = 3_600_000;

export class ConnectedWorker {
  readonly #context: QueueServiceContext;
  readonly #stream: JobStream;
  readonly #identity: WorkerIdentity;
  readonly #firstSlots: number;
  readonly #maxProcessingMs: number;
  readonly #resumeTimeoutMs: number | undefined;
  readonly #client: QueueClient;
  readonly #outbox: WorkerOutbox;
  readonly #slots: WorkerSlots;
  #starting: Promise<void> | undefined;
  #processing: RemoteProcessing | undefined;
  #stopWatching: (() => void) | undefined;
  #stopping: Promise<void> | undefined;

  /** Throws the error for the caller. */
  constructor(context: QueueServiceContext, stream: JobStream, start: WorkerStartOutput) {
    const { random = Math.random } = context.gateway.connect(stream.caller);
    this.#context = context;
    this.#stream = stream;
    this.#identity = new WorkerIdentity(context.clusterId, start, random);
    this.#firstSlots = start.slots ?? 1;
    this.#maxProcessingMs =
      fieldInRange('start.max_processing_ms', start.maxProcessingMs, 1, 2 ** 31 - 1) ?? HOUR_MS;
    this.#resumeTimeoutMs = fieldInRange('start.resume_timeout_ms', start.resumeTimeoutMs, 1, HOUR_MS);
    this.#outbox = new WorkerOutbox(stream);
    this.#client = openQueueClient(context, stream.caller, {
      queue: start.queue,
      onError: (error) => this.#outbox.warn(TidemarkError.wrap(error)),
    });
    this.#slots = new WorkerSlots({
      stream,
      outbox: this.#outbox,
      memory: context.streamMemory,
      tidemark: this.#client.tidemark,
      onChange: () => this.#processing?.slotsChanged(),
    });
  }

  /** Throws INVALID_REQUEST. */
  start(): void {
    const { resumption } = this.#identity;
    this.#slots.resize(this.#firstSlots);
    for (const { id } of resumption?.deliveries ?? []) this.#slots.expect(id);
    this.#starting = findQueueId(this.#context, this.#stream.caller, this.#client.queue, resumption)
      .then((queueId) => this.#run(queueId))
      .catch((thrown: unknown) => this.#stream.fail(thrown));
  }

  /** Throws INVALID_REQUEST. */
  update({ slots, reports, results }: WorkerUpdateOutput): void {
    if (this.#stopping !== undefined) return;
    if (slots !== undefined) this.#slots.resize(slots);
    for (const report of reports)
      if (!this.#slots.report(report))
        this.#identity.decodeDeliveryId('the delivery_id of a report', report.deliveryId);
    for (const result of results) this.#slots.finish(result);
  }

  halfClosed(): void {
    this.#slots.stop();
    if (this.#slots.hasRunningJobs) this.#context.clock.setTimer(RESET_WAIT_MS, () => void this.#leave());
    else void this.#leave();
  }

  /** The jobs use an attempt, or else a worker that cannot send a valid result would get its job for ever. */
  reject(error: TidemarkError): void {
    void this.#stop({ lockMs: 1, mayHaveCrashed: true }, STORE_WAIT_MS.broken).then(() =>
      this.#stream.fail(error),
    );
  }

  drain(): Promise<void> {
    return this.#stop({ lockMs: this.#resumeTimeoutMs, mayHaveCrashed: false }, STORE_WAIT_MS.shutdown);
  }

  /** A worker that does not read keeps its last responses in memory until now. */
  close(): void {
    void this.#breakOff().then(() => this.#client.release());
  }

  get #isEnding(): boolean {
    return this.#stopping !== undefined || this.#stream.isClosed;
  }

  #run(queueId: string | undefined): void {
    const [context, identity, slots] = [this.#context, this.#identity, this.#slots];
    const { caller } = this.#stream;
    const { queue } = this.#client;
    const check = (): void => {
      try {
        if (!this.#isEnding) requireQueue(context, caller, queue.name, queueId);
      } catch (thrown) {
        this.#fail(thrown);
      }
    };
    check();
    if (this.#isEnding) return;
    this.#stopWatching = context.metadata.onImage(check);
    caller.connection?.addGroup(queue.name);
    void this.#outbox.send(() => ({ started: { resumeToken: identity.token(queueId!) } }));
    const { memberId, resumption } = identity;
    const jobs = (resumption?.deliveries ?? []).flatMap(({ id, job }) => {
      const resolved = job && resolveJob(context, caller, job);
      slots.resume(id, resolved);
      return resolved ?? [];
    });
    this.#processing = processRemotely(
      queue,
      (job) => {
        const resumable = toResumable(job, Math.floor(context.clock.wallMs()), this.#maxProcessingMs);
        return slots.deliver(identity.nextDeliveryId(resumable), job);
      },
      {
        worker: slots,
        memberId,
        resume: resumption && { formerMemberId: resumption.formerMemberId, jobs },
        onFenced: () =>
          this.#fail(
            new TidemarkError(
              'FENCED_INSTANCE_ID',
              'a later stream has resumed this worker; use only that one',
            ),
          ),
        concurrency: MAX_SLOTS,
        maxProcessingTime: this.#maxProcessingMs,
      },
    );
  }

  async #leave(): Promise<void> {
    await this.#starting;
    if (this.#isEnding) return;
    this.#slots.releaseRunning();
    await this.#slots.stored();
    await this.drain();
    this.#stream.end();
  }

  /** The status can wait behind unread responses, so the worker stops without waiting for `close`. */
  #fail(error: unknown): void {
    this.#stream.fail(error);
    void this.#breakOff();
  }

  #breakOff(): Promise<void> {
    return this.#stop({ lockMs: this.#resumeTimeoutMs, mayHaveCrashed: true }, STORE_WAIT_MS.broken);
  }

  #stop(options: SuspendOptions, storeWaitMs: number): Promise<void> {
    return (this.#stopping ??= this.#suspend(options, storeWaitMs));
  }

  async #suspend(options: SuspendOptions, storeWaitMs: number): Promise<void> {
    this.#slots.stop();
    await settledWithin(
      this.#context.clock,
      this.#processing === undefined ? [] : [this.#slots.stored()],
      storeWaitMs,
    );
    this.#stopWatching?.();
    // The client library now gives up its jobs. The worker must not hear of that, because it can still resume them.
    const sent = this.#outbox.close();
    await this.#processing?.suspend(options);
    await this.#client.close(0);
    this.#slots.close();
    await sent;
  }
}
