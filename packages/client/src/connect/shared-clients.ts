// The clients that all queues and topics of one `connect()` share, and the order in which they are closed:
// workers first, because their handlers still write.
import { BACKOFF, RetryTimer, settledUntil } from '@tidemark/async';
import { TidemarkError, type Clock } from '@tidemark/core';
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import type { CoordinatorContact } from '../group/coordinator-contact.ts';
import type { Receipt } from '../producer/receipt.ts';
import type { JobCompletion } from '../queue/job-completion.ts';
import { ShareWiringPool } from '../queue/share-wiring.ts';
import { clockOf, type ClientOptions } from '../settings/client-settings.ts';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import { durationMs, type Duration } from '../settings/duration.ts';
import { detached } from './detached.ts';
import { CLEANUP_TIMEOUT_MS, GracefulClose } from './graceful-close.ts';
import type { Incoming, MiddlewareChain, Outgoing } from './middleware.ts';
import { Provisioner } from './provisioner.ts';
import { RecordWriter } from './record-writer.ts';
import { DEFAULT_SEND_TIMEOUT_MS, SendDeadline } from './send-deadline.ts';
import { SuspectGate } from './suspect-gate.ts';
import { TransactionBuffer, type BufferedWrite } from './transaction-buffer.ts';
import { TransactionWriter } from './transaction-writer.ts';
import { WorkerMonitor, type MonitoredLoop, type WorkerStatus } from './worker-status.ts';

/** `record` is set if the error concerns a job or record. */
export type ErrorListener = (error: unknown, record?: ConsumerRecord<string, Uint8Array>) => void;

export interface CloseOptions {
  /**
   * How long to wait for running handlers before their signals are aborted. Calling `close` again with a
   * shorter timeout shortens the wait. Default: `'30s'`.
   */
  readonly timeout?: Duration | undefined;
}

/**
 * Processes a queue or topic in the background. It reports errors to `onError` and tries again, until it is
 * closed.
 */
export interface Worker {
  /** The worker's state now, for a health check. Reading it makes no call to a broker. */
  readonly status: WorkerStatus;
  /**
   * Stops taking new work and waits for the running handlers. Inside a handler, call it without `await`,
   * because it waits for that handler. Calling it again is safe.
   */
  close(options?: CloseOptions): Promise<void>;
}

/** The loop behind a `Worker`. */
export interface WorkerLoop extends MonitoredLoop {
  /** Processes jobs or records until the worker closes. If it rejects, it is called again after a backoff. */
  run(closing: AbortSignal): Promise<void>;
  /** Waits for running handlers until `timeout` is aborted. */
  close(timeout: AbortSignal): Promise<void>;
}

/** Something with connections of its own, such as a reader. Closing it again must be safe. */
interface Resource {
  close(): Promise<void>;
}

/**
 * All writes of the call end at the same time, whenever they begin. If a later one outlasted an earlier one,
 * it could be stored alone, and a retry of the call would store the two in the wrong order.
 */
export interface BorrowingCall {
  /** Counts from the borrowing, and is capped at the `sendTimeout` of the owning client. */
  readonly timeoutMs: number;
  /** Aborting this signal drops the writes that have not been sent yet, and rejects later ones. */
  readonly signal?: AbortSignal | undefined;
}

export interface BorrowOptions {
  readonly onError?: ErrorListener | undefined;
  /** Set this if the borrowed client serves a single call. */
  readonly call?: BorrowingCall | undefined;
  /** This queue is declared on its next use, even if the owner has done so before. */
  readonly redeclaredQueue?: string | undefined;
}

const closeOptions = createPropertyCheck<CloseOptions>({ timeout: true });

