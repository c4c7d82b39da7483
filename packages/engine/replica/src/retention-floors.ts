// The retention floor of a partition is the lowest offset that a named holder still needs. The start of the
// log and compaction stop there. Above the floor, `ReplicaThinning` removes the expired or replaced records
// that no holder needs.
//
// Contract: the floor applies on every replica, because each can become the leader. Nothing is stored. A
// holder that does not know what it needs, after a restart or on a follower, holds everything that it may
// need. Followers then get the exact floor from their leader.

import { sleep } from '@tidemark/async';
import { integer, listOf, struct, uuid } from '@tidemark/codec';
import type { MetadataImage } from '@tidemark/controller';
import {
  isFailure,
  MAX_INT32,
  OffsetSet,
  type BrokerId,
  type Clock,
  type Failure,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, type BrokerCalls, type CallContext } from './calls/index.ts';
import type { Partition } from './partition.ts';
import type { PartitionAddress } from './requests.ts';

/** How records are removed. */
export type RecordRemovalKind = 'retention' | 'remoteRetention' | 'compaction' | 'deleteRecords';

export interface RetentionHolder {
  /**
   * What the records are kept for, in error messages. For example: "scheduled records that are not in
   * __schedules yet".
   */
  readonly name: string;
  /**
   * Returns the first offset from `from` on that the holder may need in this replica, or Infinity if there is
   * none. It is called for all partitions, on leaders and followers.
   *
   * On a follower, `from` is raised to the compaction floor that the leader has reported. A holder that can
   * come to need lower offsets again must therefore not rely on `from`.
   */
  neededFrom(partition: Partition, from: Offset, removal: RecordRemovalKind): number;
  /**
   * On the leader, returns the exact offsets that the holder needs, if it does not need all from `neededFrom`
   * on. Retention can then remove the records in between. For each record in the set, the set must also
   * contain the control records that end it, except transaction markers.
   */
  needed?(partition: Partition, removal: RecordRemovalKind): OffsetSet | undefined;
  /**
   * Refreshes the holder's knowledge of what it needs. The leader awaits this before retention or compaction,
   * and when DeleteRecords reaches the floor.
   */
  update?(partition: Partition, removal: RecordRemovalKind): Promise<void> | undefined;
  /**
   * Asks the holder to release its records for DeleteRecords within `maxWaitMs`. It is implemented by holders
   * that may delay a deletion, but not prevent it.
   */
  giveWay?(partition: Partition, maxWaitMs: number): Promise<void> | undefined;
}

export interface RetentionFloor {
  readonly holder: string;
  readonly offset: Offset;
}

export interface RetentionFloorsOptions {
  readonly clock: Clock;
  readonly image: () => MetadataImage;
  readonly find: (address: PartitionAddress) => Partition | Failure;
}

export interface FloorQuery {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly leaderEpoch: LeaderEpoch;
}

const TIMEOUT_MS = 10_000;
const POLL_MS = 10;

export const floorQueryCodec = struct<FloorQuery>({
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
  leaderEpoch: integer<LeaderEpoch>(MAX_INT32),
});
const requestCodec = listOf(floorQueryCodec);
/**
 * For each query, the offset below which nothing is needed. 0 if the broker is not the leader in that epoch.
 */
const responseCodec = listOf(integer<Offset>(Number.MAX_SAFE_INTEGER));

export class RetentionFloors {
  readonly #options: RetentionFloorsOptions;
  readonly #holders: RetentionHolder[] = [];
  /**
   * The floor that the leader of each followed partition has reported. It is valid for one leader epoch,
   * because after an unclean election the same offsets can hold other records.
   */
  readonly #reported = new WeakMap<
    Partition,
    { readonly leaderEpoch: LeaderEpoch; readonly offset: Offset }
  >();
  /** Leaders with a request in flight. */
  readonly #pending = new Set<BrokerId>();
  #calls: BrokerCalls<readonly FloorQuery[], readonly Offset[]> | undefined;

  constructor(options: RetentionFloorsOptions) {
    this.#options = options;
  }

  /** Registers a holder. Call this before the partitions are opened. */
  add(holder: RetentionHolder): void {
    this.#holders.push(holder);
  }

  /** From now on, this broker reports its floors to followers, and `refresh` has an effect. */
  connect(context: CallContext): void {
    this.#calls = brokerCalls(context, {
      kind: requestKinds.retentionFloors,
      timeoutMs: TIMEOUT_MS,
      request: requestCodec,
      response: () => responseCodec,
      handle: (queries) => Promise.resolve(queries.map((query) => this.#report(query))),
    });
  }

