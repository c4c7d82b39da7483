// Logs rejected connections and calls without letting clients flood the log: one line immediately, then at
// most one every 10 s with the number of rejections since the last line.

import type { Clock } from '@tidemark/core';
import type { Logger } from 'pino';

const QUIET_MS = 10_000;

export class RejectionLog {
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #what: string;
  readonly #onRefused: () => void;
  #quietUntilMs = 0;
  #unreported = 0;

  /** `onRefused` is called for every rejection, including unlogged ones. */
  constructor(clock: Clock, log: Logger, what: string, onRefused: () => void = () => undefined) {
    this.#clock = clock;
    this.#log = log;
    this.#what = what;
    this.#onRefused = onRefused;
  }

  report(fields: Readonly<Record<string, unknown>>): void {
    this.#onRefused();
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#quietUntilMs) {
      this.#unreported += 1;
      return;
    }
    this.#log.warn(
      { ...fields, ...(this.#unreported > 0 ? { alsoRefused: this.#unreported } : {}) },
      this.#what,
    );
    this.#unreported = 0;
    this.#quietUntilMs = nowMs + QUIET_MS;
  }
}