export class SharedClients {
  readonly options: ClientOptions;
  readonly clock: Clock;
  readonly onError: ErrorListener;
  readonly middleware: MiddlewareChain;
  readonly provisioner: Provisioner;
  readonly workerWirings: ShareWiringPool;
  readonly suspects: SuspectGate;
  readonly #records: RecordWriter;
  readonly #transactions: TransactionWriter;
  readonly #transactionPrefix: string;
  /**
   * A separate writer for the jobs of `Queue.request`. Their short deadlines must not expire batches that
   * contain other jobs.
   */
  readonly #requests: RecordWriter;
  /** Each worker with the queue that it processes, if any. */
  readonly #workers = new Map<
    GracefulClose,
    { readonly worker: Worker; readonly queue: string | undefined }
  >();
  readonly #resources = new Set<Resource>();
  /** Calls that `close` waits for. */
  readonly #calls = new Set<Promise<unknown>>();
  readonly #closing: GracefulClose;
  readonly #sendTimeoutMs: number;
  /** The instance whose producers and connections this one uses, if `borrow` created it. */
  readonly #owner: SharedClients | undefined;
  /** See `BorrowingCall`. */
  #callDeadline: SendDeadline | undefined;
  /** Set during `close`, once the workers have ended. New calls are rejected from then on. */
  #isClosed = false;

  constructor(
    options: ClientOptions,
    transactionPrefix: string,
    onError: ErrorListener,
    middleware: MiddlewareChain,
    sendTimeoutMs = DEFAULT_SEND_TIMEOUT_MS,
    owner?: SharedClients,
  ) {
    this.#owner = owner;
    this.#transactionPrefix = transactionPrefix;
    this.#sendTimeoutMs = sendTimeoutMs;
    this.options = options;
    this.clock = clockOf(options);
    this.onError = onError;
    this.middleware = middleware;
    this.provisioner = owner?.provisioner ?? new Provisioner(options);
    this.workerWirings = owner?.workerWirings ?? new ShareWiringPool(options);
    this.suspects = owner?.suspects ?? new SuspectGate(this.clock);
    const { writes } = this.provisioner;
    this.#records = owner ? owner.#records : new RecordWriter(options, writes, sendTimeoutMs);
    this.#requests = owner ? owner.#requests : new RecordWriter(options, writes, sendTimeoutMs);
    this.#transactions = owner
      ? owner.#transactions
      : new TransactionWriter(options, transactionPrefix, writes, sendTimeoutMs);
    this.#closing = new GracefulClose(this.clock, (timeout) => this.#close(timeout));
  }

