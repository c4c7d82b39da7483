// ShareConsumer: a member of a share group (KIP-932). Any number of consumers can share a partition. Each record is locked for one of them, which
// acknowledges it.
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
  /** The share group. All its consumers together get each record once, unless an attempt fails. */
  readonly groupId: string;
  readonly topics: readonly string[];
  /** Settings by their Kafka names, e.g. `{ 'max.poll.records': 10 }`. */
  readonly config?: ShareConsumerConfigOptions | undefined;
  /** Default: raw bytes. */
  readonly keyDeserializer?: Deserializer<K> | undefined;
  readonly valueDeserializer?: Deserializer<V> | undefined;
  /** How long a job may take, in ms. Until then, the client renews its lock. Afterwards, others get the record. Default: 1 hour. */
  readonly maxProcessingMs?: number | undefined;
  /** Called when an acknowledgement had no effect, so that the record is delivered again. Default: emits a process warning. */
  readonly onLate?: ((job: ShareRecord<K, V>, error: TidemarkError) => void) | undefined;
  /**
   * Receives errors of single topics, partitions and records, which do not stop the consumer, and the errors of the handler in `run`, with the
   * job. Default: emits a process warning.
   */
  readonly onError?: ((error: unknown, job?: ShareRecord<K, V>) => void) | undefined;
  /**
   * For `share.acquire.mode=record_limit`, with `max.poll.records` as the number of concurrent jobs. While jobs take less than 50 ms, fetches 5 ms of work
   * beyond that limit. Records that have not started after 50 ms are released. If fetches take 15 ms or more, both times
   * grow with them, up to 600 ms and 1 s. Default: false.
   */
  readonly prefetchesShortJobs?: boolean | undefined;
  /** The jobs run in another process. @internal */
  readonly remote?: RemoteMember<K, V> | undefined;
  /** The consumer also reads the topics to which its group is bound. @internal */
  readonly followsBindings?: boolean;
  /** Of consumers with the same `ClientOptions`. Default: one for this consumer. @internal */
  readonly wirings?: ShareWiringPool;
  /** See `ShareMembershipOptions`. @internal */
  readonly onTopic?: (topic: string, topicId: string) => void;
}

export interface ShareCloseOptions {
  /** How long to wait for running jobs, for acknowledgements and for the coordinator. Default: 30 s. */
  readonly timeoutMs?: number | undefined;
  /** Set this if one of the unfinished jobs may be the reason for closing. Their attempts then count, as after a crash. Default: false. */
  readonly hasCrashed?: boolean | undefined;
}

const CLOSE_TIMEOUT_MS = 30_000;
/** How long `close` waits for the release of unfinished jobs, also after its timeout. They would otherwise lose an attempt. */
const RELEASE_TIMEOUT_MS = 1_000;
const MAX_PROCESSING_MS = 60 * 60_000;

/**
 * A member of a share group (KIP-932). Any number of members can share a partition; each record is locked for one of them at a time.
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
  /** Jobs during which the application has left its loop, for example with an exception. */
  readonly #dropped = new WeakSet<ShareRecord<K, V>>();
  /** Most jobs end before their first renewal, and so never need a timer of their own. */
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
  /** The member may hold locks that its successor needs, so it must not tell the leaders that it has gone. */
  #keepsLocks = false;
  /** Stop following the metadata. Undefined before the first job is requested. */
  #unfollow: readonly (() => void)[] | undefined;
  #boundTopics: BoundTopicsOutput['topics'] = [];
  /** Thrown by the next read. */
  #failure: TidemarkError | undefined;
  #closing: Promise<void> | undefined;

  /** Does not connect yet. Throws INVALID_CONFIG. */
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
   * Iterates over records until `break`, `close()` or abort. Acknowledge each of them. Several iterations can run at the same time. Throws errors
   * that concern the whole consumer, such as GROUP_AUTHORIZATION_FAILED; the next iteration tries again.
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
   * Passes each job to the handler, up to `concurrency` at the same time. When the handler returns, the job is accepted, and when it throws, the
   * attempt has failed and `onError` gets the error and the job. The handler can also acknowledge the job itself. If it returns after
   * `job.signal` was aborted, it may have stopped early, so the job is not accepted. Resolves after an abort or `close()`, once running handlers
   * have finished. Rejects with INVALID_REQUEST for invalid options, and with the errors of `jobs`.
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

  /** The demand of a remote worker may allow more jobs. @internal */
  demandChanged(): void {
    this.#wake();
  }

  /**
   * Returns records to the group that the application has not received, waits for the handlers of `run` and for acknowledgements, leaves the group and
   * closes the connections. Jobs that are not acknowledged by then have their signal aborted, and are released. That uses no attempt, except for a
   * job during which the application has left its `for await` loop, because the job may have thrown. Idempotent.
   *
   * In a handler of `run`, call it without `await`. Otherwise, it waits for that handler until `timeoutMs` has passed.
   */
  close({ timeoutMs = CLOSE_TIMEOUT_MS, hasCrashed = false }: ShareCloseOptions = {}): Promise<void> {
    const { clock } = this.#wiring;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const leftMs = (): number => Math.max(0, deadlineMs - clock.monotonicMs());
    if (hasCrashed) for (const job of this.#open) this.#dropped.add(job);
    this.#closing ??= this.#close((work) => settledWithin(clock, work, timeoutMs), leftMs);
    return this.#closing;
  }

  /** Like `close`, but waits for jobs until `timeout` is aborted. Each further step may take `stepMs`. @internal */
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

  /** A long poll of this consumer that is still open can get the released records. `fetching` resolves when it has released them again. */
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
      calls: new CoordinatorCalls({ ...settings, clock, random, transport: transportOf(this.#wiring) }),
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
    takeover?.include([...this.#options.topics, ...this.#boundTopics.map(({ topic }) => topic)]);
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
    // Also requests their metadata.
    this.#unknown.want(topics);
    const unauthorized = new UnauthorizedTopics(metadata, this.#onError);
    this.#unfollow = [
      metadata.keepTopics(() => [...topics, ...this.#boundTopics.map(({ topic }) => topic)]),
      // Reports new leaders at once.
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
