// Serves a unary call directly on its HTTP/2 stream. The objects that grpc-js builds for a call cost more
// than a small write itself. Contract: a client gets the same statuses as from grpc-js.

import { EventEmitter } from 'node:events';
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { status, type StatusObject } from '@grpc/grpc-js';
import type { MemoryAccount } from '@tidemark/async';
import { MAX_TIMER_MS } from '@tidemark/core';
import type { PeerConnection } from '@tidemark/net';
import type { CallStatus, TransportCall } from '../grpc-internals/server-call.ts';
import { TIMEOUT_HEADER, TIMEOUT_UNIT_MS } from './arriving-grpc-call.ts';
import type { CallTurns } from './call-gate.ts';
import type { CallMemory } from './connection-memory.ts';
import { RESPONSE_HEADERS, shorten, trailersOf, trailersOnly } from './grpc-status.ts';
import { ResponseFrames } from './pooled-responses.ts';
import { RequestReader, type ReadCall, type ReadMethod, type RequestListener } from './request-reader.ts';

/** The text headers of a call, by their names in lower case. */
export interface CallMetadata {
  get(name: string): readonly (string | Buffer)[];
}

/** The members of grpc-js's `ServerUnaryCall` that the handler of a `CallServer` can use. */
export interface UnaryServerCall<Request = unknown> {
  readonly metadata: CallMetadata;
  /** A handler reads it with `takeRequest`. */
  request: Request | undefined;
  /** Becomes true at the end of every call, including a successful one. The event is emitted then, too. */
  readonly cancelled: boolean;
  once(event: 'cancelled', listener: () => void): unknown;
  off(event: 'cancelled', listener: () => void): unknown;
  /** Returns the deadline in ms since the Unix epoch, or Infinity. */
  getDeadline(): number | Date;
}

export type UnaryHandler<Request = unknown, Response = unknown> = (
  call: UnaryServerCall<Request>,
  respond: (failed: (CallStatus & Partial<StatusObject>) | null, response?: Response) => void,
) => void;

export interface UnaryMethod extends ReadMethod {
  readonly handler: UnaryHandler;
}

/** What `CallServer` knows about a stream whose call may start. */
export interface AdmittedStream {
  readonly stream: ServerHttp2Stream;
  readonly headers: IncomingHttpHeaders;
  readonly connection: PeerConnection;
  readonly turns: CallTurns;
  readonly memory: CallMemory;
}

const MESSAGE_HEADERS = { ...RESPONSE_HEADERS, 'grpc-accept-encoding': 'identity,deflate,gzip' };
const WITH_TRAILERS = { waitForTrailers: true, sendDate: false };
const END_STREAM = { endStream: true, sendDate: false };
const OK: CallStatus = { code: status.OK, details: '' };
const OK_TRAILERS = { 'grpc-status': status.OK };
const TIMEOUT = /(\d{1,8})\s*([HMSmun])/;

export class HeaderMetadata implements CallMetadata {
  readonly #headers: IncomingHttpHeaders;

  constructor(headers: IncomingHttpHeaders) {
    this.#headers = headers;
  }

  /** Node joins the values of a repeated header. */
  get(name: string): readonly string[] {
    const value = this.#headers[name];
    return typeof value === 'string' ? [value] : [];
  }
}

