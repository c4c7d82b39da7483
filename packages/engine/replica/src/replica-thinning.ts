// Thins local logs. A retention holder can need one old record, such as an unfinished job, which keeps
// retention from deleting all later segments. Thinning removes the expired records in these segments that no
// holder needs.
//
// Contract: the leader keeps what the holders need. A follower removes only what its leader has already
// removed, because resending a job can make the leader need any record that it still has. The gaps are not
// stored: a new leader thins its log again, and so finds out what it lacks.

import { flag, integer, listOf, struct } from '@tidemark/codec';
import {
  isFailure,
  OffsetSet,
  type BrokerId,
  type Clock,
  type Failure,
  type LeaderEpoch,
} from '@tidemark/core';
import { presentAfter } from '@tidemark/log';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, type BrokerCalls, type CallContext } from './calls/index.ts';
import type { Partition } from './partition.ts';
import type { PartitionAddress } from './requests.ts';
import { floorQueryCodec, type FloorQuery, type RetentionFloors } from './retention-floors.ts';

export interface ReplicaThinningOptions {
  readonly clock: Clock;
  readonly floors: RetentionFloors;
  readonly find: (address: PartitionAddress) => Partition | Failure;
  readonly onError: (cause: unknown, doing: string) => void;
}

/** A led partition whose expired records take much space, although it was thinned. */
export interface OversizedLog {
  readonly name: string;
  /** See `RetentionHolder.name`. */
  readonly holder: string;
  readonly heldBytes: number;
}

interface Thinned {
  readonly leaderEpoch: LeaderEpoch;
  /** In a compacted log, the records outside `present` have gone only if they were replaced. */
  readonly isCompacted: boolean;
  readonly present: OffsetSet;
  readonly visitedEnd: number;
}

interface GapsQuery {
  readonly leadership: FloorQuery;
  readonly isCompacted: boolean;
}

interface Gap {
  readonly from: number;
  readonly length: number;
}

const TIMEOUT_MS = 10_000;
/**
 * Maximum number of removed offset ranges that a leader reports, which limits a response to about 2 MiB. A
 * follower keeps the records of any further ranges.
 */
const MAX_GAPS = 250_000;
/** A log is oversized if it holds more than this many full segments, and more than its unexpired size. */
const TOLERATED_SEGMENTS = 2;
const MAX_OVERSIZED = 100;

const whole = integer<number>(Number.MAX_SAFE_INTEGER);
const queryCodec = struct<GapsQuery>({ leadership: floorQueryCodec, isCompacted: flag });
const gapsCodec = listOf(struct<Gap>({ from: whole, length: whole }));

/**
 * Returns the offset below which the local log may be thinned. In a tiered log, records that have expired
 * locally remain readable, so thinning stops at the committed `localGapsEnd`, below which readers know that
 * the disks may lack records.
 */
function thinnableEnd({ settings: { tiering }, log }: Partition): number {
  const isOnlyLocal =
    tiering === undefined || (tiering.isCopyDisabled && !log.hasRemoteRecords && log.proposed === undefined);
  return isOnlyLocal ? Infinity : (log.remote?.state.localGapsEnd ?? 0);
}

const compacts = ({ settings }: Partition): boolean => (settings.log.cleanupPolicy ?? 'delete') !== 'delete';

export class ReplicaThinning {
  readonly #options: ReplicaThinningOptions;
  /**
   * The offsets that thinning has left in each partition. An entry is valid for one leader epoch, because
   * after an unclean election an offset can hold another record.
   */
  readonly #thinned = new WeakMap<Partition, Thinned>();
  /** The leaders that have not responded in the current run. */
  readonly #unavailable = new Set<BrokerId>();
  #calls: BrokerCalls<GapsQuery, readonly Gap[]> | undefined;
  #isRunning = false;
  #oversized: readonly OversizedLog[] = [];
  /** Whether the current run has thinned a log. */
  #hasThinned = false;
  #isClosed = false;

  constructor(options: ReplicaThinningOptions) {
    this.#options = options;
  }

  /** The oversized logs that the last run has found, largest first and at most MAX_OVERSIZED. */
  get oversized(): readonly OversizedLog[] {
    return this.#oversized;
  }

