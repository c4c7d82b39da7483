// ShareConsumer: a member of a share group (KIP-932). Any number of consumers can share a partition. Each
// record is locked for one of them, which acknowledges it.
import process from 'node:process';
import { settledUntil, settledWithin } from '@tidemark/async';
import { DeadlineTimer, TidemarkError } from '@tidemark/core';
import type { BoundTopicsOutput } from '@tidemark/messages';
import { deserializersOf } from '../consumer/consumer-record.ts';
import type { ShareConsumerConfigOptions } from '../generated/client-config.ts';
import { CoordinatorCalls, transportOf } from '../group/coordinator-calls.ts';
import { errorMessageOf } from '../handler-outcome.ts';
import { DeletedTopics } from '../metadata/deleted-topics.ts';
import { UnauthorizedTopics } from '../metadata/unauthorized-topics.ts';
import { UnknownTopics } from '../metadata/unknown-topics.ts';
import type { Deserializer } from '../serializers.ts';
import type { ClientOptions } from '../settings/client-settings.ts';
import { requireNonEmptyList } from '../settings/option-checks.ts';
import { queueSettings, type QueueSettings } from '../settings/queue-settings.ts';
import { Acknowledger, type AcknowledgerOptions } from './acknowledger.ts';
import { CancelledJobs } from './cancelled-jobs.ts';
import type { DeliveredRecord } from './delivery.ts';
import { JobPrefetchWindow } from './job-prefetch-window.ts';
import { LockTakeover } from './lock-takeover.ts';
import { PendingResults } from './pending-results.ts';
import type { MemberResume, RemoteMember } from './remote-member.ts';
import { ShareRecord, type JobContext, type SuspendOptions } from './share-record.ts';
import { runJobs, type ShareRecordHandler, type ShareRunOptions } from './queue-run.ts';
import { ShareCalls } from './share-calls.ts';
import { ShareFetcher, type AssignedPartition } from './share-fetcher.ts';
import { ShareMembership } from './share-membership.ts';
import { ShareWiringPool, type ShareWiring } from './share-wiring.ts';

export interface ShareConsumerOptions<K = Uint8Array, V = Uint8Array> extends ClientOptions {
  /**
   * The ID of the share group. Each record goes to one consumer of the group, and is delivered again only if
   * that attempt does not succeed.
   */
  readonly groupId: string;
  readonly topics: readonly string[];
  /** Settings by their Kafka names, e.g. `{ 'max.poll.records': 10 }`. */
  readonly config?: ShareConsumerConfigOptions | undefined;
  /** Converts record keys, as `valueDeserializer` converts values. Default: the raw bytes. */
  readonly keyDeserializer?: Deserializer<K> | undefined;
  readonly valueDeserializer?: Deserializer<V> | undefined;
  /**
   * How long the client keeps renewing the lock of a record, in ms. After that, the lock expires and other
   * consumers can get the record. Default: 1 hour.
   */
  readonly maxProcessingMs?: number | undefined;
  /**
   * Called when an acknowledgement had no effect, so that the record is delivered again. Default: emits a
   * process warning.
   */
  readonly onLate?: ((job: ShareRecord<K, V>, error: TidemarkError) => void) | undefined;
  /**
   * Receives errors that concern a single topic, partition or record and do not stop the consumer. It also
   * receives the errors that a handler of `run` throws, together with the job. Default: emits a process
   * warning.
   */
  readonly onError?: ((error: unknown, job?: ShareRecord<K, V>) => void) | undefined;
  /**
   * Prefetches short jobs to hide the latency of fetches. It applies with `share.acquire.mode=record_limit`,
   * where `max.poll.records` is the number of concurrent jobs. Default: false.
   *
   * While jobs take less than 50 ms, the consumer fetches about 5 ms of extra work, and releases records that
   * have not started within 50 ms. If fetches take 15 ms or more, it prefetches up to 600 ms of work, and
   * keeps records for up to 1 s.
   */
  readonly prefetchesShortJobs?: boolean | undefined;
  /** Set if the consumer forwards its jobs to a worker in another process. @internal */
  readonly remote?: RemoteMember<K, V> | undefined;
  /** The consumer also reads the topics to which its group is bound. @internal */
  readonly followsBindings?: boolean;
  /**
   * A pool through which consumers with the same `ClientOptions` share connections and metadata. Default: a
   * private pool. @internal
   */
  readonly wirings?: ShareWiringPool;
  /** Called with the name and ID of each assigned topic when the assignment changes. @internal */
  readonly onTopic?: (topic: string, topicId: string) => void;
}

