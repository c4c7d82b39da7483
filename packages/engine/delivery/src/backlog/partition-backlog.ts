// Tracks the backlog size of one share group in one partition while this broker leads it, even if the group
// has no members. It recounts when the group's state is replaced, or when the rules that select its records
// change.

import { BACKOFF, retryUntilDone, Sleeper } from '@tidemark/async';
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
  /**
   * The group's settings at creation. If their `countingRules` change, the owner must create a new instance.
   */
  readonly settings: ShareGroupSettings;
  readonly limit: () => BacklogSize;
  /** Called synchronously during each append, with the amount that a batch adds to the backlog. */
  readonly onAppended: (added: BacklogSize) => void;
  readonly onError: (cause: unknown, doing: string) => void;
  /** Called with an unexpected exception, which indicates a bug. The process must exit. */
  readonly onFatal: (cause: unknown) => void;
}

const UPDATE_MS = 100;
/** How often to check that no operator has replaced or deleted the state. */
const STATE_CHECK_MS = 1_000;
/**
 * How long a share state must be missing before it is recreated. Deleting a group removes its states before
 * its links to topics, and the group must not be resurrected in between.
 */
const DELETION_MS = 5_000;
/** A persistent error is first logged after this time, and then again at this interval. */
const LOG_INTERVAL_MS = 60_000;
/** A download that takes longer than this is treated as an outage of the object store. */
const STALL_MS = 2_000;
const MAX_REPORTED_PRODUCERS = 1_000;
const NO_STATE = failure('RESOURCE_NOT_FOUND', 'the state of the group is being created');
const WRITE_FAILED = failure('KAFKA_STORAGE_ERROR', 'a write has failed');

/**
 * Returns a fingerprint of the settings on which a backlog count depends. If it changes, the backlog must be
 * recounted.
 */
export const countingRules = ({ rules, isolationLevel, backlogLimit }: ShareGroupSettings): string =>
  [rules?.inspection, isolationLevel, backlogLimit?.overflow].join('\n');

export class PartitionBacklog {
  readonly key: string;
  readonly #options: PartitionBacklogOptions;
  readonly #sleeper: Sleeper;
  #loaded: { readonly leader: SharePartitionLeader; readonly indexer: BacklogIndexer } | undefined;
  #checkedAtMs = -Infinity;
  #error: Failure | undefined;
  /**
   * Set while dead-lettering the overflow is stuck at an offset that must be downloaded from the object
   * store. It has the monotonic times of the first and the latest attempt that stopped there.
   */
  #stall: { readonly offset: number; readonly firstMs: number; readonly lastMs: number } | undefined;

  constructor(options: PartitionBacklogOptions) {
    const { partition, clock, onFatal } = options;
    this.#options = options;
    this.#sleeper = new Sleeper(clock);
    this.key = backlogKey(partition.topicId, partition.index);
    partition.appendListeners.add(this.#appended);
    this.#run().catch(onFatal);
  }

  /**
   * False while `size` is only a lower bound. During an outage of the object store, an estimate is accepted
   * as the count, so that the outage does not stop writes.
   */
  get isCounted(): boolean {
    const indexer = this.#indexer;
    return indexer !== undefined && (indexer.isComplete || indexer.awaitsStore);
  }

  /** The error of the last counting step, or undefined if that step succeeded. */
  get error(): Failure | undefined {
    return this.#error;
  }

  get size(): BacklogSize {
    const indexer = this.#indexer;
    if (indexer === undefined) return EMPTY_BACKLOG;
    const { size } = indexer.records.backlog;
    // Under the `dead-letter` policy, records of open transactions are excluded: they may still be aborted,
    // so they must not push other records out. Under `reject`, they take up space.
    return this.#hasDeadLetters
      ? subtractSizes(size, indexer.undecided.size)
      : addSizes(size, this.assumedSize);
  }

  /**
   * Worst-case size of the records that cannot be read while the object store is failing. Appends treat them
   * as waiting, so that the limit still holds.
   */
  get assumedSize(): BacklogSize {
    const records = this.#indexer?.awaitsStore === true ? this.#indexer.unreadCount : 0;
    // Unread records may be compressed, so their size has no known bound. Assume that they fill the whole
    // byte limit.
    const { bytes } = this.#options.limit();
    return { records, bytes: records === 0 || bytes === Infinity ? 0 : bytes };
  }

  /**
   * Whether records above the limit are rejected. The `dead-letter` policy also falls back to rejecting while
   * old records cannot be downloaded, because it must copy them to free space.
   */
  get rejectsExcess(): boolean {
    if (!this.#hasDeadLetters || this.assumedSize.records > 0) return true;
    if (this.#stall === undefined) return false;
    const { firstMs, lastMs } = this.#stall;
    return lastMs - firstMs >= STALL_MS && this.#options.clock.monotonicMs() - lastMs < STALL_MS;
  }

  /** The producers with an open transaction in this partition, beyond which the group cannot consume. */
  get producerIds(): readonly number[] {
    return this.#indexer?.undecided.producerIds ?? [];
  }

  /**
   * Builds this partition's report for the other leaders. `excess` is the amount by which the whole group
   * exceeds its limit.
   */
  report(excess: BacklogSize): PartitionReport {
    const { key, size, isCounted } = this;
    const samples = this.#hasDeadLetters ? this.#indexer?.records.backlog.samples(size, excess) : undefined;
    const producerIds = this.producerIds.slice(0, MAX_REPORTED_PRODUCERS);
    const { leaderEpoch } = this.#options.partition;
    return { key, leaderEpoch, isCounted, ...size, producerIds, samples: samples ?? [] };
  }

  /** Returns the selection for records that are appended now, based on the group's current bindings. */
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

  /** The indexer, or undefined while it is not loaded or could still count finished records as waiting. */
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
    // If the write fails, the log drops the batches and reuses their offsets, so the index must be rebuilt.
    written.catch(() => this.#unload());
  };

  #unload(): void {
    this.#loaded?.indexer.close();
    this.#loaded = undefined;
  }

  async #run(): Promise<void> {
    const { clock, groupId, partition, onError } = this.#options;
    let quietSinceMs = clock.monotonicMs();
    const update = async (): Promise<boolean> => {
      const error = (await this.#load()) ?? (await (this.#loaded?.indexer.update() ?? WRITE_FAILED));
      this.#error = error;
      if (error === undefined || clock.monotonicMs() - quietSinceMs >= LOG_INTERVAL_MS) {
        quietSinceMs = clock.monotonicMs();
        if (error !== undefined)
          onError(error, `counting the backlog of share group ${groupId} in ${partition.log.name}`);
      }
      return error === undefined;
    };
    // Yield first, because this object can be created while the partition is still in the middle of becoming
    // the leader.
    await this.#sleeper.sleep(0);
    while (await retryUntilDone(this.#sleeper, BACKOFF.background, update))
      await this.#sleeper.sleep(this.#loaded?.indexer.isComplete === false ? 1 : UPDATE_MS);
  }

  /**
   * Loads the group's share state, creating it if necessary. Once it is loaded, checks every `STATE_CHECK_MS`
   * that it was not replaced.
   */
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
    // Activation keeps the share state from being evicted as idle, and expires old records, which frees their
    // space in the backlog.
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
