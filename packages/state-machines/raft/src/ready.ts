// The actions that Raft requests. The driver must keep this order:
//
//   1. Persist `hardState`. Otherwise a replica could vote twice in a term after a restart.
//   2. Send `messages`. This may happen before 3, because the leader's own disk is only one of a majority
//      (Raft thesis, 10.2.1).
//   3. Persist `install`, `truncateTo` and `entries`, in this order.
//   4. Call `Raft.persisted(ready)`, then send `messagesAfterPersist`, which confirm that 3 is on disk.
//   5. Apply `committed`, in order. It only contains entries that an earlier `Ready` has put on this disk.
//
// The next `Ready` may be taken after step 2, and its steps 1 and 2 may run while 3 is in progress. A slow
// disk then does not silence the replica. Steps 3 and 4 must run in the order in which the `Ready` objects
// were taken, and so must step 5. A driver that takes one `Ready` at a time calls `Raft.takeUrgent` for
// messages that need not wait for 3: heartbeats, their responses and entries for other replicas. `reads`,
// `snapshotReads` and read results may be handled in any order.
//
// If 1 or 3 fails, the driver must not retry or send anything more, and the process must end. A full disk is
// not a failure: the driver may repeat the write until there is space.

import type { Failure, Offset, Term } from '@tidemark/core';
import type { Entry, LogPosition } from './entry.ts';
import type { RaftMessage, SnapshotId } from './message.ts';
import type { ReplicaKey, VoterSet } from './replica.ts';

/** State that must survive restarts. */
export interface HardState {
  readonly term: Term;
  /** The replica that got this replica's vote in `term`. */
  readonly vote: ReplicaKey | undefined;
}

/** A complete snapshot from the leader. It replaces the metadata image and the log atomically. */
export interface InstallSnapshot {
  readonly snapshot: SnapshotId;
  readonly voters: VoterSet;
  readonly chunks: readonly Uint8Array[];
}

/** Requests entries from disk for a lagging replica. Pass the result to `Raft.entriesRead`. */
export interface EntryRead {
  readonly to: ReplicaKey;
  readonly from: Offset;
  /** The offset at which the read ends (exclusive). */
  readonly upTo: Offset;
  readonly maxBytes: number;
}

/**
 * Requests a piece of a snapshot for a replica whose next entries were deleted. Pass the result to
 * `Raft.snapshotChunk`.
 */
export interface SnapshotRead {
  readonly to: ReplicaKey;
  /** The snapshot that is being sent. If undefined, the driver chooses its newest snapshot. */
  readonly snapshot: SnapshotId | undefined;
  readonly position: number;
  readonly maxBytes: number;
}

export interface ConfirmedRead {
  readonly id: number;
  /** Apply everything below this offset before serving the read. */
  readonly offset: Offset;
}

export interface FailedRead {
  readonly id: number;
  readonly cause: Failure;
}

export interface Ready {
  /** Undefined when term and vote have not changed. */
  readonly hardState: HardState | undefined;
  readonly messages: readonly RaftMessage[];
  readonly install: InstallSnapshot | undefined;
  /** Truncate the log on disk to this offset. */
  readonly truncateTo: Offset | undefined;
  readonly entries: readonly Entry[];
  /** The end of the log on disk once the driver has persisted `install`, `truncateTo` and `entries`. */
  readonly position: LogPosition;
  readonly messagesAfterPersist: readonly RaftMessage[];
  readonly committed: readonly Entry[];
  readonly reads: readonly EntryRead[];
  readonly snapshotReads: readonly SnapshotRead[];
  readonly confirmedReads: readonly ConfirmedRead[];
  readonly failedReads: readonly FailedRead[];
}

/** Collects messages, reads and read results for the next `Ready`. */
export class Outbox {
  messages: RaftMessage[] = [];
  messagesAfterPersist: RaftMessage[] = [];
  reads: EntryRead[] = [];
  snapshotReads: SnapshotRead[] = [];
  confirmedReads: ConfirmedRead[] = [];
  failedReads: FailedRead[] = [];

  get isEmpty(): boolean {
    return (
      this.messages.length === 0 &&
      this.messagesAfterPersist.length === 0 &&
      this.reads.length === 0 &&
      this.snapshotReads.length === 0 &&
      this.confirmedReads.length === 0 &&
      this.failedReads.length === 0
    );
  }

  takeMessages(): readonly RaftMessage[] {
    const { messages } = this;
    this.messages = [];
    return messages;
  }

  /** Returns everything and empties the outbox. */
  take(): Pick<
    Ready,
    'messages' | 'messagesAfterPersist' | 'reads' | 'snapshotReads' | 'confirmedReads' | 'failedReads'
  > {
    const { messages, messagesAfterPersist, reads, snapshotReads, confirmedReads, failedReads } = this;
    this.messages = [];
    this.messagesAfterPersist = [];
    this.reads = [];
    this.snapshotReads = [];
    this.confirmedReads = [];
    this.failedReads = [];
    return { messages, messagesAfterPersist, reads, snapshotReads, confirmedReads, failedReads };
  }
}
