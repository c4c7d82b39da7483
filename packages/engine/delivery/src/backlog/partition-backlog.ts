// Keeps the backlog of one share group counted in one partition while this broker leads it, with or without members. It counts again when the state
// of the group is replaced, or when the group gets other records than before.

import { Backoff, Sleeper } from '@tidemark/async';
import type { ShareStateClient } from '@tidemark/coordinators';
import { failure, isFailure, type Clock, type Failure } from '@tidemark/core';
import {
  addSizes,
  EMPTY_BACKLOG,
  subtractSizes,
  type BacklogPosition,
  type BacklogSize,
} from '@tidemark/queue';
import type { Codecs } from '@tidemark/record';
import type { AppendListener, Partition, ReplicaManager } from '@tidemark/replica';
import { jobSelection, type JobSelection } from '../scan/job-selection.ts';
import type { SharePartitionLeader } from '../share-partition/share-partition-leader.ts';
import type { SharePartitions } from '../share-partition/share-partitions.ts';
import type { ShareGroupSettings } from '../share-partition/share-settings.ts';
import { BacklogIndexer } from './backlog-indexer.ts';
import { backlogKey, type PartitionReport } from './backlog-report.ts';
import type { Subscribe } from './share-subscriptions.ts';

export interface PartitionBacklogOptions {
  readonly clock: Clock;
  readonly codecs: Codecs;
  readonly replicas: Pick<ReplicaManager, 'routes'>;
  readonly sharePartitions: Pick<SharePartitions, 'find'>;
  readonly states: Pick<ShareStateClient, 'isEmpty'>;
  readonly subscribe: Subscribe;
  readonly groupId: string;
  readonly partition: Partition;
  /** Only the limit may change during the life of an instance. See `countingRules`. */
  readonly settings: ShareGroupSettings;
  readonly limit: () => BacklogSize;
  /** Called in the turn of the append. */
  readonly onAppended: (added: BacklogSize) => void;
  readonly onError: (cause: unknown, doing: string) => void;
  /** A bug. The process must end. */
  readonly onFatal: (cause: unknown) => void;
}

const UPDATE_MS = 100;
/** How often to check that no operator has replaced or deleted the state. */
const STATE_CHECK_MS = 1_000;
/** A deleted group loses its topics only after its states. It must not be created again in between. */
const DELETION_MS = 5_000;
const RETRY = { firstMs: 10, maxMs: 1_000 };
/** An error is logged each time it has lasted this long. */
const LOG_INTERVAL_MS = 60_000;
/** A download that takes longer counts as an outage of the object store. */
const STALL_MS = 2_000;
const MAX_REPORTED_PRODUCERS = 1_000;
const NO_STATE = failure('RESOURCE_NOT_FOUND', 'the state of the group is being created');
const WRITE_FAILED = failure('KAFKA_STORAGE_ERROR', 'a write has failed');

/** Identifies the settings on which a count depends. */
export const countingRules = ({ rules, isolationLevel, backlogLimit }: ShareGroupSettings): string =>
  [rules?.inspection, isolationLevel, backlogLimit?.overflow].join('\n');

export class PartitionBacklog {
  readonly key: string;
  readonly #options: PartitionBacklogOptions;
  readonly #sleeper: Sleeper;
  #loaded: { readonly leader: SharePartitionLeader; readonly indexer: BacklogIndexer } | undefined;
  #checkedAtMs = -Infinity;
  #error: Failure | undefined;
  /** The first and the last attempt to overflow that have ended at this offset in the object store. */
  #stall: { readonly offset: number; readonly firstMs: number; readonly lastMs: number } | undefined;

