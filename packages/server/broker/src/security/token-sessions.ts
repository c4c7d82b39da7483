// Tokens of authenticated clients. Tokens that the broker issues are random, valid only in this process, and
// expire after their lifetime or when their credential is changed or removed. JWTs that the broker has
// verified are remembered until they expire. Tokens are looked up by their hash, so that the lookup time
// reveals nothing about them.

import { createHash, randomBytes } from 'node:crypto';
import type { ScramCredential } from '@tidemark/controller';
import { RecentMap, scramMechanisms, type Clock } from '@tidemark/core';

export interface TokenSession {
  readonly principal: string;
  /** Undefined if the client has authenticated with a JWT. */
  readonly credential: ScramCredential | undefined;
  /** On the monotonic clock, or `Infinity` if sessions do not expire. */
  readonly expiresAtMs: number;
}

export interface TokenSessionsOptions {
  readonly clock: Clock;
  /** Session lifetime in ms. 0 means no limit. */
  readonly lifetimeMs: number;
  /** Returns the credentials that the user can currently log in with, with undefined for missing ones. */
  readonly credentialsOf: (
    user: string,
    mechanism: ScramCredential['mechanism'],
  ) => readonly (ScramCredential | undefined)[];
}

/**
 * Maximum number of sessions. The least recently used ones are removed first. A client has one session for
 * each connection.
 */
const MAX_SESSIONS = 100_000;

const hashToken = (token: string): string => createHash('sha256').update(token).digest('base64');

export class TokenSessions {
  readonly #options: TokenSessionsOptions;
  /** Ordered by last use. */
  readonly #sessions = new RecentMap<string, TokenSession>(MAX_SESSIONS, (session) => !this.isGood(session));

  constructor(options: TokenSessionsOptions) {
    this.#options = options;
  }

  /**
   * Returns a new session without a token, for clients that are identified by their connection. It lasts at
   * most `maxLifetimeMs`, even if sessions do not expire.
   */
  sessionOf(
    principal: string,
    credential: ScramCredential | undefined,
    maxLifetimeMs = Infinity,
  ): TokenSession {
    const { clock, lifetimeMs } = this.#options;
    const ownMs = lifetimeMs === 0 ? Infinity : lifetimeMs;
    return { principal, credential, expiresAtMs: clock.monotonicMs() + Math.min(ownMs, maxLifetimeMs) };
  }

  open(principal: string, credential: ScramCredential): string {
    const token = randomBytes(32).toString('base64url');
    this.remember(token, this.sessionOf(principal, credential));
    return token;
  }

  /** Makes a session available to `find`. */
  remember(token: string, session: TokenSession): void {
    this.#sessions.set(hashToken(token), session);
  }

  /** How long the session is still valid in ms, as reported to clients: 0 means no limit. */
  lifetimeMs({ expiresAtMs }: TokenSession): number {
    if (expiresAtMs === Infinity) return 0;
    return Math.max(1, Math.floor(expiresAtMs - this.#options.clock.monotonicMs()));
  }

  /** Returns undefined if the token is unknown or no longer valid. */
  find(token: string): TokenSession | undefined {
    const key = hashToken(token);
    const session = this.#sessions.get(key);
    if (session === undefined) return undefined;
    if (!this.isGood(session)) {
      this.#sessions.delete(key);
      return undefined;
    }
    this.#sessions.set(key, session);
    return session;
  }

  /** Checks whether a session is still valid. Open streams are checked repeatedly. */
  isGood({ credential, expiresAtMs }: TokenSession): boolean {
    if (this.#options.clock.monotonicMs() >= expiresAtMs) return false;
    return credential === undefined || this.accepts(credential);
  }

  /** Returns false if the session's user has no password any more, so that another login would fail. */
  isRenewable({ credential }: TokenSession): boolean {
    if (credential === undefined) return true;
    return scramMechanisms.some((each) => this.#options.credentialsOf(credential.user, each).some(Boolean));
  }

  /** Checks whether the user can still log in with the credential. */
  accepts(credential: ScramCredential): boolean {
    const { storedKey } = credential;
    return this.#options
      .credentialsOf(credential.user, credential.mechanism)
      .some((now) => now === credential || (now && Buffer.compare(now.storedKey, storedKey) === 0));
  }
}
