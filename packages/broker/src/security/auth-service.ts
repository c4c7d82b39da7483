// AuthService: SCRAM authentication in two requests, which results in a token.

import type { UntypedServiceImplementation } from '@grpc/grpc-js';
import type { Call, RequestDefinition } from '@tidemark/api';
import { userPrincipal } from '@tidemark/config';
import { isScramMechanism } from '@tidemark/core';
import { authService, guardedService, type ServiceRegistration } from '@tidemark/grpc';
import {
  errorDetail,
  type FinishAuthenticationRequestOutput,
  type FinishAuthenticationResponse,
  type StartAuthenticationRequestOutput,
  type StartAuthenticationResponse,
} from '@tidemark/messages';
import type { ProcessContext } from '../grpc/grpc-context.ts';
import { unaryCall } from '../grpc/unary-call.ts';
import type { ScramLogins } from './scram-logins.ts';

export function authRegistration(context: ProcessContext, logins: ScramLogins): ServiceRegistration {
  const open = <Request extends object, Response extends object>(
    name: string,
    handle: (context: ProcessContext, logins: ScramLogins, request: Request, call: Call) => Promise<Response>,
  ) => {
    const definition: RequestDefinition<ProcessContext, Request, Response> = {
      name,
      allow: { kind: 'open' },
      handle: (own, request, call) => handle(own, logins, request, call),
    };
    return unaryCall(context, definition);
  };
  const handlers = {
    StartAuthentication: open('StartAuthentication', start),
    FinishAuthentication: open('FinishAuthentication', finish),
  } as UntypedServiceImplementation;
  return [guardedService(authService), handlers];
}

async function start(
  { config }: ProcessContext,
  logins: ScramLogins,
  { mechanism, clientFirst }: StartAuthenticationRequestOutput,
  { caller }: Call,
): Promise<StartAuthenticationResponse> {
  const offered = config.get('sasl.enabled.mechanisms').filter(isScramMechanism);
  if (!isScramMechanism(mechanism) || !offered.includes(mechanism)) {
    return {
      error: errorDetail('UNSUPPORTED_SASL_MECHANISM', `this listener supports ${offered.join(', ')}`),
    };
  }
  return logins.start(mechanism, clientFirst, caller.host);
}

async function finish(
  { config }: ProcessContext,
  logins: ScramLogins,
  { exchangeId, clientFinal }: FinishAuthenticationRequestOutput,
  { caller }: Call,
): Promise<FinishAuthenticationResponse> {
  const finished = await logins.finish(exchangeId, clientFinal, caller.host);
  if ('error' in finished) return finished;
  const { credential, serverFinal } = finished;
  const token = logins.sessions.open(userPrincipal(credential.user), credential);
  return { serverFinal, token, sessionLifetimeMs: config.get('connections.max.reauth.ms') };
}
