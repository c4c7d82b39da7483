// The callers that wait until the changes of a share partition are stored.
//
// Contract: each one is answered, at the latest with `TOO_LATE` after the timeout. Call `finish` after each `begin`.

import { DeadlineTimer, failure, type Clock, type Failure } from '@tidemark/core';

export const TOO_LATE = failure(
  'REQUEST_TIMED_OUT',
  'the state of the share group could not be read or stored within share.coordinator.write.timeout.ms',
);

interface Waiter {
  readonly respond: (outcome: Failure | undefined) => void;
  /** Monotonic. */
  readonly deadlineMs: number;
  readonly until: WaitEnd;
  /** Its changes are in the event log, so nothing can undo them. */
  isSafe: boolean;
}

/**
 * - `state`: until the state is stored.
 * - `events`: until the events are stored.
 * - `both`: the events are enough, but the caller also waits for the state, whether or not that can be stored.
 */
export type WaitEnd = 'state' | 'events' | 'both';

export class StoreWaiters {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #timeouts: DeadlineTimer;
  /** Those whose changes are being written, and the others. */
  #writing: Waiter[] = [];
  #next: Waiter[] = [];
  #closed: Failure | undefined;

  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    this.#timeouts = new DeadlineTimer(clock, () => this.#failLate());
  }

  get isEmpty(): boolean {
    return this.#writing.length + this.#next.length === 0;
  }

  add(until: WaitEnd): Promise<Failure | undefined> {
    const deadlineMs = this.#clock.monotonicMs() + this.#timeoutMs;
    this.#timeouts.setAt(deadlineMs);
    return new Promise((respond) => this.#next.push({ respond, deadlineMs, until, isSafe: false }));
  }

  /** A write begins, with the changes of all callers so far. */
  begin(): void {
    this.#writing = this.#next;
    this.#next = [];
  }

  /** The write has stored the state and the events, or only the events, or it has failed. */
  finish(outcome: 'state' | 'events' | Failure): void {
    const left: Waiter[] = [];
    for (const waiter of this.#writing) {
      waiter.isSafe ||= outcome === 'state' || (outcome === 'events' && waiter.until !== 'state');
      if (outcome === 'events' && waiter.until !== 'events') left.push(waiter);
      else respond(waiter, typeof outcome === 'string' ? undefined : outcome);
    }
    this.#writing = [];
    if (left.length > 0) this.#next = left.concat(this.#next);
    if (this.#closed !== undefined) this.close(this.#closed);
  }

  /** Those of a write in progress still get its outcome. */
  close(why: Failure): void {
    this.#closed = why;
    for (const waiter of this.#next.splice(0)) respond(waiter, why);
    if (this.isEmpty) this.#timeouts.cancel();
  }

  #failLate(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const waiter of [...this.#writing, ...this.#next]) {
      if (waiter.deadlineMs <= nowMs) respond(waiter, TOO_LATE);
      else this.#timeouts.setAt(waiter.deadlineMs);
    }
  }
}

const respond = (waiter: Waiter, error: Failure | undefined): void =>
  waiter.respond(waiter.isSafe ? undefined : error);
