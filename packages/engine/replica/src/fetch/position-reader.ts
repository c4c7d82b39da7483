// Reads committed records for the gateway, which consumes on behalf of plain gRPC clients. A reader of the
// gateway has only a position. It reads from the replica on its own broker if `canServe` allows that, and
// otherwise sends ForwardFetch to the leader, whose handler also calls this class.
//
// Retention or a truncation can remove a position from the log. The leader then moves the reader: it returns
// `movedTo` instead of records. Kafka's consumer needs further requests to find that offset (KIP-320).
//
// Contract: a follower never moves a reader. It returns what the leader would return, or less.

import type { BufferLease, LeaderEpoch, Offset } from '@tidemark/core';
import { checkReadable } from '../access-mode.ts';
import type { Partition } from '../partition.ts';
import type { ReplicaContext } from '../replication/replica-context.ts';
import type { FetchOutcome, ReaderLocation } from '../requests.ts';
import type { GroupSelectors } from '../routing/group-selectors.ts';
import { FetchPurgatory, type DelayedFetch } from './fetch-purgatory.ts';
import type { FilteredReader } from './filtered-reader.ts';
import { isBeyondLogEnd, OffsetOutOfRangeCheck, type ReadBarrier } from './offset-out-of-range-check.ts';
import { emptyOutcome, fetchFailure } from './partition-read.ts';
import { checkServingReplica } from './serving-replica.ts';

export interface ReaderPosition {
  readonly offset: number;
  /**
   * The position is valid if no record below `offset` has a later leader epoch than this one. It is -1 if
   * the position needs no check.
   */
  readonly lastFetchedEpoch: number;
  /** The group whose bindings and filter select the records, or an empty string for all records. */
  readonly groupId: string;
}

export interface PositionLimits {
  readonly maxBytes: number;
  /** Return the first batch even if it exceeds `maxBytes`. */
  readonly atLeastOne: boolean;
  /** See `UnifiedReadOptions`. */
  readonly earlierDownloads: number;
  /** See `ReadOptions`. */
  readonly lease: BufferLease | undefined;
}

export interface PositionOutcome extends FetchOutcome {
  /** Set if the position was deleted or truncated. The outcome then has no batches. */
  readonly movedTo?: { readonly offset: number; readonly leaderEpoch: number };
  /** What the filter has cost, for the reader's quotas. See `ScanMeter`. */
  readonly scan?: { readonly workedMs: number; readonly removedBytes: number };
}

/** Followers serve only readers with a location. Its content does not matter without redirects. */
const THIS_BROKER: ReaderLocation = { rack: '', client: '' };

export class PositionReader {
  readonly #context: ReplicaContext;
  readonly #reader: FilteredReader;
  readonly #groups: GroupSelectors;
  readonly #readBarrier: ReadBarrier;
  /** The callers limit the number of waits, which depends on their memory. */
  readonly #purgatory: FetchPurgatory;

  constructor(
    context: ReplicaContext,
    reader: FilteredReader,
    groups: GroupSelectors,
    readBarrier: ReadBarrier,
  ) {
    this.#context = context;
    this.#reader = reader;
    this.#groups = groups;
    this.#readBarrier = readBarrier;
    this.#purgatory = new FetchPurgatory(context.clock, Infinity);
  }

