// A plain gRPC client with one connection to a proxy, and a password in each call. It never retries.
import { connect, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import { Client, credentials, Metadata, type ClientDuplexStream } from '@grpc/grpc-js';
import type { CallDefinition } from '@tidemark/grpc';
import { HttpClient, type HttpClientOptions } from '../integration/http/http-client.ts';

export const PASSWORD = 'only-for-this-test';

export class ProxyStream<Request, Response> {
  readonly call: ClientDuplexStream<Request, Response>;
  readonly #responses: AsyncIterator<Response>;

  constructor(call: ClientDuplexStream<Request, Response>) {
    // `next` reports the error.
    this.call = call.on('error', () => undefined);
    this.#responses = call[Symbol.asyncIterator]() as AsyncIterator<Response>;
  }

  /** Skips responses until one has this field. Rejects if the stream ends first. */
  async next<Kind extends keyof Response>(kind: Kind): Promise<NonNullable<Response[Kind]>> {
    for (;;) {
      const result = await this.#responses.next();
      if (result.done === true) throw new Error(`the stream has ended before "${String(kind)}"`);
      const found = result.value[kind];
      if (found != null) return found;
    }
  }
}

export class ProxyClient {
  /** The name of the proxy, and of its user. */
  readonly name: string;
  /** `host:port` of the proxy. */
  readonly address: string;
  readonly #authority: Buffer;
  readonly #httpClients: HttpClient[] = [];
  readonly #client: Client;
  readonly #connect: () => ClientHttp2Session;

  constructor(name: string, port: number, authority: Buffer) {
    this.name = name;
    this.address = `127.0.0.1:${port}`;
    this.#authority = authority;
    this.#connect = () =>
      connect(`https://127.0.0.1:${port}`, {
        ca: authority,
        servername: 'localhost',
        settings: { initialWindowSize: 0 },
      });
    this.#client = new Client(`127.0.0.1:${port}`, credentials.createSsl(authority), {
      'grpc.ssl_target_name_override': 'localhost',
      'grpc.enable_http_proxy': 0,
      'grpc.enable_retries': 0,
      'grpc.max_reconnect_backoff_ms': 1_000,
    });
  }

  call<Request, Response>(
    method: CallDefinition<Request, Response>,
    request: NoInfer<Request>,
    headers = {},
  ): Promise<Response> {
    const { path, requestSerialize, responseDeserialize } = method;
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        this.#metadata(headers),
        (error, response) => (error === null ? resolve(response!) : reject(error)),
      );
    });
  }

  open<Request, Response>(
    method: CallDefinition<Request, Response> & { readonly requestStream: boolean },
    first: NoInfer<Request>,
  ): ProxyStream<Request, Response> {
    const { path, requestSerialize, responseDeserialize } = method;
    const call = this.#client.makeBidiStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      this.#metadata(),
    );
    call.write(first);
    if (!method.requestStream) call.end();
    return new ProxyStream(call);
  }

  /** Opens a call on a new connection, which accepts no messages until its `initialWindowSize` is raised. */
  openWithoutWindow(path: string): ClientHttp2Stream {
    const session = this.#connect().on('error', () => undefined);
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
    const stream = session.request({ ...headers, ...this.#metadata().toHttp2Headers() });
    return stream.on('error', () => undefined).once('close', () => session.destroy());
  }

  /** Returns a new client of the HTTP API with the same login. `close` closes it. */
  http(version: NonNullable<HttpClientOptions['version']> = 'HTTP/1.1'): HttpClient {
    const headers = { authorization: this.#authorization };
    const client = new HttpClient(this.address, { version, headers, tls: { ca: String(this.#authority) } });
    this.#httpClients.push(client);
    return client;
  }

  close(): void {
    this.#client.close();
    for (const client of this.#httpClients) client.close();
  }

  get #authorization(): string {
    return `Basic ${btoa(`${this.name}:${PASSWORD}`)}`;
  }

  #metadata(headers = {}): Metadata {
    return Metadata.fromHttp2Headers({
      authorization: this.#authorization,
      ...headers,
    });
  }
}
