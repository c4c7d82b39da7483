// Sends posts to one URL, over connections that it keeps alive. A post never rejects for a fault of the
// network or the receiver, takes bounded time and memory, and follows no redirect.
import http, { type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import https from 'node:https';
import { JOB_LIMITS } from '@tidemark/record';
import type { WebhookRequest } from './webhook-request.ts';

export interface ReceiverResponse {
  readonly type: 'response';
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  /** Why `body` is only a beginning, as a phrase such as "was cut off". */
  readonly bodyProblem: string | undefined;
}

export type PostOutcome =
  | ReceiverResponse
  /** No byte of the request has left this process. */
  | { readonly type: 'unreachable'; readonly cause: string }
  /** The receiver may have acted on the request. */
  | { readonly type: 'no-response'; readonly cause: string; readonly mayBeStale: boolean };

/** Below the 5 s after which Node, Apache and Uvicorn close an idle connection. */
const IDLE_CONNECTION_MS = 4_000;
/** Only the beginning of an error page is shown. */
const MAX_ERROR_BODY_BYTES = 16 * 1024;
/** With Node's default of 16 KiB, large cookies in a 2xx response would make a finished job run again. */
const MAX_HEADER_BYTES = 256 * 1024;

export const isSuccess = (status: number): boolean => status >= 200 && status < 300;

export class Receiver {
  readonly #url: URL;
  readonly #protocol: typeof http | typeof https;
  readonly #pool: http.Agent;
  /** Opens a new connection for each request. */
  readonly #unpooled: http.Agent;

  /** `ca` is PEM text that replaces Node's certificate authorities. */
  constructor(url: URL, ca: string | undefined) {
    this.#url = url;
    this.#protocol = url.protocol === 'https:' ? https : http;
    this.#pool = new this.#protocol.Agent({ ca, keepAlive: true, timeout: IDLE_CONNECTION_MS });
    this.#unpooled = new this.#protocol.Agent({ ca });
  }

  /** `timeoutMs` covers everything from the DNS lookup to the end of the response. */
  async post(request: WebhookRequest, timeoutMs: number, signal: AbortSignal): Promise<PostOutcome> {
    const end = new AbortController();
    const timer = setTimeout(() => end.abort(`the time limit of ${timeoutMs} ms has passed`), timeoutMs);
    const abort = (): void => end.abort('the attempt was aborted');
    signal.addEventListener('abort', abort);
    if (signal.aborted) abort();
    try {
      const first = await this.#send(request, this.#pool, end.signal);
      if (first.type !== 'no-response' || !first.mayBeStale) return first;
      // The receiver may have closed the idle connection just as it was reused, which is no fault of the job.
      const second = await this.#send(request, this.#unpooled, end.signal);
      // A job that has crashed the receiver must use an attempt, or it could do so for ever.
      return second.type === 'unreachable' ? first : second;
    } finally {
      clearTimeout(timer);
      signal.removeEventListener('abort', abort);
    }
  }

  close(): void {
    this.#pool.destroy();
    this.#unpooled.destroy();
  }

  #send({ headers, body }: WebhookRequest, agent: http.Agent, signal: AbortSignal): Promise<PostOutcome> {
    return new Promise((resolve) => {
      const request = this.#protocol.request(this.#url, {
        method: 'POST',
        headers,
        agent,
        signal,
        maxHeaderSize: MAX_HEADER_BYTES,
      });
      let isConnected = false;
      let hasResponse = false;
      const fail = (error?: NodeJS.ErrnoException): void => {
        // After the status has arrived, it decides the outcome.
        if (hasResponse) return;
        const cause = signal.aborted ? String(signal.reason) : describeError(error);
        const mayBeStale = request.reusedSocket && (error?.code === 'ECONNRESET' || error?.code === 'EPIPE');
        resolve(isConnected ? { type: 'no-response', cause, mayBeStale } : { type: 'unreachable', cause });
      };
      request.on('socket', (socket) => {
        isConnected = request.reusedSocket;
        const ready = this.#protocol === https ? 'secureConnect' : 'connect';
        if (!isConnected) socket.once(ready, () => (isConnected = true));
      });
      request.on('response', (response) => {
        hasResponse = true;
        void readResponse(response, signal).then((outcome) => {
          // A receiver can respond without reading the request, which would then keep its connection.
          if (!request.writableFinished) request.destroy();
          resolve(outcome);
        });
      });
      request.on('error', fail).on('close', fail).end(body);
    });
  }
}

async function readResponse(response: IncomingMessage, signal: AbortSignal): Promise<ReceiverResponse> {
  const status = response.statusCode!;
  const maxBytes = isSuccess(status) ? JOB_LIMITS.resultBytes : MAX_ERROR_BODY_BYTES;
  // One buffer grows by doubling, because a list of tiny chunks would take many times their size.
  let body = Buffer.alloc(0);
  let sizeBytes = 0;
  let bodyProblem: string | undefined;
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) {
      const needed = Math.min(sizeBytes + chunk.length, maxBytes);
      if (needed > body.length) body = Buffer.concat([body], Math.max(needed, 2 * body.length));
      const copied = chunk.copy(body, sizeBytes, 0, needed - sizeBytes);
      sizeBytes = needed;
      if (copied === chunk.length) continue;
      bodyProblem = `is above the limit of ${maxBytes} bytes`;
      // Leaving the loop closes the connection.
      break;
    }
  } catch (error) {
    bodyProblem = `was cut off (${signal.aborted ? String(signal.reason) : describeError(error as Error)})`;
  }
  const { headers } = response;
  return { type: 'response', status, headers, body: body.subarray(0, sizeBytes), bodyProblem };
}

function describeError(error: NodeJS.ErrnoException | undefined): string {
  if (error === undefined) return 'the connection was closed';
  // A host with several addresses has an error for each of them, and no message of its own.
  if (error instanceof AggregateError) return (error.errors as Error[]).map(describeError).join('; ');
  const { code = '', message } = error;
  if (message.includes('wrong version number')) return 'the receiver does not use TLS on this port';
  const text = message.includes(code) ? message.trim() : `${message.trim()} (${code})`;
  return /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY)/.test(code)
    ? `${text}; name the receiver's certificate authority with --receiver-ca`
    : text;
}
