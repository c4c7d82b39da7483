// AuthService: SCRAM authentication in two requests, which results in a token.

import type { UntypedServiceImplementation } from '@grpc/grpc-js';
import { perEntry, type ApiCall, type RequestDefinition } from '@tidemark/api';
import { userPrincipal } from '@tidemark/config';
import { isScramMechanism } from '@tidemark/core';
import { authService, withDecodeLimits, type ServiceRegistration } from '@tidemark/grpc';
import {
  errorDetail,
  type FinishAuthenticationRequestOutput,
  type FinishAuthenticationResponse,
  type StartAuthenticationRequestOutput,
  type StartAuthenticationResponse,
} from '@tidemark/messages';
import type { ProcessContext } from '../grpc/grpc-context.ts';
import { unaryCallHandler } from '../grpc/unary-call.ts';
import type { ScramAuthenticator } from './scram-authenticator.ts';

export function authServiceRegistration(
  context: ProcessContext,
  logins: ScramAuthenticator,
): ServiceRegistration {
  const open = <Request extends object, Response extends object>(
    name: string,
    handle: (
      context: ProcessContext,
      logins: ScramAuthenticator,
      request: Request,
      call: ApiCall,
    ) => Promise<Response>,
  ) => {
    const definition: RequestDefinition<ProcessContext, Request, Response> = {
      name,
      allow: { kind: 'open' },
      cost: perEntry,
      handle: (own, request, call) => handle(own, logins, request, call),
    };
    return unaryCallHandler(context, definition);
  };
  const handlers = {
    StartAuthentication: open('StartAuthentication', start),
    FinishAuthentication: open('FinishAuthentication', finish),
  } as UntypedServiceImplementation;
  return [withDecodeLimits(authService), handlers];
}

async function start(
  { config }: ProcessContext,
  logins: ScramAuthenticator,
  { mechanism, clientFirst }: StartAuthenticationRequestOutput,
  { caller }: ApiCall,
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
  logins: ScramAuthenticator,
  { exchangeId, clientFinal }: FinishAuthenticationRequestOutput,
  { caller }: ApiCall,
): Promise<FinishAuthenticationResponse> {
  const finished = await logins.finish(exchangeId, clientFinal, caller.host);
  if ('error' in finished) return finished;
  const { credential, serverFinal } = finished;
  const token = logins.sessions.open(userPrincipal(credential.user), credential);
  return { serverFinal, token, sessionLifetimeMs: config.get('connections.max.reauth.ms') };
}
