// Closes something once. Each call has a timeout, and the one that ends first applies, so a second signal can force the end of a process.
import { DeadlineTimer, type Clock } from '@tidemark/core';

/** The time for each step after the wait for handlers, such as leaving the group, in ms. Others would otherwise wait for a timeout of the brokers. */
export const CLEANUP_TIMEOUT_MS = 1_000;

export class GracefulClose {
  readonly #clock: Clock;
  readonly #close: (timeout: AbortSignal) => Promise<void>;
  readonly #timeout = new AbortController();
  readonly #timer: DeadlineTimer;
  #closed: Promise<void> | undefined;
  #isClosed = false;

  /** `close` stops waiting when its signal is aborted. */
  constructor(clock: Clock, close: (timeout: AbortSignal) => Promise<void>) {
    this.#clock = clock;
    this.#close = close;
    this.#timer = new DeadlineTimer(clock, () => this.#timeout.abort());
  }

  get hasBegun(): boolean {
    return this.#closed !== undefined;
  }

  within(timeoutMs: number): Promise<void> {
    if (!this.#isClosed) this.#timer.setAt(this.#clock.monotonicMs() + timeoutMs);
    return (this.#closed ??= this.#close(this.#timeout.signal).finally(() => {
      this.#isClosed = true;
      this.#timer.cancel();
    }));
  }
}
