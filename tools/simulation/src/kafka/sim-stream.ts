// One end of a simulated TCP connection. Bytes arrive in order, in chunks that ignore the boundaries of
// messages. A cut or a paused process delays them. Bytes that were written before the connection closed still
// arrive, so a broker can get requests that a client has abandoned.

import { type ByteStream, type OutgoingMessage } from '@tidemark/kafka';
import { type SimTime } from '../ports/sim-clock.ts';
import { type SimPrng } from '../ports/sim-prng.ts';

export interface SimLink {
  readonly prng: SimPrng;
  readonly isCut: () => boolean;
}

/** How often a cut link is tried again, in milliseconds. */
const RETRANSMIT_MS = 50;
const SPLIT_ONE_IN = 8;

export class SimStream implements ByteStream {
  readonly #clock: SimTime;
  readonly #link: SimLink;
  readonly #closeListeners: (() => void)[] = [];
  // oxlint-disable-next-line no-unused-private-class-members -- the rule misses accesses to its private members
  #peer: SimStream = this;
  #onData: (chunk: Buffer) => void = () => undefined;
  /** Written by the peer and not delivered yet. */
  #incoming: Uint8Array[] = [];
  #hasPeerClosed = false;
  #isScheduled = false;
  #isPaused = false;
  #isClosed = false;

  private constructor(clock: SimTime, link: SimLink) {
    this.#clock = clock;
    this.#link = link;
  }

  /**
   * Both ends of a new connection. The callbacks of each end run on its clock, so they stop with its process.
   */
  static pair(one: SimTime, other: SimTime, link: SimLink): readonly [SimStream, SimStream] {
    const ends = [new SimStream(one, link), new SimStream(other, link)] as const;
    ends[0].#peer = ends[1];
    ends[1].#peer = ends[0];
    return ends;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  onData(listener: (chunk: Buffer) => void): void {
    this.#onData = listener;
  }

  onClose(listener: () => void): void {
    this.#closeListeners.push(listener);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#schedule(0);
  }

  write(messages: readonly OutgoingMessage[]): void {
    if (this.#isClosed) return;
    // Copy the bytes, because the writer may reuse its buffers once they are taken.
    this.#peer.#incoming.push(Buffer.concat(messages.flatMap(({ parts }) => parts)));
    this.#peer.#schedule(this.#delayMs());
    if (messages.every(({ taken }) => taken === undefined)) return;
    this.#clock.after(0, () => {
      for (const { taken } of messages) if (!this.#isClosed) taken?.();
    });
  }

  end(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#peer.#hasPeerClosed = true;
    this.#peer.#schedule(this.#delayMs());
    this.#clock.after(0, () => {
      for (const listener of this.#closeListeners) listener();
    });
  }

  /** Loses the bytes in flight in half of the cases. */
  destroy(): void {
    if (!this.#isClosed && this.#link.prng.chance(2)) this.#peer.#incoming = [];
    this.end();
  }

  #delayMs(): number {
    return 0.1 + this.#link.prng.below(1_000) / 500;
  }

  #schedule(delayMs: number): void {
    if (this.#isScheduled || this.#isClosed) return;
    if (this.#incoming.length === 0 && !this.#hasPeerClosed) return;
    this.#isScheduled = true;
    this.#clock.after(delayMs, this.#deliver);
  }

  readonly #deliver = (): void => {
    this.#isScheduled = false;
    if (this.#isClosed || (this.#isPaused && this.#incoming.length > 0)) return;
    const { prng, isCut } = this.#link;
    if (isCut()) {
      this.#schedule(RETRANSMIT_MS);
      return;
    }
    if (this.#incoming.length === 0) {
      if (this.#hasPeerClosed) this.end();
      return;
    }
    // Writes of the same moment can arrive at different ones, so that the broker's state changes between
    // them.
    const all = Buffer.concat(this.#incoming.splice(0, prng.chance(2) ? 1 : Infinity));
    const length = prng.chance(SPLIT_ONE_IN) ? 1 + prng.below(all.length) : all.length;
    if (length < all.length) this.#incoming.unshift(all.subarray(length));
    const chunk = all.subarray(0, length);
    this.#clock.trace.note('tcp', length);
    this.#clock.trace.noteBytes(chunk);
    this.#onData(chunk);
    // A socket reuses its buffer.
    chunk.fill(0);
    if (this.#incoming.length > 0 || this.#hasPeerClosed) this.#schedule(this.#delayMs());
  };
}
