// Runs the registered handler of an RPC for a request of another protocol. Contract: the handler, and the
// authentication in front of it, cannot tell the call from one of grpc-js. So both protocols share them.

import { EventEmitter } from 'node:events';
import type { IncomingHttpHeaders } from 'node:http';
import type { MemoryAccount } from '@tidemark/async';
import { TidemarkError } from '@tidemark/core';
import type { PeerConnection } from '@tidemark/net';
import type { CallStatus } from '../grpc-internals/server-call.ts';
import { copied } from '../message-frame.ts';
import type { CallTurns } from './call-gate.ts';
import type { PricedMethod } from './decode-limits.ts';
import type { ErrorStatus } from './grpc-status.ts';
import { HeaderMetadata, type UnaryHandler, type UnaryServerCall } from './http2-unary-call.ts';
import { EncodedRequest } from './single-request.ts';

export interface RegisteredMethod {
  readonly definition: PricedMethod;
  /** The handler of a stream takes only the call. */
  readonly handler: UnaryHandler;
}

/** A request that the gate has admitted. */
export interface AdaptedRequest {
  readonly headers: IncomingHttpHeaders;
  readonly connection: PeerConnection;
  readonly turns: CallTurns;
  /** The caller must have charged the call and its request, and closes the account after the response. */
  readonly memory: MemoryAccount;
  /** The deadline in ms since the Unix epoch, or Infinity. The caller cancels the call then. */
  readonly deadlineMs: number;
  /** Discards all unsent responses and cancels the call, because the client does not read. */
  abort(): void;
}

export interface AdaptedCallListener {
  /** Receives an encoded response. A stream slows down until `written` is called. */
  onMessage(message: Buffer, written: () => void): void;
  /** Is called once, unless the call is cancelled before. */
  onEnd(error: TidemarkError | undefined): void;
}

const ignore = (): void => undefined;

export class AdaptedCall extends EventEmitter implements UnaryServerCall {
  readonly metadata: HeaderMetadata;
  readonly connection: PeerConnection;
  readonly memory: MemoryAccount;
  /** The members of an HTTP/2 stream that `resetCall` and `connectionOf` use. */
  readonly stream;
  readonly requests;
  request: unknown;
  /** Becomes true at the end of every call, including a successful one. */
  cancelled = false;
  /** Is set at once, while the handler learns of the end in the next tick. */
  writableEnded = false;
  readonly #method: RegisteredMethod;
  readonly #deadlineMs: number;
  readonly #listener: AdaptedCallListener;

  /** `method` must take a single request. */
  constructor(method: RegisteredMethod, origin: AdaptedRequest, listener: AdaptedCallListener) {
    super();
    this.metadata = new HeaderMetadata(origin.headers);
    this.connection = origin.connection;
    this.memory = origin.memory;
    this.stream = { destroyed: false, close: () => origin.abort() };
    this.requests = { takeTurn: (start: () => void) => origin.turns.wait('new', start) };
    this.#method = method;
    this.#deadlineMs = origin.deadlineMs;
    this.#listener = listener;
  }

  /** Passes the encoded request to the handler, which decodes it within the limits of the method. */
  start(request: Buffer): void {
    const { definition, handler } = this.#method;
    this.request = new EncodedRequest(request, definition);
    if (definition.responseStream) {
      this.on('error', (failed: CallStatus) => this.#finish(failed));
      (handler as (call: UnaryServerCall) => void)(this);
      return;
    }
    handler(this, (failed, response) => {
      if (failed === null) this.sendMessage(response, ignore);
      this.#finish(failed ?? undefined);
    });
  }

  getDeadline(): number {
    return this.#deadlineMs;
  }

  sendMessage(message: unknown, written: () => void): void {
    if (this.writableEnded) return;
    this.#listener.onMessage(copied(this.#method.definition.responseSerialize(message)), () => {
      if (!this.writableEnded) written();
    });
  }

  end(): void {
    this.#finish(undefined);
  }

  /** Ends the call without telling the listener. It is idempotent. */
  cancel(): void {
    if (this.writableEnded) return;
    this.writableEnded = true;
    // The handler may be the caller, and must not be re-entered.
    process.nextTick(() => {
      this.cancelled = true;
      this.emit('cancelled');
    });
  }

  #finish(failed: (CallStatus & Partial<Pick<ErrorStatus, 'cause'>>) | undefined): void {
    if (this.writableEnded) return;
    this.cancel();
    this.#listener.onEnd(
      failed && (failed.cause ?? new TidemarkError('UNKNOWN_SERVER_ERROR', failed.details)),
    );
  }
}
