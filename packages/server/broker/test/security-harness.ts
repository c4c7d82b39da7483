// A broker with a SASL listener, an authorizer and clients for several users. Each call carries a token like
// that of a real client. A second listener without authentication, whose clients are ANONYMOUS, is for the
// test's own administration.

import {
  type ChannelCredentials,
  type Metadata,
  Client,
  credentials,
  InterceptingCall,
  type Interceptor,
} from '@grpc/grpc-js';
import type { AclBinding } from '@tidemark/controller';
import type { ScramMechanism } from '@tidemark/core';
import { authService, securityService, type CallDefinition } from '@tidemark/grpc';
import { ScramClient, scramKeysOf } from '@tidemark/net';
import { firstResponse } from '../../../../test/streamed-calls.ts';
import { TestBroker } from './harness.ts';

const LISTENERS = 'CLIENT://127.0.0.1:0,CLIENT_SASL://127.0.0.1:0,HTTP://127.0.0.1:0';

export type Binding = Pick<AclBinding, 'resourceType' | 'resourceName' | 'principal' | 'operation'> &
  Partial<AclBinding>;

/** A client of one listener with custom headers. With TLS, the broker's certificate must name `localhost`. */
export class TestCaller {
  readonly client: Client;

  constructor(
    port: number,
    headers: Readonly<Record<string, string>> = {},
    secured = credentials.createInsecure(),
  ) {
    const named: Interceptor = (options, nextCall) =>
      new InterceptingCall(nextCall(options), {
        start: (metadata: Metadata, listener, next) => {
          for (const [name, value] of Object.entries(headers)) metadata.set(name, value);
          next(metadata, listener);
        },
      });
    this.client = new Client(`127.0.0.1:${port}`, secured, {
      'grpc.use_local_subchannel_pool': 1,
      // grpc-js would send the IP address as the server name, which Node 26 rejects.
      'grpc.ssl_target_name_override': 'localhost',
      interceptors: [named],
    });
  }

  call<I, O>(method: CallDefinition<I, O>, request: I): Promise<O> {
    return firstResponse(this.client, method, request);
  }
}

export class SecuredBroker {
  readonly broker: TestBroker;
  readonly admin: TestCaller;
  readonly #callers: TestCaller[] = [];

  private constructor(broker: TestBroker) {
    this.broker = broker;
    this.admin = this.caller('CLIENT');
  }

  /** On the plaintext listener, ANONYMOUS is a super user. The SASL listener has no anonymous clients. */
  static async start(
    settings: Readonly<Record<string, string>> = {},
    folder?: string,
    options?: Parameters<typeof TestBroker.start>[2],
  ): Promise<SecuredBroker> {
    const all = {
      listeners: LISTENERS,
      'listener.security.protocol.map': 'CLIENT_SASL:SASL_PLAINTEXT',
      'authorizer.class.name': 'StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
      'connection.failed.authentication.delay.ms': '0',
      ...settings,
    };
    const broker = await TestBroker.start(all, folder, options);
    return new SecuredBroker(broker);
  }

  port(listener: string): number {
    return this.broker.broker.ports.get(listener)!;
  }

  caller(
    listener = 'CLIENT_SASL',
    headers: Readonly<Record<string, string>> = {},
    secured?: ChannelCredentials,
  ): TestCaller {
    const made = new TestCaller(this.port(listener), headers, secured);
    this.#callers.push(made);
    return made;
  }

  async createUser(
    user: string,
    password: string,
    mechanism: ScramMechanism = 'SCRAM-SHA-256',
  ): Promise<void> {
    const { salt, storedKey, serverKey, iterations } = await scramKeysOf(mechanism, password, 4096);
    const upsertion = { user, mechanism, salt, storedKey, serverKey, iterations } as never;
    const { results } = await this.admin.call(securityService.AlterScramCredentials, {
      upsertions: [upsertion],
    });
    if (results[0]!.error !== null) throw new Error(results[0]!.error.message);
  }

  /** Returns the token or the name of the error. */
  async authenticate(user: string, password: string, mechanism: ScramMechanism = 'SCRAM-SHA-256') {
    const caller = this.caller();
    const client = new ScramClient(mechanism, user, password);
    const first = await caller.call(authService.StartAuthentication, {
      mechanism,
      clientFirst: client.first,
    });
    if (first.error !== null) return { error: first.error.name, serverFirst: '' };
    const clientFinal = await client.final(first.serverFirst);
    const last = await caller.call(authService.FinishAuthentication, {
      exchangeId: first.exchangeId,
      clientFinal,
    });
    const serverFirst = first.serverFirst.toString();
    if (last.error !== null) return { error: last.error.name, serverFirst };
    if (!client.isServer(last.serverFinal)) throw new Error('invalid server signature');
    return { token: last.token, serverFirst };
  }

  /** Creates a user and returns a client that is authenticated as this user. */
  async as(user: string): Promise<TestCaller> {
    await this.createUser(user, `${user}-password`);
    const { token } = await this.authenticate(user, `${user}-password`);
    return this.caller('CLIENT_SASL', { authorization: `Bearer ${token}` });
  }

  async allow(...bindings: readonly Binding[]): Promise<void> {
    const acls = bindings.map((each) => ({
      patternType: 'literal',
      host: '*',
      permission: 'allow',
      ...each,
    }));
    const { results } = await this.admin.call(securityService.CreateAcls, { acls });
    for (const { error } of results) if (error !== null) throw new Error(error.message);
  }

  async stop(): Promise<void> {
    for (const { client } of this.#callers) client.close();
    await this.broker.stop();
  }
}
