// GET requests whose body is read from the socket straight into the caller's buffer. node:http allocates two buffers for each 64 KiB and
// copies it twice, which takes most of the time of a download and causes full garbage collections.
// Contract: only a successful response of exactly the expected length is read here. The caller sends the request again for any other one.

import { validateHeaderValue, type IncomingHttpHeaders, type OutgoingHttpHeaders } from 'node:http';
import net, { type OnReadOpts, type Socket } from 'node:net';
import tls, { type SecureContext } from 'node:tls';
import { urlToHttpOptions } from 'node:url';
import type { Call } from './deadlines.ts';
import { DownloadTurns, TURN_BYTES } from './download-turns.ts';

export interface ResponseHead {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
}

export interface DirectDownloadOptions {
  readonly idleMs: number;
  readonly maxIdleConnections: number;
  readonly secureContext: SecureContext | undefined;
}

/** The socket events of one request. */
interface Exchange {
  /** Where the next bytes go. Undefined outside of the body. */
  readonly target: () => Uint8Array | undefined;
  /** `chunk` is valid only during the call. */
  readonly receive: (chunk: Uint8Array) => void;
  readonly fail: (error: Error) => void;
}

interface Connection {
  readonly origin: string;
  readonly socket: Socket;
  exchange: Exchange | undefined;
}

/** The server has closed a reused connection without a response. */
const STALE = Symbol('stale');
const MAX_HEAD_BYTES = 16 * 1024;
const END_OF_HEAD = '\r\n\r\n';

export class DirectDownloads {
  readonly #options: DirectDownloadOptions;
  readonly #turns = new DownloadTurns();
  /** Shared by all sockets, because a read and its callback are never interrupted by another read. */
  readonly #scratch = new Uint8Array(MAX_HEAD_BYTES);
  readonly #idle = new Set<Connection>();

  constructor(options: DirectDownloadOptions) {
    this.#options = options;
  }

  /** Resolves when `into` is filled, or with undefined for any other response. Rejects with the error of the connection. */
  async get(
    url: URL,
    headers: OutgoingHttpHeaders,
    into: Uint8Array,
    call: Call,
  ): Promise<ResponseHead | undefined> {
    const request = encodeRequest(url, headers);
    // Each attempt uses up an idle connection, so the loop ends.
    for (;;) {
      call.signal.throwIfAborted();
      const idle = [...this.#idle].findLast(({ origin }) => origin === url.origin);
      const result = await this.#exchange(idle ?? this.#connect(url), request, into, call);
      if (result !== STALE) return result;
    }
  }

  /** Running requests end with their calls. */
  close(): void {
    for (const { socket } of this.#idle) socket.destroy();
  }

  #connect(url: URL): Connection {
    const onread: OnReadOpts = {
      buffer: () => connection?.exchange?.target() ?? this.#scratch,
      callback: (length, buffer) => {
        if (connection!.exchange === undefined) socket.destroy();
        else connection!.exchange.receive(buffer.subarray(0, length));
        return connection!.exchange === undefined || this.#turns.received(socket, length);
      },
    };
    // The socket asks for its first buffer while it is created.
    let connection: Connection | undefined = undefined;
    const socket = openSocket(url, onread, this.#options.secureContext);
    const opened: Connection = (connection = { origin: url.origin, socket, exchange: undefined });
    socket.on('timeout', () => socket.destroy());
    socket.on('error', (error) => opened.exchange?.fail(error));
    socket.on('close', () => {
      this.#idle.delete(opened);
      opened.exchange?.fail(new Error('the server has closed the connection'));
    });
    return opened;
  }

  #exchange(
    connection: Connection,
    request: string,
    into: Uint8Array,
    { signal, onTransferred }: Call,
  ): Promise<ResponseHead | undefined | typeof STALE> {
    const { socket } = connection;
    const isReused = this.#idle.delete(connection);
    return new Promise((resolve, reject) => {
      let [text, filled] = ['', 0];
      let head: ResponseHead | undefined;
      const end = (isReusable: boolean): void => {
        connection.exchange = undefined;
        signal.removeEventListener('abort', abort);
        if (!isReusable || this.#idle.size >= this.#options.maxIdleConnections) socket.destroy();
        else this.#idle.add(connection);
        socket.setTimeout(this.#options.idleMs).unref();
      };
      const fail = (error: Error): void => {
        end(false);
        if (isReused && text === '') resolve(STALE);
        else reject(error);
      };
      const abort = (): void => fail(signal.reason as Error);
      const receiveBody = (chunk: Uint8Array): void => {
        if (filled + chunk.length > into.length) {
          fail(new Error('the response exceeds its length'));
          return;
        }
        if (chunk.buffer !== into.buffer) into.set(chunk, filled);
        filled += chunk.length;
        onTransferred(chunk.length);
        if (filled < into.length) return;
        end(!/close/i.test(head!.headers.connection ?? ''));
        resolve(head);
      };
      const receiveHead = (chunk: Uint8Array): void => {
        const earlierLength = text.length;
        text += Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length).toString('latin1');
        const length = text.indexOf(END_OF_HEAD);
        if (length < 0 && text.length < MAX_HEAD_BYTES) return;
        head = length < 0 ? undefined : parseHead(text.slice(0, length), into.length);
        if (head === undefined) {
          end(false);
          resolve(undefined);
        } else receiveBody(chunk.subarray(length + END_OF_HEAD.length - earlierLength));
      };
      connection.exchange = {
        target: () => head && into.subarray(filled, filled + TURN_BYTES),
        receive: (chunk) => (head === undefined ? receiveHead(chunk) : receiveBody(chunk)),
        fail,
      };
      signal.addEventListener('abort', abort);
      socket.setTimeout(0).ref().write(request, 'latin1');
    });
  }
}

function openSocket(url: URL, onread: OnReadOpts, secureContext: SecureContext | undefined): Socket {
  const host = urlToHttpOptions(url).hostname!;
  const isSecure = url.protocol === 'https:';
  const options = { host, port: url.port === '' ? (isSecure ? 443 : 80) : Number(url.port), onread };
  const servername = net.isIP(host) === 0 ? host : undefined;
  return (
    isSecure ? tls.connect({ ...options, servername, secureContext }) : net.connect(options)
  ).setNoDelay();
}

/** `headers` include the host. */
function encodeRequest({ pathname, search }: URL, headers: OutgoingHttpHeaders): string {
  const lines = Object.entries(headers).map(([name, value]) => {
    validateHeaderValue(name, String(value));
    return `${name}: ${String(value)}`;
  });
  return [`GET ${pathname}${search} HTTP/1.1`, ...lines].join('\r\n') + END_OF_HEAD;
}

/** Undefined unless the response is successful, and a plain body of `bodyBytes` follows. */
function parseHead(text: string, bodyBytes: number): ResponseHead | undefined {
  const [statusLine = '', ...lines] = text.split('\r\n');
  const status = /^HTTP\/1\.1 (200|206)\b/.exec(statusLine)?.[1];
  const headers = Object.fromEntries(
    lines.map((line) => {
      const colon = line.indexOf(':');
      return [line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim()];
    }),
  );
  const isPlain = headers['content-length'] === String(bodyBytes) && !('transfer-encoding' in headers);
  return status !== undefined && isPlain ? { status: Number(status), headers } : undefined;
}
