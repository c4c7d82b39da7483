// The leader's view of one other replica.
//
//   probing      the end of the common log is unknown: one message at a time until one is accepted
//   replicating  the logs match up to `matchOffset`: messages are pipelined within the window
//   snapshot     the log no longer has the entries it needs: snapshot pieces, one at a time

import { LinkWindow, type Offset } from '@tidemark/core';
import type { SnapshotId } from './message.ts';
import type { ReplicaKey } from './replica.ts';

export type ProgressState = 'probing' | 'replicating' | 'snapshot';

export interface SnapshotProgress {
  /** Undefined until the driver has chosen the snapshot. */
  id: SnapshotId | undefined;
  position: number;
  /** The driver is reading a piece. */
  isReading: boolean;
  /** The piece in flight, if any. */
  sent: { readonly atMs: number; readonly round: number; readonly bytes: number } | undefined;
}

export class Progress {
  readonly key: ReplicaKey;
  state: ProgressState = 'probing';
  /** The replica's log matches the leader's up to here and is on its disk. */
  matchOffset = 0 as Offset;
  /** The next offset to send. */
  nextOffset: Offset;
  /** The highest commit offset that the leader has sent to the replica. */
  sentCommitOffset = -1;
  /** The time of the replica's latest message in this term. */
  lastContactMs: number;
  /** The highest `AppendRequest.round` that the replica has echoed in a response. */
  confirmedRound = 0;
  /** A probe is in flight. */
  isProbeSent = false;
  /** Whether the driver is reading entries from disk for this replica. */
  isReading = false;
  snapshot: SnapshotProgress | undefined;
  /**
   * Flow control window that tracks the unacknowledged messages to the replica. Entries are identified by
   * their end offset, and a snapshot piece by its round.
   */
  readonly window: LinkWindow;

  /** `queueMs` is how long a heartbeat may wait behind the messages in flight. */
  constructor(key: ReplicaKey, nextOffset: Offset, nowMs: number, queueMs: number) {
    this.window = new LinkWindow(queueMs);
    this.key = key;
    this.nextOffset = nextOffset;
    this.lastContactMs = nowMs;
  }

  /** Whether the window has capacity for another message. */
  hasSpace(maxBytes: number, maxMessages: number, nowMs: number): boolean {
    const { window } = this;
    return (
      window.flightCount < maxMessages && window.flightBytes < Math.min(maxBytes, window.limitBytes(nowMs))
    );
  }

  /**
   * Records that entries up to `endOffset` were sent. While probing, `nextOffset` does not advance, because
   * the leader compares it with the offset in a rejection to recognize outdated responses.
   */
  sent(endOffset: Offset, bytes: number, nowMs: number): void {
    if (this.state === 'probing') {
      this.isProbeSent = true;
      return;
    }
    this.nextOffset = endOffset;
    this.window.sent(endOffset, bytes, nowMs);
  }

  acknowledged(matchOffset: Offset, nowMs: number): void {
    if (matchOffset > this.matchOffset) this.matchOffset = matchOffset;
    if (matchOffset > this.nextOffset) this.nextOffset = matchOffset;
    if (this.state === 'replicating') this.window.confirmed(matchOffset, nowMs);
  }

  /**
   * Forgets how far the replica's log matches. Called when the replica may have lost entries that it had
   * acknowledged.
   */
  lostLog(): void {
    this.matchOffset = 0 as Offset;
    this.sentCommitOffset = -1;
  }

  become(state: ProgressState, nextOffset: Offset): void {
    this.state = state;
    this.nextOffset = nextOffset;
    this.isProbeSent = false;
    this.isReading = false;
    this.window.clear();
    this.snapshot = undefined;
    if (state === 'snapshot') this.beginSnapshot();
  }

  /** Starts again with the newest snapshot, at its beginning. */
  beginSnapshot(): void {
    this.snapshot = { id: undefined, position: 0, isReading: false, sent: undefined };
  }
}
