// The internal members of grpc-js's server calls that Tidemark uses. See README.md.

import { constants, type ServerHttp2Stream } from 'node:http2';
import type { ServerInterceptingCall, ServerInterceptor } from '@grpc/grpc-js';
import type { MemoryAccount } from '@tidemark/async';
import { invariant } from '@tidemark/core';
import type { PeerConnection } from '@tidemark/net';

export type CallStatus = Parameters<ServerInterceptingCall['sendStatus']>[0];

interface BaseCallListener {
  onReceiveMetadata(metadata: unknown): void;
  onReceiveMessage(message: unknown): void;
  onReceiveHalfClose(): void;
  onCancel(): void;
}

/** The decoded requests of a call with a request stream. */
export interface RequestSource {
  /**
   * Starts reading. With `borrows`, the bytes of a message are pooled, and only valid until the listener
   * returns. It must not throw. If it returns a promise, the message stays charged until that has settled.
   */
  onMessage(listener: (message: unknown) => unknown, borrows: boolean): void;
  onHalfClose(listener: () => void): void;
  /** Calls the listener repeatedly while a large message arrives. */
  onArriving(listener: () => void): void;
  /** True while a message has arrived, and waits for its turn or its memory. */
  readonly isWaiting: boolean;
  /** Both are idempotent. A paused call reads nothing from its client. */
  pause(): void;
  resume(): void;
  /** Calls `start` when the node's scheduler gives the call another turn. */
  takeTurn(start: () => void): void;
}

/**
 * Gives access to the messages of a call without the Node stream that grpc-js passes to the handler. That
 * stream reads 16 requests ahead, outside any memory limit, and writes only one response per turn of the
 * event loop. A handler must use either this interface or the Node stream for its messages. It ends the call
 * as usual in both cases.
 */
export interface DirectCall {
  /** Set by `CallServer`. */
  requests: RequestSource;
  /**
   * Set by `CallServer`, which has charged the call and its request, and closes the account with the stream.
   */
  memory?: MemoryAccount;
  /**
   * Serializes and sends the message immediately. `written` is called when the HTTP/2 write has completed, in
   * the order of the messages. It is not called if the write fails.
   */
  sendMessage(message: unknown, written: () => void): void;
}

/** What lies below the call object of a handler: a `BaseCall`, or the `Http2UnaryCall` itself. */
export interface TransportCall extends DirectCall {
  /** Set by `CallServer`. */
  connection: PeerConnection;
  readonly stream: ServerHttp2Stream;
}

/**
 * `BaseServerInterceptingCall`. The first interceptor of a server receives it. Its functions can be replaced.
 */
export interface BaseCall extends TransportCall {
  /** The listeners of the events `data` and `end` of `stream`, which is paused at first. */
  handleDataFrame(data: Buffer): void;
  handleEndEvent(): void;
  /** Asks for one message or the half-close. */
  startRead(): void;
  start(listener: BaseCallListener): void;
  /** Returns the deadline in ms since the Unix epoch, or Infinity. */
  getDeadline(): number;
  /** Returns true if the call has ended. */
  checkCancelled(): boolean;
  /** The header `grpc-encoding`, or `identity`. */
  readonly incomingEncoding: string;
  /** Returns the frame that `sendMessage` writes. */
  serializeMessage(message: unknown): Buffer;
  sendStatus(status: CallStatus): void;
}

type Intercepted = Parameters<ServerInterceptor>[1];

/** `intercepted` is the call that the first interceptor receives. */
export function baseCallOf(intercepted: Intercepted): BaseCall {
  const call = intercepted as unknown as Partial<BaseCall>;
  requireInternal(typeof call.handleDataFrame === 'function', 'BaseServerInterceptingCall.handleDataFrame');
  requireInternal(typeof call.handleEndEvent === 'function', 'BaseServerInterceptingCall.handleEndEvent');
  requireInternal(typeof call.checkCancelled === 'function', 'BaseServerInterceptingCall.checkCancelled');
  requireInternal(typeof call.incomingEncoding === 'string', 'BaseServerInterceptingCall.incomingEncoding');
  requireInternal(typeof call.stream?.once === 'function', 'BaseServerInterceptingCall.stream');
  requireInternal(typeof call.serializeMessage === 'function', 'BaseServerInterceptingCall.serializeMessage');
  return call as BaseCall;
}

interface WrappedCall {
  readonly nextCall?: WrappedCall;
  readonly stream?: ServerHttp2Stream;
}

/** `call` is the call object of a handler. */
export function baseCallOfHandler(call: object): TransportCall {
  let inner: WrappedCall = (call as { readonly call?: WrappedCall }).call ?? call;
  while (inner.nextCall !== undefined) inner = inner.nextCall;
  requireInternal(inner.stream !== undefined, 'ServerDuplexStreamImpl.call.nextCall.stream');
  return inner as TransportCall;
}

/**
 * Resets the HTTP/2 stream of a call immediately. grpc-js can only send a status, which is queued behind
 * pending messages and never reaches a client that does not read. `call` is the call object of the
 * handler. The client receives RESOURCE_EXHAUSTED when it reads again.
 */
export function resetCall(call: object): void {
  baseCallOfHandler(call).stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
}

/** `call` is the call object of a handler of a `CallServer`. */
export const directCallOf = (call: object): DirectCall => baseCallOfHandler(call);

/** Returns the connection of a handler's call, or undefined if the call's stream no longer exists. */
export function connectionOf(call: object): PeerConnection | undefined {
  const { connection, stream } = baseCallOfHandler(call);
  return stream.destroyed ? undefined : connection;
}

/** Checks that grpc-js still has an internal member. */
export function requireInternal(isPresent: boolean, member: string): asserts isPresent {
  invariant(isPresent, `@grpc/grpc-js has ${member}, which packages/transport/grpc/src/grpc-internals uses`);
}
