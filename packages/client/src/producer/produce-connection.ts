// A produce stream to one broker, with a limited number of requests in flight. Responses are matched by
// correlation id. If the stream breaks or a response times out, the stream is closed and all in-flight
// requests fail, oldest first, with an unknown outcome. A closed stream sends nothing more.
import { TidemarkError, type BufferPool, type Clock, type Timer } from '@tidemark/core';
import {
  errorFromStatus,
  logService,
  type CallDefinition,
  type ProduceStreamMessage,
  type ResponseOf,
} from '@tidemark/grpc';
import { THROTTLE_CORRELATION_ID } from '@tidemark/messages';
import { SLOW_RESPONSE_MS } from '../connection/connections.ts';
import type { CallStream, Connection } from '../connection/transport.ts';
import { SendWindow } from './send-window.ts';

type StreamResponse = ResponseOf<typeof logService.ProduceStream>;
export type ProduceResponse = NonNullable<StreamResponse['response']>;
type Stream = CallStream<ProduceStreamMessage, StreamResponse>;

export interface ProduceConnectionOptions<Request> {
  readonly channel: Connection;
  readonly clock: Clock;
  /**
   * Pool of buffers for encoded requests. It is used only for requests that get a response, so not with
   * acks=0.
   */
  readonly frames: BufferPool;
  readonly requestTimeoutMs: number;
  /** Maximum number of requests in flight. */
  readonly window: number;
  /** `response` is undefined with acks=0; the request has been written. */
  readonly onResponse: (request: Request, response: ProduceResponse | undefined) => void;
  /** The stream has failed. The outcome of these requests is unknown. */
  readonly onBroken: (requests: readonly Request[], error: TidemarkError) => void;
  /**
   * The oldest request has waited so long that the broker may be down. Called repeatedly while this lasts.
   */
  readonly onSlow: () => void;
  /** The broker has sent a throttle time without a response. It replaces the last one, in ms from now. */
  readonly onThrottle: (throttleMs: number) => void;
}

interface Pending<Request> {
  readonly request: Request;
  readonly message: ProduceStreamMessage;
  readonly sentMs: number;
  /** The bytes in flight when this request was sent, including the request itself. */
  readonly flightBytes: number;
  /** When the request next counts as slow. */
  slowMs: number;
  readonly deadlineMs: number;
}

const method: CallDefinition<ProduceStreamMessage, StreamResponse> = {
  path: logService.ProduceStream.path,
  requestSerialize: (message) => message.asBuffer(),
  responseDeserialize: logService.ProduceStream.responseDeserialize,
};

export class ProduceConnection<Request> {
  readonly #options: ProduceConnectionOptions<Request>;
  readonly #pending = new Map<number, Pending<Request>>();
  readonly #window: SendWindow;
  #flightBytes = 0;
  #stream: Stream | undefined;
  #timer: Timer | undefined;

  constructor(options: ProduceConnectionOptions<Request>) {
    this.#options = options;
    this.#window = new SendWindow(options.requestTimeoutMs);
  }

  get inFlight(): number {
    return this.#pending.size;
  }

