// Backups and restores of the whole cluster, on one broker. Every broker takes part, and the active one with the lowest ID does the work.
// Contract: a cluster takes its first backup one interval after it has got a topic, so an empty cluster that is about to be restored writes nothing.

import { Semaphore, Sleeper } from '@tidemark/async';
import { failure, isInternalTopic, type Failure, type Timer } from '@tidemark/core';
import {
  isClusterFolder,
  RepeatedRequests,
  RetriedTask,
  toFailure,
  type Generation,
  type TieringProblem,
} from '@tidemark/tiering';
import type { BackupContext, BackupOptions } from './backup-context.ts';
import { AwaitedRestore } from './restore/awaited-restore.ts';
import { isAfterBackup, restoreCluster } from './restore/cluster-restore.ts';
import type { ClusterRestoreReport, ClusterRestoreRequest } from './restore/restore-types.ts';
import { StateWriter } from './restore/state-writer.ts';
import { BackupRetention } from './take/backup-retention.ts';
import { ClusterCuts } from './take/cluster-cut.ts';
import { CutUploads } from './take/cut-uploads.ts';
import { ObsoleteBackups } from './take/obsolete-backups.ts';
import { StateReader } from './take/state-reader.ts';
import { takeBackup, usersOf, type BackupSources } from './take/take-backup.ts';

/** Time for a backup that is due, in ms. Elections and new topics fail some attempts. */
const GRACE_MS = 60_000;

export class BackupManager {
  readonly awaitedRestore: AwaitedRestore;
  readonly #context: BackupContext;
  readonly #sources: BackupSources;
  readonly #writer: StateWriter;
  readonly #restores: RepeatedRequests<ClusterRestoreReport>;
  readonly #backup: RetriedTask;
  readonly #deletion: RetriedTask;
  #timer: Timer | undefined;
  /** When the current interval has begun, by the monotonic clock. Undefined while this broker takes no backups. */
  #sinceMs: number | undefined;

