// Messages between replicas. Any message may be lost, duplicated, delayed or reordered, and none relies on an
// earlier one.

import type { Offset, Term, PeerEndpoint } from '@tidemark/core';
import type { Entry, LogPosition } from './entry.ts';
import type { ReplicaKey, VoterSet } from './replica.ts';

interface Envelope {
  readonly from: ReplicaKey;
  readonly to: ReplicaKey;
  /**
   * The sender's term. In a pre-vote request and when a pre-vote is granted: the term of the proposed
   * election.
   */
  readonly term: Term;
}

/**
 * Requests a vote. With `pre`, it only asks whether the vote would be granted, and no term changes (Raft
 * thesis, 9.6).
 */
export interface VoteRequest extends Envelope {
  readonly type: 'vote';
  readonly pre: boolean;
  readonly last: LogPosition;
  /** The leader requested this election, so voters grant their vote even if they still hear the leader. */
  readonly transfer: boolean;
}

export interface VoteResponse extends Envelope {
  readonly type: 'voteResponse';
  readonly pre: boolean;
  readonly granted: boolean;
}

/** Entries that follow `previous`. Without entries it is a heartbeat. */
export interface AppendRequest extends Envelope {
  readonly type: 'append';
  readonly previous: LogPosition;
  readonly entries: readonly Entry[];
  readonly commitOffset: Offset;
  /**
   * A counter of the leader, which the follower echoes in its response. The leader raises it for linearizable
   * reads, to recognize responses to messages that were sent after the reads arrived.
   */
  readonly round: number;
}

export interface AppendResponse extends Envelope {
  readonly type: 'appendResponse';
  readonly round: number;
  /**
   * The follower's log matches the leader's up to here and is on disk. Undefined when the request was
   * rejected.
   */
  readonly matchOffset: Offset | undefined;
  /**
   * Set if the follower's log does not contain the request's `previous` position, which is echoed here.
   * `conflict` is the end of the largest term in the follower's log that is at most `previous.term`. The
   * leader uses it to choose the next position to probe.
   */
  readonly rejection: { readonly previous: LogPosition; readonly conflict: LogPosition } | undefined;
}

/** Identifies a snapshot, which covers everything below `endOffset`. */
export interface SnapshotId {
  readonly endOffset: Offset;
  /** Term of the last entry in the snapshot. */
  readonly term: Term;
}

/** A piece of a snapshot. The next piece is sent after this one is acknowledged. */
export interface SnapshotRequest extends Envelope {
  readonly type: 'snapshot';
  readonly snapshot: SnapshotId;
  /** The voters as of the snapshot. */
  readonly voters: VoterSet;
  /** Position of this piece in the snapshot, in bytes. */
  readonly position: number;
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
  readonly round: number;
}

export interface SnapshotResponse extends Envelope {
  readonly type: 'snapshotResponse';
  readonly snapshot: SnapshotId;
  /**
   * Where the next piece must begin, in bytes. Undefined once the follower has the whole snapshot on disk or
   * no longer needs it.
   */
  readonly nextPosition: number | undefined;
  readonly round: number;
}

/** A replica without a leader requests the log. Repeated until the leader responds. */
export interface JoinRequest extends Envelope {
  readonly type: 'join';
  readonly last: LogPosition;
  readonly endpoint: PeerEndpoint;
}

/**
 * Tells the receiver which leader and voters the sender knows. A replica sends this hint in response to a
 * join request if it is not the leader, and in response to a vote request while there is a leader.
 */
export interface LeaderHint extends Envelope {
  readonly type: 'leaderHint';
  readonly leader: ReplicaKey | undefined;
  readonly voters: VoterSet;
}

/** Asks a voter to campaign immediately (Raft thesis, 3.10). */
export interface TimeoutNow extends Envelope {
  readonly type: 'timeoutNow';
}

export type RaftMessage =
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendResponse
  | SnapshotRequest
  | SnapshotResponse
  | JoinRequest
  | LeaderHint
  | TimeoutNow;
