// Runs a shutdown once, however often it is requested. Each request has a timeout and the earliest deadline
// applies, so an application can cut the wait short, for example on a second SIGTERM.
import { DeadlineTimer, type Clock } from '@tidemark/core';

/**
 * The time allowed for each cleanup step after the wait for handlers, such as leaving the group. Without the
 * cleanup, other workers would have to wait for a timeout on the brokers.
 */
export const CLEANUP_TIMEOUT_MS = 1_000;

export class GracefulClose {
  readonly #clock: Clock;
  readonly #close: (timeout: AbortSignal) => Promise<void>;
  readonly #timeout = new AbortController();
  readonly #timer: DeadlineTimer;
  #closed: Promise<void> | undefined;
  #isClosed = false;

  /** @param close Performs the shutdown. It must stop waiting when its `timeout` signal is aborted. */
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
