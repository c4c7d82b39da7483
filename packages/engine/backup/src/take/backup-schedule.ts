// Decides when this broker takes a backup: after each interval, at an operator's request, and when offline
// partitions come back.
//
// The first backup is due one interval after the cluster's first topic is created, so an empty cluster that
// is about to be restored writes nothing to the bucket.

import { Semaphore } from '@tidemark/async';
import { bucketKeeper, type MetadataImage } from '@tidemark/controller';
import { failure, isInternalTopic, TidemarkError, type Failure } from '@tidemark/core';
import { RetriedTask } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import { summarizeBackup, type BackupSummary } from '../check/backup-summary.ts';
import { readBackup, type StoredBackup } from '../restore/stored-backups.ts';

/**
 * Bounds of the grace period before a due backup is reported as overdue. The grace period is one more backup
 * interval, and allows for attempts that fail because of elections or new topics.
 */
const MIN_GRACE_MS = 10_000;
const MAX_GRACE_MS = 60_000;
/**
 * The minimum time between a backup that had offline partitions and the extra backup that is taken when they
 * come back.
 */
const CATCH_UP_MS = 30_000;
/**
 * A backup that an operator requested reports an error after this many failed attempts. Up to four attempts
 * are needed just to conclude that a partition is offline.
 */
const REQUESTED_ATTEMPTS = 6;

const REPLACED = failure('BROKER_NOT_AVAILABLE', 'another broker is taking over the backups');

interface Request {
  readonly resolve: (outcome: Failure | undefined) => void;
  failedAttempts: number;
}

export class BackupSchedule {
  readonly #context: BackupContext;
  readonly #backup: RetriedTask;
  readonly #loading: RetriedTask;
  readonly #requests = new Set<Request>();
  /**
   * The monotonic time at which the current backup interval began, or undefined while this broker is not in
   * charge of backups.
   */
  #sinceMs: number | undefined;
  /** When this broker first saw that the cluster has something to back up, by the monotonic clock. */
  #contentsSinceMs: number | undefined;
  #summary: BackupSummary | undefined;

