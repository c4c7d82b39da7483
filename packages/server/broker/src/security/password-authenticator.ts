// Checks a clear password against the SCRAM credentials, for gRPC's Basic header, SASL/PLAIN and the console.
// Contract: failures are limited, delayed and reported like those of SCRAM. A correct password is hashed
// once, and is then recognized by a keyed digest until its credential changes.

import { createHmac, randomBytes } from 'node:crypto';
import { userPrincipal } from '@tidemark/config';
import type { ScramCredential } from '@tidemark/controller';
import { RecentMap } from '@tidemark/core';
import { errorDetail } from '@tidemark/messages';
import type { SecurityMetrics } from '../metrics/security-metrics.ts';
import { loginKey, type AuthenticationThrottle } from './authentication-throttle.ts';
import { HashQueue } from './hash-queue.ts';
import { blockedLogin, type FailedLogin, type ScramAuthenticator } from './scram-authenticator.ts';
import type { TokenSession } from './token-sessions.ts';

/** The maximum size of a user name with its password. SCRAM messages have the same limit. */
export const MAX_LOGIN_BYTES = 4096;
/**
 * Maximum number of cached passwords. Only correct passwords are cached, so wrong guesses cannot evict them.
 */
const MAX_VERIFIED = 100_000;
const MAX_LOGINS_PER_CONNECTION = 100;

export interface PasswordAuthenticatorOptions {
  /** Hashes the password, and returns the credential that it matches. */
  readonly findCredential: (user: string, password: string) => Promise<ScramCredential | undefined>;
  readonly logins: Pick<ScramAuthenticator, 'reject' | 'sessions'>;
  readonly limit: AuthenticationThrottle;
  readonly metrics: Pick<SecurityMetrics, 'authentications'>;
}

export interface PasswordLogin {
  readonly user: string;
  readonly password: string;
  /** The address of the client. */
  readonly host: string;
  /** Identifies the connection, if the client sends the password with each call. */
  readonly connection?: object;
}

type Outcome = TokenSession | FailedLogin;

const overloaded: FailedLogin = {
  error: errorDetail('THROTTLING_QUOTA_EXCEEDED', 'too many passwords wait to be checked; try again later'),
};

export class PasswordAuthenticator {
  readonly #options: PasswordAuthenticatorOptions;
  readonly #digestKey = randomBytes(32);
  readonly #hashes = new HashQueue<ScramCredential | undefined>();
  /**
   * Cache of verified passwords: a map from the keyed digest of user and password to the matching credential.
   */
  readonly #verified = new RecentMap<string, ScramCredential>(
    MAX_VERIFIED,
    (credential) => !this.#options.logins.sessions.accepts(credential),
  );
  /**
   * For each connection, a map from `loginKey` (address and user) to the digest of the password with which
   * that user has logged in.
   */
  readonly #loggedIn = new WeakMap<object, RecentMap<string, string>>();

  constructor(options: PasswordAuthenticatorOptions) {
    this.#options = options;
  }

  /**
   * Checks a password. The result is returned synchronously if the password needs no hashing.
   *
   * While the throttle blocks an address and user, even a cached correct password is refused. Otherwise an
   * attacker could keep guessing until a call succeeds. A connection that has already logged in with that
   * password is exempt, as a SCRAM session is. The exemption ends when a different password for the user
   * arrives on the connection, because a proxy may send an attacker's calls over the same connection.
   */
  login(login: PasswordLogin): Outcome | Promise<Outcome> {
    const { limit, logins } = this.#options;
    const { user, password, host, connection } = login;
    const digest = createHmac('sha256', this.#digestKey)
      .update(`${user.length}:${user}${password}`)
      .digest('base64');
    const credential = this.#verified.get(digest);
    const isVerified = credential !== undefined && logins.sessions.accepts(credential);
    const loggedIn = connection && this.#loggedIn.get(connection);
    if (isVerified && loggedIn?.get(loginKey(host, user)) === digest) return this.#newSession(credential);
    loggedIn?.delete(loginKey(host, user));
    if (!limit.tryPassword(host, user, digest)) return blockedLogin;
    if (isVerified) return this.#accept(login, digest, credential);
    const hashing = this.#hashes.run(digest, host, () => this.#options.findCredential(user, password));
    if (hashing === undefined) return overloaded;
    return hashing.then<Outcome>((found) =>
      // The credential may have been deleted during the hashing.
      found !== undefined && logins.sessions.accepts(found)
        ? this.#accept(login, digest, found)
        : logins.reject(host, user, undefined, digest),
    );
  }

  #accept(
    { user, host, connection }: PasswordLogin,
    digest: string,
    credential: ScramCredential,
  ): TokenSession {
    const { limit, metrics } = this.#options;
    limit.acceptPassword(host, user, digest);
    metrics.authentications.succeeded += 1;
    this.#verified.set(digest, credential);
    if (connection !== undefined) {
      const loggedIn =
        this.#loggedIn.get(connection) ??
        new RecentMap<string, string>(MAX_LOGINS_PER_CONNECTION, () => false);
      loggedIn.set(loginKey(host, user), digest);
      this.#loggedIn.set(connection, loggedIn);
    }
    return this.#newSession(credential);
  }

  #newSession(credential: ScramCredential): TokenSession {
    return this.#options.logins.sessions.sessionOf(userPrincipal(credential.user), credential);
  }
}
