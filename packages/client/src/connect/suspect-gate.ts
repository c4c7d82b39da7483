// Lets a suspect run alone among the topic workers of a client, so that a crash costs only the guilty record
// an attempt. Other records share the gate, and wait while a suspect has it or waits for it.
import { deferred, settledUntil, withTimeout, type Deferred } from '@tidemark/async';
import type { Clock, Timer } from '@tidemark/core';

/**
 * A suspect waits this long for running handlers, and keeps others waiting this long, so that a slow handler
 * does not stop all workers.
 */
const MAX_WAIT_MS = 10_000;

/** A `turn` is the worker that calls a handler, which it does for one record at a time. */
export class SuspectGate {
  readonly #clock: Clock;
  readonly #running = new Set<object>();
  /** The running turns that have outlasted the wait of a suspect. Later suspects do not wait for them. */
  readonly #slow = new Set<object>();
  /** The suspects that have the gate or wait for it, in order. */
  readonly #suspects = new Set<object>();
  /** The ordinary turns that come before the next suspect, so that many suspects do not starve them. */
  readonly #waiting = new Set<object>();
  /** The suspect that runs alone. */
  #holder: { readonly turn: object; readonly timer: Timer | undefined } | undefined;
  #change: Deferred | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Begins an ordinary turn. Returns false if a suspect has the gate or waits for it. */
  tryEnter(turn: object): boolean {
    if (this.#suspects.size > 0) return false;
    this.#running.add(turn);
    return true;
  }

  /**
   * Begins an ordinary turn after the current suspect. Resolves with false if that takes over `timeoutMs`.
   */
  async enter(turn: object, timeoutMs: number, signal: AbortSignal): Promise<boolean> {
    this.#waiting.add(turn);
    await this.#until(() => this.#running.has(turn), timeoutMs, signal);
    this.#waiting.delete(turn);
    return this.#running.has(turn);
  }

  /**
   * Begins the turn of a suspect, `alone` or `shared` with slow handlers. It must try again `later` if
   * another suspect still runs alone, because that one would get the blame for its crash.
   *
   * A last attempt stays alone however slow it is, or the crash of another record would make it dead.
   */
  async enterAlone(
    turn: object,
    isLastAttempt: boolean,
    signal: AbortSignal,
  ): Promise<'alone' | 'later' | 'shared'> {
    const isAlone = (): boolean => this.#running.size === 0 && this.#isFirstSuspect(turn);
    this.#suspects.add(turn);
    await this.#until(() => this.#slow.size > 0 || isAlone(), MAX_WAIT_MS, signal);
    if (isAlone()) {
      const share = (): void => {
        this.#slow.add(turn);
        this.#letOthersIn(turn);
      };
      this.#holder = { turn, timer: isLastAttempt ? undefined : this.#clock.setTimer(MAX_WAIT_MS, share) };
      this.#running.add(turn);
      return 'alone';
    }
    const mayShare = this.#holder === undefined;
    if (mayShare && this.#slow.size === 0 && !signal.aborted)
      for (const each of this.#running) this.#slow.add(each);
    this.#letOthersIn(turn);
    if (mayShare) this.#running.add(turn);
    return mayShare ? 'shared' : 'later';
  }

  leave(turn: object): void {
    this.#running.delete(turn);
    this.#slow.delete(turn);
    this.#letOthersIn(turn);
  }

  /** From now on, the turn keeps no other one waiting. */
  #letOthersIn(turn: object): void {
    if (this.#holder?.turn === turn) {
      this.#holder.timer?.cancel();
      this.#holder = undefined;
    }
    // A suspect that gives up waiting behind another one has no gate to pass on.
    if (this.#isFirstSuspect(turn)) for (const each of this.#waiting) this.#running.add(each);
    this.#suspects.delete(turn);
    this.#change?.resolve();
    this.#change = undefined;
  }

  #isFirstSuspect(turn: object): boolean {
    return this.#suspects.size > 0 && this.#suspects.values().next().value === turn;
  }

  async #until(isMet: () => boolean, timeoutMs: number, signal: AbortSignal): Promise<void> {
    let isOver = false;
    const wait = async (): Promise<void> => {
      while (!isOver && !signal.aborted && !isMet())
        await settledUntil([(this.#change ??= deferred()).promise], signal);
    };
    if (!isMet()) await withTimeout(this.#clock, timeoutMs, wait, () => void (isOver = true));
  }
}
