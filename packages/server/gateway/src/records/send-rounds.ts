// Batches the small messages of all record streams on a broker into rounds, in which every waiting stream
// sends once. A small message costs about the same for one record as for ten. If every append caused a
// message to each of many readers, later appends would queue behind these messages.
//
// Each round is followed by a pause in proportion to its duration. So a broker with few readers or with spare
// time sends at once, and a busy broker sends fewer and larger messages.

import type { Clock } from '@tidemark/core';

/**
 * The pause after a round, as a multiple of the round's measured duration. The factor is high because the
 * measurement misses most of the cost: the socket writes and the acknowledgements that come back.
 */
const PAUSE_FACTOR = 8;
const MAX_PAUSE_MS = 20;
/** A round with fewer streams than this is not followed by a pause, because batching would save little. */
const MIN_STREAMS = 4;

export class SendRounds {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  readonly #defer: (work: () => void) => void;
  readonly #waiting = new Set<() => void>();
  #isBusy = false;

  /**
   * `defer` must run its callbacks in order and after pending I/O, and only a limited number of them in each
   * turn of the event loop.
   */
  constructor(clock: Pick<Clock, 'monotonicMs' | 'setTimer'>, defer: (work: () => void) => void) {
    this.#clock = clock;
    this.#defer = defer;
  }

  add(send: () => void): void {
    this.#waiting.add(send);
    if (this.#isBusy) return;
    this.#isBusy = true;
    // Start the round in a microtask, so that the other readers that received the same batch can join the
    // round.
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
