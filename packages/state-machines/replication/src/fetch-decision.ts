// Decides whether a follower can continue from its position (rules 1 and 2; KIP-101, KIP-279, KIP-595;
// Kafka's Partition.readRecords).
//
// The leader looks up the follower's last epoch in its own log. If that epoch ended there before the
// follower's position, or does not exist, the logs have diverged. The response then contains the leader's
// largest epoch that is not above the follower's, and its end offset.

import {
  failure,
  type BrokerEpoch,
  type BrokerId,
  type Failure,
  type LeaderEpoch,
  type Offset,
} from '@tidemark/core';
import type { LeaderLog } from './partition-view.ts';

/** The position of a follower. */
export interface FetchPosition {
  /** Log end offset of the follower. */
  readonly fetchOffset: Offset;
  /** Epoch of the last batch in the follower's log; -1 if the log is empty. */
  readonly lastFetchedEpoch: LeaderEpoch | -1;
}

/** A follower's request to continue from its position. */
export interface FollowerFetchRequest extends FetchPosition {
  readonly broker: BrokerId;
  readonly brokerEpoch: BrokerEpoch;
  /** The follower's current leader epoch. */
  readonly leaderEpoch: LeaderEpoch;
  /** The follower has durably replicated everything below this offset. At most `fetchOffset`. */
  readonly acknowledgeableEnd: Offset;
  /** The follower has durably deleted everything below this offset. */
  readonly logStartOffset: Offset;
}

export interface DivergingEpoch {
  readonly type: 'diverging';
  /** The leader's largest epoch that is not above the follower's last one. */
  readonly epoch: LeaderEpoch;
  /** End offset of that epoch in the leader's log. */
  readonly endOffset: Offset;
}

export interface FetchOutOfRange {
  readonly type: 'outOfRange';
  readonly logStartOffset: Offset;
  readonly logEndOffset: Offset;
  /**
   * The state of producers at `logStartOffset`, encoded by the log. `validateFetchPosition` does not set it.
   */
  readonly producers?: Uint8Array | undefined;
}

/**
 * Errors: FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, STALE_BROKER_EPOCH, NOT_LEADER_OR_FOLLOWER (the broker
 * has no replica of this partition).
 */
export interface FetchRejected {
  readonly type: 'rejected';
  readonly failure: Failure;
}

/**
 * The follower may have missed a tombstone or a transaction marker that compaction has removed. It must
 * delete its log.
 */
export interface FullResyncRequired {
  readonly type: 'copyAgain';
}

export type FetchDecision = { readonly type: 'accepted' } | DivergingEpoch | FetchOutOfRange | FetchRejected;

const ACCEPTED: FetchDecision = { type: 'accepted' };

/** Compares the epoch of a client or follower with the leader's own epoch (rule 3, KIP-320). */
export function checkLeaderEpoch(claimed: LeaderEpoch, own: LeaderEpoch): Failure | undefined {
  if (claimed < own)
    return failure('FENCED_LEADER_EPOCH', `Leader epoch ${claimed} has ended, the current one is ${own}.`);
  if (claimed > own) {
    return failure(
      'UNKNOWN_LEADER_EPOCH',
      `This broker does not know leader epoch ${claimed} yet, only ${own}.`,
    );
  }
  return undefined;
}

/** Decides whether the follower can continue from its position. */
export function validateFetchPosition(
  { fetchOffset, lastFetchedEpoch }: FetchPosition,
  log: LeaderLog,
): FetchDecision {
  const { logStartOffset, logEndOffset } = log;
  // The follower's epochs do not matter here, because the leader has deleted the next records that the
  // follower needs.
  if (fetchOffset < logStartOffset) return { type: 'outOfRange', logStartOffset, logEndOffset };
  if (lastFetchedEpoch < 0) {
    return fetchOffset > logEndOffset ? { type: 'outOfRange', logStartOffset, logEndOffset } : ACCEPTED;
  }
  const known = log.endOffsetForEpoch(lastFetchedEpoch as LeaderEpoch);
  if (known === undefined) {
    // A follower in the current epoch cannot have batches of a later one. If it does, do not truncate its log
    // based on a guess.
    const message = `The follower has batches of leader epoch ${lastFetchedEpoch}, which this leader does not know.`;
    return { type: 'rejected', failure: failure('UNKNOWN_LEADER_EPOCH', message) };
  }
  const { epoch, endOffset } = known;
  if (epoch < lastFetchedEpoch || endOffset < fetchOffset) return { type: 'diverging', epoch, endOffset };
  // The leader has deleted its records at the follower's log end, with their epoch. The follower may have
  // uncommitted records there, so it must restart at the log start offset. No committed record is lost.
  const first = log.epochAt(logStartOffset) ?? -1;
  return fetchOffset === logStartOffset && lastFetchedEpoch < first
    ? { type: 'outOfRange', logStartOffset, logEndOffset }
    : ACCEPTED;
}
