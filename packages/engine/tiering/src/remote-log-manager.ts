// Tiered storage on one broker: connects the reader to the partitions, and runs a writer for each tiered
// partition that the broker leads. Contract: it sets no timer and sends no request before the cluster has a
// tiered topic.

import { ByteBudget, Semaphore, Sleeper } from '@tidemark/async';
import type { RemotePartition } from '@tidemark/controller';
import {
  type BrokerId,
  type BufferPool,
  type Clock,
  type Failure,
  failure,
  type LeaderEpoch,
  type ObjectStore,
  type ObjectStoreError,
  type Offset,
  type Prng,
  type Timer,
} from '@tidemark/core';
import type { Codecs } from '@tidemark/record';
import type { LeadershipListener, Partition, RemoteTier, ReplicaManager } from '@tidemark/replica';
import { BlockCache } from './read/block-cache.ts';
import { ReadErrors } from './read/read-errors.ts';
import { RemoteCatalog } from './read/remote-catalog.ts';
import { RemoteReader } from './read/remote-reader.ts';
import type { TieringProblem } from './tiering-problems.ts';
import type { TieredStorageSettings } from './tiering-settings.ts';
import { TransferQuota } from './transfer-quota.ts';
import { Leadership } from './write/leadership.ts';
import { LocalEviction } from './write/local-eviction.ts';
import { PrefixRemover } from './write/prefix-remover.ts';
import { RemoteCommits, type ControllerClient } from './write/remote-commits.ts';
import { RemoteLogWriter } from './write/remote-log-writer.ts';
import { RetriedTask } from './write/retried-task.ts';
import { TotalRetention } from './write/total-retention.ts';
import type { WriterContext } from './write/writer-context.ts';

export interface RemoteLogManagerOptions {
  readonly self: BrokerId;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly codecs: Codecs;
  readonly store: ObjectStore;
  readonly buffers: BufferPool;
  readonly settings: TieredStorageSettings;
  readonly controller: ControllerClient;
  readonly replicas: Pick<ReplicaManager, 'floors' | 'image'>;
  readonly onError: (cause: unknown, doing: string) => void;
  readonly onFatal: (cause: unknown) => void;
}

/** Upload progress and problems of a partition that this broker leads. */
export interface UploadStatus {
  /** Estimated size of the records that are not uploaded yet. */
  readonly lagBytes: number;
  /**
   * How long the oldest record below the last stable offset has been waiting for this leader to upload it.
   */
  readonly lagMs: number;
  /** The part of `lagMs` beyond `remote.upload.interval.ms`. 0 while uploads are disabled. */
  readonly overdueMs: number;
  /** Uploads keep failing, or `overdueMs` is above a minute. */
  readonly isOverdue: boolean;
  /** Why the last upload, deletion or check failed. */
  readonly error: string | undefined;
  /** Another cluster may need objects of the partition, so none is deleted. */
  readonly hasConflict: boolean;
  /** The number of listed objects that are not in the store. */
  readonly missingObjects: number;
}

interface LedLog {
  readonly leadership: Leadership;
  readonly writer: RemoteLogWriter;
  readonly tasks: readonly [
    upload: RetriedTask,
    deletion: RetriedTask,
    eviction: RetriedTask,
    expiry: RetriedTask,
  ];
}

const CONCURRENT_ROUNDS = 16;
const CONCURRENT_COLLECTIONS = 4;
const BUFFERED_OBJECTS = 2;
/** How long a due upload may take before it is reported as overdue, in ms. */
const UPLOAD_GRACE_MS = 60_000;
/** Manifests, pages and indexes get 1/8 of the cache. The rest is for record blocks. */
const CATALOG_SHARE = 8;
/**
 * One download (a run) is limited to the size of BLOCKS_PER_RUN blocks, and must be small enough that
 * MIN_CACHED_RUNS runs fit into the cache.
 */
const BLOCKS_PER_RUN = 8;
const MIN_CACHED_RUNS = 8;
/** An outage fails all partitions at once, so each kind of error is logged once in this time, in ms. */
const LOG_INTERVAL_MS = 10_000;

export class RemoteLogManager implements LeadershipListener {
  readonly tier: RemoteTier;
  readonly uploadQuota: TransferQuota;
  readonly downloadQuota: TransferQuota;
  readonly readErrors: ReadErrors;
  readonly #options: RemoteLogManagerOptions;
  readonly #context: WriterContext;
  readonly #blocks: BlockCache;
  readonly #rounds = new Semaphore(CONCURRENT_ROUNDS);
  readonly #collections = new Semaphore(CONCURRENT_COLLECTIONS);
  readonly #evictions = new Semaphore(CONCURRENT_ROUNDS);
  /**
   * Concurrency limit for the deletion of expired records. It has its own semaphore, because the tasks that
   * use the object store can occupy all their slots while the store hangs.
   */
  readonly #expiries = new Semaphore(CONCURRENT_ROUNDS);
  readonly #remover: PrefixRemover;
  readonly #removal: RetriedTask;
  /**
   * Map from each partition that this broker leads to its writer and tasks. The value stays undefined for a
   * partition that is not tiered.
   */
  readonly #led = new Map<Partition, LedLog | undefined>();
  readonly #loggedAtMs = new Map<string, number>();
  #timer: Timer | undefined;