  /**
   * Returns true if this replica is the leader, or a follower that can serve the position. When the
   * answer can change, as when replication is interrupted, the partition notifies its watchers. So a reader
   * that waits at the end asks again, and misses no records.
   */
  canServe(partition: Partition, position: ReaderPosition): boolean {
    if (partition.isToLead) return true;
    const { following, log } = partition;
    const { offset, lastFetchedEpoch, groupId } = position;
    if (following === undefined || this.#context.settings.readsFromLeaderOnly === true) return false;
    // A follower may not know the newest bindings of a group, and would skip their records.
    if (groupId !== '' && this.#groups.isBound(partition, groupId)) return false;
    if (checkServingReplica(partition, rangeOf(partition, position, THIS_BROKER)) !== undefined) return false;
    // The position may be from a history that was truncated, and only the leader can tell where to continue.
    if (lastFetchedEpoch >= 0 && (log.epochAt((offset - 1) as Offset) ?? Infinity) > lastFetchedEpoch)
      return false;
    // The leader is told that this follower has readers.
    following.consumerRead();
    return true;
  }

  /** Returns true if a read would return nothing, not even an error. The replica must serve the position. */
  isAtEnd(partition: Partition, position: ReaderPosition): boolean {
    const { offset } = position;
    if (offset < partition.lastStableOffset || checkReadable(partition) !== undefined) return false;
    if (!partition.isToLead) return true;
    const isLeading = partition.isLeader && partition.isolation === undefined;
    return isLeading && offset <= partition.log.logEndOffset && findMove(partition, position) === undefined;
  }

  /** Waits until `isAtEnd` may have become false. */
  wait(partition: Partition, maxWaitMs: number): DelayedFetch {
    return this.#purgatory.wait([partition], 1, maxWaitMs, 'read_committed');
  }

  /**
   * Returns a promise only if the data is not in memory. The replica must serve the position. An error of a
   * follower only means that the reader should ask the leader.
   */
  read(
    partition: Partition,
    position: ReaderPosition,
    limits: PositionLimits,
  ): PositionOutcome | Promise<PositionOutcome> {
    const { isToLead, leaderEpoch } = partition;
    const error = isToLead ? partition.checkLeader(undefined) : undefined;
    if (error !== undefined) return fetchFailure(emptyOutcome(partition, 0 as Offset), error);
    const movedTo = isToLead ? findMove(partition, position) : undefined;
    if (movedTo !== undefined) return { ...emptyOutcome(partition, 0 as Offset), movedTo };
    let scan: PositionOutcome['scan'];
    const meter = {
      waitMs: 0,
      charge: (workedMs: number, removedBytes: number) => void (scan = { workedMs, removedBytes }),
    };
    const { groupId, offset } = position;
    const reading = this.#reader.read(
      partition,
      Object.assign(rangeOf(partition, position, isToLead ? undefined : THIS_BROKER), limits),
      groupId === '' ? undefined : { groupId, bindings: undefined, meter },
    );
    const finish = (outcome: FetchOutcome): PositionOutcome | Promise<PositionOutcome> => {
      if (outcome.failure?.error !== 'OFFSET_OUT_OF_RANGE' || !isToLead)
        return scan === undefined ? outcome : { ...outcome, scan };
      // The start of the log is the only position that skips no existing record.
      const start = { offset: outcome.logStartOffset, leaderEpoch };
      const moved = { ...emptyOutcome(partition, 0 as Offset), movedTo: start };
      if (!isBeyondLogEnd(outcome, offset)) return moved;
      // A newer leader may have this offset, so the reader is moved only if this broker still leads.
      return new OffsetOutOfRangeCheck(this.#readBarrier)
        .confirm(partition, outcome)
        .then((confirmed) => (confirmed === outcome ? moved : confirmed));
    };
    return reading instanceof Promise ? reading.then(finish) : finish(reading);
  }

  /** Ends all waits, and every later one at once. */
  close(): void {
    this.#purgatory.close();
  }
}

function rangeOf(partition: Partition, { offset }: ReaderPosition, location: ReaderLocation | undefined) {
  return {
    offset: offset as Offset,
    currentLeaderEpoch: partition.leaderEpoch,
    isolationLevel: 'read_committed',
    location,
    isForClient: true,
  } as const;
}

/** Returns where the reader must continue, if the leader's log has lost or deleted its position. */
function findMove(
  { log, leaderEpoch }: Partition,
  { offset, lastFetchedEpoch }: ReaderPosition,
): PositionOutcome['movedTo'] {
  const start = { offset: log.logStartOffset, leaderEpoch };
  if (lastFetchedEpoch >= 0) {
    const end = log.endOffsetForEpoch(lastFetchedEpoch as LeaderEpoch);
    if (end === undefined) return start;
    // The reader has records of its epoch that this log does not have, so it continues where they diverge.
    if (end.endOffset < offset) return { offset: end.endOffset, leaderEpoch: end.epoch };
  }
  return offset < start.offset ? start : undefined;
}
