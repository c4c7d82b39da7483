// Serves a stream of the API over gRPC.

import { status, type ServerDuplexStream, type ServerWritableStream } from '@grpc/grpc-js';
import {
  ANONYMOUS_CALLER,
  streams,
  type MessageStream,
  type OnDenied,
  type StreamDefinition,
} from '@tidemark/api';
import { borrowMessages, disableReadAhead, resetCall, UndecodableRequest } from '@tidemark/grpc';
import { MalformedRequest } from '@tidemark/messages';
import { callerOf } from '../security/callers.ts';
import { traceParentOf } from '../tracing.ts';
import type { ProcessContext } from './grpc-context.ts';
import { errorToGrpcStatus } from './unary-call.ts';

type Duplex = ServerDuplexStream<unknown, unknown>;
export type StreamCall = Duplex | ServerWritableStream<unknown, unknown>;

/** A call with a single request has it from the start. */
const hasRequestStream = (call: StreamCall): call is Duplex =>
  (call as { readonly request?: unknown }).request === undefined;

export class GrpcStream<Received, Sent> implements MessageStream<Received, Sent> {
  readonly caller;
  readonly traceParent;
  readonly #context: Pick<ProcessContext, 'log' | 'onFatal'>;
  readonly #call: StreamCall;
  readonly #releaseMessage: (() => void) | undefined;
  /** Resolves the pending call of `sent`. */
  #taken: (() => void) | undefined;

  /** With `borrows`, the bytes of a received message are only valid until the listener returns. */
  constructor(context: Pick<ProcessContext, 'log' | 'onFatal'>, call: StreamCall, borrows = false) {
    this.#context = context;
    this.#call = call;
    this.caller = callerOf(call) ?? ANONYMOUS_CALLER;
    this.traceParent = traceParentOf(call.metadata);
    if (hasRequestStream(call)) disableReadAhead(call);
    this.#releaseMessage = borrows ? borrowMessages(call) : undefined;
  }

  get isClosed(): boolean {
    return this.#call.cancelled || this.#call.writableEnded;
  }

  get isBehind(): boolean {
    return this.#call.writableLength > 0;
  }

  onMessage(listener: (message: Received) => void): void {
    const receive = (message: unknown): void => {
      try {
        if (message instanceof UndecodableRequest) throw new MalformedRequest(message.reason);
        listener(message as Received);
      } catch (thrown) {
        this.fail(thrown);
      }
      this.#releaseMessage?.();
    };
    if (hasRequestStream(this.#call)) this.#call.on('data', receive);
    else receive(this.#call.request);
  }

  onHalfClose(listener: () => void): void {
    this.#call.on('end', listener);
  }

  pause(): void {
    if (hasRequestStream(this.#call)) this.#call.pause();
  }

  resume(): void {
    if (hasRequestStream(this.#call) && this.#call.isPaused()) this.#call.resume();
  }

  send(message: Sent, taken?: () => void): void {
    this.#call.write(message, taken);
  }

  /** grpc-js drops the callback of a write if the call ends first. `ended` then resolves the promise. */
  sent(message: Sent): Promise<void> {
    if (this.isClosed) return Promise.resolve();
    return new Promise((resolve) => {
      this.#taken = resolve;
      this.#call.write(message, resolve);
    });
  }

  end(): void {
    this.#call.end();
  }

  fail(thrown: unknown): void {
    if (!this.#call.cancelled)
      this.#call.emit('error', errorToGrpcStatus(this.#context, thrown, this.#call.metadata));
  }

  reset(): void {
    resetCall(this.#call);
  }

  /** Must be called when the call has ended for any reason. */
  ended(): void {
    this.#taken?.();
  }
}

export function streamCallHandler<Context extends ProcessContext, Received, Sent>(
  context: Context,
  definition: StreamDefinition<Context, Received, Sent>,
  onDenied?: OnDenied,
): (call: StreamCall) => void {
  const metrics = context.metrics.rpc(definition.name);
  const borrows = definition.name === streams.produceStream.name;
  return (call) => {
    const stream = new GrpcStream<Received, Sent>(context, call, borrows);
    const handler = definition.open(context, stream, onDenied);
    const endings = endingsOf(context.closing);
    metrics.streams += 1;
    // On shutdown, the client retries or uses another broker.
    const end = (): void => {
      void (handler.drain?.() ?? Promise.resolve()).then(() => {
        if (call.cancelled) return;
        call.emit('error', { code: status.UNAVAILABLE, details: 'this broker is shutting down' });
      });
    };
    let isClosed = false;
    const finish = (): void => {
      if (isClosed) return;
      isClosed = true;
      metrics.streams -= 1;
      endings.delete(end);
      stream.ended();
      handler.close?.();
    };
    call.once('cancelled', finish);
    call.once('close', finish);
    endings.add(end);
    // The stream may have ended while it was opened.
    if (call.cancelled) finish();
    else if (context.closing.aborted) end();
  };
}

const streamEnds = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Returns the callbacks that end the open streams when the node closes. They share one abort listener, because an event target scans all
 * its listeners on every add and remove, which is slow with 10,000 streams.
 */
function endingsOf(closing: AbortSignal): Set<() => void> {
  const known = streamEnds.get(closing);
  if (known !== undefined) return known;
  const ends = new Set<() => void>();
  streamEnds.set(closing, ends);
  closing.addEventListener('abort', () => {
    for (const end of [...ends]) end();
  });
  return ends;
}
