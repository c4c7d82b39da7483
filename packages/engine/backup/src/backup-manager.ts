// Backups and restores of the whole cluster, on one broker. Every broker takes part, and the active one with the lowest ID does the work.

import { Semaphore, Sleeper } from '@tidemark/async';
import { clusterFolderOf } from '@tidemark/controller';
import { failure, type BrokerId, type Failure, type Timer, type TopicId } from '@tidemark/core';
import {
  isClusterFolder,
  orThrow,
  RepeatedRequests,
  RetriedTask,
  toFailure,
  type Generation,
  type RestoreReport,
  type RestoreRequest,
  type TieringProblem,
} from '@tidemark/tiering';
import type { BackupContext, BackupOptions } from './backup-context.ts';
import { describeParts, isUnhealthy, partText, type BackupStatus } from './check/backup-status.ts';
import { BackupVerifier, type BackupVerification, type VerifyRequest } from './check/verify-backup.ts';
import { BackupScope } from './copy/backup-scope.ts';
import { LogCopies } from './copy/log-copies.ts';
import { Transfers } from './copy/transfers.ts';
import { AwaitedRestore } from './restore/awaited-restore.ts';
import { isAfterBackup, restoreCluster, type RestoreWriters } from './restore/cluster-restore.ts';
import { LogRestores } from './restore/log-restores.ts';
import { pruneBackups, type PruneRequest } from './restore/prune-backups.ts';
import type { ClusterRestoreReport, ClusterRestoreRequest } from './restore/restore-types.ts';
import { listCopiedTopics, restoreSingleTopic } from './restore/single-topic.ts';
import { StateWriter } from './restore/state-writer.ts';
import { backupId } from './restore/stored-backups.ts';
import { BackupRetention } from './take/backup-retention.ts';
import { backupBroker, BackupSchedule } from './take/backup-schedule.ts';
import { ClusterCuts } from './take/cluster-cut.ts';
import { CutUploads } from './take/cut-uploads.ts';
import { FailingCopies } from './take/failing-copies.ts';
import { ObsoleteBackups } from './take/obsolete-backups.ts';
import { StateReader } from './take/state-reader.ts';
import { takeBackup, type BackupSources } from './take/take-backup.ts';

const NO_STORE = failure(
  'INVALID_CONFIG',
  'This cluster takes no backups. Set remote.log.storage.url on all brokers.',
);
const BAD_SOURCE = failure(
  'INVALID_REQUEST',
  'The source cluster must be one that ListStoredTopics has returned.',
);

export class BackupManager {
  readonly awaitedRestore: AwaitedRestore;
  readonly #context: BackupContext;
  readonly #sources: BackupSources;
  readonly #writers: RestoreWriters;
  readonly #restores: RepeatedRequests<ClusterRestoreReport>;
  readonly #creations: RepeatedRequests<BackupStatus>;
  readonly #verifications: RepeatedRequests<BackupVerification>;
  readonly #prunings: RepeatedRequests<string[]>;
  readonly #verificationSlot = new Semaphore(1);
  readonly #schedule: BackupSchedule;
  readonly #deletion: RetriedTask;
  #timer: Timer | undefined;
  /** No backup is deleted while one is verified. */
  #runningVerifications = 0;