  /** Call this before the replica manager opens its partitions. */
  constructor(options: BackupOptions) {
    const context = (this.#context = { ...options, sleeper: new Sleeper(options.clock) });
    const { clock, replicas, onError, onFatal } = context;
    const states = new StateReader(context);
    const retention = new BackupRetention(context);
    const cuts = new ClusterCuts(context, (partition, previousMs) => {
      states.hold(partition);
      retention.hold(partition, previousMs);
    });
    replicas.floors.add(states);
    replicas.floors.add(retention);
    replicas.followLeaderships(cuts);
    this.#sources = { cuts, states, uploads: new CutUploads(context) };
    this.awaitedRestore = new AwaitedRestore(context);
    this.#writer = new StateWriter(context);
    this.#restores = new RepeatedRequests(clock, 'restores');
    this.#backup = new RetriedTask(context, {
      slots: new Semaphore(1),
      isDue: () => this.#overdueMs >= 0,
      run: () => this.#take(),
      onError: (cause) => {
        if (this.#overdueMs > GRACE_MS) onError(cause, 'taking a backup of the cluster');
      },
      onFatal,
    });
    const obsolete = new ObsoleteBackups(context);
    this.#deletion = new RetriedTask(context, {
      slots: new Semaphore(1),
      isDue: () => this.#sinceMs !== undefined && obsolete.list().length > 0,
      run: () => obsolete.delete(),
      onError: (cause) => {
        if (this.#sinceMs !== undefined) onError(cause, 'deleting an old backup');
      },
      onFatal,
    });
  }

  /** From now on, this broker takes backups when it is its turn. */
  start(): void {
    const { clock, settings } = this.#context;
    this.#timer = clock.setTimer(settings.taskIntervalMs, () => {
      this.#sinceMs = this.#isInCharge
        ? (this.#sinceMs ?? clock.monotonicMs() - this.#inheritedAgeMs)
        : undefined;
      this.#backup.poll();
      this.#deletion.poll();
      this.start();
    });
  }

  /** Starts the restore with this ID, unless it is known. Resolves with undefined if it is still running after `waitMs`. */
  async restore(
    id: string,
    request: ClusterRestoreRequest,
    waitMs: number,
  ): Promise<ClusterRestoreReport | Failure | undefined> {
    if (!isClusterFolder(request.sourceCluster))
      return failure('INVALID_REQUEST', 'The source cluster must be one that ListStoredTopics has returned.');
    return this.#restores.run(id, waitMs, () =>
      restoreCluster(this.#context, this.#writer, request).catch(toFailure),
    );
  }

  /** Whether this cluster was restored from a backup that is older than this topic of its source. */
  isAfterBackup(generation: Generation): Promise<boolean> {
    return isAfterBackup(this.#context, generation);
  }

  /** Only on the broker that takes the backups. Before the first one, the age is the time for which this broker has waited for it. */
  get status(): { readonly ageMs: number; readonly intervalMs: number } | undefined {
    if (this.#sinceMs === undefined) return undefined;
    const { clock, intervalMs, metadata } = this.#context;
    const latest = metadata.image.latestBackup;
    const ageMs =
      latest === undefined ? clock.monotonicMs() - this.#sinceMs : clock.wallMs() - latest.startedMs;
    return { ageMs: Math.max(0, ageMs), intervalMs: intervalMs() };
  }

  *problems(): Iterable<TieringProblem> {
    const awaited = this.awaitedRestore.cause;
    if (awaited !== undefined) yield { activity: 'restore', topic: '', cause: awaited };
    if (this.#sinceMs === undefined) return;
    const { cipher, metadata } = this.#context;
    if (this.#overdueMs > GRACE_MS) {
      const cause = this.#sources.uploads.delay ?? this.#backup.error?.message ?? 'it is still being written';
      yield { activity: 'backup', topic: '', cause };
    }
    const deletion = this.#deletion.persistentError;
    if (deletion !== undefined) yield { activity: 'deletion', topic: '', cause: deletion.message };
    if (
      cipher === undefined &&
      metadata.image.latestBackup !== undefined &&
      usersOf(metadata.image).length > 0
    )
      yield { activity: 'credentials', topic: '', cause: 'remote.backup.secret is not set' };
  }

  /** Does not wait for the store. The next backup deletes the objects of an unfinished one. */
  close(): void {
    this.#sinceMs = undefined;
    this.#timer?.cancel();
    this.#context.sleeper.close();
    this.#sources.cuts.close();
  }

  get #isInCharge(): boolean {
    const {
      calls,
      metadata: { image },
    } = this.#context;
    if (image.brokers().find(({ id }) => image.isActive(id))?.id !== calls.self) return false;
    if (image.clusterRestore !== undefined) return !image.clusterRestore.isRunning;
    if (image.latestBackup !== undefined) return true;
    for (const { name } of image.topics()) if (!isInternalTopic(name)) return true;
    return false;
  }

  /** The age of the backup of another broker. A restored cluster needs its own at once, because only that has the new prefixes of its topics. */
  get #inheritedAgeMs(): number {
    const {
      clock,
      intervalMs,
      metadata: { image },
    } = this.#context;
    const latest = image.latestBackup;
    if (latest === undefined) return image.clusterRestore === undefined ? 0 : intervalMs();
    return Math.min(intervalMs(), Math.abs(clock.wallMs() - latest.startedMs));
  }

  /** Negative until the next backup is due. */
  get #overdueMs(): number {
    const { clock, intervalMs } = this.#context;
    return this.#sinceMs === undefined ? -Infinity : clock.monotonicMs() - this.#sinceMs - intervalMs();
  }

  async #take(): Promise<void> {
    const startMs = this.#context.clock.monotonicMs();
    await takeBackup(this.#context, this.#sources);
    if (this.#sinceMs !== undefined) this.#sinceMs = startMs;
  }
}
