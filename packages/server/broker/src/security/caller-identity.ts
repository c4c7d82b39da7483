// Identifies the client of a call by its TLS certificate or its `authorization` header. Listeners that
// require authentication reject unknown clients, except on open calls.

import { ownerOf, type Caller, type ClientConnections } from '@tidemark/api';
import { ANONYMOUS, isSasl, isTls, listenerProtocol, type BrokerConfig } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import { CLIENT_ID_HEADER, connectionOf } from '@tidemark/grpc';
import { subjectOf, type PeerConnection } from '@tidemark/net';
import { GrpcConnections } from '../grpc/grpc-connections.ts';
import type { AnyServerCall } from './auth-interceptor.ts';
import { CallOrigins } from './call-origin.ts';
import { CertificatePrincipals } from './certificate-principals.ts';
import { authenticateHeader, type HeaderAuthenticatorOptions } from './header-authenticator.ts';
import { loginError, type FailedLogin } from './scram-authenticator.ts';
import type { TokenSession } from './token-sessions.ts';

/** Maximum length of a client id in characters. Longer ids are truncated. */
const MAX_CLIENT_ID = 255;

export interface IdentifiedCaller {
  readonly caller: Caller;
  readonly session: TokenSession | undefined;
}

export interface CallerIdentifierOptions extends HeaderAuthenticatorOptions {
  readonly config: BrokerConfig;
  readonly listenerName: string;
  readonly connections: ClientConnections;
}

export function createCallerIdentifier(
  options: CallerIdentifierOptions,
): (
  call: AnyServerCall,
  isOpen: boolean,
) => IdentifiedCaller | TidemarkError | Promise<IdentifiedCaller | TidemarkError> {
  const { config, listenerName, connections } = options;
  const origins = new CallOrigins(config, listenerName);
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
    const connection = connectionOf(call);
    // The connection has just closed, so the client will not receive this error.
    if (connection === undefined) return new TidemarkError('NETWORK_EXCEPTION', 'the connection is closed');
    const client = clients.of(connection, call.metadata);
    const origin = origins.find(call, connection);
    const clientId = clientIdOf(call);
    const of = (principal: string, session?: TokenSession): IdentifiedCaller | TidemarkError => {
      const caller = { principal, host: origin.host, clientId, connection: client };
      // Calls that need no authentication, such as a health check or a renewed login, must not reset the
      // connection's recorded identity to anonymous.
      if (client === undefined || isOpen) return { caller, session };
      connection.owner = ownerOf(caller);
      const error = connections.identify(client, caller);
      if (error === undefined) return { caller, session };
      // The connection is closed only if it has no identified user yet. A connection that has already served
      // another user may belong to a proxy, so it stays open.
      if (client.identity.principal === '') connections.closeRejected(client);
      return new TidemarkError('THROTTLING_QUOTA_EXCEEDED', error.message);
    };
    if (isOpen) return of(ANONYMOUS);
    if (!isSasl(protocol)) {
      const principal = certified(connection);
      return principal === undefined
        ? new TidemarkError('SASL_AUTHENTICATION_FAILED', UNMAPPED)
        : of(principal);
    }
    const finish = (outcome: TokenSession | FailedLogin): IdentifiedCaller | TidemarkError =>
      'error' in outcome ? loginError(outcome) : of(outcome.principal, outcome);
    const outcome = authenticateHeader(options, headerOf(call, 'authorization'), origin, connection);
    return outcome instanceof Promise ? outcome.then(finish) : finish(outcome);
  };
}

const UNMAPPED = 'no rule in ssl.principal.mapping.rules matches the subject of the client certificate';

function headerOf(call: AnyServerCall, name: string): string {
  const [value] = call.metadata.get(name);
  return typeof value === 'string' ? value : '';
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