  constructor(options: RemoteLogManagerOptions) {
    const { self, clock, prng, codecs, store, settings, controller, replicas, onFatal } = options;
    const sleeper = new Sleeper(clock);
    const image = () => replicas.image;
    const catalogBytes = Math.floor(settings.cacheBytes / CATALOG_SHARE);
    const catalog = new RemoteCatalog(store, clock, catalogBytes);
    this.#options = options;
    this.readErrors = new ReadErrors(clock);
    this.uploadQuota = new TransferQuota(sleeper);
    this.downloadQuota = new TransferQuota(sleeper);
    this.#blocks = new BlockCache(
      store,
      clock,
      settings.cacheBytes - catalogBytes,
      this.downloadQuota,
      options.buffers,
    );
    this.#context = {
      clock,
      codecs,
      prng,
      sleeper,
      settings,
      store,
      catalog,
      image,
      commits: new RemoteCommits(controller, settings.requestTimeoutMs, onFatal),
      floors: replicas.floors,
      buffers: new ByteBudget(BUFFERED_OBJECTS * settings.objectBytes, CONCURRENT_ROUNDS),
      quota: this.uploadQuota,
      onError: options.onError,
    };
    const onError = (cause: ObjectStoreError): void => {
      this.readErrors.add(cause);
      this.#report(cause, 'reading from the object store');
    };
    const reader = new RemoteReader({
      sleeper,
      codecs,
      catalog,
      blocks: this.#blocks,
      maxRunBytes: Math.min(BLOCKS_PER_RUN * settings.blockBytes, settings.cacheBytes / MIN_CACHED_RUNS),
      image,
      onError,
      onFatal,
    });
    this.tier = {
      read: reader.read.bind(reader),
      tryRead: reader.tryRead.bind(reader),
      failRead: reader.failRead.bind(reader),
      offsetForTimestamp: reader.offsetForTimestamp.bind(reader),
      maxTimestamp: reader.maxTimestamp.bind(reader),
      deleteRecordsBefore: this.#deleteRecordsBefore.bind(this),
    };
    this.#remover = new PrefixRemover(this.#context, self, controller);
    this.#removal = new RetriedTask(this.#context, {
      slots: this.#collections,
      isDue: (nowMs) => this.#remover.isDue(nowMs),
      run: () => this.#remover.run(),
      onError: (cause) => this.#report(cause, 'deleting the objects of a topic'),
      onFatal,
    });
  }

  get cachedBytes(): number {
    return this.#blocks.cachedBytes + this.#context.catalog.cachedBytes;
  }

  began(partition: Partition): void {
    this.#led.set(partition, undefined);
  }

  ended(partition: Partition): void {
    this.#led.delete(partition);
  }

  /** Starts the background work, unless it is running. */
  start(): void {
    const { clock, settings, sleeper } = this.#context;
    if (sleeper.isClosed) return;
    this.#timer ??= clock.setTimer(settings.taskIntervalMs, () => {
      this.#timer = undefined;
      for (const partition of this.#led.keys()) {
        const led = this.#ledLog(partition);
        led?.writer.observeLagMs();
        for (const task of led?.tasks ?? []) task.poll();
      }
      this.#removal.poll();
      this.start();
    });
  }

  /** Undefined unless this broker leads the partition and it is tiered. */
  uploadStatus(partition: Partition): UploadStatus | undefined {
    const led = this.#led.has(partition) ? this.#ledLog(partition) : undefined;
    if (led === undefined) return undefined;
    const { isCopyDisabled, uploadIntervalMs } = partition.settings.tiering!;
    const lagMs = led.writer.observeLagMs();
    const overdueMs = isCopyDisabled ? 0 : Math.max(0, lagMs - uploadIntervalMs);
    return {
      lagBytes: partition.localLog.sizeFrom(partition.log.remoteEndOffset).estimatedBytes,
      lagMs,
      overdueMs,
      isOverdue: overdueMs > UPLOAD_GRACE_MS || led.tasks[0].persistentError !== undefined,
      error: led.tasks.find(({ error }) => error !== undefined)?.error?.message,
      hasConflict: led.writer.ownership.conflict !== undefined,
      missingObjects: led.writer.missing.count,
    };
  }

  /**
   * Uploads the records below `endOffset` without waiting for `remote.upload.interval.ms`. The partition must
   * be led by this broker.
   */
  uploadBelow(partition: Partition, endOffset: number): void {
    this.#ledLog(partition)?.writer.uploadBelow(endOffset);
  }

  /** Whether several uploads of a led partition have failed in a row. */
  isUploadFailing(partition: Partition): boolean {
    return this.#led.get(partition)?.tasks[0].persistentError !== undefined;
  }

  /** Yields the upload status of every tiered partition that this broker leads. */
  *uploadStatuses(): Iterable<readonly [Partition, UploadStatus]> {
    for (const partition of this.#led.keys()) {
      const status = this.uploadStatus(partition);
      if (status !== undefined) yield [partition, status];
    }
  }

  *problems(): Iterable<TieringProblem> {
    for (const [partition, { isOverdue, lagMs }] of this.uploadStatuses()) {
      const { topic } = partition;
      const { writer, tasks } = this.#led.get(partition)!;
      const [upload, deletion, eviction] = tasks;
      const [{ conflict, isOutdated }, missing] = [writer.ownership, writer.missing.problem];
      if (conflict !== undefined) yield { activity: 'ownership', topic, cause: conflict };
      if (missing !== undefined) yield { activity: 'inventory', topic, cause: missing };
      // If the bucket has a commit that the metadata lacks, all tasks of the partition fail with the conflict
      // that was reported above. Do not report it again for each task.
      if (isOutdated) continue;
      if (isOverdue)
        yield {
          activity: 'upload',
          topic,
          cause: upload.error?.message ?? `records have waited for ${Math.round(lagMs / 1_000)} s`,
        };
      if (deletion.persistentError !== undefined)
        yield { activity: 'deletion', topic, cause: deletion.persistentError.message };
      if (eviction.persistentError !== undefined)
        yield { activity: 'read', topic, cause: eviction.persistentError.message };
    }
    const [kept, removal, read] = [
      this.#remover.kept.recent,
      this.#removal.persistentError,
      this.readErrors.recent,
    ];
    if (kept !== undefined) yield { activity: 'ownership', topic: '', cause: kept };
    if (removal !== undefined) yield { activity: 'deletion', topic: '', cause: removal.message };
    if (read !== undefined) yield { activity: 'read', topic: '', cause: read };
  }

  /** Does not wait for the store. The next leader removes the objects of unfinished rounds. */
  close(): void {
    const { sleeper, buffers, store } = this.#context;
    this.#timer?.cancel();
    sleeper.close();
    buffers.close();
    store.close();
    this.#blocks.close();
  }

  #ledLog(partition: Partition): LedLog | undefined {
    if (partition.settings.tiering === undefined || this.#context.sleeper.isClosed) return undefined;
    const known = this.#led.get(partition);
    if (known?.leadership.isCurrent === true) return known;
    const leadership = new Leadership(this.#context, partition);
    const writer = new RemoteLogWriter(leadership);
    const eviction = new LocalEviction(leadership, writer);
    const retention = new TotalRetention(leadership);
    const task = (
      doing: string,
      slots: Semaphore,
      isDue: (nowMs: number) => boolean,
      run: () => Promise<unknown>,
    ): RetriedTask =>
      new RetriedTask(this.#context, {
        slots,
        run,
        isDue: (nowMs) => leadership.isCurrent && isDue(nowMs),
        onError: (cause) => {
          if (leadership.isCurrent) this.#report(cause, doing);
        },
        onFatal: this.#options.onFatal,
      });
    const { collector } = writer;
    const tasks: LedLog['tasks'] = [
      task(
        'uploading to the object store',
        this.#rounds,
        (nowMs) => writer.isDue(nowMs),
        () => writer.run(),
      ),
      task(
        'deleting from the object store',
        this.#collections,
        (nowMs) => collector.isDue(nowMs),
        () => collector.run(),
      ),
      task(
        'removing uploaded records from the disk',
        this.#evictions,
        (nowMs) => eviction.isDue(nowMs),
        () =>
          eviction.run().catch((cause: unknown) => {
            // Reading a truncated object fails with the same error as an outage. Schedule a sweep, because
            // only its listing shows that the object has the wrong size.
            collector.sweepLater();
            throw cause;
          }),
      ),
      task(
        'deleting expired records',
        this.#expiries,
        (nowMs) => retention.isDue(nowMs),
        () => retention.run(),
      ),
    ];
    const led = { leadership, writer, tasks };
    this.#led.set(partition, led);
    return led;
  }

  async #deleteRecordsBefore(
    { topicId, partition }: Omit<RemotePartition, 'state'>,
    leaderEpoch: LeaderEpoch,
    startOffset: Offset,
  ): Promise<Failure | undefined> {
    const { commits, image } = this.#context;
    const prefix = image().remoteTopic(topicId)?.prefix;
    if (prefix === undefined || startOffset <= (image().remoteLog(topicId, partition)?.startOffset ?? 0))
      return undefined;
    const failed = await commits.commit({
      topicId,
      partition,
      leaderEpoch,
      prefix,
      startOffset,
      next: undefined,
    });
    if (failed === undefined || failed.error === 'REQUEST_TIMED_OUT') return failed;
    return failure(
      'NOT_LEADER_OR_FOLLOWER',
      'the leader or the settings of the partition have changed: delete the records again',
    );
  }

  #report(cause: Error, doing: string): void {
    const { clock, sleeper } = this.#context;
    const nowMs = clock.monotonicMs();
    if (sleeper.isClosed || nowMs - (this.#loggedAtMs.get(doing) ?? -Infinity) < LOG_INTERVAL_MS) return;
    this.#loggedAtMs.set(doing, nowMs);
    this.#options.onError(cause, doing);
  }
}
