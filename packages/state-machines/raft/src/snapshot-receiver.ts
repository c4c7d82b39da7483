// Assembles a snapshot from its pieces. Only one snapshot at a time: another one discards the pieces so far.
// Out-of-order pieces are ignored.

import type { Term } from '@tidemark/core';
import type { SnapshotId, SnapshotRequest } from './message.ts';

export interface SnapshotReceiveResult {
  /** Where the next piece must begin, in bytes. Undefined when the snapshot is complete. */
  readonly nextPosition: number | undefined;
  /** All pieces, once the snapshot is complete. */
  readonly chunks: readonly Uint8Array[] | undefined;
}

/**
 * Identifies the transfer of one snapshot by one leader. Pieces from different leaders are not combined,
 * because each leader may split the same snapshot differently.
 */
interface Stream extends SnapshotId {
  readonly leaderTerm: Term;
}

export class SnapshotReceiver {
  readonly #maxBytes: number;
  #stream: Stream | undefined;
  /** Round of the last accepted piece. Later pieces have higher rounds. */
  #round = 0;
  #chunks: Uint8Array[] = [];
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  receive({ snapshot, term, position, bytes, isLast, round }: SnapshotRequest): SnapshotReceiveResult {
    const isSame =
      this.#stream?.leaderTerm === term &&
      this.#stream.endOffset === snapshot.endOffset &&
      this.#stream.term === snapshot.term;
    if (!isSame) this.#begin({ ...snapshot, leaderTerm: term });
    else if (round <= this.#round) return { nextPosition: this.#bytes, chunks: undefined };
    else if (position === 0) this.#begin(this.#stream);
    this.#round = round;
    if (position !== this.#bytes) return { nextPosition: this.#bytes, chunks: undefined };
    if (this.#bytes + bytes.length > this.#maxBytes) {
      this.reset();
      return { nextPosition: 0, chunks: undefined };
    }
    // Copy the bytes, because they may be a view into the buffer of the received message.
    this.#chunks.push(bytes.slice());
    this.#bytes += bytes.length;
    if (!isLast) return { nextPosition: this.#bytes, chunks: undefined };
    const chunks = this.#chunks;
    this.reset();
    return { nextPosition: undefined, chunks };
  }

  /** Size of the incomplete snapshot. */
  get keptBytes(): number {
    return this.#bytes;
  }

  /** A leader of `term` sent a message. Discards pieces from earlier leaders. */
  heard(term: Term): void {
    if (this.#stream !== undefined && this.#stream.leaderTerm < term) this.reset();
  }

  /** Discards all pieces. */
  reset(): void {
    this.#begin(undefined);
  }

  #begin(stream: Stream | undefined): void {
    this.#stream = stream;
    this.#chunks = [];
    this.#bytes = 0;
  }
}
