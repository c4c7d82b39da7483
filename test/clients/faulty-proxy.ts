// An HTTP/2 proxy with TLS on both sides that can lose messages, cut connections and refuse calls. It answers
// pings itself, as real proxies do.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import {
  connect,
  createSecureServer,
  type Http2SecureServer,
  type Http2Session,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import type { Identity } from '../integration/certificates.ts';

type Direction = 'requests' | 'responses';

export class FaultyProxy {
  /** The HTTP statuses with which the next calls are refused. */
  readonly errorStatuses: number[] = [];
  /** When the broker next answers this method, the connections are cut instead. */
  cutsAtResponse: string | undefined;
  /** The connection that next calls this method answers no call from then on, like one to a dead host. */
  hangsAtCall: string | undefined;
  /** The methods of all calls so far. */
  readonly calls: string[] = [];
  readonly #hanging = new WeakSet<Http2Session>();
  readonly #server: Http2SecureServer;
  readonly #sockets = new Set<Socket>();
  readonly #losses = new Set<Set<Direction>>();

  constructor(target: string, { certificate, key }: Identity, caFile: string) {
    this.#server = createSecureServer({ cert: readFileSync(certificate), key: readFileSync(key) });
    this.#server.on('secureConnection', (socket: Socket) => this.#sockets.add(socket));
    this.#server.on('stream', (client, headers) => {
      client.on('error', () => client.destroy());
      this.calls.push(headers[':path']!.split('/').at(-1)!);
      if (this.calls.at(-1) === this.hangsAtCall) {
        this.hangsAtCall = undefined;
        this.#hanging.add(client.session!);
      }
      if (this.#hanging.has(client.session!)) return;
      const status = this.errorStatuses.shift();
      if (status === undefined) this.#forward(client, headers, target, readFileSync(caFile));
      else client.resume().respond({ ':status': status }, { endStream: true });
    });
  }

  async listen(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `localhost:${(this.#server.address() as AddressInfo).port}`;
  }

  /** The calls that are open now lose all further messages in this direction. */
  lose(direction: Direction): void {
    for (const losses of this.#losses) losses.add(direction);
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#sockets.clear();
  }

  close(): void {
    this.cut();
    this.#server.close();
  }

  #forward(client: ServerHttp2Stream, headers: IncomingHttpHeaders, target: string, ca: Buffer): void {
    const losses = new Set<Direction>();
    const passes = (direction: Direction): boolean =>
      !losses.has(direction) && !client.closed && !client.destroyed;
    const session = connect(`https://${target}`, { ca }).on('error', (error: Error) => client.destroy(error));
    const broker = session.request(headers).on('error', (error: Error) => client.destroy(error));
    this.#losses.add(losses);
    client.on('close', () => {
      this.#losses.delete(losses);
      session.destroy();
    });
    client.on('data', (bytes) => passes('requests') && broker.writable && broker.write(bytes));
    client.on('end', () => passes('requests') && broker.end());
    broker.on('response', (response) => {
      if (headers[':path']!.endsWith(`/${this.cutsAtResponse}`)) {
        this.cutsAtResponse = undefined;
        losses.add('responses');
        this.cut();
      }
      const endStream = 'grpc-status' in response;
      if (passes('responses')) client.respond(response, { endStream, waitForTrailers: !endStream });
    });
    broker.on('data', (bytes) => passes('responses') && client.write(bytes));
    broker.on('trailers', (trailers: Record<string, string>) =>
      client.on('wantTrailers', () => client.sendTrailers(trailers)),
    );
    broker.on('end', () => passes('responses') && client.end());
  }
}
