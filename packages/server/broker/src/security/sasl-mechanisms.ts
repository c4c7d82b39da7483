// The SASL mechanisms of KAFKA and CONSOLE listeners. PLAIN uses the same credentials, limits and delays as
// SCRAM. OAUTHBEARER verifies a JWT.

import { userPrincipal, type BrokerConfig } from '@tidemark/config';
import { isScramMechanism, type ScramMechanism } from '@tidemark/core';
import type { SaslExchange, SaslLogin, SaslMechanisms } from '@tidemark/kafka';
import type { JwtAuthenticator } from './jwt-authenticator.ts';
import { parseOauthbearerMessage } from './oauthbearer-message.ts';
import { MAX_LOGIN_BYTES, type PasswordAuthenticator } from './password-authenticator.ts';
import { loginError, type FailedLogin, type ScramAuthenticator } from './scram-authenticator.ts';
import type { FinishedScramExchange } from './scram-exchanges.ts';
import type { TokenSession } from './token-sessions.ts';

export interface SaslMechanismsOptions {
  readonly config: BrokerConfig;
  readonly logins: ScramAuthenticator;
  /** Undefined if OAUTHBEARER is not enabled. */
  readonly tokens: JwtAuthenticator | undefined;
  readonly passwords: PasswordAuthenticator;
}

const NOTHING = new Uint8Array(0);
/**
 * Notifies an OAUTHBEARER client that its token is not accepted. The client responds with one more message
 * before the exchange fails.
 */
const INVALID_TOKEN = Buffer.from('{"status":"invalid_token"}');

export function saslMechanisms(options: SaslMechanismsOptions): SaslMechanisms {
  const { config, logins, tokens, passwords } = options;
  const enabled = config.get('sasl.enabled.mechanisms');
  const loginOf = (session: TokenSession): SaslLogin => ({
    principal: session.principal,
    lifetimeMs: logins.sessions.lifetimeMs(session),
    isValid: () => logins.sessions.isGood(session),
  });
  const passwordLogin = ({ credential }: FinishedScramExchange): SaslLogin =>
    loginOf(logins.sessions.sessionOf(userPrincipal(credential.user), credential));

  const scram = (mechanism: ScramMechanism, host: string): SaslExchange => {
    let exchangeId: string | undefined;
    return {
      async next(message) {
        if (exchangeId === undefined) {
          const started = accepted(await logins.start(mechanism, message, host));
          exchangeId = started.exchangeId;
          return { message: started.serverFirst };
        }
        const finished = accepted(await logins.finish(exchangeId, message, host));
        return { message: finished.serverFinal, login: passwordLogin(finished) };
      },
    };
  };

  const plain = (host: string): SaslExchange => ({
    async next(message) {
      const [authorizationId, user = '', password = '', ...rest] = Buffer.from(message)
        .toString('utf8')
        .split('\0');
      if (user === '' || password === '' || rest.length > 0 || message.length > MAX_LOGIN_BYTES) {
        throw loginError(await logins.reject(host, '', 'a PLAIN message is malformed'));
      }
      if (authorizationId !== '' && authorizationId !== user) {
        throw loginError(await logins.reject(host, user, 'a PLAIN message asks to act as another user'));
      }
      return { message: NOTHING, login: loginOf(accepted(await passwords.login({ user, password, host }))) };
    },
  });

  const oauthbearer = (own: JwtAuthenticator, host: string): SaslExchange => {
    let rejected: FailedLogin | undefined;
    return {
      async next(message) {
        if (rejected !== undefined) throw loginError(rejected);
        const parsed = parseOauthbearerMessage(message);
        if (parsed === undefined)
          throw loginError(await own.reject(host, 'an OAUTHBEARER message is malformed'));
        const { token, authorizationId } = parsed;
        const step = await own.login(token, host, authorizationId);
        if (!('error' in step)) return { message: NOTHING, login: loginOf(step) };
        rejected = step;
        return { message: INVALID_TOKEN };
      },
    };
  };

  return {
    enabled,
    maxReceiveBytes: config.get('sasl.server.max.receive.size'),
    start(mechanism, host) {
      if (isScramMechanism(mechanism)) return scram(mechanism, host);
      return mechanism === 'OAUTHBEARER' && tokens !== undefined ? oauthbearer(tokens, host) : plain(host);
    },
  };
}

/** Throws the error of a rejected login. */
function accepted<Step extends object>(step: Step | FailedLogin): Step {
  if ('error' in step) throw loginError(step);
  return step;
}