  constructor(options: PartitionBacklogOptions) {
    const { partition, clock, onFatal } = options;
    this.#options = options;
    this.#sleeper = new Sleeper(clock);
    this.key = backlogKey(partition.topicId, partition.index);
    partition.appendListeners.add(this.#appended);
    this.#run().catch(onFatal);
  }

  /** False while `size` is only a lower bound. An outage of the object store must not stop writes, so an estimate counts then. */
  get isCounted(): boolean {
    const indexer = this.#indexer;
    return indexer !== undefined && (indexer.isComplete || indexer.awaitsStore);
  }

  /** Why the count makes no progress. */
  get error(): Failure | undefined {
    return this.#error;
  }

  get size(): BacklogSize {
    const indexer = this.#indexer;
    if (indexer === undefined) return EMPTY_BACKLOG;
    const { size } = indexer.records.backlog;
    // Records that may be aborted need space, but must not displace others.
    return this.#hasDeadLetters
      ? subtractSizes(size, indexer.undecided.size)
      : addSizes(size, this.assumedSize);
  }

  /** What cannot be read from the object store. It counts as waiting when records are appended, so that the limit holds. */
  get assumedSize(): BacklogSize {
    const records = this.#indexer?.awaitsStore === true ? this.#indexer.unreadCount : 0;
    // Compressed records can have any size.
    const { bytes } = this.#options.limit();
    return { records, bytes: records === 0 || bytes === Infinity ? 0 : bytes };
  }

  /** Whether records above the limit are rejected. A dead letter is a copy, so records that cannot be downloaded cannot make space. */
  get rejectsExcess(): boolean {
    if (!this.#hasDeadLetters || this.assumedSize.records > 0) return true;
    if (this.#stall === undefined) return false;
    const { firstMs, lastMs } = this.#stall;
    return lastMs - firstMs >= STALL_MS && this.#options.clock.monotonicMs() - lastMs < STALL_MS;
  }

  /** The producers whose open transactions hold the group back. */
  get producerIds(): readonly number[] {
    return this.#indexer?.undecided.producerIds ?? [];
  }

  /** `excess`: by how much the group exceeds its limit. */
  report(excess: BacklogSize): PartitionReport {
    const { key, size, isCounted } = this;
    const samples = this.#hasDeadLetters ? this.#indexer?.records.backlog.samples(size, excess) : undefined;
    const producerIds = this.producerIds.slice(0, MAX_REPORTED_PRODUCERS);
    const { leaderEpoch } = this.#options.partition;
    return { key, leaderEpoch, isCounted, ...size, producerIds, samples: samples ?? [] };
  }

  /** Which records the group would get if they were appended now. */
  selection(): JobSelection {
    const { replicas, partition, groupId, settings } = this.#options;
    return jobSelection(settings, replicas.routes.current(partition.topicId, groupId));
  }

  /** Turns records that are older than `position` into dead letters. Resolves with their number. */
  async overflow(position: BacklogPosition): Promise<number> {
    const endOffset = this.#indexer?.records.backlog.endBefore(position, this.key);
    if (endOffset === undefined) return 0;
    const { clock, partition } = this.#options;
    const { count, inspectFrom: offset } = await this.#loaded!.leader.controls.overflow(endOffset);
    const lastMs = clock.monotonicMs();
    const firstMs = this.#stall?.offset === offset ? this.#stall.firstMs : lastMs;
    const needsDownload = offset < Math.min(endOffset, partition.log.localLogStartOffset);
    this.#stall = needsDownload ? { offset, firstMs, lastMs } : undefined;
    return count;
  }

  close(): void {
    this.#options.partition.appendListeners.delete(this.#appended);
    this.#sleeper.close();
    this.#unload();
  }

  get #hasDeadLetters(): boolean {
    return this.#options.settings.backlogLimit?.overflow === 'dead-letter';
  }

  /** Undefined while the index may contain finished records. */
  get #indexer(): BacklogIndexer | undefined {
    if (this.#loaded === undefined) return undefined;
    const { leader, indexer } = this.#loaded;
    return leader.ended !== undefined || indexer.records.needsPriorities ? undefined : indexer;
  }

  readonly #appended: AppendListener = (bytes, batches, { written }) => {
    const { onAppended } = this.#options;
    const indexer = this.#loaded?.indexer;
    if (indexer === undefined) return;
    for (const { at, sizeBytes } of batches) onAppended(indexer.appended(bytes.subarray(at, at + sizeBytes)));
    // The log has dropped the batches, and other records will get their offsets.
    written.catch(() => this.#unload());
  };

  #unload(): void {
    this.#loaded?.indexer.close();
    this.#loaded = undefined;
  }

  async #run(): Promise<void> {
    const { clock, groupId, partition, onError } = this.#options;
    const backoff = new Backoff(RETRY);
    let quietSinceMs = clock.monotonicMs();
    // The partition is still changing its role.
    await this.#sleeper.sleep(0);
    while (!this.#sleeper.isClosed) {
      const error = (await this.#load()) ?? (await (this.#loaded?.indexer.update() ?? WRITE_FAILED));
      this.#error = error;
      if (error === undefined) backoff.reset();
      if (error === undefined || clock.monotonicMs() - quietSinceMs >= LOG_INTERVAL_MS) {
        quietSinceMs = clock.monotonicMs();
        if (error !== undefined)
          onError(error, `counting the backlog of share group ${groupId} in ${partition.log.name}`);
      }
      const isReading = this.#loaded?.indexer.isComplete === false;
      await this.#sleeper.sleep(error !== undefined ? backoff.next() : isReading ? 1 : UPDATE_MS);
    }
  }

  /** Loads the state, or checks it from time to time. */
  async #load(): Promise<Failure | undefined> {
    const { clock, groupId, partition, replicas, settings, sharePartitions, states, subscribe } =
      this.#options;
    const { topic, topicId, index } = partition;
    if (this.#indexer !== undefined && clock.monotonicMs() - this.#checkedAtMs < STATE_CHECK_MS)
      return undefined;
    if (states.isEmpty) return (await subscribe({ groupId, topicId })) ?? NO_STATE;
    const leader = sharePartitions.find(groupId, { topic, topicId, partition: index });
    if (isFailure(leader)) return leader;
    const observed = await leader.controls.observe(clock.monotonicMs() + STATE_CHECK_MS);
    if (this.#sleeper.isClosed) return undefined;
    if (isFailure(observed)) {
      if (observed.error !== NO_STATE.error) return observed;
      const isMissing = clock.monotonicMs() - this.#checkedAtMs >= DELETION_MS;
      return (isMissing ? await subscribe({ groupId, topicId }) : undefined) ?? NO_STATE;
    }
    this.#checkedAtMs = clock.monotonicMs();
    // Keeps the state in memory, and frees the space of expired records.
    leader.background.activate().catch(this.#options.onFatal);
    if (this.#loaded?.indexer.records === observed.records) return undefined;
    this.#unload();
    const indexer = new BacklogIndexer({
      ...this.#options,
      records: observed.records,
      hasTimestamps: this.#hasDeadLetters,
      selection: () => jobSelection(settings, replicas.routes.stored(partition, groupId)),
    });
    this.#loaded = { leader, indexer };
    return undefined;
  }
}
