// The security gate of a client listener: identifies the client of every call and rejects unauthenticated ones. The request's own access rule
// is checked by `api`.

import { status } from '@grpc/grpc-js';
import type { BrokerConfig } from '@tidemark/config';
import type { PeerConnection } from '@tidemark/net';
import type { SecurityMetrics } from '../metrics/security-metrics.ts';
import { identification, type Identified } from './caller-identity.ts';
import { rememberCaller } from './callers.ts';
import type { AnyCall, Gate, Refusal } from './gated-services.ts';
import type { OpenStreams } from './open-streams.ts';
import type { TokenLogins } from './token-logins.ts';
import type { TokenSessions } from './token-sessions.ts';

export interface ClientGateOptions {
  readonly config: BrokerConfig;
  readonly listenerName: string;
  readonly connectionOf: (peer: string) => PeerConnection | undefined;
  readonly sessions: TokenSessions;
  /** Undefined if OAUTHBEARER is not enabled. */
  readonly tokens: TokenLogins | undefined;
  readonly streams: OpenStreams;
  readonly metrics: SecurityMetrics;
}

/** Calls that need no authentication: authentication itself, and health checks. */
const OPEN = /^\/(tidemark\.v1\.AuthService|grpc\.health\.v1\.Health)\//;

export function clientGate(options: ClientGateOptions): Gate {
  const identify = identification(options);
  const admit = (identified: Identified | Refusal, call: AnyCall, isStream: boolean): Refusal | undefined => {
    if ('code' in identified) {
      if (identified.code === status.UNAUTHENTICATED) options.metrics.refusedCall('unauthenticated');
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