export interface ShareCloseOptions {
  /**
   * How long to wait in total for running jobs, acknowledgements and leaving the group, in ms. Default:
   * 30,000.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Set this if one of the unfinished jobs may be the reason for closing. Their attempts then count, as after
   * a crash. Default: false.
   */
  readonly hasCrashed?: boolean | undefined;
}

const CLOSE_TIMEOUT_MS = 30_000;
/**
 * The minimum time that `close` waits for unfinished jobs to be released, even after its timeout. Without the
 * release, they would lose an attempt.
 */
const RELEASE_TIMEOUT_MS = 1_000;
const MAX_PROCESSING_MS = 60 * 60_000;

/**
 * A member of a share group (KIP-932). Any number of members can share a partition; each record is locked for
 * one of them at a time.
 *
 * @example
 * await using shareConsumer = new ShareConsumer({ brokers: ['localhost:9290'], groupId: 'mailers', topics: ['emails'] });
 * await shareConsumer.run((job) => console.log(job.record.value), { concurrency: 10 });
 */
export class ShareConsumer<K = Uint8Array, V = Uint8Array> {
  readonly #options: ShareConsumerOptions<K, V>;
  readonly #settings: QueueSettings;
  readonly #wiring: ShareWiring;
  readonly #acknowledger: Acknowledger;
  readonly #fetcher: ShareFetcher<K, V>;
  readonly #jobContext: JobContext<K, V>;
  readonly #unknown: UnknownTopics;
  readonly #onError: (error: unknown, job?: ShareRecord<K, V>) => void;
  /** Jobs that the application has not acknowledged yet. */
  readonly #open = new Set<ShareRecord<K, V>>();
  /**
   * Jobs that may have caused a failure, for example because the application left its `for await` loop while
   * handling them. `close` lets their attempts count.
   */
  readonly #dropped = new WeakSet<ShareRecord<K, V>>();
  /**
   * One shared timer that starts the renewal timers of the open jobs. Most jobs end before their first
   * renewal, and so never need their own timer.
   */
  readonly #renewals: DeadlineTimer;
  readonly #pendingResults: PendingResults<ShareRecord<K, V>>;
  readonly #calls: ShareCalls;
  readonly #cancelled: CancelledJobs;
  readonly #runs = new Set<Promise<void>>();
  /** Iterations that wait for a job. */
  readonly #waiting: (() => void)[] = [];
  #membership: ShareMembership | undefined;
  #memberId = '';
  #assigned: readonly AssignedPartition[] = [];
  readonly #takeover: LockTakeover | undefined;
  /**
   * Set by `suspend` if the worker's next member will take over locks. Closing then does not tell the leaders
   * that this member has left, which would end those locks.
   */
  #keepsLocks = false;
  /**
   * The functions that end the metadata subscriptions. Undefined until the application requests its first
   * job.
   */
  #unfollow: readonly (() => void)[] | undefined;
  #boundTopics: BoundTopicsOutput['topics'] = [];
  /** The error that ended the group membership. The next request for a job throws it. */
  #failure: TidemarkError | undefined;
  #closing: Promise<void> | undefined;

