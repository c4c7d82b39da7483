// A small client of the HTTP API for tests. Unlike fetch, it sends any header and speaks both versions of
// HTTP.
import { once } from 'node:events';
import { Agent, request as httpRequest, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import { connect, type ClientHttp2Session } from 'node:http2';
import { Agent as TlsAgent, request as httpsRequest } from 'node:https';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';

/** The settings with which a node serves the API. */
export const HTTP_ENABLED = { 'client.http.enable': 'true' } as const;
export const HTTP_VERSIONS = ['HTTP/1.1', 'HTTP/2'] as const;

export interface HttpClientOptions {
  readonly version?: (typeof HTTP_VERSIONS)[number];
  /** The client sends these with every request. */
  readonly headers?: Readonly<Record<string, string>>;
  /** With these options, the client uses TLS. */
  readonly tls?: { readonly ca: string; readonly cert?: string; readonly key?: string };
}

export interface HttpRequest {
  /** The default is POST with a body, and GET without one. */
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
}

export interface OpenResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Readable;
}

/** The fields of all responses and events that tests read. A test knows which of them to expect. */
export interface Json {
  readonly [other: string]: unknown;
  readonly code: string;
  readonly name: string;
  readonly message: string;
  readonly next: string;
  readonly details: readonly Json[];
  readonly partition: number;
  readonly offset: number;
  readonly duplicate: boolean;
  readonly key: string;
  readonly value: string;
  readonly headers: readonly Json[];
  readonly records: readonly Json[];
  readonly receipts: readonly { readonly error: Json }[];
  readonly topics: readonly Json[];
  readonly id: string;
  readonly state: string;
  readonly type: string;
  readonly attempts: number;
  readonly error: string;
}

export interface HttpResponse extends Omit<OpenResponse, 'body'> {
  readonly bytes: Buffer;
  readonly text: string;
  /** It is empty unless the response has that type. */
  readonly json: Json;
}

export interface ServerEvent {
  /** It is `message` for an event without a name. */
  readonly name: string;
  readonly id: string | undefined;
  readonly data: Json;
}

export class HttpClient {
  readonly #url: string;
  readonly #options: HttpClientOptions;
  readonly #agent: Agent;
  #session: ClientHttp2Session | undefined;

  /** `address` is the `host:port` of a CLIENT listener. */
  constructor(address: string, options: HttpClientOptions = {}) {
    const { tls } = options;
    this.#url = `${tls === undefined ? 'http' : 'https'}://${address}`;
    this.#options = options;
    this.#agent =
      tls === undefined ? new Agent({ keepAlive: true }) : new TlsAgent({ keepAlive: true, ...tls });
  }

  /** Resolves with the headers of the response. Destroy its body to cancel the request. */
  async open(path: string, { body, ...request }: HttpRequest = {}): Promise<OpenResponse> {
    const method = request.method ?? (body === undefined ? 'GET' : 'POST');
    const headers = { ...this.#options.headers, ...request.headers };
    if (this.#options.version === 'HTTP/2') return this.#openStream(path, method, headers, body);
    const send = this.#options.tls === undefined ? httpRequest : httpsRequest;
    const sent = send(this.#url, { agent: this.#agent, headers, method, path }).end(body);
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    sent.on('error', () => undefined);
    return { status: response.statusCode!, headers: response.headers, body: response };
  }

  async request(path: string, request: HttpRequest = {}): Promise<HttpResponse> {
    const { status, headers, body } = await this.open(path, request);
    const bytes = await buffer(body);
    const text = bytes.toString();
    const isJson = headers['content-type'] === 'application/json' && text !== '';
    return { status, headers, bytes, text, json: JSON.parse(isJson ? text : '{}') as Json };
  }

  post(path: string, body: string | Uint8Array, headers: HttpRequest['headers'] = {}): Promise<HttpResponse> {
    return this.request(path, { body, headers });
  }

  /** Calls a unary RPC, such as `AdminService/ListTopics`, with Connect's JSON. */
  call(rpc: string, request: object): Promise<HttpResponse> {
    return this.post(`/tidemark.v1.${rpc}`, JSON.stringify(request), { 'content-type': 'application/json' });
  }

  /** Yields the events of one response. Throws if its status is not 200, or if the connection breaks. */
  async *events(path: string, lastId?: string): AsyncGenerator<ServerEvent, void> {
    const { status, body } = await this.open(path, { headers: lastId ? { 'last-event-id': lastId } : {} });
    if (status !== 200) throw new Error(`status ${status}: ${String(await buffer(body))}`);
    try {
      yield* parseEvents(body);
    } finally {
      body.destroy();
    }
  }

  /** Resolves with all events of a response that ends. */
  async allEvents(path: string, lastId?: string): Promise<ServerEvent[]> {
    const all: ServerEvent[] = [];
    for await (const event of this.events(path, lastId)) all.push(event);
    return all;
  }

  close(): void {
    this.#agent.destroy();
    this.#session?.destroy();
  }

  async #openStream(
    path: string,
    method: string,
    { host, ...headers }: Readonly<Record<string, string>>,
    body: HttpRequest['body'],
  ): Promise<OpenResponse> {
    if (this.#session === undefined || this.#session.closed || this.#session.destroyed)
      this.#session = connect(this.#url, { ...this.#options.tls }).on('error', () => undefined);
    const head = { ':method': method, ':path': path, ...(host && { ':authority': host }), ...headers };
    const stream = this.#session.request(head, { endStream: body === undefined });
    if (body !== undefined) stream.end(body);
    const [received] = (await once(stream, 'response')) as [IncomingHttpHeaders];
    return { status: Number(received[':status']), headers: received, body: stream };
  }
}

/** An event that the end of the body cuts off is dropped, as in a browser. */
export async function* parseEvents(body: Readable): AsyncGenerator<ServerEvent, void> {
  let fields: Record<string, string> = {};
  for await (const line of createInterface({ input: body, crlfDelay: Infinity })) {
    const [, name, value] = /^(\w+): (.*)$/s.exec(line) ?? [];
    if (name !== undefined) fields[name] = value!;
    if (line !== '') continue;
    yield { name: fields['event'] ?? 'message', id: fields['id'], data: JSON.parse(fields['data']!) as Json };
    fields = {};
  }
}