export class Http2UnaryCall
  extends EventEmitter
  implements UnaryServerCall, TransportCall, ReadCall, RequestListener
{
  readonly stream: ServerHttp2Stream;
  readonly connection: PeerConnection;
  readonly memory: MemoryAccount;
  readonly metadata: HeaderMetadata;
  readonly requests: RequestReader;
  request: unknown;
  cancelled = false;
  readonly #method: UnaryMethod;
  readonly #frames: ResponseFrames;
  #deadlineMs = Infinity;
  #timer: NodeJS.Timeout | undefined;
  #hasPendingTrailers = false;
  /** Is set at once, while the handler learns of the end in the next tick. */
  #hasEnded = false;

  /** Reads the request, and then calls the handler. */
  static serve(method: UnaryMethod, admitted: AdmittedStream): void {
    new Http2UnaryCall(method, admitted).#start();
  }

  private constructor(method: UnaryMethod, { stream, headers, connection, turns, memory }: AdmittedStream) {
    super();
    this.stream = stream;
    this.connection = connection;
    this.memory = memory.account;
    this.metadata = new HeaderMetadata(headers);
    this.#method = method;
    this.#frames = new ResponseFrames(stream, method.reading.memory.buffers, memory);
    this.requests = new RequestReader(this, method, turns, memory);
  }

  get incomingEncoding(): string {
    return this.metadata.get('grpc-encoding')[0] ?? 'identity';
  }

  getDeadline(): number {
    return this.#deadlineMs;
  }

  checkCancelled(): boolean {
    if (this.stream.destroyed || this.stream.closed) this.#end();
    return this.#hasEnded;
  }

  onReceiveMessage(message: unknown): void {
    if (this.request !== undefined) this.#rejectMessageCount('more than one');
    else {
      this.request = message;
      this.requests.startRead();
    }
  }

  onReceiveHalfClose(): void {
    if (this.request === undefined) {
      this.#rejectMessageCount('none');
      return;
    }
    try {
      this.#method.handler(this, (failed, response) => {
        if (failed === null) this.sendMessage(response, () => this.sendStatus(OK));
        else this.sendStatus(failed);
      });
    } catch {
      this.sendStatus({ code: status.UNKNOWN, details: 'Unknown error' });
    }
  }

  sendMessage(message: unknown, written: () => void): void {
    if (this.memory.isClosed || this.checkCancelled() || this.stream.headersSent) return;
    let frame: Buffer;
    try {
      frame = this.#frames.add(this.#method.definition.responseSerialize(message));
    } catch {
      // A call without memory for the frame already has another status.
      this.sendStatus({ code: status.INTERNAL, details: 'Error serializing response' });
      return;
    }
    this.stream.respond(MESSAGE_HEADERS, WITH_TRAILERS);
    this.stream.write(frame, (error) => {
      if (error) this.sendStatus({ code: status.INTERNAL, details: 'Internal server error' });
      else {
        this.#frames.release();
        written();
      }
    });
  }

  /** Only the first status is sent. */
  sendStatus(callStatus: CallStatus): void {
    if (this.checkCancelled()) return;
    const { stream } = this;
    if (this.#hasPendingTrailers) this.#end();
    else if (!stream.headersSent) {
      stream.respond(trailersOnly(callStatus), END_STREAM);
      this.#end();
    } else {
      this.#hasPendingTrailers = true;
      stream.on('wantTrailers', () => {
        stream.sendTrailers(callStatus === OK ? OK_TRAILERS : trailersOf(callStatus));
        this.#end();
      });
      stream.end();
    }
  }

  #start(): void {
    const { stream, requests } = this;
    stream.on('close', () => {
      requests.end();
      this.#frames.releaseAll();
      this.#end();
    });
    const [timeout] = this.metadata.get(TIMEOUT_HEADER);
    if (timeout !== undefined) this.#setDeadline(timeout);
    stream.on('data', (data: Buffer) => requests.receive(data)).on('end', () => requests.receiveEnd());
    requests.start(this);
    requests.startRead();
  }

  #setDeadline(timeout: string): void {
    const match = TIMEOUT.exec(timeout);
    if (match === null) {
      this.sendStatus({ code: status.INTERNAL, details: shorten(`Invalid grpc-timeout value "${timeout}"`) });
      return;
    }
    const timeoutMs = Math.min(Math.floor(Number(match[1]) * TIMEOUT_UNIT_MS[match[2]!]!), MAX_TIMER_MS);
    this.#deadlineMs = Date.now() + timeoutMs;
    this.#timer = setTimeout(
      () => this.sendStatus({ code: status.DEADLINE_EXCEEDED, details: 'Deadline exceeded' }),
      timeoutMs,
    );
  }

  #rejectMessageCount(count: string): void {
    const details = `${this.#method.definition.path} takes one request message, but the call has ${count}`;
    this.sendStatus({ code: status.UNIMPLEMENTED, details });
  }

  #end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    clearTimeout(this.#timer);
    // The handler or the reader may be the caller, and must not be re-entered.
    process.nextTick(() => {
      this.requests.end();
      this.cancelled = true;
      this.emit('cancelled');
    });
  }
}
