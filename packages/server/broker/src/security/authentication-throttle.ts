// Slows down password guessing. Responses to failed authentications are delayed, and after too many failures
// within a minute the pair of address and user is blocked for the rest of that minute. Blocking the address
// alone would not work: many clients can share one address, and a single client with an old password would
// lock out the other clients.
//
// When the broker receives the password itself (unlike with SCRAM), repeating the same password counts as
// only one guess. A client that sends an old password with each call therefore blocks only that password, and
// not the other clients of the same user.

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
  /** Number of failed attempts in which the broker did not see the password, as with SCRAM. */
  failures: number;
  /**
   * Map from `passwordKey` to the number of failed attempts with that password. It contains the passwords
   * that are wrong or still being checked.
   */
  readonly passwords: Map<string, number>;
}

const isBlocked = ({ failures, passwords }: Window): boolean => failures + passwords.size >= MAX_FAILURES;

/** The start of a keyed digest is enough to tell the passwords of one window apart. */
const passwordKey = (digest: string): string => digest.slice(0, 12);

export const loginKey = (address: string, user: string): string => `${address}\0${user}`;

export class AuthenticationThrottle {
  readonly #clock: Clock;
  readonly #delayMs: number;
  readonly #credentialsOf: (user: string) => readonly unknown[];
  readonly #windows = new RecentMap<string, Window>(
    MAX_WINDOWS,
    ({ endsAtMs }) => endsAtMs <= this.#clock.monotonicMs(),
  );

  /**
   * `credentialsOf` returns the credentials currently accepted for the user, as a list of constant length
   * with undefined for missing ones. Failures before a change of the credentials are discarded. Otherwise
   * clients with the old password would lock out a user with a new one.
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
    return window === undefined || !isBlocked(window) ? 0 : window.endsAtMs - nowMs;
  }

  /**
   * Returns false if the password with this digest must not be checked. Otherwise, it counts as a guess until
   * `acceptPassword`, so that a client cannot send many guesses before the first one has failed.
   */
  tryPassword(address: string, user: string, digest: string): boolean {
    const window = this.#openWindow(address, user);
    const failures = window.passwords.get(passwordKey(digest));
    if (failures !== undefined) return failures < MAX_FAILURES;
    if (isBlocked(window)) return false;
    window.passwords.set(passwordKey(digest), 0);
    return true;
  }

  acceptPassword(address: string, user: string, digest: string): void {
    const key = loginKey(address, user);
    const window = this.#windows.get(key);
    window?.passwords.delete(passwordKey(digest));
    if (window?.failures === 0 && window.passwords.size === 0) this.#windows.delete(key);
  }

  /**
   * Records a failure, with the digest of the password if that is known. Resolves when the error may be
   * returned.
   */
  failed(address: string, user: string, digest?: string): Promise<void> {
    const window = this.#openWindow(address, user);
    if (digest === undefined) window.failures += 1;
    else window.passwords.set(passwordKey(digest), (window.passwords.get(passwordKey(digest)) ?? 0) + 1);
    return sleep(this.#clock, this.#delayMs);
  }

  #openWindow(address: string, user: string): Window {
    const nowMs = this.#clock.monotonicMs();
    const window = this.#windowOf(address, user, nowMs) ?? {
      endsAtMs: nowMs + WINDOW_MS,
      credentials: this.#credentialsOf(user),
      failures: 0,
      passwords: new Map<string, number>(),
    };
    this.#windows.set(loginKey(address, user), window);
    return window;
  }

  /** Returns the current window. Undefined if it has expired or the user's credentials have changed. */
  #windowOf(address: string, user: string, nowMs: number): Window | undefined {
    const window = this.#windows.get(loginKey(address, user));
    if (window === undefined || window.endsAtMs <= nowMs) return undefined;
    const credentials = this.#credentialsOf(user);
    return window.credentials.every((each, at) => each === credentials[at]) ? window : undefined;
  }
}
