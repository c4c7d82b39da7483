// Serves one ProcessJobs stream. It runs a worker of the client library whose job handler is the remote gRPC
// client.
//
// Running jobs are released only if the client half-closes the stream (closes its sending side). If the
// stream breaks, the jobs stay locked at their leaders and this broker keeps no state, so the worker can
// resume on any broker.

import { callerError, fieldInRange, inCallerTerms, type StreamHeap } from '@tidemark/api';
import { deferred, settledWithin } from '@tidemark/async';
import {
  processRemotely,
  toResumable,
  type RemoteProcessing,
  type SuspendOptions,
} from '@tidemark/client/internal';
import { MAX_INT32, TidemarkError } from '@tidemark/core';
import type { WorkerStartOutput, WorkerUpdateOutput } from '@tidemark/messages';
import { chargeClient, WORKED_PARTITION_BYTES } from '../client-memory.ts';
import { invalidRequest } from '../invalid-request.ts';
import { parseMaxMessageBytes } from '../max-message-bytes.ts';
import { JobHold } from './job-hold.ts';
import { borrowQueueClient, type QueueClient } from './queue-client.ts';
import type { QueueServiceContext } from './queue-gateway.ts';
import { WorkerIdentity } from './worker-identity.ts';
import { WorkerOutbox, type JobStream } from './worker-outbox.ts';
import { findQueueId, requireQueue, resolveJob } from './worker-queue.ts';
import { MAX_SLOTS, WorkerSlots } from './worker-slots.ts';

/**
 * How long to wait after a half-close before releasing the worker's running jobs. A failed connection looks
 * like a half-close at first, and grpc-js also half-closes just before it cancels a call. If the stream is
 * reset within this time, the jobs stay locked so that the worker can resume.
 */
const RESET_WAIT_MS = 500;
/**
 * How long an ending stream waits for the results that it has already received to be stored, depending on why
 * the stream ends.
 */
const STORE_WAIT_MS = { broken: 5_000, shutdown: 1_000 };
/** How long a resumed worker that leaves waits for the leaders to release the jobs of its earlier streams. */
const TAKEOVER_WAIT_MS = 5_000;
const HOUR_MS = 3_600_000;
const UNEXPECTED_RESULT =
  'a result was dropped, because this stream expects none with its delivery_id; send one result for each job, and list the jobs of earlier streams in resume.delivery_ids';

export class ConnectedWorker {
  readonly #context: QueueServiceContext;
  readonly #stream: JobStream;
  readonly #identity: WorkerIdentity;
  readonly #firstSlots: number;
  /** Undefined unless the worker has asked for a hold. */
  readonly #holdRequest: { readonly heartbeatIntervalMs: number } | undefined;
  readonly #maxProcessingMs: number;
  readonly #resumeTimeoutMs: number | undefined;
  readonly #memory: StreamHeap;
  readonly #client: QueueClient;
  readonly #outbox: WorkerOutbox;
  readonly #slots: WorkerSlots;
  readonly #takenOver = deferred();
  #starting: Promise<void> | undefined;
  #processing: RemoteProcessing | undefined;
  #hold: JobHold | undefined;
  #stopWatching: (() => void) | undefined;
  #stopping: Promise<void> | undefined;

