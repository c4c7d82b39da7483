// Collects the entries of one turn of the event loop into the messages of a stream of PeerService.
//
// Contract: the transport holds at most `WINDOW_BYTES` and one more message. Other entries wait here, where
// they can still be withdrawn, so a node that does not read makes nothing pile up beyond the pending calls.

import type { Clock } from '@tidemark/core';

/** Entries share a message up to this size. A larger entry has a message of its own. */
export const MESSAGE_BYTES = 64 * 1024;
const WINDOW_BYTES = 1024 * 1024;

/** Must call `taken` when the transport has accepted the message. */
type Send<Entry> = (entries: readonly Entry[], taken: () => void) => void;

/** `sizeBytes` is an upper bound for the size of an entry in a message. */
export class CallOutbox<Entry extends { readonly sizeBytes: number }> {
  readonly #clock: Clock;
  readonly #messageBytes: number;
  readonly #send: Send<Entry>;
  /** By the ID of the call, oldest first. */
  readonly #entries = new Map<number, Entry>();
  #untakenBytes = 0;
  #isFlushDue = false;

  constructor(clock: Clock, messageBytes: number, send: Send<Entry>) {
    this.#clock = clock;
    this.#messageBytes = messageBytes;
    this.#send = send;
  }

  /** Replaces the entry that waits with the same ID. */
  add(id: number, entry: Entry): void {
    this.#entries.set(id, entry);
    this.#flushSoon();
  }

  /** Returns false if no entry with this ID is waiting. */
  withdraw(id: number): boolean {
    return this.#entries.delete(id);
  }

  clear(): void {
    this.#entries.clear();
  }

  #flushSoon(): void {
    if (this.#isFlushDue || this.#entries.size === 0) return;
    this.#isFlushDue = true;
    this.#clock.setTimer(0, () => {
      this.#isFlushDue = false;
      while (this.#entries.size > 0 && this.#untakenBytes < WINDOW_BYTES) this.#sendMessage();
    });
  }

  #sendMessage(): void {
    const entries: Entry[] = [];
    let bytes = 0;
    for (const [id, entry] of this.#entries) {
      if (entries.length > 0 && bytes + entry.sizeBytes > this.#messageBytes) break;
      this.#entries.delete(id);
      entries.push(entry);
      bytes += entry.sizeBytes;
    }
    this.#untakenBytes += bytes;
    this.#send(entries, () => {
      this.#untakenBytes -= bytes;
      this.#flushSoon();
    });
  }
}
