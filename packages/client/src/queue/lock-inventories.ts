// Sends a new leader an inventory: the list of a partition's records that this member really has. The leader
// releases the member's other locks, which prevents this delay:
// 1. A leader stores a lock, and fails before it sends the fetch response.
// 2. The next leader restores the lock.
// 3. No worker has the record, so it waits until the lock expires.
//
// A lost release has the same effect. A partition must not be fetched while its inventory `isDue`, because
// the inventory would omit the records in flight.
import { DeadlineTimer, partitionName, TidemarkError } from '@tidemark/core';
import { throwFromDetail } from '@tidemark/grpc';
import type { Leader, TopicPartition } from '../metadata/cluster-info.ts';
import { LeaderBackoff } from '../metadata/leader-backoff.ts';
import { isStaleMetadataError } from '../metadata/stale-metadata.ts';
import type { AcknowledgerOptions } from './acknowledger.ts';
import type { LockedRecords } from './locked-records.ts';

export type MemberPartition = Pick<LockedRecords, 'topic' | 'topicId' | 'partition' | 'memberId'>;
export type HeldRange = Pick<LockedRecords, 'firstOffset' | 'lastOffset'>;

export interface LockInventoriesOptions extends Omit<AcknowledgerOptions, 'deletedTopics'> {
  /**
   * Returns the member's records in a partition: prefetched, running, or with an acknowledgement in flight.
   */
  readonly held: (at: MemberPartition) => HeldRange[];
  /** Returns the IDs of the brokers with a pending fetch of the partition. */
  readonly fetchedFrom: (at: TopicPartition) => readonly number[];
  /**
   * Called when an inventory may have become due or has finished. The callback must call `sendDue`, and fetch
   * the partitions for which no inventory is due.
   */
  readonly onChange: () => void;
}

interface PendingInventory extends MemberPartition {
  /**
   * The leader epoch in which a request failed. A later leader may have inherited locks that the member does
   * not know about.
   */
  readonly failedEpoch: number;
  readonly backoff: LeaderBackoff;
  /** The leader epoch for which an inventory is in flight, if any. */
  sentEpoch?: number | undefined;
}

/**
 * Limits how many jobs with lost locks are remembered, because an application may never acknowledge them. The
 * oldest are forgotten first.
 */
const MAX_OVERDUE = 2_000;

export class LockInventories {
  readonly #options: LockInventoriesOptions;
  readonly #pending = new Map<string, PendingInventory>();
  readonly #overdue = new Set<LockedRecords>();
  readonly #timer: DeadlineTimer;
  #isClosed = false;

  constructor(options: LockInventoriesOptions) {
    this.#options = options;
    this.#timer = new DeadlineTimer(options.clock, options.onChange);
  }

  leaderEpoch({ topic, partition }: TopicPartition): number {
    return this.#options.metadata.partition(topic, partition)?.leaderEpoch ?? -1;
  }

  /**
   * Records that a fetch or a release has failed, so that the next leader gets an inventory. `epoch` is the
   * leader epoch of the failed request, or -1 if it is unknown.
   */
  failed({ topic, topicId, partition, memberId }: MemberPartition, epoch: number): void {
    if (this.#isClosed) return;
    const name = partitionName(topic, partition);
    const failedEpoch = Math.min(epoch, this.#pending.get(name)?.failedEpoch ?? epoch);
    this.#pending.set(name, {
      topic,
      topicId,
      partition,
      memberId,
      failedEpoch,
      backoff: new LeaderBackoff(),
    });
    this.#timer.setAt(this.#options.clock.monotonicMs());
  }

  /** The jobs that still run, although this member has given up their locks. */
  get overdue(): readonly LockedRecords[] {
    return [...this.#overdue].filter(({ hasResult }) => hasResult !== true);
  }

  /**
   * Keeps a job in the inventories although the client considers its lock lost. The next leader may still
   * have the lock, and if an inventory released it, the job's late result would be rejected.
   */
  lockLost(records: LockedRecords): void {
    const [oldest] = this.#overdue.add(records);
    if (this.#overdue.size > MAX_OVERDUE) this.#overdue.delete(oldest!);
  }

  isDue({ topic, partition }: TopicPartition): boolean {
    const pending = this.#pending.size === 0 ? undefined : this.#pending.get(partitionName(topic, partition));
    return pending !== undefined && this.#leaderIfDue(pending) !== undefined;
  }

  sendDue(): void {
    const { calls, clock, metadata, fetchedFrom } = this.#options;
    for (const [name, pending] of this.#pending) {
      const { topic, topicId, partition } = pending;
      if (metadata.topic(topic)?.id !== topicId) {
        this.#pending.delete(name);
        continue;
      }
      const leader = this.#leaderIfDue(pending);
      if (leader === undefined || pending.sentEpoch === this.leaderEpoch(pending)) continue;
      const retryAtMs = pending.backoff.endsAt(clock.monotonicMs(), metadata.learnedAt(topic, partition));
      if (retryAtMs !== undefined) this.#timer.setAt(retryAtMs);
      else if (fetchedFrom(pending).length > 0) calls.endWaits(leader.address);
      else void this.#send(name, pending, leader);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#pending.clear();
    this.#timer.cancel();
  }

  /**
   * Returns the leader that should get an inventory now, if any. While a fetch from an earlier leader is
   * pending, the inventory is not due. That fetch can hang for a long time, and must not block fetches from
   * the new leader.
   */
  #leaderIfDue(pending: PendingInventory): Leader | undefined {
    const { metadata, fetchedFrom } = this.#options;
    if (this.leaderEpoch(pending) <= pending.failedEpoch) return undefined;
    const leader = metadata.leader(pending.topic, pending.partition);
    return fetchedFrom(pending).every((id) => id === leader?.id) ? leader : undefined;
  }

  async #send(name: string, pending: PendingInventory, { address }: Leader): Promise<void> {
    const { calls, metadata, settings, held, onChange } = this.#options;
    const { topic, topicId, partition, memberId } = pending;
    const leaderEpoch = (pending.sentEpoch = this.leaderEpoch(pending));
    const partitions = [{ topic, topicId, partition, inventory: { leaderEpoch, held: held(pending) } }];
    let isDone = true;
    try {
      const request = { groupId: settings.groupId, memberId, partitions };
      const response = await calls.acknowledge(address, request, settings.requestTimeoutMs);
      throwFromDetail(response.error ?? response.results[0]!.error);
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      if (isStaleMetadataError(error.error)) metadata.refreshSoon();
      // Give up silently after a permanent error, because the next fetch reports it.
      isDone = !error.retriable;
    }
    if (this.#pending.get(name) !== pending || pending.sentEpoch !== leaderEpoch) return;
    pending.sentEpoch = undefined;
    if (isDone) this.#pending.delete(name);
    else pending.backoff.begin(settings.retryBackoff, this.#options);
    onChange();
  }
}
