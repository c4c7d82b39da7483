// Sends one request at a time over either version of HTTP, as it is or with damaged bytes. Connections are
// reused while they work, so that a request also meets whatever the earlier ones have left behind.

import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { request as httpRequest, type IncomingHttpHeaders } from 'node:http';
import { connect as connectHttp2, type ClientHttp2Session } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { Duplex, type Readable } from 'node:stream';
import type { Header, HttpCase } from './random-http.ts';

/** `text` is the body, or the beginning of an event stream. */
export interface Received {
  readonly status: number;
  readonly type: string | undefined;
  readonly text: string;
}

/** It is undefined if the connection or the stream has ended without a complete response. */
type Outcome = Received | undefined;

const HOST = '127.0.0.1';
const HTTP2_PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const ignore = (): void => undefined;

function piecesOf({ body, pieceBytes = [] }: HttpCase): readonly Buffer[] {
  let at = 0;
  return [...pieceBytes, body.length]
    .map((bytes) => body.subarray(at, (at += bytes)))
    .filter(({ length }) => length > 0);
}

export function http1Bytes(request: HttpCase): Buffer {
  const { method, target, headers, body, pieceBytes } = request;
  const framing: Header = pieceBytes
    ? ['transfer-encoding', 'chunked']
    : ['content-length', `${body.length}`];
  const lines = [['host', HOST], framing, ...headers].map(([name, value]) => `${name}: ${value}\r\n`);
  const chunks = piecesOf(request).map(
    (piece) => `${piece.length.toString(16)}\r\n${piece.toString('latin1')}\r\n`,
  );
  const rest = pieceBytes ? `${chunks.join('')}0\r\n\r\n` : body.toString('latin1');
  return Buffer.from(`${method} ${target} HTTP/1.1\r\n${lines.join('')}\r\n${rest}`, 'latin1');
}

function frame(type: number, flags: number, streamId: number, payload: Buffer): Buffer {
  const head = Buffer.from([0, 0, 0, type, flags, 0, 0, 0, streamId]);
  head.writeUIntBE(payload.length, 0, 3);
  return Buffer.concat([head, payload]);
}

/** Returns the frames SETTINGS, HEADERS and DATA. Texts are cut, so that one byte holds each length. */
export function http2Frames({ method, target, headers, body }: HttpCase): Buffer {
  const literal = (text: string): string =>
    String.fromCharCode(Math.min(126, text.length)) + text.slice(0, 126);
  const all: readonly Header[] = [
    [':method', method],
    [':scheme', 'http'],
    [':authority', HOST],
    [':path', target],
    ...headers,
  ];
  const block = Buffer.from(
    all.map(([name, value]) => `\0${literal(name)}${literal(value)}`).join(''),
    'latin1',
  );
  return Buffer.concat([
    frame(4, 0, 0, Buffer.alloc(0)),
    frame(1, 4, 1, block),
    frame(0, 1, 1, body.subarray(0, 16_384)),
  ]);
}

/** An event stream may never end, so it is read only up to its first event. */
function receive(
  status: number,
  headers: IncomingHttpHeaders,
  body: Readable,
  resolve: (received: Received) => void,
): void {
  const type = headers['content-type'];
  let text = '';
  body
    .setEncoding('utf8')
    .on('error', ignore)
    .on('end', () => resolve({ status, type, text }));
  body.on('data', (piece: string) => {
    text += piece;
    if (type?.startsWith('text/event-stream') === true && text.includes('\n\n'))
      resolve({ status, type, text });
  });
}

export class CaseSender {
  readonly #port: number;
  /** The broker's ends of all connections, by the port of the client. */
  readonly #accepted = new Map<number | undefined, Socket>();
  readonly #rawHttp2Ports = new Set<number | undefined>();
  readonly #onAccepted = (message: unknown): void => {
    const { socket } = message as { readonly socket: Socket };
    this.#accepted.set(socket.remotePort, socket);
  };
  #socket: Socket | undefined;
  #session: ClientHttp2Session | undefined;

  constructor(port: number) {
    this.#port = port;
    subscribe('net.server.socket', this.#onAccepted);
  }

  /** Gives up after `patienceMs`. A connection on which `isLast` bytes were sent is not used again. */
  async http1(bytes: Buffer, method: string, patienceMs: number, isLast = false): Promise<Outcome> {
    const socket = this.#socket?.writable === true ? this.#socket : this.#connect();
    // Node's client parses the response. What it would send is discarded.
    const tap = new Duplex({ read: ignore, write: (_, __, done) => done() });
    const [onData, onClose] = [(piece: Buffer) => tap.push(piece), () => tap.push(null)];
    socket.on('data', onData).on('close', onClose).write(bytes);
    let isReusable = false as boolean;
    const outcome = await within(patienceMs, (resolve) => {
      const options = { method, createConnection: () => tap };
      const parser = httpRequest(options, (response) => {
        receive(response.statusCode!, response.headers, response, (received) => {
          isReusable = !isLast && response.complete && response.headers.connection !== 'close';
          resolve(received);
        });
      });
      parser
        .on('error', () => resolve(undefined))
        .on('close', () => setImmediate(resolve, undefined))
        .end();
    });
    socket.off('data', onData).off('close', onClose);
    tap.destroy();
    if (!isReusable) socket.destroy();
    this.#socket = socket;
    return outcome;
  }

  async http2(request: HttpCase, patienceMs: number): Promise<Outcome> {
    const { method, target, headers, body, pieceBytes } = request;
    if (this.#session === undefined || this.#session.closed || this.#session.destroyed)
      this.#session = connectHttp2(`http://${HOST}:${this.#port}`).on('error', ignore);
    const length = pieceBytes ? {} : { 'content-length': body.length };
    const head = { ':method': method, ':path': target, ...length, ...Object.fromEntries(headers) };
    const stream = this.#session.request(head, { endStream: false }).on('error', ignore);
    for (const piece of piecesOf(request)) stream.write(piece);
    stream.end();
    const outcome = await within(patienceMs, (resolve) => {
      stream.on('response', (received) => receive(received[':status']!, received, stream, resolve));
      stream.on('close', () => resolve(undefined));
    });
    stream.destroy();
    return outcome;
  }

  /** Sends the frames on a new connection, and closes that without reading a response. */
  async rawHttp2(frames: Buffer, patienceMs: number): Promise<undefined> {
    const socket = this.#connect().resume();
    await once(socket, 'connect');
    this.#rawHttp2Ports.add(socket.localPort);
    socket.write(Buffer.concat([HTTP2_PREFACE, frames]));
    await within(patienceMs, (resolve) => socket.on('close', () => resolve(undefined)));
    socket.destroy();
  }

  /**
   * Node stops reading after an error in the frames of a connection, and does not notice that its client has
   * gone. This closes the broker's end of such connections, which its keepalive would do after about 40 s.
   */
  closeBrokenHttp2(): void {
    for (const port of this.#rawHttp2Ports) this.#accepted.get(port)?.destroy();
  }

  close(): void {
    unsubscribe('net.server.socket', this.#onAccepted);
    this.#socket?.destroy();
    this.#session?.destroy();
  }

  #connect(): Socket {
    return connect(this.#port, HOST).setNoDelay().on('error', ignore);
  }
}

function within(
  patienceMs: number,
  start: (resolve: (outcome: Outcome) => void) => unknown,
): Promise<Outcome> {
  let timer: NodeJS.Timeout;
  return new Promise<Outcome>((resolve) => {
    timer = setTimeout(resolve, patienceMs, undefined);
    start(resolve);
  }).finally(() => clearTimeout(timer));
}
