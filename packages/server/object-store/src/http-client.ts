// HTTP requests on kept-alive connections, with bounded responses. Request bodies are not copied, and
// response bodies once. Redirects are not followed. All requests must be idempotent.

import http, {
  type ClientRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type OutgoingHttpHeaders,
} from 'node:http';
import https from 'node:https';
import { createSecureContext, rootCertificates } from 'node:tls';
import { totalByteLength } from '@tidemark/core';
import { ChunkDisposer } from './chunk-disposer.ts';
import { PROGRESS_BYTES, type Call } from './deadlines.ts';
import { DownloadTurns } from './download-turns.ts';
import { slicesOf } from './slices.ts';
import { StoreFailure } from './store-failure.ts';

export interface HttpRequest {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  readonly url: URL;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: readonly Uint8Array[];
  /**
   * Maximum body size of a successful response. Default: 64 KiB, which is also the fixed limit for error
   * responses.
   */
  readonly maxResponseBytes?: number;
  /** Buffer that receives the body of a successful response. It must be `maxResponseBytes` long. */
  readonly into?: Uint8Array | undefined;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** Shares its memory with no other buffer except `into`. */
  readonly body: Buffer;
}

const SMALL_RESPONSE_BYTES = 64 * 1024;
/**
 * Idle connections are closed after this time, because firewalls and load balancers drop them without notice.
 */
const IDLE_MS = 15_000;
/**
 * How long to wait for `100 Continue` before sending the body anyway. Some proxies never send that response.
 */
const CONTINUE_WAIT_MS = 1_000;

export const isSuccess = (status: number): boolean => status >= 200 && status < 300;

export class HttpClient {
  readonly #plain: http.Agent;
  readonly #secure: https.Agent;
  readonly #turns = new DownloadTurns();
  readonly #chunks = new ChunkDisposer();

  /** `authorities` are PEM certificates to trust in addition to the public ones. */
  constructor(authorities?: string) {
    const options = { keepAlive: true, timeout: IDLE_MS, maxFreeSockets: 16 };
    this.#plain = new http.Agent(options);
    this.#secure = new https.Agent({
      ...options,
      // All connections share one secure context. With the `ca` option, each connection would parse all
      // certificates again.
      ...(authorities !== undefined && {
        secureContext: createSecureContext({ ca: [...rootCertificates, authorities] }),
      }),
    });
  }

  async send(request: HttpRequest, call: Call): Promise<HttpResponse> {
    const { url, method, body = [], maxResponseBytes = SMALL_RESPONSE_BYTES } = request;
    const [protocol, agent] = url.protocol === 'https:' ? [https, this.#secure] : [http, this.#plain];
    const sizeBytes = totalByteLength(body);
    // Large uploads wait for `100 Continue`. A server that rejects a request in the middle of the upload
    // resets the connection, and its error response would be lost.
    const expectsContinue = sizeBytes > PROGRESS_BYTES;
    const headers = {
      ...request.headers,
      ...(request.body !== undefined && { 'content-length': sizeBytes }),
      ...(expectsContinue && { expect: '100-continue' }),
    };
    for (;;) {
      call.signal.throwIfAborted();
      const outgoing = protocol.request(url, { method, headers, agent, signal: call.signal });
      let incoming: IncomingMessage | undefined;
      try {
        incoming = await new Promise<IncomingMessage>((resolve, reject) => {
          outgoing.on('response', resolve).on('error', reject);
          if (expectsContinue) onContinue(outgoing, () => writeBody(outgoing, body, call));
          else writeBody(outgoing, body, call);
        });
        const status = incoming.statusCode!;
        if (isSuccess(status) && !outgoing.writableEnded)
          throw new Error('the server reported success before it had the request');
        const reading = isSuccess(status)
          ? readBody(incoming, maxResponseBytes, call, request.into)
          : readBody(incoming, SMALL_RESPONSE_BYTES, call);
        this.#turns.follow(incoming);
        this.#chunks.follow(incoming);
        const received = await reading;
        if (!outgoing.writableEnded) outgoing.destroy();
        return { status, headers: incoming.headers, body: received };
      } catch (error) {
        outgoing.destroy();
        const { code = '', message } = error as NodeJS.ErrnoException;
        // Retry if the request was sent on a kept-alive connection that the server had already closed. Each
        // attempt discards one such connection, so the loop ends.
        const isStale =
          incoming === undefined && outgoing.reusedSocket && ['ECONNRESET', 'EPIPE'].includes(code);
        if (!isStale) throw transportFailure(url, code, message);
      }
    }
  }

  close(): void {
    this.#plain.destroy();
    this.#secure.destroy();
  }
}

function onContinue(outgoing: ClientRequest, action: () => void): void {
  const cancel = (): void => {
    clearTimeout(timer);
    outgoing.off('continue', proceed);
  };
  const proceed = (): void => {
    cancel();
    action();
  };
  const timer = setTimeout(proceed, CONTINUE_WAIT_MS);
  outgoing.on('continue', proceed).on('response', cancel).on('close', cancel);
}

/** Writes one slice per turn of the event loop, because TLS encrypts all that it is given at once. */
function writeBody(outgoing: ClientRequest, parts: readonly Uint8Array[], call: Call): void {
  const slices = [...slicesOf(parts, PROGRESS_BYTES)];
  const writeNext = (): void => {
    if (outgoing.destroyed) return;
    const slice = slices.shift() ?? [];
    const onWritten = (): void => {
      call.onTransferred(totalByteLength(slice));
      if (slices.length > 0) setImmediate(writeNext);
    };
    for (const view of slice) outgoing.write(view, view === slice.at(-1) ? onWritten : undefined);
    if (slices.length === 0) outgoing.end();
  };
  writeNext();
}

function readBody(
  incoming: IncomingMessage,
  maxBytes: number,
  call: Call,
  into?: Uint8Array,
): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const expectedBytes = Math.min(maxBytes, Number(incoming.headers['content-length'] ?? maxBytes));
    const body =
      into === undefined
        ? Buffer.allocUnsafeSlow(expectedBytes)
        : Buffer.from(into.buffer, into.byteOffset, expectedBytes);
    let length = 0;
    incoming.on('error', reject).on('end', () => resolve(body.subarray(0, length)));
    incoming.on('data', (chunk: Buffer) => {
      if (length + chunk.length > body.length) {
        reject(new Error(`the response with status ${incoming.statusCode} exceeds ${maxBytes} bytes`));
        return;
      }
      length += chunk.copy(body, length);
      call.onTransferred(chunk.length);
    });
  });
}

function transportFailure({ origin }: URL, code: string, message: string): StoreFailure {
  const rejected = (detail: string): StoreFailure => new StoreFailure('rejected', `${origin}: ${detail}`);
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return rejected(`${message}; use a name of the certificate in remote.log.storage.s3.endpoint`);
  if (code === 'CERT_HAS_EXPIRED' || code === 'CERT_NOT_YET_VALID')
    return rejected(`${message}; renew it, or correct the clock of this broker`);
  if (/SELF_SIGNED|^UNABLE_TO_|^CERT_/.test(code))
    return rejected(
      `the certificate is not trusted (${message}); add its CA to remote.log.storage.s3.ssl.truststore.location`,
    );
  if (/wrong version number|packet length too long/.test(message))
    return rejected(
      'the server does not use TLS; check the scheme and port of remote.log.storage.s3.endpoint',
    );
  // The error for a host with several addresses has no message.
  return new StoreFailure(
    'unavailable',
    `${origin}: ${message === '' ? code : message}; check the address and the server`,
  );
}