  /** Requests in flight, oldest first. */
  get requests(): Iterable<Request> {
    return [...this.#pending.values()].map(({ request }) => request);
  }

  /** When the oldest request in flight was sent, in monotonic time. Infinity if there is none. */
  get oldestSentMs(): number {
    const [oldest] = this.#pending.values();
    return oldest?.sentMs ?? Infinity;
  }

  /** The oldest request has waited so long that the broker may be down. */
  get isSlow(): boolean {
    return this.#options.clock.monotonicMs() - this.oldestSentMs >= SLOW_RESPONSE_MS;
  }

  get hasSpace(): boolean {
    return this.#pending.size < this.#options.window;
  }

  /** The limit for the bytes in flight. A single batch may exceed it. */
  get windowBytes(): number {
    return this.#window.bytes;
  }

  get freeBytes(): number {
    return this.#window.bytes - this.#flightBytes;
  }

  /** Sends a request. `message` contains `correlationId`. Requires `hasSpace`. */
  send(
    correlationId: number,
    message: ProduceStreamMessage,
    request: Request,
    expectResponse: boolean,
  ): void {
    const { clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const deadlineMs = nowMs + this.#window.timeoutMs(message.length);
    this.#flightBytes += message.length;
    this.#pending.set(correlationId, {
      request,
      message,
      sentMs: nowMs,
      flightBytes: this.#flightBytes,
      deadlineMs,
      slowMs: nowMs + SLOW_RESPONSE_MS,
    });
    this.#watch();
    const stream = (this.#stream ??= this.#open());
    if (expectResponse) message.useFrames(this.#options.frames);
    stream.write(message, () => {
      if (!expectResponse && stream === this.#stream) this.#onResponse(correlationId, undefined);
    });
  }

  /**
   * Waits until the broker has received all messages. With acks=0, the end of the stream is the only
   * confirmation.
   */
  finish(): Promise<void> {
    const stream = this.#stream;
    if (stream === undefined) return Promise.resolve();
    this.#stream = undefined;
    return new Promise((resolve) => {
      stream.on('end', resolve);
      stream.on('error', () => resolve());
      stream.end();
    });
  }

  /** Closes the stream as if it had failed. The outcome of in-flight requests is unknown. */
  abandon(error: TidemarkError): void {
    this.#break(error);
  }

  /** Closes the stream without reporting in-flight requests. */
  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#pending.clear();
    this.#flightBytes = 0;
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.cancel();
  }

  #open(): Stream {
    const stream: Stream = this.#options.channel.stream(method);
    // Ignore events of a stream that was already replaced.
    const broken = (error: unknown): void => {
      if (stream === this.#stream) this.#break(errorFromStatus(error, this.#options.channel.address));
    };
    stream.on('data', (result: StreamResponse) => {
      if (stream !== this.#stream || result.response === null) return;
      const { correlationId, response } = result;
      if (correlationId === THROTTLE_CORRELATION_ID) this.#options.onThrottle(response.throttleMs);
      else this.#onResponse(correlationId, response);
    });
    stream.on('error', broken);
    stream.on('end', () => {
      broken(
        new TidemarkError('NETWORK_EXCEPTION', `${this.#options.channel.address} closed the produce stream`),
      );
    });
    return stream;
  }

  #onResponse(correlationId: number, response: ProduceResponse | undefined): void {
    const pending = this.#pending.get(correlationId);
    if (pending === undefined) return;
    this.#pending.delete(correlationId);
    this.#flightBytes -= pending.message.length;
    this.#window.onResponse(pending.flightBytes, this.#options.clock.monotonicMs() - pending.sentMs);
    pending.message.releaseFrame();
    this.#options.onResponse(pending.request, response);
  }

  #break(error: TidemarkError): void {
    const requests = [...this.#pending.values()].map(({ request }) => request);
    this.close();
    this.#options.onBroken(requests, error);
  }

  /**
   * Uses a single timer for the oldest request. It checks again when it fires, since responses may arrive out
   * of order.
   */
  #watch(): void {
    if (this.#timer !== undefined) return;
    const [oldest] = this.#pending.values();
    if (oldest === undefined) return;
    const { clock, channel, onSlow } = this.#options;
    const dueMs = Math.min(oldest.slowMs, oldest.deadlineMs);
    const delayMs = Math.max(0, Math.ceil(dueMs - clock.monotonicMs()));
    this.#timer = clock.setTimer(delayMs, () => {
      this.#timer = undefined;
      const [first] = this.#pending.values();
      if (first === undefined) return;
      const nowMs = clock.monotonicMs();
      if (first.deadlineMs <= nowMs) {
        const text = `${channel.address} did not respond within ${Math.round(first.deadlineMs - first.sentMs)} ms`;
        this.#window.onTimeout();
        this.#break(new TidemarkError('REQUEST_TIMED_OUT', text));
        return;
      }
      if (first.slowMs <= nowMs) {
        first.slowMs = nowMs + SLOW_RESPONSE_MS;
        onSlow();
      }
      this.#watch();
    });
  }
}
