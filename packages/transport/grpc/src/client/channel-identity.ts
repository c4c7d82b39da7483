// Adds the client id and, on listeners that require authentication, a token to a channel's calls. The token
// is a JWT, or results from a SCRAM exchange with the broker. If the broker rejects the token and another one
// may be accepted, the affected calls fail with UNAVAILABLE. They were not executed and can be retried. The
// next call gets a new token.

import { InterceptingCall, ListenerBuilder, Metadata, status, type Interceptor } from '@grpc/grpc-js';
import { TidemarkError, type ScramMechanism } from '@tidemark/core';
import { ScramClient, ScramError } from '@tidemark/net';
import { authService } from '../definitions.ts';
import { BearerTokens, RENEW_AFTER, type Token } from './bearer-tokens.ts';
import type { CallDefinition } from './call-definition.ts';
import { throwFromDetail } from './status-error.ts';

export const CLIENT_ID_HEADER = 'tidemark-client-id';
const AUTH_PREFIX = '/tidemark.internal.v1.AuthService/';
/**
 * How often a SCRAM exchange is begun if brokers do not know it at its second request. That happens once if
 * the broker behind a shared address stops, or if this process pauses. It happens every time behind a proxy
 * that balances single calls, which the caller must learn.
 */
const MAX_EXCHANGES = 3;

export interface ScramLogin {
  readonly mechanism: ScramMechanism;
  readonly user: string;
  readonly password: string;
}

export interface ChannelIdentityOptions {
  readonly clientId?: string | undefined;
  readonly login?: ScramLogin | BearerTokens | undefined;
  readonly monotonicMs: () => number;
  readonly unary: <Request, Response>(
    method: CallDefinition<Request, Response>,
    request: Request,
  ) => Promise<Response>;
}

export class ChannelIdentity {
  readonly #options: ChannelIdentityOptions;
  #token: Token | undefined;
  #pending: Promise<Token> | undefined;

  constructor(options: ChannelIdentityOptions) {
    this.#options = options;
  }

  /**
   * Called when the connection is lost. A broker that was restarted would reject the token, and the first
   * call would fail.
   */
  forgetToken(): void {
    this.#token = undefined;
  }

  /** Interceptors for a grpc-js client. */
  get interceptors(): Interceptor[] {
    return [
      (options, nextCall) => {
        const isLogin = options.method_definition.path.startsWith(AUTH_PREFIX);
        return this.#options.login === undefined || isLogin
          ? this.#named(nextCall(options))
          : this.#authenticated(nextCall(options));
      },
    ];
  }

  #named(call: ConstructorParameters<typeof InterceptingCall>[0]): InterceptingCall {
    return new InterceptingCall(call, {
      start: (metadata, listener, next) => {
        this.#addName(metadata);
        next(metadata, listener);
      },
    });
  }

  #addName(metadata: Metadata): void {
    const { clientId } = this.#options;
    // gRPC metadata may only contain printable ASCII.
    if (clientId !== undefined && clientId !== '')
      metadata.set(CLIENT_ID_HEADER, encodeURIComponent(clientId));
  }

  #authenticated(call: ConstructorParameters<typeof InterceptingCall>[0]): InterceptingCall {
    let state: 'waiting' | 'started' | 'over' = 'waiting';
    let end: (code: status, details: string) => void = () => undefined;
    return new InterceptingCall(call, {
      start: (metadata, listener, next) => {
        // While the call waits for its token, grpc-js has not started it and cannot report a status. This
        // function reports the status to the listener directly.
        end = (code, details) => {
          if (state !== 'waiting') return;
          state = 'over';
          listener.onReceiveStatus({ code, details, metadata: new Metadata() });
        };
        this.#current().then(
          (token) => {
            if (state !== 'waiting') return;
            state = 'started';
            this.#addName(metadata);
            metadata.set('authorization', `Bearer ${token.text}`);
            next(metadata, this.#listener(token));
          },
          (thrown: unknown) => {
            end(...statusOf(thrown));
            // The timer for the call's deadline would otherwise keep the process alive.
            call.cancelWithStatus(status.CANCELLED, 'the login has failed');
          },
        );
      },
      cancel: (next) => {
        end(status.CANCELLED, 'cancelled');
        next();
      },
    });
  }

  #listener(token: Token) {
    return new ListenerBuilder()
      .withOnReceiveStatus((received, next) => {
        const { login } = this.#options;
        if (
          received.code !== status.UNAUTHENTICATED ||
          (login instanceof BearerTokens && !login.reject(token))
        ) {
          next(received);
          return;
        }
        if (this.#token === token) this.#token = undefined;
        const details = `the session has ended, for example with a restart of the broker; the next request logs in again (${received.details})`;
        // The broker's trailers are dropped, because they name the original error, which the client would not
        // retry.
        next({ code: status.UNAVAILABLE, details, metadata: new Metadata() });
      })
      .build();
  }

  #current(): Promise<Token> {
    const { login, monotonicMs } = this.#options;
    if (login instanceof BearerTokens) return login.current();
    const token = this.#token;
    if (
      token !== undefined &&
      monotonicMs() - token.obtainedAtMs < (token.expiresAtMs - token.obtainedAtMs) * RENEW_AFTER
    )
      return Promise.resolve(token);
    this.#pending ??= this.#login(login!).finally(() => {
      this.#pending = undefined;
    });
    return this.#pending;
  }

  async #login(login: ScramLogin): Promise<Token> {
    for (let count = 1; ; count++) {
      try {
        return await this.#exchange(login);
      } catch (error) {
        const isUnknown = error instanceof TidemarkError && error.error === 'ILLEGAL_SASL_STATE';
        if (!isUnknown || count === MAX_EXCHANGES) throw error;
      }
    }
  }

  async #exchange({ mechanism, user, password }: ScramLogin): Promise<Token> {
    const { unary, monotonicMs } = this.#options;
    const client = new ScramClient(mechanism, user, password);
    const startedMs = monotonicMs();
    const begun = await unary(authService.StartAuthentication, { mechanism, clientFirst: client.first });
    throwFromDetail(begun.error);
    const clientFinal = await client.final(begun.serverFirst);
    const done = await unary(authService.FinishAuthentication, { exchangeId: begun.exchangeId, clientFinal });
    throwFromDetail(done.error);
    // A server that does not know the credential is not part of the cluster, even if it has accepted the
    // client.
    if (!client.isServer(done.serverFinal))
      throw new ScramError('the server could not prove that it knows the password');
    const lifetimeMs = done.sessionLifetimeMs;
    const expiresAtMs = lifetimeMs === 0 ? Infinity : startedMs + lifetimeMs;
    this.#token = { text: done.token, obtainedAtMs: startedMs, expiresAtMs };
    return this.#token;
  }
}

function statusOf(thrown: unknown): [code: status, details: string] {
  if (thrown instanceof TidemarkError) {
    return [thrown.retriable ? status.UNAVAILABLE : status.UNAUTHENTICATED, thrown.message];
  }
  if (thrown instanceof ScramError) return [status.UNAUTHENTICATED, thrown.message];
  return [status.UNKNOWN, thrown instanceof Error ? thrown.message : String(thrown)];
}
