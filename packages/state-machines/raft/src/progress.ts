// The leader's view of one other replica.
//
//   probing      the end of the common log is unknown: one message at a time until one is accepted
//   replicating  the logs match up to `matchOffset`: messages are pipelined within the window
//   snapshot     the log no longer has the entries it needs: snapshot pieces, one at a time

import type { Offset } from '@tidemark/core';
import type { SnapshotId } from './message.ts';
import type { ReplicaKey } from './replica.ts';

export type ProgressState = 'probing' | 'replicating' | 'snapshot';

interface Window {
  readonly endOffset: Offset;
  readonly bytes: number;
}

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
  /** The highest commit offset sent to it. */
  sentCommitOffset = -1;
  /** Time of its latest message in this term. */
  lastContactMs: number;
  /** The highest round it has confirmed. */
  confirmedRound = 0;
  /** A probe is in flight. */
  isProbeSent = false;
  /** The driver is reading entries for it. */
  isReading = false;
  snapshot: SnapshotProgress | undefined;
  readonly #inFlight: Window[] = [];
  #inFlightBytes = 0;

  constructor(key: ReplicaKey, nextOffset: Offset, nowMs: number) {
    this.key = key;
    this.nextOffset = nextOffset;
    this.lastContactMs = nowMs;
  }

  /** Whether the window has capacity for another message. */
  hasSpace(maxBytes: number, maxMessages: number): boolean {
    return this.#inFlight.length < maxMessages && this.#inFlightBytes < maxBytes;
  }

  /** While probing, `nextOffset` does not advance, because a rejection must name it to count. */
  sent(endOffset: Offset, bytes: number): void {
    if (this.state === 'probing') {
      this.isProbeSent = true;
      return;
    }
    this.nextOffset = endOffset;
    this.#inFlight.push({ endOffset, bytes });
    this.#inFlightBytes += bytes;
  }

  acknowledged(matchOffset: Offset): void {
    if (matchOffset > this.matchOffset) this.matchOffset = matchOffset;
    if (matchOffset > this.nextOffset) this.nextOffset = matchOffset;
    while (this.#inFlight.length > 0 && this.#inFlight[0]!.endOffset <= matchOffset) {
      this.#inFlightBytes -= this.#inFlight.shift()!.bytes;
    }
  }

  /** The replica may have lost log entries that it had confirmed. */
  lostLog(): void {
    this.matchOffset = 0 as Offset;
    this.sentCommitOffset = -1;
  }

  become(state: ProgressState, nextOffset: Offset): void {
    this.state = state;
    this.nextOffset = nextOffset;
    this.isProbeSent = false;
    this.isReading = false;
    this.#inFlight.length = 0;
    this.#inFlightBytes = 0;
    this.snapshot = undefined;
    if (state === 'snapshot') this.beginSnapshot();
  }

  /** Starts again with the newest snapshot, at its beginning. */
  beginSnapshot(): void {
    this.snapshot = { id: undefined, position: 0, isReading: false, sent: undefined };
  }
}
