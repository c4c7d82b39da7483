// Callbacks for metrics and for the simulator, which checks Raft's safety properties after every event. An
// observer must not change anything and must not throw in production.

import type { Offset, Term } from '@tidemark/core';
import type { Entry, LogPosition } from './entry.ts';
import type { SnapshotId } from './message.ts';
import type { ReplicaKey, VoterSet } from './replica.ts';

/** `observer`: a replica without a vote. `prospective`: a voter that requests pre-votes (KIP-996). */
export type Role = 'observer' | 'follower' | 'prospective' | 'candidate' | 'leader';

export interface RaftObserver {
  /** Called first, with the log end and commit offset recovered from disk. */
  started?(end: LogPosition, commitOffset: Offset): void;
  /** The role, the term or the leader changed. */
  roleChanged?(role: Role, term: Term, leader: ReplicaKey | undefined): void;
  /** This replica voted, possibly for itself. The vote is sent once it is on disk. */
  voted?(term: Term, candidate: ReplicaKey): void;
  /** Entries were appended in memory. They are written to disk later. */
  appended?(entries: readonly Entry[]): void;
  /** Entries from `endOffset` on were truncated. */
  truncated?(endOffset: Offset): void;
  /** A snapshot replaced the log on disk and in memory. */
  snapshotInstalled?(snapshot: SnapshotId, voters: VoterSet): void;
  /** Everything below `endOffset` is committed, as far as this replica knows. */
  committed?(endOffset: Offset): void;
  /** Another voter set took effect. */
  votersChanged?(voters: VoterSet): void;
  /** On the leader: a linearizable read was confirmed. It must see everything below `offset`. */
  readConfirmed?(offset: Offset): void;
}