  /** From now on, this broker exchanges the gaps of its logs with other brokers. */
  connect(context: CallContext): void {
    this.#calls = brokerCalls(context, {
      kind: requestKinds.thinnedOffsets,
      timeoutMs: TIMEOUT_MS,
      request: queryCodec,
      response: () => gapsCodec,
      handle: (query) => Promise.resolve(this.#report(query)),
    });
  }

  /**
   * Call this after retention. It works in the background, so that a long pass does not delay the next
   * retention.
   */
  start(partitions: readonly Partition[]): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    void this.#run(partitions).finally(() => (this.#isRunning = false));
  }

  /**
   * Compacts the records after the first held record of each log, where the log cleaner stops. Call this
   * after the cleaner has run.
   */
  async compact(partitions: readonly Partition[]): Promise<void> {
    const unavailable = new Set<BrokerId>();
    for (const partition of partitions) {
      if (!this.#isClosed && compacts(partition) && partition.settings.retentionGroups.length > 0)
        await this.#compact(partition, unavailable);
    }
  }

  async #compact(partition: Partition, unavailable: Set<BrokerId>): Promise<void> {
    const { clock, floors } = this.#options;
    const { leaderEpoch, settings, localLog, highWatermark } = partition;
    if (floors.removableEnd(partition, 'compaction') >= highWatermark) return;
    // Update the floors first. The passes over other logs can have taken minutes, in which an operator may
    // have reset a group to earlier offsets.
    await floors.update(partition, 'compaction');
    const needed = partition.isLeader
      ? floors.needed(partition, 'compaction')
      : await this.#askLeader(partition, unavailable);
    const result = await localLog.thinning.compact(
      { needed, highWatermark, nowMs: clock.wallMs(), visitedEnd: this.#known(partition)?.visitedEnd ?? 0 },
      () => partition.leaderEpoch === leaderEpoch && partition.settings === settings,
    );
    if (result === undefined) return;
    const present = needed.withAllFrom(result.mappedEnd);
    this.#thinned.set(partition, { leaderEpoch, isCompacted: true, present, visitedEnd: result.visitedEnd });
  }

  /** Prevents further passes. It need not wait for a running pass, because closing the log does that. */
  close(): void {
    this.#isClosed = true;
  }

  async #run(partitions: readonly Partition[]): Promise<void> {
    const oversized: OversizedLog[] = [];
    this.#unavailable.clear();
    this.#hasThinned = false;
    for (const partition of partitions) {
      try {
        if (this.#isClosed || (await this.#measure(partition)) === undefined) continue;
        if (!compacts(partition)) await this.#thin(partition);
        const held = partition.isLeader ? await this.#measure(partition) : undefined;
        const { config, sizeBytes } = partition.localLog;
        const toleratedBytes = Math.max(TOLERATED_SEGMENTS * config.segmentBytes, sizeBytes / 2);
        if (held !== undefined && held.heldBytes > toleratedBytes) oversized.push(held);
      } catch (cause) {
        this.#options.onError(cause, `retention of ${partition.log.name}`);
      }
    }
    this.#oversized = oversized.sort((one, other) => other.heldBytes - one.heldBytes).slice(0, MAX_OVERSIZED);
  }

  /**
   * Measures the expired segments that stay only because of a retention holder. Returns undefined if there
   * are none.
   */
  async #measure(partition: Partition): Promise<OversizedLog | undefined> {
    const { clock, floors } = this.#options;
    const { localLog, highWatermark } = partition;
    const floor = floors.of(partition, 'retention');
    if (floor === undefined || floor.offset >= highWatermark) return undefined;
    const expired = await localLog.expiredSegments(clock.wallMs(), highWatermark);
    if (expired.endOffset <= floor.offset) return undefined;
    const removable = await localLog.expiredSegments(clock.wallMs(), floor.offset);
    return { name: localLog.name, holder: floor.holder, heldBytes: expired.sizeBytes - removable.sizeBytes };
  }

  async #thin(partition: Partition): Promise<void> {
    const { clock, floors } = this.#options;
    const { leaderEpoch, settings, localLog } = partition;
    // Update the floors first. The passes over other logs can have taken minutes, in which an operator may
    // have reset a group to earlier offsets.
    if (this.#hasThinned) await floors.update(partition, 'retention');
    const needed = partition.isLeader
      ? floors.needed(partition, 'retention')
      : await this.#askLeader(partition, this.#unavailable);
    const sets = { needed: needed.withAllFrom(thinnableEnd(partition)), present: this.#present(partition) };
    const offloadedEnd = partition.log.remote?.state.localGapsEnd ?? 0;
    const endOffset = await localLog.thinning.run(
      { ...sets, offloadedEnd, nowMs: clock.wallMs(), highWatermark: partition.highWatermark },
      () => partition.leaderEpoch === leaderEpoch && partition.settings === settings,
    );
    if (endOffset === 0) return;
    this.#hasThinned = true;
    this.#thinned.set(partition, {
      leaderEpoch,
      isCompacted: false,
      visitedEnd: endOffset,
      present: presentAfter(sets, endOffset),
    });
  }

  #present(partition: Partition): OffsetSet {
    return this.#known(partition)?.present ?? OffsetSet.ALL;
  }

  #known(partition: Partition): Thinned | undefined {
    const thinned = this.#thinned.get(partition);
    return thinned?.leaderEpoch === partition.leaderEpoch && thinned.isCompacted === compacts(partition)
      ? thinned
      : undefined;
  }

  /** Resolves with the offsets that the leader may still have. */
  async #askLeader(partition: Partition, unavailable: Set<BrokerId>): Promise<OffsetSet> {
    const { topicId, index, leaderEpoch, leaderHint } = partition;
    const leader = (leaderHint?.leaderId ?? -1) as BrokerId;
    if (this.#calls === undefined || leader < 0 || unavailable.has(leader)) return OffsetSet.ALL;
    const gaps = await this.#calls.call(leader, {
      leadership: { topicId, partition: index, leaderEpoch },
      isCompacted: compacts(partition),
    });
    if (!isFailure(gaps))
      return OffsetSet.fromRanges(gaps.map(({ from, length }) => [from, from + length])).complement();
    unavailable.add(leader);
    return OffsetSet.ALL;
  }

  #report({
    leadership: { topicId, partition: index, leaderEpoch },
    isCompacted,
  }: GapsQuery): readonly Gap[] {
    const partition = this.#options.find({ topic: undefined, topicId, partition: index });
    if (isFailure(partition) || partition.checkLeader(leaderEpoch) !== undefined) return [];
    // Report no gaps if the leader and the follower disagree on `cleanup.policy`, because one of them has not
    // seen its change yet.
    if (isCompacted !== compacts(partition)) return [];
    const gaps = [...this.#present(partition).complement().ranges()].slice(0, MAX_GAPS);
    return gaps.map(([from, to]) => ({ from, length: to - from }));
  }
}
