// Slows down password guessing. Responses to failed authentications are delayed, and after too many failures within a minute the pair of
// address and user is blocked for the rest of that minute. The address alone would not work: many clients can share one address, and a
// single client with an old password would lock out the others.

import { sleep } from '@tidemark/async';
import { RecentMap, type Clock } from '@tidemark/core';

const WINDOW_MS = 60_000;
const MAX_FAILURES = 30;
/** Maximum number of tracked windows. The one without a failure for the longest time is removed first. */
const MAX_WINDOWS = 10_000;

interface Window {
  readonly endsAtMs: number;
  /** The result of `credentialsOf` at the start of the window. */
  readonly credentials: readonly unknown[];
  failures: number;
}

const loginKey = (address: string, user: string): string => `${address}\0${user}`;

export class AuthenticationThrottle {
  readonly #clock: Clock;
  readonly #delayMs: number;
  readonly #credentialsOf: (user: string) => readonly unknown[];
  readonly #windows = new RecentMap<string, Window>(
    MAX_WINDOWS,
    ({ endsAtMs }) => endsAtMs <= this.#clock.monotonicMs(),
  );

  /**
   * `credentialsOf` returns the credentials currently accepted for the user, as a list of constant length with undefined for missing ones.
   * Failures before a change of the credentials are discarded. Otherwise clients with the old password would lock out a user with a new
   * one.
   */
  constructor(clock: Clock, delayMs: number, credentialsOf: (user: string) => readonly unknown[]) {
    this.#clock = clock;
    this.#delayMs = delayMs;
    this.#credentialsOf = credentialsOf;
  }

  /** Time until the user may authenticate again, in ms. 0 if there is no block. */
  waitMs(address: string, user: string): number {
    const nowMs = this.#clock.monotonicMs();
    const window = this.#windowOf(address, user, nowMs);
    return window === undefined || window.failures < MAX_FAILURES ? 0 : window.endsAtMs - nowMs;
  }

  /** Records a failure. Resolves when the error may be returned to the client. */
  failed(address: string, user: string): Promise<void> {
    const key = loginKey(address, user);
    const nowMs = this.#clock.monotonicMs();
    const window = this.#windowOf(address, user, nowMs) ?? {
      endsAtMs: nowMs + WINDOW_MS,
      credentials: this.#credentialsOf(user),
      failures: 0,
    };
    window.failures += 1;
    this.#windows.set(key, window);
    return sleep(this.#clock, this.#delayMs);
  }

  /** Returns the current window. Undefined if it has expired or the user's credentials have changed. */
  #windowOf(address: string, user: string, nowMs: number): Window | undefined {
    const window = this.#windows.get(loginKey(address, user));
    if (window === undefined || window.endsAtMs <= nowMs) return undefined;
    const credentials = this.#credentialsOf(user);
    return window.credentials.every((each, at) => each === credentials[at]) ? window : undefined;
  }
}