  /** Call this before the replica manager opens its partitions. */
  constructor(options: BackupOptions) {
    const context = (this.#context = { ...options, sleeper: new Sleeper(options.clock) });
    const { clock, replicas, onError, onFatal } = context;
    const states = new StateReader(context);
    const retention = new BackupRetention(context);
    const transfers = new Transfers(context.settings.objectBytes);
    const copies = new LogCopies(context, transfers);
    const cuts = new ClusterCuts(context, (partition, previousMs) => {
      states.hold(partition);
      copies.hold(partition);
      retention.hold(partition, previousMs);
    });
    replicas.floors.add(states);
    replicas.floors.add(retention);
    replicas.followLeaderships(cuts);
    const failing = new FailingCopies();
    this.#sources = { copies, cuts, failing, states, uploads: new CutUploads(context, failing) };
    this.awaitedRestore = new AwaitedRestore(context);
    this.#writers = { states: new StateWriter(context), logs: new LogRestores(context, transfers) };
    replicas.useRestorer(this.#writers.logs);
    this.#restores = new RepeatedRequests(clock, 'restores');
    this.#creations = new RepeatedRequests(clock, 'backups');
    this.#verifications = new RepeatedRequests(clock, 'verifications');
    this.#prunings = new RepeatedRequests(clock, 'deletions of backups');
    this.#schedule = new BackupSchedule(context, () => takeBackup(context, this.#sources));
    const obsolete = new ObsoleteBackups(context);
    this.#deletion = new RetriedTask(context, {
      slots: new Semaphore(1),
      isDue: () =>
        this.#schedule.isInCharge && this.#runningVerifications === 0 && obsolete.list().length > 0,
      run: () => obsolete.delete(),
      onError: (cause) => {
        if (this.#schedule.isInCharge) onError(cause, 'deleting an old backup');
      },
      onFatal,
    });
  }

  /** From now on, this broker takes backups when it is its turn. */
  start(): void {
    const { clock, settings } = this.#context;
    this.#timer = clock.setTimer(settings.taskIntervalMs, () => {
      this.#schedule.poll();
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
    if (!isClusterFolder(request.sourceCluster)) return BAD_SOURCE;
    return this.#restores.run(id, waitMs, () =>
      restoreCluster(this.#context, this.#writers, request).catch(toFailure),
    );
  }

  /** See `restoreSingleTopic`. */
  restoreTopic(request: RestoreRequest): Promise<RestoreReport | undefined> {
    return restoreSingleTopic(this.#context, this.#writers.logs, request);
  }

  /** The topics of another cluster whose records are only in its latest backup. */
  listTopics(sourceCluster: string): Promise<readonly string[] | Failure> {
    return listCopiedTopics(this.#context, sourceCluster).catch(toFailure);
  }

  /** Whether this cluster was restored from a backup that is older than this topic of its source. */
  isAfterBackup(generation: Generation): Promise<boolean> {
    return isAfterBackup(this.#context, generation);
  }

  /** The broker that takes the backups. Only that one may call `create`, `describe`, `verify` and `prune`. */
  findBroker(): { readonly brokerId: BrokerId; readonly isSelf: boolean } | Failure {
    if (this.#timer === undefined) return NO_STORE;
    const { calls, metadata } = this.#context;
    const brokerId = backupBroker(metadata.image);
    if (brokerId === undefined) return failure('BROKER_NOT_AVAILABLE', 'the cluster has no active broker');
    return { brokerId, isSelf: brokerId === calls.self };
  }

  /** Takes a backup. The ID and `waitMs` work as in `restore`. */
  create(id: string, waitMs: number): Promise<BackupStatus | Failure | undefined> {
    return this.#creations.run(id, waitMs, async () => (await this.#schedule.request()) ?? this.#status);
  }

  /** Needs the store only if another broker has taken the latest backup. */
  describe(): Promise<BackupStatus | Failure> {
    this.#schedule.poll();
    return this.#schedule.loadSummary().then(() => this.#status, toFailure);
  }

  /** The ID and `waitMs` work as in `restore`. Verifications run one after the other, which limits their memory. */
  async verify(
    id: string,
    request: VerifyRequest,
    waitMs: number,
  ): Promise<BackupVerification | Failure | undefined> {
    if (request.sourceCluster !== '' && !isClusterFolder(request.sourceCluster)) return BAD_SOURCE;
    return this.#verifications.run(id, waitMs, () => {
      this.#runningVerifications++;
      return this.#verificationSlot
        .run(() => new BackupVerifier(this.#context, request).verify(this.#sources.copies.damaged))
        .catch(toFailure)
        .finally(() => this.#runningVerifications--);
    });
  }

  /** See `pruneBackups`. The ID and `waitMs` work as in `restore`. */
  async prune(id: string, request: PruneRequest, waitMs: number): Promise<string[] | Failure | undefined> {
    const sourceCluster = request.sourceCluster || clusterFolderOf(this.#context.metadata.image.clusterId);
    if (!isClusterFolder(sourceCluster)) return BAD_SOURCE;
    const take = () => this.#schedule.request().then(orThrow);
    return this.#prunings.run(id, waitMs, () =>
      pruneBackups(this.#context, { ...request, sourceCluster }, take).catch(toFailure),
    );
  }

  /** Returns a test of whether the records of a topic reach the bucket, as of the current metadata. */
  backedUpTopics(): (topicId: TopicId) => boolean {
    if (this.#timer === undefined) return () => false;
    const {
      config,
      metadata: { image },
    } = this.#context;
    const scope = new BackupScope(config, image);
    return (topicId) => {
      const topic = image.topicById(topicId);
      return image.remoteTopic(topicId) !== undefined || (topic !== undefined && scope.includes(topic));
    };
  }

  /** What the running backup waits for, or why the last attempt has failed. */
  get delay(): string | undefined {
    return this.#sources.uploads.delay ?? this.#sources.copies.delay ?? this.#schedule.error?.message;
  }

  /** Only on the broker that takes the backups. The age is that of the oldest part. */
  get metrics():
    | { readonly ageMs: number; readonly intervalMs: number; readonly unhealthyParts: number }
    | undefined {
    if (!this.#schedule.isInCharge) return undefined;
    const { intervalMs, parts } = this.#status;
    const ageMs = parts.reduce((oldest, part) => Math.max(oldest, part.ageMs), this.#schedule.ageMs);
    return { ageMs, intervalMs, unhealthyParts: parts.filter(isUnhealthy).length };
  }

  *problems(): Iterable<TieringProblem> {
    const awaited = this.awaitedRestore.cause;
    if (awaited !== undefined) yield { activity: 'restore', topic: '', cause: awaited };
    if (!this.#schedule.isInCharge) return;
    const overdue = this.#overdueCause;
    if (overdue !== undefined) yield { activity: 'backup', topic: '', cause: overdue };
    const deletion = this.#deletion.persistentError;
    if (deletion !== undefined) yield { activity: 'deletion', topic: '', cause: deletion.message };
    for (const part of this.#status.parts) {
      if (part.state === 'held-back') yield { activity: 'held-back', topic: '', cause: partText(part) };
      if (part.state !== 'missing') continue;
      if (part.type === 'cluster') yield { activity: 'credentials', topic: '', cause: part.detail };
      else yield { activity: 'omission', topic: '', cause: partText(part) };
    }
  }

  /** Does not wait for the store. The next backup deletes the objects of an unfinished one. */
  close(): void {
    this.#schedule.stop();
    this.#timer?.cancel();
    this.#context.sleeper.close();
    this.#sources.cuts.close();
  }

  get #overdueCause(): string | undefined {
    return this.#schedule.isOverdue ? (this.delay ?? 'it is still being written') : this.#schedule.lostCause;
  }

  get #status(): BackupStatus {
    const {
      cipher,
      clock,
      config,
      intervalMs,
      metadata: { image },
    } = this.#context;
    const { goalMs, summary } = this.#schedule;
    const whole = image.latestWholeBackup;
    return {
      backup: summary === undefined ? '' : backupId(summary.prefix),
      wholeBackup: whole === undefined ? '' : backupId(whole.prefix),
      intervalMs: intervalMs(),
      goalMs,
      parts: describeParts({
        config,
        image,
        summary,
        nowMs: Math.floor(clock.wallMs()),
        hasSecret: cipher !== undefined,
        damagedKeys: this.#sources.copies.damaged.byTopic,
        overdueCause: this.#overdueCause,
      }),
    };
  }
}
