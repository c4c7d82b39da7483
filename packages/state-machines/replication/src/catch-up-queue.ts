// Buffers the batches that a leader has read for partitions whose follower is catching up, and releases them
// round-robin at the speed of the network link. Batches of in-sync partitions bypass this queue, so they wait
// only behind the bytes that are already in flight. Each read is sent in pieces, because transmitting a
// single batch can take seconds.

import {
  BufferLease,
  isSparseView,
  LinkWindow,
  MIN_LINK_WINDOW_BYTES,
  totalByteLength,
} from '@tidemark/core';

/**
 * How long other messages may wait behind the catch-up data in flight, in ms. With a lower value, the delays
 * of a busy broker would be mistaken for a slow link.
 */
const QUEUE_MS = 200;
/**
 * After sending this many bytes, the leader asks the follower for a receipt, which confirms their arrival and
 * frees the flow control window. This amount plus `MIN_PIECE_BYTES` fits into the smallest window.
 */
const RECEIPT_BYTES = MIN_LINK_WINDOW_BYTES / 2;
const MIN_PIECE_BYTES = MIN_LINK_WINDOW_BYTES / 4;

export interface Piece<Key> {
  readonly key: Key;
  readonly parts: readonly Uint8Array[];
  /** Whether this is the last piece of a queued read. */
  readonly isLast: boolean;
}

interface QueuedRead {
  readonly rest: Uint8Array[];
  readonly sizeBytes: number;
  readonly lease: BufferLease;
}

export class CatchUpQueue<Key> {
  readonly #window = new LinkWindow(QUEUE_MS);
  /** The queued reads in round-robin order. The next piece is taken from the first entry. */
  readonly #reads = new Map<Key, QueuedRead>();
  readonly #taken = new BufferLease();
  #sizeBytes = 0;
  #unsentBytes = 0;
  /** The bytes that were sent since the last request for a receipt. */
  #unmeasuredBytes = 0;

  /** The total size of the queued reads, including their pieces that were already sent. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get unsentBytes(): number {
    return this.#unsentBytes;
  }

  keys(): Iterable<Key> {
    return this.#reads.keys();
  }

  /**
   * Queues the result of a read. `parts` need to be valid only during the call, because the queue retains or
   * copies them. At most one read per key may be queued.
   */
  add(key: Key, parts: readonly Uint8Array[]): void {
    const rest = parts.map((part) => (isSparseView(part) ? new Uint8Array(part) : part));
    const read = { rest, sizeBytes: totalByteLength(rest), lease: new BufferLease() };
    for (const part of rest) read.lease.retain(part);
    this.#reads.set(key, read);
    this.#sizeBytes += read.sizeBytes;
    this.#unsentBytes += read.sizeBytes;
  }

  /** Returns the pieces for one message, within the window. They stay valid until `releaseTaken`. */
  take(maxBytes: number, maxCount: number, nowMs: number): readonly Piece<Key>[] {
    const limitBytes = this.#window.limitBytes(nowMs);
    const freeBytes = limitBytes - this.#window.flightBytes - this.#unmeasuredBytes;
    if (freeBytes < MIN_PIECE_BYTES) return [];
    // Put at most half of the window into one message, so that one half keeps the link busy while the receipt
    // for the other half is on its way back.
    let leftBytes = Math.min(maxBytes, freeBytes, Math.ceil(limitBytes / 2));
    const pieces: Piece<Key>[] = [];
    for (const key of this.#reads.keys()) {
      if (leftBytes <= 0 || pieces.length >= maxCount) break;
      const piece = this.cut(key, leftBytes);
      leftBytes -= totalByteLength(piece.parts);
      pieces.push(piece);
    }
    return pieces;
  }

  /**
   * Removes a piece of up to `maxBytes` from the read of `key`. Unlike `take`, this method ignores the flow
   * control window. The rest of the read moves to the end of the queue.
   */
  cut(key: Key, maxBytes: number): Piece<Key> {
    const read = this.#reads.get(key)!;
    const parts = shiftBytes(read.rest, maxBytes);
    for (const part of parts) this.#taken.retain(part);
    const bytes = totalByteLength(parts);
    this.#unsentBytes -= bytes;
    this.#unmeasuredBytes += bytes;
    const isLast = read.rest.length === 0;
    if (isLast) this.delete(key);
    else {
      this.#reads.delete(key);
      this.#reads.set(key, read);
    }
    return { key, parts, isLast };
  }

  /**
   * Called for each message that the leader sends in the session. Returns whether the message must ask the
   * follower for a receipt.
   */
  sent(sequence: number, nowMs: number): boolean {
    if (this.#unmeasuredBytes < RECEIPT_BYTES) return false;
    this.#window.sent(sequence, this.#unmeasuredBytes, nowMs);
    this.#unmeasuredBytes = 0;
    return true;
  }

  onReceipt(sequence: number, nowMs: number): void {
    this.#window.confirmed(sequence, nowMs);
  }

  releaseTaken(): void {
    this.#taken.clear();
  }

  delete(key: Key): void {
    const read = this.#reads.get(key);
    if (read === undefined) return;
    this.#reads.delete(key);
    this.#sizeBytes -= read.sizeBytes;
    this.#unsentBytes -= totalByteLength(read.rest);
    read.lease.release();
  }

  close(): void {
    for (const key of this.#reads.keys()) this.delete(key);
    this.releaseTaken();
  }
}

/** Removes up to `maxBytes` from the start of `parts`, and returns them. */
function shiftBytes(parts: Uint8Array[], maxBytes: number): Uint8Array[] {
  let count = 0;
  let leftBytes = maxBytes;
  while (count < parts.length && parts[count]!.length <= leftBytes) leftBytes -= parts[count++]!.length;
  const shifted = parts.splice(0, count);
  const [next] = parts;
  if (next !== undefined && leftBytes > 0) {
    shifted.push(next.subarray(0, leftBytes));
    parts[0] = next.subarray(leftBytes);
  }
  return shifted;
}
