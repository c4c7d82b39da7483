// The deadline that `sendTimeout` sets for one call. All steps of the call, such as setup and sending, share
// it.
import { settledUntil, settledWithin } from '@tidemark/async';
import { TidemarkError, type Clock } from '@tidemark/core';

export const DEFAULT_SEND_TIMEOUT_MS = 120_000;

export class SendDeadline {
  /** The deadline on the monotonic clock. */
  readonly atMs: number;
  readonly timeoutMs: number;
  /** No time is left once this signal is aborted. */
  readonly signal: AbortSignal | undefined;
  readonly #clock: Clock;

  /**
   * @param limitMs An additional time limit for this call, which applies if it is shorter than `timeoutMs`.
   */
  constructor(clock: Clock, timeoutMs: number, limitMs = Infinity, signal?: AbortSignal) {
    this.signal = signal;
    this.#clock = clock;
    this.timeoutMs = timeoutMs;
    this.atMs = clock.monotonicMs() + Math.min(timeoutMs, limitMs);
  }

  get leftMs(): number {
    if (this.signal?.aborted === true) return 0;
    return Math.max(0, Math.ceil(this.atMs - this.#clock.monotonicMs()));
  }

  /**
   * Resolves with true when `step` has settled, or with false at the deadline. The step then continues, and
   * its result is ignored.
   */
  async isMetBy(step: Promise<unknown>): Promise<boolean> {
    let isSettled = false;
    const steps = [step.finally(() => (isSettled = true))];
    await settledWithin(this.#clock, this.signal ? [settledUntil(steps, this.signal)] : steps, this.leftMs);
    return isSettled;
  }

  /**
   * Waits for the setup of `topic` and passes on its error. Rejects with REQUEST_TIMED_OUT if the deadline
   * passes first.
   */
  async waitForSetUp(topic: string, setUp: Promise<unknown>): Promise<void> {
    const isInTime = await this.isMetBy(setUp);
    if (isInTime) await setUp;
    if (!isInTime || this.leftMs === 0) throw this.notSentError(topic);
  }

  notSentError(topic: string): TidemarkError {
    const text = `nothing was sent to ${topic} within ${this.timeoutMs} ms (sendTimeout): the call waited for the setup or for earlier calls`;
    return new TidemarkError('REQUEST_TIMED_OUT', text);
  }
}