  /** Throws if a field of `start` is invalid or the broker has no memory for another worker. */
  constructor(context: QueueServiceContext, stream: JobStream, start: WorkerStartOutput) {
    const { random = Math.random } = context.gateway.connect(stream.caller);
    this.#context = context;
    this.#stream = stream;
    this.#identity = new WorkerIdentity(context.clusterId, start, random);
    this.#firstSlots = start.slots ?? 1;
    if (start.requestHold)
      this.#holdRequest = { heartbeatIntervalMs: start.liveness?.heartbeatIntervalMs ?? 0 };
    this.#maxProcessingMs =
      fieldInRange('start.max_processing_ms', start.maxProcessingMs, 1, MAX_INT32) ?? HOUR_MS;
    this.#resumeTimeoutMs = fieldInRange('start.resume_timeout_ms', start.resumeTimeoutMs, 1, HOUR_MS);
    this.#outbox = new WorkerOutbox(
      stream,
      parseMaxMessageBytes('start.max_message_bytes', start.maxMessageBytes),
    );
    this.#memory = chargeClient(context, stream, 'worker');
    try {
      const { queue } = start;
      const onError = (error: unknown): void => this.#outbox.warn(callerError(TidemarkError.wrap(error)));
      // The last argument makes the shared client declare the queue again, because the queue may have been
      // deleted since that client first declared it.
      this.#client = borrowQueueClient(
        context.queueGateway.clients,
        stream.caller,
        'read',
        { queue, onError },
        queue,
      );
    } catch (thrown) {
      this.#memory.close();
      throw thrown;
    }
    this.#slots = new WorkerSlots({
      stream,
      outbox: this.#outbox,
      shares: context.memoryShares,
      tidemark: this.#client.tidemark,
      onChange: () => this.#processing?.slotsChanged(),
    });
  }

  /**
   * Looks up the queue in the background and then starts delivering jobs. Throws INVALID_REQUEST for an
   * invalid slot count or a duplicate delivery ID.
   */
  start(): void {
    const { resumption } = this.#identity;
    this.#slots.resize(this.#firstSlots);
    for (const { id } of resumption?.deliveries ?? []) this.#slots.expect(id);
    this.#starting = findQueueId(this.#context, this.#stream.caller, this.#client.queue, resumption)
      .then((queueId) => this.#run(queueId))
      .catch((thrown: unknown) =>
        this.#stream.fail(thrown instanceof TidemarkError ? callerError(thrown) : thrown),
      );
  }

  /**
   * Applies a worker's new slot count, reports and results, in this order. Throws INVALID_REQUEST for an
   * invalid slot count or delivery ID.
   */
  update({ slots, reports, results }: WorkerUpdateOutput): void {
    if (this.#stopping !== undefined) return;
    if (slots !== undefined) this.#slots.resize(slots);
    for (const report of reports)
      if (!this.#slots.report(report))
        this.#identity.decodeDeliveryId('the delivery_id of a report', report.deliveryId);
    for (const result of results) {
      if (this.#slots.finish(result)) continue;
      this.#identity.decodeDeliveryId('the delivery_id of a result', result.deliveryId);
      this.#outbox.warn(invalidRequest(UNEXPECTED_RESULT));
    }
  }

  halfClosed(): void {
    this.#slots.stop();
    if (this.#slots.hasRunningJobs) this.#context.clock.setTimer(RESET_WAIT_MS, () => void this.#leave());
    else void this.#leave();
  }

  /**
   * Ends the stream after an invalid request. The locks of the running jobs expire at once, which costs each
   * job an attempt. Otherwise, a worker that cannot send a valid result would receive the same job forever.
   */
  reject(error: TidemarkError): void {
    void this.#stop({ lockMs: 1, mayHaveCrashed: true }, STORE_WAIT_MS.broken).then(() =>
      this.#stream.fail(error),
    );
  }

  drain(): Promise<void> {
    return this.#stop({ lockMs: this.#lockMs, mayHaveCrashed: false }, STORE_WAIT_MS.shutdown);
  }

  /**
   * Stops the worker and releases its memory reservation once the stream is closed. The release cannot happen
   * earlier, because responses that the worker has not read stay in memory until the stream closes.
   */
  close(): void {
    void this.#breakOff().then(() => {
      this.#client.release();
      this.#memory.close();
    });
  }

  /** How long the jobs stay locked after the stream has ended. The default is the queue's lock duration. */
  get #lockMs(): number | undefined {
    return this.#hold?.lockMs ?? this.#resumeTimeoutMs;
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
        if (this.#isEnding) return;
        requireQueue(context, caller, queue.name, queueId);
        const partitionCount = context.metadata.image.topicByName(queue.name)?.partitions.length ?? 0;
        this.#memory.resize('partitions', partitionCount * WORKED_PARTITION_BYTES);
        if (this.#hold?.isOutdated === true) this.#askToResume();
      } catch (thrown) {
        this.#fail(thrown);
      }
    };
    check();
    if (this.#isEnding) return;
    this.#stopWatching = context.imageFollowers.add(check);
    caller.connection?.addGroup(queue.name);
    this.#memory.accept();
    const holdOptions = {
      queue: queue.name,
      resumeTimeoutMs: this.#resumeTimeoutMs,
      outbox: this.#outbox,
      slots,
    };
    this.#hold = this.#holdRequest && new JobHold(context, { ...holdOptions, ...this.#holdRequest });
    this.#hold?.start();
    const started = { resumeToken: identity.token(queueId!), holdMs: this.#hold?.holdMs ?? 0 };
    void this.#outbox.send(() => ({ started }));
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
        reword: inCallerTerms,
        memberId,
        holdsJobs: this.#hold !== undefined,
        resume: resumption && {
          formerMemberId: resumption.formerMemberId,
          jobs,
          onTakenOver: () => this.#takenOver.resolve(),
        },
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

  #askToResume(): void {
    const text = 'the lock duration of the queue was lowered; resume to get the new hold_ms';
    void this.drain().then(() => this.#stream.fail(new TidemarkError('NETWORK_EXCEPTION', text)));
  }

  async #leave(): Promise<void> {
    await this.#starting;
    if (this.#isEnding) return;
    this.#slots.releaseRunning();
    // Without the takeover, the jobs that the worker has never received would expire and use an attempt.
    if (this.#identity.resumption !== undefined)
      await settledWithin(this.#context.clock, [this.#takenOver.promise], TAKEOVER_WAIT_MS);
    await this.#slots.stored();
    await this.drain();
    this.#stream.end();
  }

  /**
   * Fails the stream and stops the worker immediately. Waiting for `close` could take long, because the error
   * status is queued behind any responses that the worker has not read.
   */
  #fail(error: unknown): void {
    this.#stream.fail(error);
    void this.#breakOff();
  }

  #breakOff(): Promise<void> {
    return this.#stop({ lockMs: this.#lockMs, mayHaveCrashed: true }, STORE_WAIT_MS.broken);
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
    this.#hold?.close();
    // Suspending makes the client library abort its running jobs, which would send `lost` messages. Close the
    // outbox first, because the worker can still resume these jobs on another stream.
    const sent = this.#outbox.close();
    await this.#processing?.suspend(options);
    await this.#client.close(0);
    await sent;
  }
}
