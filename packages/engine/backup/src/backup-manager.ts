// A broker's entry point for backups and restores of the whole cluster. Every broker contributes the
// partitions that it leads, and the `bucketKeeper` coordinates the backups.

import { Semaphore, Sleeper } from '@tidemark/async';
import { bucketKeeper, clusterFolderOf } from '@tidemark/controller';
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
import { BackupSchedule } from './take/backup-schedule.ts';
import { ClusterCuts } from './take/cluster-cut.ts';
import { CutUploads } from './take/cut-uploads.ts';
import { FailingCopies } from './take/failing-copies.ts';
import { ObsoleteBackups } from './take/obsolete-backups.ts';
import { StateReader } from './take/state-reader.ts';
import { takeBackup, type BackupSources } from './take/take-backup.ts';
import { transactionHistory } from './take/transaction-history.ts';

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
  /**
   * The number of queued or running verifications. Old backups are not deleted while it is above 0, because a
   * verification may be reading them.
   */
  #runningVerifications = 0;

  /**
   * Create the manager before the replica manager opens its partitions, because the constructor registers
   * hooks for retention, leadership and restores.
   */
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
    replicas.floors.add(transactionHistory(context));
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

  /**
   * Starts the timer that takes due backups and deletes old ones whenever this broker is in charge of
   * backups.
   */
  start(): void {
    const { clock, settings } = this.#context;
    this.#timer = clock.setTimer(settings.taskIntervalMs, () => {
      this.#schedule.poll();
      this.#deletion.poll();
      this.start();
    });
  }

  /**
   * Starts a restore of the cluster, or joins the restore that was already started with this request ID.
   * Resolves with undefined if the restore is still running after `waitMs`; the caller then polls with the
   * same ID.
   */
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

  /**
   * Restores one topic from a backup. Resolves with undefined if no backup contains the topic or its name is
   * taken.
   */
  restoreTopic(request: RestoreRequest): Promise<RestoreReport | undefined> {
    return restoreSingleTopic(this.#context, this.#writers.logs, request);
  }

  /**
   * Lists the topics whose logs were copied into the latest backup of `sourceCluster`. Tiered topics are not
   * listed.
   */
  listTopics(sourceCluster: string): Promise<readonly string[] | Failure> {
    return listCopiedTopics(this.#context, sourceCluster).catch(toFailure);
  }

  /**
   * Resolves with true if this cluster was restored from a backup, and the source cluster created this tiered
   * topic only after that backup.
   */
  isAfterBackup(generation: Generation): Promise<boolean> {
    return isAfterBackup(this.#context, generation);
  }

  /**
   * Returns the broker that is in charge of backups. Call `create`, `describe`, `verify` and `prune` only on
   * that broker.
   */
  findBroker(): { readonly brokerId: BrokerId; readonly isSelf: boolean } | Failure {
    if (this.#timer === undefined) return NO_STORE;
    const { calls, metadata } = this.#context;
    const brokerId = bucketKeeper(metadata.image);
    if (brokerId === undefined) return failure('BROKER_NOT_AVAILABLE', 'the cluster has no active broker');
    return { brokerId, isSelf: brokerId === calls.self };
  }

  /**
   * Takes a backup now. Resolves with undefined if the backup is still running after `waitMs`; calling again
   * with the same `id` waits for the same backup.
   */
  create(id: string, waitMs: number): Promise<BackupStatus | Failure | undefined> {
    return this.#creations.run(id, waitMs, async () => (await this.#schedule.request()) ?? this.#status);
  }

  /**
   * Returns the status of the latest backup. The object store is read only if this broker has not yet taken
   * or loaded that backup.
   */
  describe(): Promise<BackupStatus | Failure> {
    this.#schedule.poll();
    return this.#schedule.loadSummary().then(() => this.#status, toFailure);
  }

  /**
   * Checks that a backup can be restored. Resolves with undefined if the check is still running after
   * `waitMs`; call again with the same `id` to keep waiting. Verifications run one at a time to limit their
   * memory.
   */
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

  /**
   * Deletes the backups that earlier clusters left in the bucket (see {@link pruneBackups}). Resolves with
   * undefined if the deletion is still running after `waitMs`; call again with the same `id` to keep waiting.
   */
  async prune(id: string, request: PruneRequest, waitMs: number): Promise<string[] | Failure | undefined> {
    const sourceCluster = request.sourceCluster || clusterFolderOf(this.#context.metadata.image.clusterId);
    if (!isClusterFolder(sourceCluster)) return BAD_SOURCE;
    const take = () => this.#schedule.request().then(orThrow);
    return this.#prunings.run(id, waitMs, () =>
      pruneBackups(this.#context, { ...request, sourceCluster }, take).catch(toFailure),
    );
  }

  /**
   * Returns a predicate that tells whether a topic's records are saved in the bucket, by tiered storage or by
   * backups. The predicate uses the metadata as of this call.
   */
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

  /**
   * A message for operators that says what the running backup is waiting for, or why the last attempt failed.
   */
  get delay(): string | undefined {
    return this.#sources.uploads.delay ?? this.#sources.copies.delay ?? this.#schedule.error?.message;
  }

  /**
   * The backup metrics, or undefined unless this broker is in charge of backups. `ageMs` is the age of the
   * oldest data in the latest backup, including data that was carried over from earlier backups.
   */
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

  /**
   * Stops all work without waiting for requests to the object store. The objects of an interrupted backup are
   * deleted after a later backup has begun.
   */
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
