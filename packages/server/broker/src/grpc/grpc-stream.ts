// Serves a stream of the API over gRPC.

import type { ServerDuplexStream, ServerWritableStream } from '@grpc/grpc-js';
import {
  ANONYMOUS_CALLER,
  ownerOf,
  type MessageStream,
  type OnDenied,
  type StreamDefinition,
} from '@tidemark/api';
import {
  directCallOf,
  resetCall,
  takeRequest,
  UndecodableRequest,
  type DirectCall,
  type RequestSource,
} from '@tidemark/grpc';
import { callerOf } from '../security/callers.ts';
import { traceParentOf } from '../tracing.ts';
import type { ProcessContext } from './grpc-context.ts';
import { serveStream } from './serve-stream.ts';
import { errorToGrpcStatus, paidAccountOf } from './unary-call.ts';

type Duplex = ServerDuplexStream<unknown, unknown>;
type SingleRequestCall = ServerWritableStream<unknown, unknown>;
export type StreamCall = Duplex | SingleRequestCall;

/**
 * Returns whether the client streams its requests. For an RPC with a single request, grpc-js sets
 * `call.request` before the handler runs.
 */
const hasRequestStream = (call: StreamCall): call is Duplex =>
  (call as { readonly request?: unknown }).request === undefined;

export class GrpcStream<Received, Sent> implements MessageStream<Received, Sent> {
  readonly caller;
  readonly memory;
  readonly traceParent;
  readonly #context: Pick<ProcessContext, 'log' | 'onFatal'>;
  readonly #call: StreamCall;
  readonly #direct: DirectCall;
  /** Undefined if the call has a single request. */
  readonly #requests: RequestSource | undefined;
  readonly #borrows: boolean;
  #unwrittenCount = 0;
  /** Resolves the pending call of `sent`. */
  #taken: (() => void) | undefined;

  /** With `borrows`, the bytes of a received message are only valid until the listener returns. */
  constructor(
    context: Pick<ProcessContext, 'log' | 'memory' | 'onFatal'>,
    call: StreamCall,
    borrows = false,
  ) {
    this.#context = context;
    this.#call = call;
    this.caller = callerOf(call) ?? ANONYMOUS_CALLER;
    // The handler has an account of its own, because unsent responses stay charged after it has closed.
    this.memory =
      paidAccountOf(call, this.caller)?.open() ??
      context.memory.open(ownerOf(this.caller), { end: () => this.reset() });
    this.traceParent = traceParentOf(call.metadata);
    this.#direct = directCallOf(call);
    this.#requests = hasRequestStream(call) ? this.#direct.requests : undefined;
    this.#borrows = borrows;
  }

  get isClosed(): boolean {
    return this.#call.cancelled || this.#call.writableEnded;
  }

  get hasSingleRequest(): boolean {
    return this.#requests === undefined;
  }

  get hasWaitingMessage(): boolean {
    return this.#requests?.isWaiting === true;
  }

  get isBehind(): boolean {
    return this.#unwrittenCount > 0;
  }

  onMessage(listener: (message: Received) => unknown): void {
    const call = this.#call;
    const receive = (message?: unknown): unknown => {
      try {
        if (message instanceof UndecodableRequest) throw message.error;
        return listener((message ?? takeRequest(call as SingleRequestCall)) as Received);
      } catch (thrown) {
        this.fail(thrown);
        return undefined;
      }
    };
    if (this.#requests === undefined) receive();
    else this.#requests.onMessage(receive, this.#borrows);
  }

  onHalfClose(listener: () => void): void {
    this.#requests?.onHalfClose(listener);
  }

  onArriving(listener: () => void): void {
    this.#requests?.onArriving(listener);
  }

  pause(): void {
    this.#requests?.pause();
  }

  resume(): void {
    this.#requests?.resume();
  }

  send(message: Sent, taken?: () => void): void {
    if (this.isClosed) return;
    this.#unwrittenCount += 1;
    this.#direct.sendMessage(message, () => {
      this.#unwrittenCount -= 1;
      taken?.();
    });
  }

  /**
   * Sends a message and resolves when it has been written or the call has ended. grpc-js drops the write
   * callback if the call ends first, so in that case `ended` resolves the promise.
   */
  sent(message: Sent): Promise<void> {
    if (this.isClosed) return Promise.resolve();
    return new Promise((resolve) => {
      this.#taken = resolve;
      this.send(message, resolve);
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
  return (call) => {
    const stream = new GrpcStream<Received, Sent>(context, call, definition.borrowsBytes);
    const close = serveStream(context, definition, stream, onDenied);
    const finish = (): void => {
      stream.ended();
      close();
    };
    // The lifetime of a stream says nothing about latency, so the metrics record only that a stream has
    // failed.
    call.once('error', () => metrics.observe(0, true));
    call.once('cancelled', finish);
    call.once('close', finish);
    // The call may have been cancelled while `serveStream` ran, before the listeners above were attached.
    if (call.cancelled) finish();
  };
}
