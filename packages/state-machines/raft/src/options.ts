// Options of a replica: identity, timing, limits and the state recovered from disk.

import type { NodeId, Prng, PeerEndpoint } from '@tidemark/core';
import type { RaftObserver } from './observer.ts';
import type { RaftLogState } from './raft-log.ts';
import type { HardState } from './ready.ts';
import type { ReplicaKey, VoterSet } from './replica.ts';

/** The timeouts and intervals of Raft, in milliseconds. */
export interface RaftTiming {
  /**
   * A voter without a leader starts an election after this time plus a random part of up to the same length.
   */
  readonly electionTimeoutMs: number;
  /** The leader sends a message to every replica at least this often. */
  readonly heartbeatIntervalMs: number;
  /** The leader resigns if a majority has not responded for this long. */
  readonly checkQuorumMs: number;
  /** How long a new entry waits for more entries. It only waits while earlier entries are in flight. */
  readonly lingerMs: number;
}

/** The limits of Raft, in bytes unless the name has another unit. */
export interface RaftLimits {
  /** Maximum total size of the entries in one message. A larger entry is sent alone. */
  readonly maxMessageBytes: number;
  /** Maximum total size of the entries that were sent to one replica and are not yet acknowledged. */
  readonly maxInFlightBytes: number;
  readonly maxInFlightMessages: number;
  /**
   * Maximum total size of proposed but uncommitted entries. Further proposals are rejected. If no payload is
   * uncommitted, an entry of any size is accepted.
   */
  readonly maxUncommittedBytes: number;
  /** Maximum total size of the committed entries that stay in memory for slightly lagging replicas. */
  readonly maxCachedBytes: number;
  readonly maxSnapshotPieceBytes: number;
  /** Maximum size of a received snapshot. A larger one is rejected, because it cannot be valid metadata. */
  readonly maxSnapshotBytes: number;
  /** Maximum number of pending linearizable reads. Further reads are rejected. */
  readonly maxPendingReads: number;
  /**
   * Limits the number of observers (replicas without a vote). The leader ignores join requests from new
   * replicas once it tracks this many replicas, including the other voters.
   */
  readonly maxObservers: number;
}

export const defaultRaftLimits: RaftLimits = {
  maxMessageBytes: 1024 * 1024,
  maxInFlightBytes: 8 * 1024 * 1024,
  maxInFlightMessages: 64,
  maxUncommittedBytes: 16 * 1024 * 1024,
  maxCachedBytes: 8 * 1024 * 1024,
  maxSnapshotPieceBytes: 512 * 1024,
  maxSnapshotBytes: 1024 * 1024 * 1024,
  maxPendingReads: 10_000,
  maxObservers: 1_000,
};

export interface RaftOptions {
  readonly self: ReplicaKey;
  readonly endpoint: PeerEndpoint;
  readonly prng: Prng;
  readonly timing: RaftTiming;
  readonly limits: RaftLimits;
  readonly hardState: HardState;
  /** The voters in effect at `log.base`. Empty if they are not known yet. */
  readonly voters: VoterSet;
  readonly log: RaftLogState;
  /** Nodes to query for the leader, in addition to the known voters. */
  readonly bootstrapNodes: readonly NodeId[];
  /**
   * This node leads whenever it is a voter that keeps up: other leaders transfer leadership to it (like
   * DLedger's preferred leader).
   */
  readonly preferredLeader?: NodeId | undefined;
  readonly observer?: RaftObserver | undefined;
}
