// Authenticates a gRPC call by its `authorization` header: a password (Basic, RFC 7617), or a token of
// AuthService or of an identity provider (Bearer, RFC 6750).

import { errorDetail } from '@tidemark/messages';
import type { CallOrigin } from './call-origin.ts';
import type { JwtAuthenticator } from './jwt-authenticator.ts';
import { MAX_LOGIN_BYTES, type PasswordAuthenticator } from './password-authenticator.ts';
import type { FailedLogin } from './scram-authenticator.ts';
import type { TokenSession, TokenSessions } from './token-sessions.ts';

export interface HeaderAuthenticatorOptions {
  readonly sessions: TokenSessions;
  readonly passwords: PasswordAuthenticator;
  /** Undefined if OAUTHBEARER is not enabled. */
  readonly tokens: JwtAuthenticator | undefined;
}

type Outcome = TokenSession | FailedLogin;

const loginFailure = (message: string): FailedLogin => ({
  error: errorDetail('SASL_AUTHENTICATION_FAILED', message),
});

const missing = loginFailure(
  'authentication required: send the header "authorization" with "Basic " and the base64 of user:password, or with "Bearer " and a token',
);
const unencrypted = loginFailure(
  'a password is accepted only over TLS: use a SASL_SSL listener. If a proxy terminates TLS, add its address to trusted.proxies, and let it send "x-forwarded-proto: https"',
);
const malformed = loginFailure(
  `the header "authorization" is malformed: send "Basic " and the base64 of user:password, which may have ${MAX_LOGIN_BYTES} bytes`,
);
const unknownToken = loginFailure(
  'the token has expired or was not issued by this broker: authenticate again',
);
const noJwts = loginFailure(
  'this broker accepts no JWTs: add OAUTHBEARER to sasl.enabled.mechanisms, or use a password',
);

/**
 * Authenticates a call. The result is returned synchronously if the broker has already verified the password
 * or token.
 */
export function authenticateHeader(
  options: HeaderAuthenticatorOptions,
  header: string,
  { host, isEncrypted }: CallOrigin,
  connection: object,
): Outcome | Promise<Outcome> {
  const [, scheme, value = ''] = /^(basic|bearer) +(\S+)$/i.exec(header) ?? [];
  if (scheme === undefined) return missing;
  if (scheme.toLowerCase() === 'bearer') return authenticateToken(options, value, host);
  if (!isEncrypted) return unencrypted;
  if (Buffer.byteLength(value, 'base64') > MAX_LOGIN_BYTES || !/^[\w+/-]+={0,2}$/.test(value))
    return malformed;
  const [, user, password] = /^([^:]+):(.+)$/s.exec(Buffer.from(value, 'base64').toString()) ?? [];
  if (user === undefined || password === undefined) return malformed;
  // The user name is copied because it outlives the call. As a substring, it could keep the whole
  // `user:password` string in memory.
  return options.passwords.login({ user: Buffer.from(user).toString(), password, host, connection });
}

function authenticateToken(
  { sessions, tokens }: HeaderAuthenticatorOptions,
  token: string,
  host: string,
): Outcome | Promise<Outcome> {
  const session = sessions.find(token);
  if (session !== undefined) return session;
  if (!token.includes('.')) return unknownToken;
  if (tokens === undefined) return noJwts;
  // A JWT is verified only once. Later calls find its session with `sessions.find`, as for tokens that the
  // broker has issued.
  return tokens.login(token, host).then((outcome) => {
    if (!('error' in outcome)) sessions.remember(token, outcome);
    return outcome;
  });
}
