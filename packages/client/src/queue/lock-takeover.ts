// A remote worker that reconnects becomes a new group member. This class transfers the locks of its earlier
// members to the new one. Every partition is asked, because the worker does not know which jobs were in
// flight to it.
//
// Each partition is retried separately, so a partition without a leader delays no other. A partition must not
// be fetched until `isDone`, or a running job whose lock has expired could be delivered a second time.
import { retryUntilDone, Sleeper } from '@tidemark/async';
import { partitionName, TidemarkError } from '@tidemark/core';
import { throwFromDetail } from '@tidemark/grpc';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { isStaleMetadataError } from '../metadata/stale-metadata.ts';
import type { AcknowledgerOptions } from './acknowledger.ts';
import { lockedRecords, type LockedRecords } from './locked-records.ts';

interface Target extends TopicPartition {
  readonly topicId: string;
}

/** A record that an earlier member has delivered to the worker. */
export interface ResumedRecord extends Target {
  readonly offset: number;
  readonly deliveryCount: number;
  /** The leader epoch in the batch of the record. */
  readonly recordEpoch: number;
}

export interface LockTakeoverOptions extends AcknowledgerOptions {
  readonly memberId: string;
  /** The jobs that the worker is still running. The list must not contain the same record twice. */
  readonly records: readonly ResumedRecord[];
  readonly onKept: (record: ResumedRecord, locked: LockedRecords, isCancelled: boolean) => void;
  readonly onEnded: (record: ResumedRecord) => void;
  readonly onPartitionDone: () => void;
  readonly onError: (error: TidemarkError) => void;
}

const targetKey = ({ topicId, partition }: Target): string => partitionName(topicId, partition);

export class LockTakeover {
  readonly #options: LockTakeoverOptions;
  readonly #states = new Map<string, 'pending' | 'done'>();
  readonly #sleeper: Sleeper;

  constructor(options: LockTakeoverOptions) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
  }

  /** Starts the takeover in the partitions in which the worker has running jobs. */
  start(): void {
    for (const record of this.#options.records) this.#begin(record);
  }

  /**
   * Starts the takeover in all known partitions of these topics. Call it whenever the metadata has changed.
   */
  include(topics: readonly string[]): void {
    for (const topic of topics) {
      const { id: topicId = '', partitions = [] } = this.#options.metadata.topic(topic) ?? {};
      for (const partition of partitions.keys()) this.#begin({ topic, topicId, partition });
    }
  }

  isDone({ topic, partition }: TopicPartition): boolean {
    const topicId = this.#options.metadata.topic(topic)?.id ?? '';
    return this.#states.get(targetKey({ topic, topicId, partition })) === 'done';
  }

  /** Whether the partitions of these topics are known, and no takeover is pending. */
  hasCovered(topics: readonly string[]): boolean {
    const isKnown = (topic: string): boolean => this.#options.metadata.topic(topic) !== undefined;
    return topics.every(isKnown) && ![...this.#states.values()].includes('pending');
  }

  close(): void {
    this.#sleeper.close();
  }

  #begin(target: Target): void {
    if (this.#states.has(targetKey(target))) return;
    this.#states.set(targetKey(target), 'pending');
    void this.#run(target);
  }

  async #run(target: Target): Promise<void> {
    const { random, settings, onPartitionDone } = this.#options;
    const records = this.#options.records.filter(
      ({ topicId, partition }) => topicId === target.topicId && partition === target.partition,
    );
    const policy = { ...settings.retryBackoff, random };
    await retryUntilDone(this.#sleeper, policy, () => this.#attempt(target, records));
    this.#states.set(targetKey(target), 'done');
    onPartitionDone();
  }

  /** Tries once to transfer the locks of a partition. Returns false if the transfer must be retried. */
  async #attempt(target: Target, records: readonly ResumedRecord[]): Promise<boolean> {
    const { deletedTopics, metadata, onEnded, onError } = this.#options;
    try {
      if (deletedTopics.has(target)) records.forEach(onEnded);
      else await this.#transfer(target, records);
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      if (isStaleMetadataError(error.error)) metadata.refreshSoon();
      if (error.retriable || error.error === 'FENCED_STATE_EPOCH') return false;
      // RESOURCE_NOT_FOUND is harmless: the group has never read the partition, so there are no locks.
      if (error.error !== 'RESOURCE_NOT_FOUND') onError(error);
      records.forEach(onEnded);
    }
    return true;
  }

  async #transfer({ topic, topicId, partition }: Target, records: readonly ResumedRecord[]): Promise<void> {
    const { calls, clock, memberId, metadata, settings, onKept, onEnded } = this.#options;
    metadata.use(topic);
    const leader = metadata.leader(topic, partition);
    if (leader === undefined)
      throw new TidemarkError('LEADER_NOT_AVAILABLE', `${partitionName(topic, partition)} has no leader`);
    const partitions = [{ topic, topicId, partition, transfer: { records: [...records] } }];
    const sentMs = clock.monotonicMs();
    const response = await calls.acknowledge(
      leader.address,
      { groupId: settings.groupId, memberId, partitions },
      settings.requestTimeoutMs,
    );
    throwFromDetail(response.error ?? response.results[0]!.error);
    if (this.#sleeper.isClosed) return;
    const { keptOffsets, cancelledOffsets } = response.results[0]!;
    const [kept, lockMs] = [new Set(keptOffsets), response.lockDurationMs];
    const lock = {
      topic,
      topicId,
      partition,
      memberId,
      deliveryLimit: Infinity,
      lockMs,
      lockedUntilMs: sentMs + lockMs,
    };
    for (const record of records) {
      const { offset, deliveryCount, recordEpoch } = record;
      if (!kept.has(offset)) onEnded(record);
      else
        onKept(
          record,
          lockedRecords(lock, offset, offset, deliveryCount, recordEpoch),
          cancelledOffsets.includes(offset),
        );
    }
  }
}
