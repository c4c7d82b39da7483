// The jobs with IDs in one led partition. The log and `__schedules` are their only storage, so a job and its
// ID are stored together or not at all. This class reads them when they are first needed, follows the
// appends, and forgets IDs that are free again.
//
// Contract: after `isClosed`, the index is empty, and another instance has to be created.

import { Sleeper } from '@tidemark/async';
import type { ScheduleForwarder, ScheduleClient, HeldState, StateMemory } from '@tidemark/coordinators';
import {
  failure,
  isFailure,
  wallTimeAgo,
  type Clock,
  type Failure,
  type Offset,
  type TopicName,
  STATE_REMEDY,
} from '@tidemark/core';
import {
  batchBaseOffset,
  batchEndTxnMarker,
  batchProducerId,
  type Codecs,
  type ValidatedBatch,
} from '@tidemark/record';
import { type SuccessfulAppend, type Partition, readJobsInBatch, type StoredJob } from '@tidemark/replica';
import { decodePayload, type ScheduleChangeRequester } from '@tidemark/schedule';
import type { Cancellations } from '../cancellations/cancellations.ts';
import { identifyJob, readJobIdentity } from '../job-events/job-identity.ts';
import { isStagedCompletely, replayBatches } from '../scan/replay-batches.ts';
import type { CancelOutcome, RecordProgress } from '../share-partition/share-leader-types.ts';
import type { SharePartitions } from '../share-partition/share-partitions.ts';
import type { JobIdMemory } from './job-id-memory.ts';
import type { JobIdState } from './job-id-state.ts';
import { JobIndex, type IndexedJob } from './job-index.ts';

export interface PartitionJobIdsOptions {
  readonly clock: Clock;
  readonly codecs: Codecs;
  readonly memory: JobIdMemory;
  readonly stateMemory: Pick<StateMemory, 'check' | 'freeBytes' | 'hold'>;
  readonly cancellations: Pick<Cancellations, 'confirm' | 'run'>;
  readonly sharePartitions: Pick<SharePartitions, 'cancel' | 'progress' | 'stored' | 'unfinished'>;
  readonly schedules: Pick<ScheduleClient, 'send' | 'isUsed'>;
  readonly forwarder: Pick<ScheduleForwarder, 'accepted' | 'neededFrom'>;
  /**
   * Returns the deduplication window (`share.deduplication.window.ms`) of the share group with the same name
   * as the topic.
   */
  readonly windowMs: (topic: TopicName) => number;
  /**
   * Resolves when the metadata of this broker contains everything that was committed at the time of the call.
   */
  readonly readBarrier: () => Promise<unknown>;
  /** Called with an unexpected exception, which indicates a bug. The process must exit. */
  readonly onFatal: (cause: unknown) => void;
}

/**
 * Result of cancelling a job. If a job is cancelled several times, only one call returns `cancelled`. A
 * repetition returns `cancelled-earlier`.
 */
export type JobCancellation = Exclude<CancelOutcome, 'active'> | 'cancelled-earlier';

type CancelledJob = Pick<IndexedJob, 'isCancelled' | 'offset' | 'sourceOffset'>;

/** Marks the job as cancelled. Returns false if it was already marked. */
function markCancelled(job: CancelledJob): boolean {
  const isFirst = !job.isCancelled;
  job.isCancelled = true;
  return isFirst;
}

const NO_ROOM = failure(
  'THROTTLING_QUOTA_EXCEEDED',
  `the job IDs of the partition are not loaded, because the broker has no room for them: ${STATE_REMEDY}`,
);

const ACCEPTED_MS = 1_000;
const SWEEP_INTERVAL_MS = 3_000;
const SWEEP_JOBS = 10_000;
/**
 * How often superseded jobs are checked for the end of their attempts, and how many are cancelled at once.
 */
const SUPERSEDED_INTERVAL_MS = 200;
const SUPERSEDED_JOBS = 1_000;

export class PartitionJobIds {
  readonly index: JobIndex;
  /** Resolves when `index` is complete, or with the reason why this instance is closed. */
  readonly loaded: Promise<Failure | undefined>;
  readonly #partition: Partition;
  readonly #state: JobIdState;
  readonly #options: PartitionJobIdsOptions;
  readonly #sleeper: Sleeper;
  readonly #held: HeldState;
  #hasLackedMemory = false;
  #isWatchingSuperseded = false;
  /**
   * Index updates for batches that are appended during the load, to be applied afterwards. Undefined once the
   * load is complete.
   */
  #deferred: (() => void)[] | undefined = [];

