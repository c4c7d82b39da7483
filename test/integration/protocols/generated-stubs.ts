// The public API as an application gets it: from the proto files, without any of our libraries.
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import {
  Client,
  credentials,
  status,
  type ChannelOptions,
  type ClientDuplexStream,
  type ServiceError,
} from '@grpc/grpc-js';
import { loadSync, type MethodDefinition, type ServiceDefinition } from '@grpc/proto-loader';
import type { publicAdminService, queueService, recordService } from '@tidemark/grpc';

type Services = typeof publicAdminService & typeof queueService & typeof recordService;
type Rpcs = { [Name in keyof Services as string extends Name ? never : Name]: Services[Name] };
export type RpcName = keyof Rpcs;
export type RpcRequest<Name extends RpcName> = Parameters<Rpcs[Name]['requestSerialize']>[0];
export type RpcResponse<Name extends RpcName> = ReturnType<Rpcs[Name]['responseDeserialize']>;

const ROOT = fileURLToPath(new URL('../../../proto', import.meta.url));
export const PUBLIC_FOLDER = `${ROOT}/tidemark/v1`;

export const publicDefinitions = loadSync(
  readdirSync(PUBLIC_FOLDER).flatMap((name) => (name.endsWith('.proto') ? `tidemark/v1/${name}` : [])),
  { includeDirs: [ROOT], longs: Number, enums: String, defaults: true, oneofs: true },
);

export const publicMethods = Object.fromEntries(
  Object.values(publicDefinitions).flatMap((each) =>
    'format' in each ? [] : Object.entries<ServiceDefinition[string]>(each),
  ),
) as Readonly<Record<RpcName, MethodDefinition<object, object>>>;

/** Resolves with the name of the call's status. */
export const statusName = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'OK',
    (error: unknown) => status[(error as ServiceError).code],
  );

export class Stubs {
  readonly #client: Client;

  constructor(address: string, options: ChannelOptions = {}, security = credentials.createInsecure()) {
    this.#client = new Client(address, security, {
      'grpc.use_local_subchannel_pool': 1,
      'grpc.initial_reconnect_backoff_ms': 50,
      'grpc.max_reconnect_backoff_ms': 100,
      ...options,
    });
  }

  call<Name extends RpcName>(
    name: Name,
    request: RpcRequest<Name>,
    timeoutMs = 120_000,
  ): Promise<RpcResponse<Name>> {
    const { path, requestSerialize, responseDeserialize } = publicMethods[name];
    const options = { deadline: Date.now() + timeoutMs };
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        options,
        (error, response) => (error ? reject(error) : resolve(response as RpcResponse<Name>)),
      );
    });
  }

  /** Opens a stream of either kind, and sends its first request. */
  open<Name extends RpcName>(name: Name, first: RpcRequest<Name>): StubStream<Name> {
    const { path, requestSerialize, responseDeserialize, requestStream } = publicMethods[name];
    const call = this.#client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    call.write(first);
    if (!requestStream) call.end();
    return new StubStream(call);
  }

  close(): void {
    this.#client.close();
  }
}

export class StubStream<Name extends RpcName> {
  readonly #call: ClientDuplexStream<object, object>;
  readonly #responses: AsyncIterator<RpcResponse<Name>, undefined>;

  constructor(call: ClientDuplexStream<object, object>) {
    // `next` reports the error.
    this.#call = call.on('error', () => undefined);
    this.#responses = call[Symbol.asyncIterator]();
  }

  send(request: RpcRequest<Name>): void {
    this.#call.write(request);
  }

  /** Skips messages of other kinds. Resolves with undefined at the end, and rejects with an error status. */
  async next<Kind extends keyof RpcResponse<Name>>(
    kind: Kind,
  ): Promise<NonNullable<RpcResponse<Name>[Kind]> | undefined> {
    for (;;) {
      const { done, value } = await this.#responses.next();
      if (done === true) return undefined;
      if (value[kind] != null) return value[kind];
    }
  }

  /** Closes the sending side, and waits until the broker has ended the stream. */
  async end(): Promise<void> {
    this.#call.end();
    while ((await this.#responses.next()).done !== true);
  }

  [Symbol.asyncIterator](): AsyncIterator<RpcResponse<Name>, undefined> {
    return this.#responses;
  }

  cancel(): void {
    this.#call.cancel();
  }
}