  /**
   * Creates the consumer, which connects when the first record is requested. Throws INVALID_CONFIG for an
   * invalid setting.
   */
  constructor(options: ShareConsumerOptions<K, V>) {
    requireNonEmptyList('topics', options.topics, 'topic');
    this.#options = options;
    this.#settings = queueSettings(options.config, options.groupId);
    this.#wiring = (options.wirings ?? new ShareWiringPool(options)).acquire();
    this.#onError = options.onError ?? warnOfError;
    this.#renewals = new DeadlineTimer(this.#wiring.clock, () => {
      for (const job of this.#open) job.scheduleRenewals();
    });
    this.#calls = new ShareCalls({
      ...this.#wiring,
      connections: this.#wiring.recordConnections,
      onCancelled: (records) => this.#cancelled.reported(records),
      onPaused: () => this.#fetcher.releasePrefetched(),
      onFenced: options.remote?.onFenced,
    });
    const parts = { settings: this.#settings, ...this.#wiring, calls: this.#calls };
    this.#cancelled = new CancelledJobs({ ...parts, running: this.#open });
    const acknowledging = { ...parts, deletedTopics: new DeletedTopics(this.#wiring) };
    this.#acknowledger = new Acknowledger({
      ...acknowledging,
      onReleaseLost: (records) => this.#fetcher.inventories.failed(records, -1),
    });
    const { remote } = options;
    this.#pendingResults = new PendingResults<ShareRecord<K, V>>({
      clock: this.#wiring.clock,
      acknowledger: this.#acknowledger,
      onBlocked: (job, cause) => {
        remote?.onBlocked(job.record);
        const text = `the handler has finished, and its result waits without using an attempt: ${cause.detail}`;
        this.#onError(new TidemarkError(cause.error, text, { cause }), job);
      },
    });
    this.#takeover = remote?.resume && this.#createTakeover(acknowledging, remote.memberId, remote.resume);
    const slots = (): number => remote?.demand.slots ?? this.#settings.maxRecords;
    const prefetch =
      options.prefetchesShortJobs === true
        ? new JobPrefetchWindow({ slots, isRemote: remote !== undefined })
        : undefined;
    this.#fetcher = new ShareFetcher<K, V>({
      ...parts,
      acknowledger: this.#acknowledger,
      deserializers: deserializersOf(options),
      inProgress: () => this.#open.size + this.#pendingResults.throttledCount,
      offsetsInProgress: (topicId, partition) =>
        [...this.#open]
          .filter(({ locked }) => locked.topicId === topicId && locked.partition === partition)
          .map(({ locked }) => locked.firstOffset),
      prefetch,
      demand: remote?.demand,
      runsJobsRemotely: remote !== undefined,
      onUpdate: () => this.#wake(),
      onError: this.#onError,
    });
    const { maxProcessingMs = MAX_PROCESSING_MS, onLate = warnOfLateness } = options;
    this.#jobContext = {
      clock: this.#wiring.clock,
      acknowledger: this.#acknowledger,
      pendingResults: this.#pendingResults,
      maxProcessingMs,
      holdsJobs: remote?.holdsJobs === true,
      onLate,
      onResult: (job, durationMs) => {
        this.#open.delete(job);
        prefetch?.jobFinished(durationMs);
      },
      onEnd: (job) => {
        this.#open.delete(job);
        if (job.locked.hasResult !== true) this.#fetcher.inventories.lockLost(job.locked);
        this.#fetcher.jobEnded();
      },
    };
    const { metadata } = this.#wiring;
    const { requestTimeoutMs } = this.#settings;
    this.#unknown = new UnknownTopics({ metadata, requestTimeoutMs, reportError: this.#onError });
  }

  /** Same as `records()`. */
  [Symbol.asyncIterator](): AsyncIterableIterator<ShareRecord<K, V>> {
    return this.records();
  }

  /**
   * Iterates over records until `break`, `close()` or abort. Acknowledge each of them. Several iterations can
   * run at the same time. Throws errors that concern the whole consumer, such as GROUP_AUTHORIZATION_FAILED;
   * the next iteration tries again.
   */
  async *records({ signal }: { readonly signal?: AbortSignal | undefined } = {}): AsyncGenerator<
    ShareRecord<K, V>,
    void,
    undefined
  > {
    const wake = (): void => this.#wake();
    signal?.addEventListener('abort', wake);
    let job: ShareRecord<K, V> | undefined;
    try {
      while (this.#closing === undefined && signal?.aborted !== true) {
        job = this.#next();
        if (job === undefined) await this.#changed();
        else yield job;
        job = undefined;
      }
    } finally {
      if (job !== undefined) this.#dropped.add(job);
      signal?.removeEventListener('abort', wake);
    }
  }

  /**
   * Calls `handler` for each job, up to `concurrency` at a time. Unless the handler acknowledges the job
   * itself:
   * - If it returns, the job is accepted.
   * - If it throws, the attempt fails and `onError` receives the error.
   * - If it returns after `job.signal` was aborted, the job is not accepted, because the handler may have
   *   stopped early.
   *
   * Resolves after an abort or `close()`, once the running handlers have finished. Rejects with
   * INVALID_REQUEST for invalid options, and with the errors of `records()`.
   */
  async run(handler: ShareRecordHandler<K, V>, options: ShareRunOptions = {}): Promise<void> {
    const run = runJobs({
      handler,
      options,
      onError: this.#onError,
      take: () => this.#next(),
      changed: () => this.#changed(),
      isClosing: () => this.#closing !== undefined,
      wake: () => this.#wake(),
    });
    this.#runs.add(run);
    await run.finally(() => this.#runs.delete(run));
  }

  /** A permanent error that currently keeps the consumer from reading a topic or partition. @internal */
  get readError(): TidemarkError | undefined {
    const { metadata } = this.#wiring;
    const ofTopic = this.#options.topics.map((topic) => metadata.topicError(topic)).find(Boolean);
    return ofTopic ?? this.#assigned.map((each) => this.#fetcher.errorOf(each)).find(Boolean);
  }

  /** Tells the consumer that its remote worker may be able to take more jobs. @internal */
  demandChanged(): void {
    this.#wake();
  }

  /**
   * Releases prefetched records, waits for the handlers of `run` and for acknowledgements, leaves the group
   * and closes the connections. Calling it again is safe.
   *
   * Jobs that are still unacknowledged have their signal aborted, and are released without using an attempt.
   * The exception is a job during which the application left its `for await` loop. That job may have thrown,
   * so its attempt counts.
   *
   * Inside a handler of `run`, call this without `await`, or it waits for that handler until `timeoutMs` has
   * passed.
   */
  close({ timeoutMs = CLOSE_TIMEOUT_MS, hasCrashed = false }: ShareCloseOptions = {}): Promise<void> {
    const { clock } = this.#wiring;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const leftMs = (): number => Math.max(0, deadlineMs - clock.monotonicMs());
    if (hasCrashed) for (const job of this.#open) this.#dropped.add(job);
    this.#closing ??= this.#close((work) => settledWithin(clock, work, timeoutMs), leftMs);
    return this.#closing;
  }

  /**
   * Like `close`, but waits for jobs until `timeout` is aborted. Each further step may take
   * `stepMs`. @internal
   */
  closeAfter(timeout: AbortSignal, stepMs: number): Promise<void> {
    const wait = async (work: readonly Promise<void>[]): Promise<void> => {
      await settledUntil(work, timeout);
      if (!timeout.aborted) await settledUntil([this.#acknowledger.idle(Infinity)], timeout);
    };
    this.#closing ??= this.#close(wait, () => stepMs);
    return this.#closing;
  }

  /** Closes the consumer, but leaves its running jobs locked. Each step may take `stepMs`. @internal */
  suspend(options: SuspendOptions, stepMs: number): Promise<void> {
    this.#keepsLocks = this.#open.size > 0 || !this.#acknowledger.isIdle || this.#takeover !== undefined;
    this.#closing ??= this.#close(
      ([fetching]) => fetching!,
      () => stepMs,
    );
    for (const job of this.#open) job.suspend(options);
    return this.#closing;
  }

  /** Calls `close` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #close(wait: (work: readonly Promise<void>[]) => Promise<void>, leftMs: () => number): Promise<void> {
    this.#wake();
    this.#unknown.want([]);
    this.#takeover?.close();
    const fetching = this.#fetcher.close();
    await wait([fetching, ...this.#runs]);
    this.#renewals.cancel();
    if (this.#open.size > 0) await this.#endOpenJobs(fetching, Math.max(leftMs(), RELEASE_TIMEOUT_MS));
    else await this.#acknowledger.idle(leftMs());
    this.#pendingResults.close();
    if (!this.#keepsLocks)
      await this.#acknowledger.leave(this.#memberId, this.#fetcher.usedAddresses, leftMs());
    await this.#membership?.close(leftMs());
    for (const stop of this.#unfollow ?? []) stop();
    this.#calls.close();
    this.#wiring.release();
    this.#acknowledger.close();
  }

  /**
   * Aborts and releases the unfinished jobs. A pending fetch of this consumer could receive the released
   * records again, so this also waits for `fetching`, which resolves after the fetcher has released
   * everything.
   */
  async #endOpenJobs(fetching: Promise<void>, timeoutMs: number): Promise<void> {
    const why = 'the consumer was closed before the job had ended';
    for (const job of this.#open) {
      if (this.#dropped.has(job)) job.abandon(why);
      else job.interrupt(why);
    }
    const stored = fetching.then(() => this.#acknowledger.idle(timeoutMs));
    await settledWithin(this.#wiring.clock, [stored], timeoutMs);
  }

  /** Joins the group when the application requests the first job, and again after an error. */
  #join(): void {
    if (this.#membership !== undefined || this.#failure !== undefined) return;
    const { topics } = this.#options;
    const { clock, random, heartbeats } = this.#wiring;
    const settings = this.#settings;
    this.#followTopics(topics);
    this.#membership = new ShareMembership({
      settings,
      topics,
      clock,
      random,
      fixedMemberId: this.#options.remote?.memberId,
      replacedMemberId: this.#options.remote?.resume?.formerMemberId,
      heartbeats,
      calls: new CoordinatorCalls({
        ...settings,
        clock,
        random,
        transport: transportOf(this.#wiring),
        contact: this.#options.coordinatorContact,
      }),
      onTopic: this.#options.onTopic,
      onBoundTopics:
        this.#options.followsBindings === true ? (bound) => this.#followBoundTopics(bound) : undefined,
      onAssigned: (memberId, partitions) => {
        this.#memberId = memberId;
        for (const job of this.#open) {
          if (job.locked.memberId !== memberId) job.abandon('the group has removed this consumer');
        }
        this.#assigned = partitions;
        this.#assign();
      },
      onFailed: (error) => {
        this.#membership = undefined;
        this.#failure = error;
        this.#wake();
      },
    });
  }

  #assign(): void {
    const takeover = this.#takeover;
    const topics = [...this.#options.topics, ...this.#boundTopics.map(({ topic }) => topic)];
    takeover?.include(topics);
    // The bound topics are known once the member has joined.
    if (this.#memberId !== '' && takeover?.hasCovered(topics) === true)
      this.#options.remote!.resume!.onTakenOver();
    this.#fetcher.assign(
      this.#memberId,
      this.#assigned.filter((each) => takeover?.isDone(each) ?? true),
    );
  }

  #createTakeover(parts: AcknowledgerOptions, memberId: string, resume: MemberResume<K, V>): LockTakeover {
    return new LockTakeover({
      ...parts,
      ...resume,
      memberId,
      onKept: (record, locked, isCancelled) => {
        const job = this.#begin({ record: resume.toRecord(record), locked });
        if (this.#cancelled.take(locked) || isCancelled) job.cancel();
        resume.onKept(record, job);
      },
      onPartitionDone: () => this.#assign(),
      onError: this.#onError,
    });
  }

  #followTopics(topics: readonly string[]): void {
    if (this.#unfollow !== undefined) return;
    const { metadata } = this.#wiring;
    // Besides reporting unknown topics, this call requests the topics' metadata.
    this.#unknown.want(topics);
    const unauthorized = new UnauthorizedTopics(metadata, this.#onError);
    this.#unfollow = [
      metadata.keepTopics(() => [...topics, ...this.#boundTopics.map(({ topic }) => topic)]),
      // The watch tells the consumer about leader changes at once.
      metadata.watchTopics('tracked'),
      metadata.onChange(() => unauthorized.check(topics)),
      metadata.onChange(() => this.#cancelled.followLeaders()),
      ...(this.#takeover === undefined ? [] : [metadata.onChange(() => this.#assign())]),
    ];
    this.#takeover?.start();
    unauthorized.check(topics);
  }

  #followBoundTopics({ topics, unauthorizedCount }: BoundTopicsOutput): void {
    const { groupId } = this.#options;
    this.#boundTopics = topics;
    for (const { topic } of topics) this.#wiring.metadata.use(topic);
    if (unauthorizedCount === 0) return;
    const text = `this worker may not read ${unauthorizedCount} of the topics to which ${groupId} is bound: allow read on the topics in \`tidemark group bindings ${groupId}\``;
    this.#onError(new TidemarkError('TOPIC_AUTHORIZATION_FAILED', text));
  }

  #throwFailure(): void {
    const failure = this.#failure;
    this.#failure = undefined;
    if (failure !== undefined) throw failure;
  }

  #next(): ShareRecord<K, V> | undefined {
    this.#join();
    this.#throwFailure();
    let delivered = this.#fetcher.take();
    for (
      ;
      delivered !== undefined && this.#cancelled.take(delivered.locked);
      delivered = this.#fetcher.take()
    )
      void this.#acknowledger.send(delivered.locked, 'release');
    return delivered && this.#begin(delivered);
  }

  #begin(delivered: DeliveredRecord<K, V>): ShareRecord<K, V> {
    const job = new ShareRecord<K, V>(delivered, this.#jobContext);
    this.#open.add(job);
    this.#renewals.setAt(job.renewalAtMs);
    return job;
  }

  /** Resolves when there may be another job, or the iteration may have to end. */
  #changed(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  #wake(): void {
    if (this.#waiting.length > 0) for (const wake of this.#waiting.splice(0)) wake();
  }
}

function warnOfError(error: unknown, job?: ShareRecord<unknown, unknown>): void {
  const text = errorMessageOf(error);
  const { topic, partition, offset } = job?.record ?? {};
  const location = job === undefined ? '' : `the handler failed for ${topic}:${partition}:${offset}: `;
  process.emitWarning(location + text, 'ShareConsumerWarning');
}

function warnOfLateness(_job: unknown, { message }: TidemarkError): void {
  process.emitWarning(`${message}; the record is delivered again`, 'LateAcknowledgementWarning');
}