  borrow({ onError = this.onError, call, redeclaredQueue }: BorrowOptions): SharedClients {
    if (redeclaredQueue !== undefined) this.provisioner.queue(redeclaredQueue).forget();
    const borrowed = new SharedClients(
      this.options,
      this.#transactionPrefix,
      onError,
      this.middleware,
      Math.min(call?.timeoutMs ?? Infinity, this.#sendTimeoutMs),
      this,
    );
    if (call !== undefined)
      borrowed.#callDeadline = new SendDeadline(this.clock, borrowed.#sendTimeoutMs, Infinity, call.signal);
    call?.signal?.addEventListener('abort', () => this.#records.dropCancelled());
    return borrowed;
  }

  /**
   * Serializes a record at once, and sends it or adds it to `transaction`. Records are sent in call order.
   * `resultOf` builds the return value, and gets no receipt in a transaction.
   */
  write<T>(
    kind: Outgoing['kind'],
    create: () => BufferedWrite,
    transaction: TransactionBuffer | undefined,
    resultOf: (receipt?: Receipt) => T,
  ): Promise<T> {
    if (transaction instanceof TransactionBuffer) return this.#buffer(kind, transaction, create, resultOf());
    return this.#track(async () => {
      requireNoTransaction(transaction);
      const write = create();
      const store = async (): Promise<Receipt> =>
        (write.receipt = await detached(() => this.#records.write(write, this.sendDeadline())));
      try {
        return resultOf(await this.middleware.send(kind, [write], store));
      } catch (error) {
        throw this.#withHandlerAdvice(error, write.record.topic);
      }
    });
  }

  #buffer<T>(
    kind: Outgoing['kind'],
    transaction: TransactionBuffer,
    create: () => BufferedWrite | BufferedWrite[],
    result: T,
  ): Promise<T> {
    const { middleware } = this;
    if (!middleware.wrapsWrites) return transaction.add(create, result);
    return transaction.add(create, result, (writes, accept) => middleware.send(kind, writes, accept));
  }

  /**
   * Adds advice to a "queue is full" error if this client also processes that queue. The call may come from a
   * handler, which blocks the very worker that could make space.
   */
  #withHandlerAdvice(error: unknown, queue: string): unknown {
    const isFull =
      error instanceof TidemarkError &&
      error.error === 'THROTTLING_QUOTA_EXCEEDED' &&
      error.detail.includes('maxBacklog');
    if (!isFull || ![...this.#workers.values()].some((each) => each.queue === queue)) return error;
    const advice = `In a handler of ${queue}, use add(data, { transaction: job.transaction }), so that a full queue costs no attempt`;
    return new TidemarkError(error.error, `${error.detail}. ${advice}`, { cause: error });
  }

  /** Returns the deadline of a write that begins now. */
  sendDeadline(): SendDeadline {
    return this.#callDeadline ?? new SendDeadline(this.clock, this.#sendTimeoutMs);
  }

  transaction<T>(work: (transaction: TransactionBuffer) => T): Promise<Awaited<T>> {
    return this.#track(async (): Promise<Awaited<T>> => {
      const transaction = new TransactionBuffer();
      const { result, writes } = await transaction.collect(() => work(transaction));
      if (writes.length > 0) await this.#commit(writes);
      return result;
    });
  }

  #commit(writes: readonly BufferedWrite[]): Promise<unknown> {
    return detached(() => this.#transactions.commit(writes, undefined, this.sendDeadline()));
  }

  /**
   * Commits a handler's writes together with its job's completion. This is not tracked in `#calls`, because
   * closing the worker already waits for it.
   */
  completeJob(queue: string, writes: readonly BufferedWrite[], job: JobCompletion): Promise<boolean> {
    return this.#transactions.jobs.commit(queue, writes, job);
  }

