// Gives up on the other end of a connection or stream when it shows no sign of life.
//
// Contract: the timer counts its own checks instead of the elapsed time. A pause of this process therefore
// counts as one interval at most, also in a client, which has no `ListeningClock`.

import type { Clock, Timer } from '@tidemark/core';

export interface SilenceTimerOptions {
  readonly clock: Pick<Clock, 'setTimer'>;
  /** The time between two checks, in ms. A function is called before each wait. */
  readonly intervalMs: number | (() => number);
  /** Is asked once in each check, for signs of life that have no event from which to call `heard`. */
  readonly hasProgressed?: () => boolean;
  /** Gets the number of consecutive intervals without a sign of life, from 1. By default, one is too many. */
  readonly isLost?: (silentIntervals: number) => boolean;
  /** Called after each check that does not end the timer, for example to send a ping. */
  readonly onCheck?: () => void;
  /** Called once at most, and not after `cancel`. */
  readonly onLost: () => void;
}

export class SilenceTimer implements Timer {
  readonly #options: SilenceTimerOptions;
  #timer: Timer;
  #hasHeard = false;
  #silentIntervals = 0;

  constructor(options: SilenceTimerOptions) {
    this.#options = options;
    this.#timer = this.#checkLater();
  }

  /** Records a sign of life. It reads no clock, so it is cheap enough for every message. */
  heard(): void {
    this.#hasHeard = true;
  }

  cancel(): void {
    this.#timer.cancel();
  }

  #checkLater(): Timer {
    const { clock, intervalMs } = this.#options;
    return clock.setTimer(typeof intervalMs === 'number' ? intervalMs : intervalMs(), () => this.#check());
  }

  #check(): void {
    const { hasProgressed, isLost, onCheck, onLost } = this.#options;
    const isAlive = hasProgressed?.() === true || this.#hasHeard;
    this.#hasHeard = false;
    this.#silentIntervals = isAlive ? 0 : this.#silentIntervals + 1;
    if (!isAlive && (isLost?.(this.#silentIntervals) ?? true)) onLost();
    else {
      // The timer is set first, so that `onCheck` can cancel it.
      this.#timer = this.#checkLater();
      onCheck?.();
    }
  }
}
