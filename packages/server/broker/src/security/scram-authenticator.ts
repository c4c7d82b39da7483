// Authenticates users with SCRAM for every protocol. All failures return the same error after the same delay,
// so that a client cannot tell what was wrong.

import { TidemarkError, type ErrorName, type ScramMechanism } from '@tidemark/core';
import { errorDetail, type ResponseError } from '@tidemark/messages';
import { parseClientFirst, ScramError } from '@tidemark/net';
import type { SecurityMetrics } from '../metrics/security-metrics.ts';
import type { AuthenticationThrottle } from './authentication-throttle.ts';
import type { RejectionLog } from './rejection-log.ts';
import type { FinishedScramExchange, ScramExchanges, StartedScramExchange } from './scram-exchanges.ts';
import type { TokenSessions } from './token-sessions.ts';

export interface ScramAuthenticatorOptions {
  readonly exchanges: ScramExchanges;
  readonly sessions: TokenSessions;
  readonly limit: AuthenticationThrottle;
  readonly rejections: RejectionLog;
  readonly metrics: SecurityMetrics;
}

export interface FailedLogin {
  readonly error: ResponseError;
}

export const loginError = ({ error }: FailedLogin): TidemarkError =>
  new TidemarkError(error.name as ErrorName, error.message);

const failed: FailedLogin = {
  error: errorDetail(
    'SASL_AUTHENTICATION_FAILED',
    'authentication failed: wrong user, password or mechanism',
  ),
};
const over: FailedLogin = {
  error: errorDetail(
    'ILLEGAL_SASL_STATE',
    'the authentication exchange has ended, or a load balancer has sent its start to another broker: start again at the address of one broker',
  ),
};
export const blockedLogin: FailedLogin = {
  error: errorDetail('THROTTLING_QUOTA_EXCEEDED', 'too many failed authentications; try again later'),
};

/** Stands for a client whose user name is unknown. */
const UNKNOWN_USER = '';

export class ScramAuthenticator {
  readonly #options: ScramAuthenticatorOptions;

  constructor(options: ScramAuthenticatorOptions) {
    this.#options = options;
  }

  get sessions(): TokenSessions {
    return this.#options.sessions;
  }

  /** `host` is the address of the client. */
  async start(
    mechanism: ScramMechanism,
    clientFirst: Uint8Array,
    host: string,
  ): Promise<StartedScramExchange | FailedLogin> {
    const { exchanges, limit } = this.#options;
    try {
      const first = parseClientFirst(clientFirst);
      if (limit.waitMs(host, first.user) > 0) return blockedLogin;
      return exchanges.start(mechanism, first, host) ?? blockedLogin;
    } catch (thrown) {
      if (!(thrown instanceof ScramError)) throw thrown;
      return this.reject(host, UNKNOWN_USER, thrown.message);
    }
  }

  async finish(
    exchangeId: string,
    clientFinal: Uint8Array,
    host: string,
  ): Promise<FinishedScramExchange | FailedLogin> {
    const { exchanges, limit, metrics } = this.#options;
    try {
      const user = exchanges.userOf(exchangeId);
      // Checks the limit again, because a client could start many exchanges before the first one fails.
      const isListenedTo = limit.waitMs(host, user) === 0;
      const finished = exchanges.finish(exchangeId, clientFinal);
      if (!isListenedTo) return blockedLogin;
      if (finished === undefined) return await this.reject(host, user);
      metrics.authentications.succeeded += 1;
      return finished;
    } catch (thrown) {
      if (!(thrown instanceof ScramError)) throw thrown;
      metrics.authentications.failed += 1;
      await limit.failed(host, UNKNOWN_USER);
      return over;
    }
  }

  /** Records a failure. Resolves when the error may be returned to the client. */
  async reject(host: string, user: string, cause?: string, passwordDigest?: string): Promise<FailedLogin> {
    const { limit, metrics, rejections } = this.#options;
    metrics.authentications.failed += 1;
    rejections.report({
      host,
      ...(user === UNKNOWN_USER ? {} : { user }),
      ...(cause === undefined ? {} : { cause }),
    });
    await limit.failed(host, user, passwordDigest);
    return failed;
  }
}
