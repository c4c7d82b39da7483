// Decides when this broker takes a backup: after each interval, for an operator, and when offline partitions are back.
// Contract: a cluster takes its first backup one interval after it has got a topic, so an empty cluster that is about to be restored writes nothing.

import { Semaphore } from '@tidemark/async';
import type { MetadataImage } from '@tidemark/controller';
import { failure, isInternalTopic, TidemarkError, type BrokerId, type Failure } from '@tidemark/core';
import { RetriedTask } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import { summarizeBackup, type BackupSummary } from '../check/backup-summary.ts';
import { readBackup, type StoredBackup } from '../restore/stored-backups.ts';

/** A backup that is due gets another interval, within these limits. Elections and new topics fail some attempts. */
const MIN_GRACE_MS = 10_000;
const MAX_GRACE_MS = 60_000;
/** The shortest time between backups that only catch up with parts that were held back. */
const CATCH_UP_MS = 30_000;
/** An operator learns of an error after this many attempts. A cut needs up to four to find an offline partition. */
const REQUESTED_ATTEMPTS = 6;

const REPLACED = failure('BROKER_NOT_AVAILABLE', 'another broker is taking over the backups');

interface Request {
  readonly resolve: (outcome: Failure | undefined) => void;
  failedAttempts: number;
}

/** The active broker with the lowest ID takes the backups. */
export const backupBroker = (image: MetadataImage): BrokerId | undefined =>
  image.brokers().find(({ id }) => image.isActive(id))?.id;

export class BackupSchedule {
  readonly #context: BackupContext;
  readonly #backup: RetriedTask;
  readonly #loading: RetriedTask;
  readonly #requests = new Set<Request>();
  /** When the current interval has begun, by the monotonic clock. Undefined while this broker takes no backups. */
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
      // `lostCause` reports it.
      onError: () => undefined,
      onFatal,
    });
  }

  get isInCharge(): boolean {
    return this.#sinceMs !== undefined;
  }

  /** The time since the latest backup began. Before the first one, the time for which this broker has waited for it. */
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

  /** Why the latest backup, which another broker has taken, cannot be read. */
  get lostCause(): string | undefined {
    return this.#unknownPrefix && this.#loading.persistentError?.message;
  }

  /** Summarizes the latest backup that this broker has taken or read. */
  get summary(): BackupSummary | undefined {
    return this.#summary;
  }

  /** Reads the latest backup, unless it is known. Rejects with ObjectStoreError or TidemarkError. */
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

  /** Call this regularly. */
  poll(): void {
    const {
      calls,
      clock,
      metadata: { image },
      sleeper,
    } = this.#context;
    this.#contentsSinceMs = hasContents(image) ? (this.#contentsSinceMs ?? clock.monotonicMs()) : undefined;
    if (sleeper.isClosed || backupBroker(image) !== calls.self || this.#contentsSinceMs === undefined) {
      this.stop();
      return;
    }
    this.#sinceMs ??= clock.monotonicMs() - this.#inheritedAgeMs;
    this.#backup.poll();
    this.#loading.poll();
  }

  /** Resolves when a backup that began after the call is complete. */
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

  /** The age of the backup of another broker. A restored cluster needs its own at once, because only that has the new prefixes of its topics. */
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
    // A clock that was once wrong leaves a start in the future.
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
