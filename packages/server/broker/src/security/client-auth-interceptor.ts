// The security gate of a client listener: identifies the client of every call and rejects unauthenticated
// ones. The request's own access rule is checked by `api`.

import { TidemarkError } from '@tidemark/core';
import type { SecurityMetrics } from '../metrics/security-metrics.ts';
import type { AnyServerCall, AuthInterceptor } from './auth-interceptor.ts';
import {
  createCallerIdentifier,
  type CallerIdentifierOptions,
  type IdentifiedCaller,
} from './caller-identity.ts';
import { rememberCaller } from './callers.ts';
import type { StreamSessionMonitor } from './stream-session-monitor.ts';

export interface ClientAuthInterceptorOptions extends CallerIdentifierOptions {
  readonly streams: StreamSessionMonitor;
  readonly metrics: SecurityMetrics;
}

/** Calls that need no authentication: authentication itself, and health checks. */
const OPEN = /^\/(tidemark\.internal\.v1\.AuthService|grpc\.health\.v1\.Health)\//;

export function clientAuthInterceptor(options: ClientAuthInterceptorOptions): AuthInterceptor {
  const identify = createCallerIdentifier(options);
  const admit = (
    identified: IdentifiedCaller | TidemarkError,
    call: AnyServerCall,
    isStream: boolean,
  ): TidemarkError | undefined => {
    if (identified instanceof TidemarkError) {
      if (identified.error === 'SASL_AUTHENTICATION_FAILED') options.metrics.rejectedCall('unauthenticated');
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