  constructor(context: BackupContext, take: () => Promise<StoredBackup>) {
    const { onError, onFatal } = (this.#context = context);
    this.#backup = new RetriedTask(context, {
      slots: new Semaphore(1),
      isDue: () => this.#isDue,
      run: () => this.#run(take),
      onError: (cause) => {
        if (this.isOverdue && this.#backup.persistentError !== undefined)
          onError(cause, 'taking a backup of the cluster');
        const failed = failure('KAFKA_STORAGE_ERROR', `The backup has failed: ${cause.message}`);
        this.#finish(
          [...this.#requests].filter((each) => ++each.failedAttempts >= REQUESTED_ATTEMPTS),
          failed,
        );
      },
      onFatal,
    });
    this.#loading = new RetriedTask(context, {
      slots: new Semaphore(1),
      isDue: () => this.isInCharge && this.#unknownPrefix !== undefined,
      run: () => this.loadSummary(),
      // The error is not logged here, because `lostCause` reports it in the health check and the backup
      // status.
      onError: () => undefined,
      onFatal,
    });
  }

  get isInCharge(): boolean {
    return this.#sinceMs !== undefined;
  }

  /**
   * The time since the latest backup began or, if there is no backup yet, the time that this broker has been
   * waiting for the first backup.
   */
  get ageMs(): number {
    return this.#sinceMs === undefined ? 0 : this.#context.clock.monotonicMs() - this.#sinceMs;
  }

  get goalMs(): number {
    const intervalMs = this.#context.intervalMs();
    return intervalMs + Math.min(Math.max(intervalMs, MIN_GRACE_MS), MAX_GRACE_MS);
  }

  get isOverdue(): boolean {
    return this.ageMs > this.goalMs;
  }

  /** The error of the last attempt. */
  get error(): Error | undefined {
    return this.#backup.error;
  }

  /**
   * The reason why the manifest of the latest backup cannot be loaded from the bucket, or undefined if there
   * is no such problem.
   */
  get lostCause(): string | undefined {
    return this.#unknownPrefix && this.#loading.persistentError?.message;
  }

  /** Summarizes the latest backup that this broker has taken or read. */
  get summary(): BackupSummary | undefined {
    return this.#summary;
  }

  /**
   * Loads the summary of the latest backup from the bucket, unless it is already in memory. Rejects with
   * ObjectStoreError or TidemarkError.
   */
  async loadSummary(): Promise<void> {
    const { metadata, scanner } = this.#context;
    const prefix = this.#unknownPrefix;
    if (prefix === undefined) return;
    const backup = await readBackup(scanner.store, prefix);
    if (backup === undefined)
      throw new TidemarkError(
        'KAFKA_STORAGE_ERROR',
        `The latest backup, ${prefix}, has disappeared from the bucket. Run "tidemark backup create".`,
      );
    if (prefix === this.#unknownPrefix) this.#summary = summarizeBackup(backup, metadata.image);
  }

  /**
   * Checks whether this broker is in charge of backups, and starts a backup if one is due. Call this method
   * periodically.
   */
  poll(): void {
    const {
      calls,
      clock,
      metadata: { image },
      sleeper,
    } = this.#context;
    this.#contentsSinceMs = hasContents(image) ? (this.#contentsSinceMs ?? clock.monotonicMs()) : undefined;
    if (sleeper.isClosed || bucketKeeper(image) !== calls.self || this.#contentsSinceMs === undefined) {
      this.stop();
      return;
    }
    this.#sinceMs ??= clock.monotonicMs() - this.#inheritedAgeMs;
    this.#backup.poll();
    this.#loading.poll();
  }

  /**
   * Requests a backup now. Resolves with undefined when a backup that began after this call is complete, or
   * with the failure that prevented it.
   */
  request(): Promise<Failure | undefined> {
    if (!hasContents(this.#context.metadata.image)) {
      const message = 'A cluster takes no backups before it has a topic, or while it is being restored.';
      return Promise.resolve(failure('POLICY_VIOLATION', message));
    }
    return new Promise((resolve) => {
      this.#requests.add({ resolve, failedAttempts: 0 });
      this.poll();
    });
  }

  stop(): void {
    this.#sinceMs = undefined;
    this.#finish([...this.#requests], REPLACED);
  }

  get #unknownPrefix(): string | undefined {
    const prefix = this.#context.metadata.image.latestBackup?.prefix;
    return prefix === this.#summary?.prefix ? undefined : prefix;
  }

  get #isDue(): boolean {
    const {
      intervalMs,
      metadata: { image },
    } = this.#context;
    if (!this.isInCharge) return false;
    if (this.#requests.size > 0 || this.ageMs >= intervalMs()) return true;
    if (image.latestBackup?.isPartial !== true || this.ageMs < CATCH_UP_MS) return false;
    return [...(this.#summary?.topics.values() ?? [])].some(
      ({ held }) =>
        held !== undefined && image.topicById(held.by.topicId)?.partitions[held.by.partition]?.leader !== -1,
    );
  }

  /**
   * The age with which the schedule starts when this broker takes charge, normally the age of the latest
   * backup. A restored cluster without its own backup starts a full interval old, so that it takes a backup
   * at once: only a new backup records the new bucket prefixes of its topics.
   */
  get #inheritedAgeMs(): number {
    const {
      clock,
      intervalMs,
      metadata: { image },
    } = this.#context;
    const latest = image.latestBackup;
    const waitedMs = clock.monotonicMs() - this.#contentsSinceMs!;
    if (latest === undefined) return waitedMs + (image.clusterRestore === undefined ? 0 : intervalMs());
    const ageMs = clock.wallMs() - latest.startedMs;
    // The age is negative if a wrong clock recorded a start time in the future. Use the size of that error,
    // up to one interval, so that the next backup is not postponed.
    return ageMs >= 0 ? ageMs : Math.min(intervalMs(), -ageMs);
  }

  async #run(take: () => Promise<StoredBackup>): Promise<void> {
    const { clock, metadata } = this.#context;
    const [startMs, served] = [clock.monotonicMs(), [...this.#requests]];
    this.#summary = summarizeBackup(await take(), metadata.image);
    if (this.isInCharge) this.#sinceMs = startMs;
    this.#finish(served, undefined);
  }

  #finish(requests: readonly Request[], outcome: Failure | undefined): void {
    for (const request of requests) if (this.#requests.delete(request)) request.resolve(outcome);
  }
}

function hasContents(image: MetadataImage): boolean {
  if (image.clusterRestore !== undefined) return !image.clusterRestore.isRunning;
  if (image.latestBackup !== undefined) return true;
  for (const { name } of image.topics()) if (!isInternalTopic(name)) return true;
  return false;
}