  /** Returns the lowest offset that a holder needs, with that holder's name. Undefined if nothing is held. */
  of(partition: Partition, removal: RecordRemovalKind): RetentionFloor | undefined {
    const reported = this.#reported.get(partition);
    const released = reported?.leaderEpoch === partition.leaderEpoch ? reported.offset : 0;
    const from = Math.max(partition.localLog.logStartOffset, released) as Offset;
    let floor: RetentionFloor | undefined;
    for (const holder of this.#holders) {
      const offset = holder.neededFrom(partition, from, removal) as Offset;
      if (offset < (floor?.offset ?? Infinity)) floor = { holder: holder.name, offset };
    }
    return floor;
  }

  /** Records below this offset are committed and not held, so that they may be removed. */
  removableEnd(partition: Partition, removal: RecordRemovalKind): Offset {
    return Math.min(partition.highWatermark, this.of(partition, removal)?.offset ?? Infinity) as Offset;
  }

  /** On the leader: the offsets that are held or not committed. */
  needed(partition: Partition, removal: RecordRemovalKind): OffsetSet {
    const { localLog, highWatermark } = partition;
    return this.#holders
      .map(
        (holder) =>
          holder.needed?.(partition, removal) ??
          OffsetSet.allFrom(holder.neededFrom(partition, localLog.logStartOffset, removal)),
      )
      .filter(({ first }) => first < highWatermark)
      .reduce((all, each) => all.union(each), OffsetSet.allFrom(highWatermark));
  }

  /** Lets the holders find out what they need. Undefined if there is nothing to wait for. */
  update(partition: Partition, removal: RecordRemovalKind): Promise<unknown> | undefined {
    if (!partition.isLeader) return undefined;
    const updates = this.#holders.flatMap((holder) => holder.update?.(partition, removal) ?? []);
    return updates.length === 0 ? undefined : Promise.all(updates);
  }

  /**
   * Asks the holders to release their records. Call this before DeleteRecords. Returns undefined if there is
   * nothing to wait for.
   */
  giveWay(partition: Partition, maxWaitMs: number): Promise<unknown> | undefined {
    const delays = this.#holders.flatMap((holder) => holder.giveWay?.(partition, maxWaitMs) ?? []);
    return delays.length === 0 ? undefined : Promise.all(delays);
  }

  /**
   * For DeleteRecords. Resolves with undefined as soon as nothing below `endOffset` is held, or with the
   * floor after about `timeoutMs`.
   */
  async released(
    partition: Partition,
    endOffset: Offset,
    timeoutMs: number,
  ): Promise<RetentionFloor | undefined> {
    const { clock } = this.#options;
    const endMs = clock.monotonicMs() + timeoutMs;
    for (;;) {
      const floor = this.of(partition, 'deleteRecords');
      if (floor === undefined || floor.offset >= endOffset) return undefined;
      if (!partition.isLeader || clock.monotonicMs() >= endMs) return floor;
      await sleep(clock, POLL_MS);
    }
  }

  /**
   * Requests the floors of the followed partitions in which committed records are held. A failed request is
   * not retried before the next call.
   */
  async refresh(partitions: Iterable<Partition>): Promise<void> {
    const byLeader = new Map<BrokerId, Partition[]>();
    for (const partition of partitions) {
      if (partition.isToLead || this.removableEnd(partition, 'compaction') === partition.highWatermark)
        continue;
      const leader = (partition.leaderHint?.leaderId ?? -1) as BrokerId;
      if (leader < 0 || this.#pending.has(leader)) continue;
      const held = byLeader.get(leader) ?? [];
      held.push(partition);
      byLeader.set(leader, held);
    }
    await Promise.all([...byLeader].map(([leader, held]) => this.#request(leader, held)));
  }

  async #request(leader: BrokerId, partitions: readonly Partition[]): Promise<void> {
    if (this.#calls === undefined) return;
    const queries = partitions.map(({ topicId, index, leaderEpoch }) => ({
      topicId,
      partition: index,
      leaderEpoch,
    }));
    this.#pending.add(leader);
    const offsets = await this.#calls.call(leader, queries);
    this.#pending.delete(leader);
    if (isFailure(offsets)) return;
    for (const [at, partition] of partitions.entries()) {
      const offset = offsets[at];
      if (offset !== undefined)
        this.#reported.set(partition, { leaderEpoch: queries[at]!.leaderEpoch, offset });
    }
  }

  #report({ topicId, partition: index, leaderEpoch }: FloorQuery): Offset {
    const partition = this.#options.find({ topic: undefined, topicId, partition: index });
    if (isFailure(partition) || partition.checkLeader(leaderEpoch) !== undefined) return 0 as Offset;
    return this.removableEnd(partition, 'compaction');
  }
}
