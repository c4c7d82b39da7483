// Options of a replica: identity, timing, limits and the state recovered from disk.

import type { NodeId, Prng, PeerEndpoint } from '@tidemark/core';
import type { RaftObserver } from './observer.ts';
import type { RaftLogState } from './raft-log.ts';
import type { HardState } from './ready.ts';
import type { ReplicaKey, VoterSet } from './replica.ts';

/** The timeouts and intervals of Raft, in milliseconds. */
export interface RaftTiming {
  /** A voter without a leader starts an election after this time plus a random part of up to the same length. */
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
  /** Entries in one message. A larger entry is sent alone. */
  readonly maxMessageBytes: number;
  /** Unacknowledged entries sent to one replica. */
  readonly maxInFlightBytes: number;
  readonly maxInFlightMessages: number;
  /** Proposed but uncommitted entries. Further proposals are rejected. A single entry of any size is always accepted. */
  readonly maxUncommittedBytes: number;
  /** Committed entries kept in memory for slightly lagging replicas. */
  readonly maxCachedBytes: number;
  readonly maxSnapshotPieceBytes: number;
  /** A larger snapshot is rejected, because it cannot be valid metadata. */
  readonly maxSnapshotBytes: number;
  /** Pending linearizable reads. Further reads are rejected. */
  readonly maxPendingReads: number;
  /** Replicas without a vote. Join requests beyond this limit are ignored. */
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
  /** This node leads whenever it is a voter that keeps up: other leaders transfer leadership to it (like DLedger's preferred leader). */
  readonly preferredLeader?: NodeId | undefined;
  readonly observer?: RaftObserver | undefined;
}