  /**
   * Like `write`, for the jobs of a flow. Without a transaction, they get one of their own, and it rejects
   * like `TransactionWriter.commit`.
   */
  writeFlow<T>(
    create: () => BufferedWrite[],
    transaction: TransactionBuffer | undefined,
    resultOf: (rootReceipt?: Receipt) => T,
  ): Promise<T> {
    if (transaction instanceof TransactionBuffer) return this.#buffer('job', transaction, create, resultOf());
    return this.#track(async () => {
      requireNoTransaction(transaction);
      const writes = create();
      await this.middleware.send('job', writes, () => this.#commit(writes));
      return resultOf(writes[0]!.receipt);
    });
  }

  /** Like `#track`, for work that calls no code of the application, and so does not need its context. */
  call<T>(work: () => Promise<T>): Promise<T> {
    return this.#track(() => detached(work));
  }

  /** Rejects if the client is closed. Otherwise, `close` waits for the call. */
  async #track<T>(work: () => Promise<T>): Promise<T> {
    if (this.#isClosed) throw closedError();
    const call = this.#owner ? this.#owner.#track(work) : work();
    this.#calls.add(call);
    try {
      return await call;
    } finally {
      this.#calls.delete(call);
    }
  }

  /**
   * Stores the job of a `Queue.request`. The job is never sent after `timeoutMs`, but the promise can settle
   * later.
   */
  writeRequest(write: BufferedWrite, timeoutMs: number): Promise<Receipt> {
    return this.#requests.write(write, new SendDeadline(this.clock, this.#sendTimeoutMs, timeoutMs));
  }

  /**
   * Throws INVALID_REQUEST if the client is closed. Calls that `close` should not wait for use this instead
   * of `call`.
   */
  requireOpen(): void {
    if (this.#isClosed) throw closedError();
  }

  /** Creates a resource that `close` closes, unless `release` has done so before. */
  open<T extends Resource>(create: () => T): T {
    this.requireOpen();
    const resource = detached(create);
    this.#resources.add(resource);
    return resource;
  }

  async release(resource: Resource): Promise<void> {
    await resource.close();
    this.#resources.delete(resource);
  }

  /** Calls a handler through the middleware, in a context of its own. */
  callHandler<Argument extends Incoming>(
    handler: (argument: Argument) => unknown,
    argument: Argument,
  ): unknown {
    return detached(() => this.middleware.handle(argument, handler));
  }

  startWorker(create: (contact: CoordinatorContact) => WorkerLoop, queue?: string): Worker {
    if (this.#closing.hasBegun) throw closedError();
    const monitor = new WorkerMonitor(this.clock);
    const loop = detached(() => create(monitor.contact));
    const stop = new AbortController();
    const closing: GracefulClose = new GracefulClose(this.clock, async (timeout) => {
      monitor.closing('stopping');
      stop.abort();
      await loop.close(timeout);
      monitor.closing('stopped');
      this.#workers.delete(closing);
    });
    const worker: Worker = {
      get status() {
        return monitor.status(loop);
      },
      close: async (options = {}) => closing.within(closeTimeoutMs(options)),
    };
    this.#workers.set(closing, { worker, queue });
    detached(() => this.#keepRunning(loop, monitor, stop.signal));
    return worker;
  }

  isHealthy(): boolean {
    return (
      !this.#closing.hasBegun && [...this.#workers.values()].every(({ worker }) => worker.status.isHealthy)
    );
  }

  async close(options: CloseOptions): Promise<void> {
    const timeoutMs = closeTimeoutMs(options);
    await Promise.all([...this.#workers.keys(), this.#closing].map((each) => each.within(timeoutMs)));
  }

  #keepRunning(loop: WorkerLoop, monitor: WorkerMonitor, closing: AbortSignal): void {
    const { random = Math.random } = this.options;
    const policy = { ...BACKOFF.restart, random, resetAfterMs: BACKOFF.restart.maxMs };
    const restart = new RetryTimer(this.clock, policy, () => void run());
    const run = async (): Promise<void> => {
      monitor.runStarted();
      await loop.run(closing).catch((error: unknown) => {
        if (closing.aborted) return;
        monitor.runFailed(error);
        this.onError(error);
      });
      restart.backOff();
    };
    closing.addEventListener('abort', () => restart.close(), { once: true });
    void run();
  }

  async #close(timeout: AbortSignal): Promise<void> {
    await Promise.all([...this.#workers.keys()].map((worker) => worker.within(Infinity)));
    this.#isClosed = true;
    await Promise.all([...this.#resources].map((resource) => this.release(resource)));
    await settledUntil(this.#calls, timeout);
    if (this.#owner !== undefined) return;
    await Promise.all([
      this.provisioner.close(),
      this.#records.close(CLEANUP_TIMEOUT_MS),
      this.#transactions.close(CLEANUP_TIMEOUT_MS),
      this.#requests.close(0),
    ]);
  }
}

/**
 * Rejects a `transaction` option that is not a `TransactionBuffer`. JavaScript callers may pass anything,
 * such as the transaction of a `Producer`.
 */
function requireNoTransaction(transaction: unknown): void {
  if (transaction === undefined) return;
  const text = 'transaction must be that of tidemark.transaction() or of a handler of process()';
  throw new TidemarkError('INVALID_REQUEST', text);
}

function closeTimeoutMs(options: CloseOptions): number {
  requireKnownProperties('close', closeOptions, options);
  return durationMs('timeout', options.timeout ?? '30s');
}

const closedError = (): TidemarkError => new TidemarkError('INVALID_REQUEST', 'the client is closed');
