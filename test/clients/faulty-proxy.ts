// An HTTP/2 proxy with TLS on both sides that can lose messages, cut connections and refuse calls. It answers
// pings itself, as real proxies do.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import {
  connect,
  createSecureServer,
  type ClientHttp2Session,
  type Http2SecureServer,
  type Http2Session,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import type { Identity } from '../integration/certificates.ts';

type Direction = 'requests' | 'responses';

const methodOf = (headers: IncomingHttpHeaders): string => headers[':path']!.split('/').at(-1)!;

export class FaultyProxy {
  /** The HTTP statuses with which the next calls are refused. */
  readonly errorStatuses: number[] = [];
  /** `down` refuses new calls with the status 503, and `dead` never answers them. */
  state: 'up' | 'down' | 'dead' = 'up';
  /** The connection that next calls such a method answers no call from then on, like one to a dead host. */
  hangsAtCall: RegExp | undefined;
  /** The methods of all calls so far. */
  readonly calls: string[] = [];
  readonly #hanging = new WeakSet<Http2Session>();
  readonly #server: Http2SecureServer;
  readonly #sockets = new Set<Socket>();
  readonly #losses = new Set<Set<Direction>>();
  #trap: { readonly methods: RegExp; readonly onCut: () => void } | undefined;

  constructor(target: string, { certificate, key }: Identity, caFile: string) {
    this.#server = createSecureServer({ cert: readFileSync(certificate), key: readFileSync(key) });
    this.#server.on('secureConnection', (socket: Socket) => {
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
    });
    // Each connection has its own one to the broker, because a login can belong to a connection.
    this.#server.on('session', (session) => {
      const broker = connect(`https://${target}`, { ca: readFileSync(caFile) });
      broker.on('error', () => session.destroy()).on('close', () => session.destroy());
      session.on('close', () => broker.destroy());
      session.on('stream', (client, headers) => this.#accept(client, headers, broker));
    });
  }

  /** The number of open connections from clients. */
  get connections(): number {
    return this.#sockets.size;
  }

  async listen(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `localhost:${(this.#server.address() as AddressInfo).port}`;
  }

  /** The calls that are open now lose all further messages in this direction. */
  lose(direction: Direction): void {
    for (const losses of this.#losses) losses.add(direction);
  }

  /** Cuts all connections in place of the next response to such a method, and then calls `onCut`. */
  cutAtResponse(methods: RegExp, onCut: () => void): void {
    this.#trap = { methods, onCut };
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#sockets.clear();
  }

  close(): void {
    this.cut();
    this.#server.close();
  }

  #accept(client: ServerHttp2Stream, headers: IncomingHttpHeaders, session: ClientHttp2Session): void {
    client.on('error', () => client.destroy());
    this.calls.push(methodOf(headers));
    if (this.hangsAtCall?.test(methodOf(headers))) {
      this.hangsAtCall = undefined;
      this.#hanging.add(client.session!);
    }
    if (this.state === 'dead' || this.#hanging.has(client.session!)) return;
    const isDown = this.state === 'down' || session.closed || session.destroyed;
    const status = isDown ? 503 : this.errorStatuses.shift();
    if (status === undefined) this.#forward(client, headers, session);
    else client.resume().respond({ ':status': status }, { endStream: true });
  }

  #forward(client: ServerHttp2Stream, headers: IncomingHttpHeaders, session: ClientHttp2Session): void {
    const losses = new Set<Direction>();
    const passes = (direction: Direction): boolean =>
      !losses.has(direction) && !client.closed && !client.destroyed;
    const cancellation = new AbortController();
    const broker = session
      .request(headers, { signal: cancellation.signal })
      .on('error', (error: Error) => client.destroy(error));
    this.#losses.add(losses);
    client.on('close', () => {
      this.#losses.delete(losses);
      // `broker.close` would first end the request, which a broker takes for a clean stop.
      cancellation.abort();
    });
    client.on('data', (bytes) => passes('requests') && broker.writable && broker.write(bytes));
    client.on('end', () => passes('requests') && broker.end());
    broker.on('trailers', (trailers: Record<string, string>) =>
      client.on('wantTrailers', () => client.sendTrailers(trailers)),
    );
    // Node can emit data before `response`, unless the stream is read only from then on.
    broker.on('response', (response) => {
      const endStream = 'grpc-status' in response;
      if (passes('responses')) client.respond(response, { endStream, waitForTrailers: !endStream });
      broker.on('data', (bytes) => {
        const trap = this.#trap;
        if (trap?.methods.test(methodOf(headers))) {
          this.#trap = undefined;
          losses.add('responses');
          this.cut();
          trap.onCut();
        }
        if (passes('responses')) client.write(bytes);
      });
      broker.on('end', () => passes('responses') && client.end());
    });
  }
}
