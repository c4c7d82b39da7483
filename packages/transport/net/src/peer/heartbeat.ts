// Detects that the other side of a connection is silent: its process stopped, its host is lost, or the
// connection is half-open. Both sides send a sign of life several times per timeout, regardless of other
// data. Contract: counts intervals instead of time, so a pause of this process does not make the other side
// look silent.

import type { Clock, Timer } from '@tidemark/core';

const BEATS_PER_TIMEOUT = 4;

export interface HeartbeatOptions {
  readonly clock: Clock;
  /** The other side is lost after this time without data, in ms. It is detected up to a quarter earlier. */
  readonly silenceMs: number;
  /** Sends a sign of life. */
  readonly beat: () => void;
  readonly onSilent: () => void;
}

export class PeerHeartbeat {
  readonly #options: HeartbeatOptions;
  #timer: Timer;
  /** Number of heartbeat intervals since data last arrived. */
  #silent = 0;

  constructor(options: HeartbeatOptions) {
    this.#options = options;
    this.#timer = this.#next();
  }

  /** Called when data arrives. */
  heard(): void {
    this.#silent = 0;
  }

  stop(): void {
    this.#timer.cancel();
  }

  #next(): Timer {
    const { clock, silenceMs, beat, onSilent } = this.#options;
    return clock.setTimer(silenceMs / BEATS_PER_TIMEOUT, () => {
      this.#silent += 1;
      if (this.#silent >= BEATS_PER_TIMEOUT) {
        onSilent();
        return;
      }
      this.#timer = this.#next();
      beat();
    });
  }
}
