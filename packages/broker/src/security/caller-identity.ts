// Identifies the client of a call by its TLS certificate or its token. The token is either one that AuthService has issued, or a JWT of an
// identity provider. Listeners that require authentication reject unknown clients, except on open calls.

import { status } from '@grpc/grpc-js';
import type { Caller } from '@tidemark/api';
import { ANONYMOUS, isSasl, isTls, listenerProtocol, type BrokerConfig } from '@tidemark/config';
import { CLIENT_ID_HEADER } from '@tidemark/grpc';
import { plainAddress, subjectOf, type PeerConnection } from '@tidemark/net';
import { CertificatePrincipals } from './certificate-principals.ts';
import type { AnyCall, Refusal } from './gated-services.ts';
import type { TokenLogins } from './token-logins.ts';
import type { TokenSession, TokenSessions } from './token-sessions.ts';

/** Maximum length of a client id in characters. Longer ids are truncated. */
const MAX_CLIENT_ID = 255;

export interface Identified {
  readonly caller: Caller;
  readonly session: TokenSession | undefined;
}

export interface IdentificationOptions {
  readonly config: BrokerConfig;
  readonly listenerName: string;
  readonly connectionOf: (peer: string) => PeerConnection | undefined;
  readonly sessions: TokenSessions;
  /** Undefined if OAUTHBEARER is not enabled. */
  readonly tokens: TokenLogins | undefined;
}

export function identification(
  options: IdentificationOptions,
): (call: AnyCall, isOpen: boolean) => Identified | Refusal | Promise<Identified | Refusal> {
  const { config, listenerName, connectionOf, sessions, tokens } = options;
  const protocol = listenerProtocol(config, listenerName);
  const principals = isTls(protocol) ? new CertificatePrincipals(config, listenerName) : undefined;
  const known = new WeakMap<PeerConnection, string | undefined>();
  const certified = (connection: PeerConnection): string | undefined => {
    if (!known.has(connection)) {
      const { certificate } = connection;
      known.set(
        connection,
        certificate === undefined || principals === undefined
          ? ANONYMOUS
          : principals.ofSubject(subjectOf(certificate)),
      );
    }
    return known.get(connection);
  };
  return (call, isOpen) => {
    const connection = connectionOf(call.getPeer());
    // The connection has just closed, so the client will not receive this error.
    if (connection === undefined) return { code: status.UNAVAILABLE, details: 'the connection is closed' };
    const of = (principal: string, session?: TokenSession): Identified => ({
      caller: { principal, host: plainAddress(connection.remoteAddress), clientId: clientIdOf(call) },
      session,
    });
    if (isOpen) return of(ANONYMOUS);
    if (!isSasl(protocol)) {
      const principal = certified(connection);
      return principal === undefined ? unauthenticated : of(principal);
    }
    const token = tokenOf(call);
    const session = sessions.find(token);
    if (session !== undefined) return of(session.principal, session);
    if (tokens === undefined || !isJwt(token)) return unauthenticated;
    // A JWT is verified once, and then found like other tokens.
    return tokens.login(token, plainAddress(connection.remoteAddress)).then((step) => {
      if ('error' in step) return { code: status.UNAUTHENTICATED, details: step.error.message };
      sessions.remember(token, step);
      return of(step.principal, step);
    });
  };
}

const isJwt = (token: string): boolean => token.includes('.');

const unauthenticated: Refusal = {
  code: status.UNAUTHENTICATED,
  details: 'authentication required: use AuthService',
};

function headerOf(call: AnyCall, name: string): string {
  const [value] = call.metadata.get(name);
  return typeof value === 'string' ? value : '';
}

function tokenOf(call: AnyCall): string {
  return /^Bearer ([\w.-]+)$/.exec(headerOf(call, 'authorization'))?.[1] ?? '';
}

function clientIdOf(call: AnyCall): string {
  const text = headerOf(call, CLIENT_ID_HEADER);
  if (text === '' || text.length > 3 * MAX_CLIENT_ID) return '';
  try {
    return decodeURIComponent(text).slice(0, MAX_CLIENT_ID);
  } catch (error) {
    // A client id with invalid encoding is ignored.
    if (error instanceof URIError) return '';
    throw error;
  }
}