  constructor(partition: Partition, state: JobIdState, options: PartitionJobIdsOptions) {
    this.#partition = partition;
    this.#state = state;
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
    this.#held = options.stateMemory.hold({ topicId: partition.topicId, partition: partition.index });
    this.index = new JobIndex(partition.topic, options.memory, this.#held);
    partition.appendListeners.add(this.#appended);
    this.loaded = this.#load(partition.log.nextOffset).then((failed) => {
      if (failed === undefined && !this.isClosed) this.#sweep().catch(options.onFatal);
      else this.close();
      this.#held.loaded();
      this.#watchSuperseded();
      return this.#hasLackedMemory ? NO_ROOM : failed;
    });
    this.loaded.catch(options.onFatal);
  }

  get isClosed(): boolean {
    return this.#sleeper.isClosed;
  }

  get isLoaded(): boolean {
    return this.#deferred === undefined;
  }

  close(): void {
    this.#partition.appendListeners.delete(this.#appended);
    this.#sleeper.close();
    this.#held.release();
    this.index.clear();
  }

  /**
   * Checks the given IDs, and removes each from the index if its job no longer holds it. Errors are
   * retriable, and may leave some free IDs in the index.
   */
  async refresh(ids: Iterable<string>): Promise<Failure | undefined> {
    const { log, highWatermark } = this.#partition;
    const windowStartMs = this.#windowStartMs;
    const old: [string, IndexedJob][] = [];
    const delayed: [string, IndexedJob][] = [];
    for (const id of ids) {
      const job = this.index.get(id);
      if (job === undefined || job.transactionOf !== undefined || job.decidedAt >= highWatermark) continue;
      if (job.isCancelled) {
        if (job.addedMs <= windowStartMs) this.index.delete(id, job);
      } else if (job.sourceOffset !== undefined) delayed.push([id, job]);
      else if (job.offset < log.logStartOffset) this.index.delete(id, job);
      else if (job.addedMs <= windowStartMs) old.push([id, job]);
    }
    const failed = old.length === 0 ? undefined : await this.#dropFinished(old);
    return failed ?? (delayed.length === 0 ? undefined : this.#dropUnscheduled(delayed));
  }

  /**
   * Waits until the log is committed up to `endOffset`, which includes the replacing record, and then cancels
   * the replaced job. Returns false if the job is running or finished, or after an error.
   */
  async replace(id: string, job: IndexedJob, endOffset: number): Promise<boolean> {
    while (this.#partition.highWatermark < endOffset) if (!(await this.#pause(1))) return false;
    if (this.isClosed) return false;
    const requester = { caller: { principal: job.owner.name, host: '', clientId: '' }, mayDelete: false };
    await this.cancel(id, job, requester, 'replaced');
    return job.isCancelled;
  }

  /** Cancels the superseded jobs of this ID and owner, even if they are running. */
  async cancelSuperseded(id: string, owner: string): Promise<Failure | undefined> {
    const own = [...this.index.superseded].filter((each) => each.id === id && each.job.owner.name === owner);
    const outcomes = await Promise.all(own.map(({ job }) => this.#cancelInLog(id, job, 'replaced', false)));
    return outcomes.find(isFailure);
  }

  /**
   * Cancels a committed job. Returns undefined if a delayed job has left `__schedules` in the meantime, or if
   * `reason` is `replaced` and a worker is running the job.
   */
  cancel(
    id: string,
    job: CancelledJob,
    requester: ScheduleChangeRequester,
    reason: 'cancelled' | 'replaced' = 'cancelled',
  ): Promise<JobCancellation | undefined | Failure> {
    return job.sourceOffset === undefined
      ? this.#cancelInLog(id, job, reason, reason === 'replaced')
      : this.#cancelDelayed(id, job, requester, reason);
  }

  async #cancelInLog(
    id: string,
    job: CancelledJob,
    reason: 'cancelled' | 'replaced',
    keepsLocked: boolean,
  ): Promise<JobCancellation | undefined | Failure> {
    const { sharePartitions, cancellations } = this.#options;
    const [partition, { offset }] = [this.#partition, job];
    let result: JobCancellation = 'cancelled-earlier';
    const store = async (): Promise<Failure | undefined> => {
      const failed = job.isCancelled ? undefined : await this.#state.cancel(offset);
      if (failed === undefined && markCancelled(job)) result = 'cancelled';
      return failed;
    };
    const cancel = async (): Promise<JobCancellation | undefined | Failure> => {
      const outcome = await sharePartitions.cancel(partition, offset, store, keepsLocked);
      if (outcome === 'active') return undefined;
      return job.isCancelled && !isFailure(outcome) ? result : outcome;
    };
    const progress = await sharePartitions.progress(partition);
    if (isFailure(progress)) return progress;
    if (job.isCancelled) return cancel();
    if (progress.isFinished(offset))
      return (await sharePartitions.stored(partition.topic, partition)) ?? 'finished';
    const identity = await readJobIdentity({ ...this.#options, partition }, offset, id);
    const cancellation = {
      position: { ...this.#destination, offset },
      job: identity,
      reason,
      isDelayed: false,
    };
    return cancellations.run(partition.topic, [cancellation], cancel, () => job.isCancelled);
  }

  async #cancelDelayed(
    id: string,
    job: CancelledJob,
    requester: ScheduleChangeRequester,
    reason: 'cancelled' | 'replaced',
  ): Promise<JobCancellation | undefined | Failure> {
    const { schedules, forwarder, cancellations } = this.#options;
    const [{ topic }, destination, offset] = [this.#partition, this.#destination, job.offset as Offset];
    const position = { ...destination, offset };
    // Read the scheduled record first. The `cancelled` event needs the job's name and flow parent, which are
    // only in the record's headers.
    const read =
      (await forwarder.accepted(this.#partition, (offset + 1) as Offset, ACCEPTED_MS)) ??
      (await schedules.send('read', { destination, offset }));
    if (isFailure(read)) return read;
    const identity = read.isWaiting
      ? identifyJob({ ...position, leaderEpoch: read.leaderEpoch }, decodePayload(read.payload).headers, 0)
      : undefined;
    const cancel = () => schedules.send('cancel', { destination, offset, requester });
    const response = await (identity === undefined
      ? cancel()
      : cancellations.run(
          topic,
          [{ position, job: identity, reason, isDelayed: true }],
          cancel,
          ({ result }) => result === 'CANCELLED',
        ));
    if (isFailure(response)) return response;
    if (response.result !== 'CANCELLED') {
      await this.refresh([id]);
      return this.index.get(id) === job
        ? failure('OFFSET_NOT_AVAILABLE', 'the job is being delivered')
        : undefined;
    }
    if (identity === undefined) await cancellations.confirm(topic, position);
    return markCancelled(job) ? 'cancelled' : 'cancelled-earlier';
  }

  #watchSuperseded(): void {
    if (!this.#isWatchingSuperseded && this.isLoaded && this.index.superseded.size > 0)
      this.#replaceSuperseded().catch(this.#options.onFatal);
  }

  /**
   * Cancels each superseded job once no worker runs it, because its successor would wait for its retries.
   * This also makes up for a `replace` that has failed, or that an earlier leader has not finished.
   */
  async #replaceSuperseded(): Promise<void> {
    this.#isWatchingSuperseded = true;
    for (
      let pauseMs = SUPERSEDED_INTERVAL_MS;
      this.index.superseded.size > 0 && (await this.#pause(pauseMs));
    ) {
      const progress = await this.#options.sharePartitions.progress(this.#partition);
      const failed = isFailure(progress) ? progress : await this.#replaceUnlocked(progress);
      pauseMs = failed === undefined ? SUPERSEDED_INTERVAL_MS : SWEEP_INTERVAL_MS;
    }
    this.#isWatchingSuperseded = false;
  }

  async #replaceUnlocked(progress: RecordProgress): Promise<Failure | undefined> {
    const cancelling: Promise<unknown>[] = [];
    for (const superseded of this.index.superseded) {
      const { id, job, successorOffset } = superseded;
      const isCommitted = Math.max(job.offset, successorOffset) < this.#partition.highWatermark;
      if (job.isCancelled || progress.isFinished(job.offset)) this.index.forgetSuperseded(superseded);
      else if (isCommitted && !progress.supersede(job.offset) && cancelling.length < SUPERSEDED_JOBS)
        cancelling.push(this.#cancelInLog(id, job, 'replaced', true));
    }
    return (await Promise.all(cancelling)).find(isFailure);
  }

  get #windowStartMs(): number {
    return wallTimeAgo(this.#options.clock, this.#options.windowMs(this.#partition.topic));
  }

  get #destination() {
    return { topicId: this.#partition.topicId, partition: this.#partition.index };
  }

  async #dropFinished(jobs: readonly [string, IndexedJob][]): Promise<Failure | undefined> {
    const progress = await this.#options.sharePartitions.progress(this.#partition);
    if (isFailure(progress)) return progress;
    let failed: Failure | undefined;
    for (const [id, job] of jobs) {
      if (progress.isFinished(job.offset)) this.index.delete(id, job);
      else failed ??= progress.checkKnown(job.offset);
    }
    return failed;
  }

  /**
   * Frees the IDs of delayed jobs that have left `__schedules`, for example because they were cancelled by
   * offset. A job that became due keeps its ID, because its append replaces the index entry before
   * `__schedules` removes it.
   */
  async #dropUnscheduled(jobs: readonly [string, IndexedJob][]): Promise<Failure | undefined> {
    const { schedules, readBarrier } = this.#options;
    const offsets = jobs.map(([, { offset }]) => offset as Offset);
    const response = await schedules.send('areWaiting', { destination: this.#destination, offsets });
    if (isFailure(response)) return response;
    const gone = jobs.filter(
      ([, job], at) => response.leaderEpochs[at] === undefined && job.sourceOffset! <= response.accepted,
    );
    if (gone.length === 0) return undefined;
    // Confirm that the metadata is current before freeing the IDs. If this leader was deposed, the jobs may
    // have become due and been appended on its successor.
    const barrier = await readBarrier();
    if (isFailure(barrier)) return barrier;
    for (const [id, job] of gone) this.index.delete(id, job);
    return undefined;
  }

  readonly #appended = (
    bytes: Uint8Array,
    batches: readonly ValidatedBatch[],
    { written }: SuccessfulAppend,
  ): void => {
    const nowMs = this.#options.clock.wallMs();
    const effects: (() => void)[] = [];
    for (const { at, sizeBytes, hasJobId } of batches) {
      if (hasJobId === false) continue;
      const effect = this.#prepareIndexUpdate(bytes.subarray(at, at + sizeBytes), (job) => {
        // When a delayed job becomes due and is appended, it keeps the start time of its deduplication
        // window.
        const earlier = this.index.get(job.id);
        const isDelivery = earlier?.sourceOffset !== undefined && !earlier.isCancelled && earlier.addedMs > 0;
        this.index.add(job, isDelivery ? earlier.addedMs : nowMs);
      });
      if (effect !== undefined) effects.push(effect);
    }
    if (effects.length === 0) return;
    for (const effect of effects) {
      if (this.#deferred === undefined) effect();
      else this.#deferred.push(effect);
    }
    this.#watchSuperseded();
    // If the write fails, the log drops the batches that were just indexed. Close this instance, so that the
    // index is rebuilt.
    written.catch(() => this.close());
  };

  /**
   * Returns a function that applies the batch to the index, or undefined if the batch is irrelevant. An
   * undecodable batch is ignored, because no worker could run its jobs.
   */
  #prepareIndexUpdate(batch: Uint8Array, add: (job: StoredJob) => void): (() => void) | undefined {
    const marker = batchEndTxnMarker(batch);
    if (marker !== undefined) {
      const [producerId, offset] = [batchProducerId(batch), batchBaseOffset(batch)];
      return () => this.index.endTransaction(producerId, marker.type === 'commit', offset);
    }
    const jobs = readJobsInBatch(batch, this.#options.codecs);
    const own = isFailure(jobs) ? [] : jobs.filter(({ isForwarded }) => isForwarded !== true);
    return own.length === 0 ? undefined : () => own.forEach((job) => add(job));
  }

  /**
   * Builds the index from `__schedules` and from the log below `endOffset`, and then applies the appends that
   * arrived meanwhile.
   */
  async #load(endOffset: number): Promise<Failure | undefined> {
    const { sharePartitions, readBarrier } = this.#options;
    // Wait for current metadata. Stale metadata could point to a former coordinator of `__schedules`, which
    // does not know all delayed jobs.
    const barrier = await readBarrier();
    const failed = isFailure(barrier) ? barrier : await this.#state.open();
    if (failed !== undefined) return failed;
    const accepted = await this.#loadDelayed();
    if (isFailure(accepted)) return accepted;
    const progress = await sharePartitions.progress(this.#partition);
    if (isFailure(progress)) return progress;
    // Pause thinning, which removes unneeded records from old segments. It could remove a transaction's
    // marker after the load has read the jobs, and the transaction would then look open forever.
    const { thinning } = this.#partition.localLog;
    const unread = await thinning.pausedDuring(() => this.#loadLog(endOffset, accepted, progress));
    if (unread !== undefined) return unread;
    for (const effect of this.#deferred!) effect();
    this.#deferred = undefined;
    return undefined;
  }

  /**
   * Indexes the delayed jobs in `__schedules`. Returns the offset of this partition's last control record
   * that had been copied there when the listing began, or -1.
   */
  async #loadDelayed(): Promise<number | Failure> {
    const { schedules } = this.#options;
    const source = { offset: -1, leaderEpoch: -1 } as StoredJob['source'];
    let accepted: number | undefined;
    for (let fromOffset = 0 as Offset; schedules.isUsed && fromOffset >= 0 && !this.isClosed;) {
      const page = await schedules.send('listJobs', { destination: this.#destination, fromOffset });
      if (isFailure(page)) return page;
      for (const job of page.jobs) {
        this.#addLoaded({ ...job, timestampMs: 0, source, transactionOf: undefined }, 0);
      }
      accepted ??= page.accepted;
      fromOffset = page.nextOffset;
    }
    return accepted ?? -1;
  }

  /** Indexes a job during the load, and gives up the load if the memory for stored state is full. */
  #addLoaded(job: StoredJob, addedMs: number, progress?: RecordProgress): void {
    if (this.isClosed) return;
    const older = this.index.add(
      job,
      addedMs,
      job.source === undefined && this.#state.isCancelled(job.offset),
    );
    if (older !== undefined && progress?.isFinished(older.job.offset) === true)
      this.index.forgetSuperseded(older);
    if (this.#options.stateMemory.freeBytes >= 0) return;
    this.#hasLackedMemory = true;
    this.close();
  }

  #loadLog(endOffset: number, accepted: number, progress: RecordProgress): Promise<Failure | undefined> {
    const partition = this.#partition;
    const [nowMs, windowStartMs] = [this.#options.clock.wallMs(), this.#windowStartMs];
    const add = (job: StoredJob): void => {
      const { offset, source, timestampMs } = job;
      if (source !== undefined) {
        const isComplete = isStagedCompletely(partition, source, offset);
        if (isComplete && source.offset > accepted)
          this.#addLoaded(job, Math.min(timestampMs, nowMs), progress);
      } else if (timestampMs > windowStartMs || !progress.isFinished(offset)) {
        this.#addLoaded(job, Math.min(timestampMs, nowMs), progress);
      }
    };
    const { clock, codecs } = this.#options;
    const range = { from: this.#state.startOffset, to: endOffset };
    // The replay includes open and aborted transactions, because the index applies transaction markers
    // itself.
    return replayBatches({ partition, clock, codecs }, range, this.#sleeper, (batch) =>
      this.#prepareIndexUpdate(batch, add)?.(),
    );
  }

  /**
   * Periodically frees the IDs of jobs that are older than the deduplication window, and persists the offset
   * of the first job that still holds an ID.
   */
  async #sweep(): Promise<void> {
    const partition = this.#partition;
    while (await this.#pause(SWEEP_INTERVAL_MS)) {
      const entries = this.index.entries();
      let firstOffset: number = partition.lastStableOffset;
      let windowOffset = firstOffset;
      for (let isDone = false; !isDone;) {
        const windowStartMs = this.#windowStartMs;
        const ids: string[] = [];
        while (!isDone && ids.length < SWEEP_JOBS) {
          const [id, job] = entries.next().value ?? [];
          isDone = job === undefined || job.addedMs > windowStartMs;
          if (!isDone) ids.push(id!);
          else if (job !== undefined) windowOffset = Math.min(windowOffset, job.sourceOffset ?? job.offset);
        }
        await this.refresh(ids);
        const kept = ids.flatMap((id) => this.index.get(id) ?? []);
        for (const job of kept)
          if (job.sourceOffset === undefined) firstOffset = Math.min(firstOffset, job.offset);
        // Slow down if most of the checked jobs still hold their IDs, so that a large backlog of unfinished
        // jobs costs little CPU time.
        if (!(await this.#pause(isDone || 2 * kept.length < ids.length ? 0 : SWEEP_INTERVAL_MS / 10))) return;
      }
      const startOffset = this.#state.startOffset as Offset;
      await this.#state.advance(
        Math.min(
          firstOffset,
          windowOffset,
          this.index.firstDisplacedOffset,
          this.#options.forwarder.neededFrom(partition, startOffset),
        ),
      );
      await this.#state.forget(Math.min(windowOffset, this.index.firstDisplacedOffset), () =>
        this.#options.sharePartitions.unfinished(partition.topic, partition),
      );
    }
  }

  /** Sleeps for `ms`. Resolves with false if this instance was closed. */
  async #pause(ms: number): Promise<boolean> {
    await this.#sleeper.sleep(ms);
    return !this.isClosed;
  }
}
