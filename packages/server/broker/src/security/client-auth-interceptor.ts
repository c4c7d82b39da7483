// The security gate of a client listener: identifies the client of every call and rejects unauthenticated ones. The request's own access rule
// is checked by `api`.

import { status } from '@grpc/grpc-js';
import type { ClientConnections } from '@tidemark/api';
import type { BrokerConfig } from '@tidemark/config';
import type { PeerConnection } from '@tidemark/net';
import type { SecurityMetrics } from '../metrics/security-metrics.ts';
import type { AnyServerCall, AuthInterceptor, CallRejection } from './auth-interceptor.ts';
import { createCallerIdentifier, type IdentifiedCaller } from './caller-identity.ts';
import { rememberCaller } from './callers.ts';
import type { JwtAuthenticator } from './jwt-authenticator.ts';
import type { StreamSessionMonitor } from './stream-session-monitor.ts';
import type { TokenSessions } from './token-sessions.ts';

export interface ClientAuthInterceptorOptions {
  readonly config: BrokerConfig;
  readonly listenerName: string;
  readonly connectionOf: (peer: string) => PeerConnection | undefined;
  readonly connections: ClientConnections;
  readonly sessions: TokenSessions;
  /** Undefined if OAUTHBEARER is not enabled. */
  readonly tokens: JwtAuthenticator | undefined;
  readonly streams: StreamSessionMonitor;
  readonly metrics: SecurityMetrics;
}

/** Calls that need no authentication: authentication itself, and health checks. */
const OPEN = /^\/(tidemark\.internal\.v1\.AuthService|grpc\.health\.v1\.Health)\//;

export function clientAuthInterceptor(options: ClientAuthInterceptorOptions): AuthInterceptor {
  const identify = createCallerIdentifier(options);
  const admit = (
    identified: IdentifiedCaller | CallRejection,
    call: AnyServerCall,
    isStream: boolean,
  ): CallRejection | undefined => {
    if ('code' in identified) {
      if (identified.code === status.UNAUTHENTICATED) options.metrics.rejectedCall('unauthenticated');
      return identified;
    }
    const { caller, session } = identified;
    rememberCaller(call, caller);
    if (session !== undefined && isStream) options.streams.watch(call, session);
    return undefined;
  };
  return (path, call, isStream) => {
    const identified = identify(call, OPEN.test(path));
    if (!(identified instanceof Promise)) return admit(identified, call, isStream);
    return identified.then((later) => admit(later, call, isStream));
  };
}
