// Authenticates users with a signed JWT for every protocol. The session ends when the token expires.

import { userPrincipal } from '@tidemark/config';
import type { Clock } from '@tidemark/core';
import { errorDetail } from '@tidemark/messages';
import type { SecurityMetrics } from '../metrics/security-metrics.ts';
import type { FailedLogin, ScramAuthenticator } from './scram-authenticator.ts';
import type { TokenSession } from './token-sessions.ts';
import type { TokenVerifier } from './token-verifier.ts';

export interface JwtAuthenticatorOptions {
  readonly clock: Clock;
  readonly verify: TokenVerifier;
  /** Logs, counts and delays failures like those of passwords. */
  readonly logins: ScramAuthenticator;
  readonly metrics: SecurityMetrics;
}

export class JwtAuthenticator {
  readonly #options: JwtAuthenticatorOptions;

  constructor(options: JwtAuthenticatorOptions) {
    this.#options = options;
  }

  /**
   * Verifies a JWT and returns its session. `host` is the client's address. If `expectedUser` is not empty,
   * the token must belong to that user.
   */
  async login(token: string, host: string, expectedUser = ''): Promise<TokenSession | FailedLogin> {
    const { clock, verify, logins, metrics } = this.#options;
    const verified = await verify(token, clock.wallMs());
    if ('cause' in verified) return this.reject(host, verified.cause);
    if (expectedUser !== '' && verified.principal !== userPrincipal(expectedUser)) {
      return this.reject(host, `the token belongs to ${verified.principal}, not to User:${expectedUser}`);
    }
    metrics.authentications.succeeded += 1;
    return logins.sessions.sessionOf(verified.principal, undefined, verified.lifetimeMs);
  }

  /** Records a failure. Resolves when the error may be returned to the client. */
  async reject(host: string, cause: string): Promise<FailedLogin> {
    await this.#options.logins.reject(host, '', cause);
    return { error: errorDetail('SASL_AUTHENTICATION_FAILED', `authentication failed: ${cause}`) };
  }
}
