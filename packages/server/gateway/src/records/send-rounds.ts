// Sends the small messages of a broker's streams in rounds. Such a message costs the same for one record as for ten.
// If each append became a message to each of many readers, the next appends would queue behind these messages.
//
// Contract: a round is followed by a pause in proportion to its duration. So a broker with few readers or with time
// to spare sends at once, and a busy one sends fewer and larger messages.

import type { Clock } from '@tidemark/core';

/** The duration of a round lacks most of its cost: the socket writes, and the acknowledgements that come back. */
const PAUSE_FACTOR = 8;
const MAX_PAUSE_MS = 20;
/** A pause would gain little for fewer streams. */
const MIN_STREAMS = 4;

export class SendRounds {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  readonly #defer: (work: () => void) => void;
  readonly #waiting = new Set<() => void>();
  #isBusy = false;

  /** `defer` runs work in order, after the pending I/O, and only some in each turn of the event loop. */
  constructor(clock: Pick<Clock, 'monotonicMs' | 'setTimer'>, defer: (work: () => void) => void) {
    this.#clock = clock;
    this.#defer = defer;
  }

  add(send: () => void): void {
    this.#waiting.add(send);
    if (this.#isBusy) return;
    this.#isBusy = true;
    // The other readers of the same batch are added first.
    queueMicrotask(() => this.#runRound());
  }

  /** Takes a stream with enough records for a large message out of the next round, and lets it send now. */
  expedite(send: () => void): void {
    if (this.#waiting.delete(send)) this.#defer(send);
  }

  #runRound(): void {
    const count = this.#waiting.size;
    let startMs = 0;
    this.#isBusy = count >= MIN_STREAMS;
    if (this.#isBusy) this.#defer(() => (startMs = this.#clock.monotonicMs()));
    for (const send of this.#waiting) this.#defer(send);
    this.#waiting.clear();
    if (this.#isBusy) this.#defer(() => this.#pause(this.#clock.monotonicMs() - startMs));
  }

  #pause(roundMs: number): void {
    const pauseMs = Math.min(MAX_PAUSE_MS, Math.floor(PAUSE_FACTOR * roundMs));
    if (pauseMs === 0) this.#runRound();
    else this.#clock.setTimer(pauseMs, () => this.#runRound());
  }
}
