// Limits the refusals on connections that carry one call at a time, as those of HTTP/1.1 do.
//
// Holding such a connection, as `HeldConnections` does, would not help: its call would miss its deadline, and
// the client would open another connection. But the connection cannot bring a call before the previous one
// has its response, so a late response slows the client down.
//
// Contract: the first `PROMPT_REFUSALS` of each `REFUSAL_WINDOW_MS` are sent at once. The others are sent
// later, but before the deadlines of their calls, so that the client learns that nothing was done. A node
// that cannot keep up with those misses some deadlines, instead of delaying its other clients.

import type { Clock } from '@tidemark/core';

export const REFUSAL_WINDOW_MS = 100;
export const PROMPT_REFUSALS = 20;
/** The rest of the timeout is left for the call's way to the node, and for the way back. */
const TIMEOUT_PART = 3 / 4;
/** This limit is for the many HTTP clients that do not send their timeout. */
export const MAX_REFUSAL_DELAY_MS = 2_000;
/**
 * The time for refusals in one iteration of the event loop. Calls that have arrived together are due
 * together, and each refusal brings the next call.
 */
export const REFUSING_MS = 25;

export class LateRefusals {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  /** The limits on connections and on their pipelined calls also limit this queue. */
  readonly #due: (() => void)[] = [];
  #windowEndMs = -Infinity;
  #windowCount = 0;

  constructor(clock: Pick<Clock, 'monotonicMs' | 'setTimer'>) {
    this.#clock = clock;
  }

  /**
   * Call this when a call arrives, with its timeout, which may be Infinity. Returns a function that calls
   * `refuse` at once or later.
   */
  onArrived(timeoutMs: number, refuse: () => void): () => void {
    const maxDelayMs = Math.min(timeoutMs * TIMEOUT_PART, MAX_REFUSAL_DELAY_MS);
    const latestMs = this.#clock.monotonicMs() + maxDelayMs;
    return () => this.#send(latestMs, refuse);
  }

  #send(latestMs: number, refuse: () => void): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#windowEndMs) [this.#windowEndMs, this.#windowCount] = [nowMs + REFUSAL_WINDOW_MS, 0];
    if (++this.#windowCount <= PROMPT_REFUSALS) refuse();
    else this.#clock.setTimer(Math.max(0, Math.ceil(latestMs - nowMs)), () => this.#onDue(refuse));
  }

  #onDue(refuse: () => void): void {
    if (this.#due.push(refuse) === 1) this.#clock.setTimer(0, this.#sendDue);
  }

  readonly #sendDue = (): void => {
    const due = this.#due;
    const endMs = this.#clock.monotonicMs() + REFUSING_MS;
    let sentCount = 0;
    while (sentCount < due.length && this.#clock.monotonicMs() < endMs) due[sentCount++]!();
    due.splice(0, sentCount);
    if (due.length > 0) this.#clock.setTimer(0, this.#sendDue);
  };
}
