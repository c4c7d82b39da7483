// Identifies the client of a call by its TLS certificate or its token. The token is either one that AuthService has issued, or a JWT of an
// identity provider. Listeners that require authentication reject unknown clients, except on open calls.

import { status } from '@grpc/grpc-js';
import type { Caller, ClientConnections } from '@tidemark/api';
import { ANONYMOUS, isSasl, isTls, listenerProtocol, type BrokerConfig } from '@tidemark/config';
import { CLIENT_ID_HEADER } from '@tidemark/grpc';
import { normalizeIpAddress, subjectOf, type PeerConnection } from '@tidemark/net';
import { GrpcConnections } from '../grpc/grpc-connections.ts';
import type { AnyServerCall, CallRejection } from './auth-interceptor.ts';
import { CertificatePrincipals } from './certificate-principals.ts';
import type { JwtAuthenticator } from './jwt-authenticator.ts';
import type { TokenSession, TokenSessions } from './token-sessions.ts';

/** Maximum length of a client id in characters. Longer ids are truncated. */
const MAX_CLIENT_ID = 255;

export interface IdentifiedCaller {
  readonly caller: Caller;
  readonly session: TokenSession | undefined;
}

export interface CallerIdentifierOptions {
  readonly config: BrokerConfig;
  readonly listenerName: string;
  readonly connectionOf: (peer: string) => PeerConnection | undefined;
  readonly connections: ClientConnections;
  readonly sessions: TokenSessions;
  /** Undefined if OAUTHBEARER is not enabled. */
  readonly tokens: JwtAuthenticator | undefined;
}

export function createCallerIdentifier(
  options: CallerIdentifierOptions,
): (
  call: AnyServerCall,
  isOpen: boolean,
) => IdentifiedCaller | CallRejection | Promise<IdentifiedCaller | CallRejection> {
  const { config, listenerName, connectionOf, connections, sessions, tokens } = options;
  const clients = new GrpcConnections(connections, listenerName);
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
    const client = clients.of(connection, call.metadata);
    const of = (principal: string, session?: TokenSession): IdentifiedCaller | CallRejection => {
      const host = normalizeIpAddress(connection.remoteAddress);
      const caller = { principal, host, clientId: clientIdOf(call), connection: client };
      // A health check or a renewed login does not make the connection anonymous.
      if (client === undefined || isOpen) return { caller, session };
      const error = connections.identify(client, caller);
      if (error === undefined) return { caller, session };
      connections.closeRejected(client);
      return { code: status.RESOURCE_EXHAUSTED, details: error.message };
    };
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
    return tokens.login(token, normalizeIpAddress(connection.remoteAddress)).then((step) => {
      if ('error' in step) return { code: status.UNAUTHENTICATED, details: step.error.message };
      sessions.remember(token, step);
      return of(step.principal, step);
    });
  };
}

const isJwt = (token: string): boolean => token.includes('.');

const unauthenticated: CallRejection = {
  code: status.UNAUTHENTICATED,
  details: 'authentication required: use AuthService',
};

function headerOf(call: AnyServerCall, name: string): string {
  const [value] = call.metadata.get(name);
  return typeof value === 'string' ? value : '';
}

function tokenOf(call: AnyServerCall): string {
  return /^Bearer ([\w.-]+)$/.exec(headerOf(call, 'authorization'))?.[1] ?? '';
}

function clientIdOf(call: AnyServerCall): string {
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
