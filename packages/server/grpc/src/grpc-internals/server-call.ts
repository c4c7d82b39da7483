// The internal members of grpc-js's server calls that Tidemark uses. See README.md.

import { constants } from 'node:http2';
import type { ServerInterceptingCall, ServerInterceptor, status } from '@grpc/grpc-js';
import { invariant } from '@tidemark/core';

/** The part of an HTTP/2 server stream that is used. */
interface CallStream {
  readonly session?: {
    readonly socket?: { readonly remoteAddress?: string };
    destroy(error: undefined, code: number): void;
  };
  readonly closed: boolean;
  readonly destroyed: boolean;
  once(event: 'close', listener: () => void): unknown;
  close(code: number): void;
}

export interface BaseCallListener {
  onReceiveMetadata(metadata: unknown): void;
  onReceiveMessage(message: unknown): void;
  onReceiveHalfClose(): void;
  onCancel(): void;
}

/** `BaseServerInterceptingCall`. The first interceptor of a server receives it. Its functions can be replaced. */
export interface BaseCall {
  /** Assembles messages from DATA frames. Returns complete messages with their prefix of 5 bytes. */
  decoder: { write(data: Buffer): Buffer[] };
  decompressMessage(message: Buffer, encoding: string): Buffer | Promise<Buffer>;
  start(listener: BaseCallListener): void;
  /** Returns the frame that `sendMessage` writes. */
  serializeMessage(message: unknown): Buffer;
  /** `written` follows the callback of the HTTP/2 write, unless that reports an error. The next message is sent after it. */
  sendMessage(message: unknown, written: () => void): void;
  sendStatus(status: { code: status; details: string; metadata: null }): void;
  readonly stream: CallStream;
}

type Intercepted = Parameters<ServerInterceptor>[1];

/** `intercepted` is the call that the first interceptor receives. */
export function baseCallOf(intercepted: Intercepted): BaseCall {
  const call = intercepted as unknown as Partial<BaseCall>;
  requireInternal(typeof call.decoder?.write === 'function', 'BaseServerInterceptingCall.decoder.write');
  requireInternal(
    typeof call.decompressMessage === 'function',
    'BaseServerInterceptingCall.decompressMessage',
  );
  requireInternal(typeof call.stream?.once === 'function', 'BaseServerInterceptingCall.stream');
  requireInternal(typeof call.serializeMessage === 'function', 'BaseServerInterceptingCall.serializeMessage');
  return call as BaseCall;
}

/**
 * Lets an interceptor return the call without a wrapper, because messages on streams are performance-critical. grpc-js declares a class as
 * the return type, but only uses the methods of the interface.
 */
export function withoutWrapper(intercepted: Intercepted): ServerInterceptingCall {
  return intercepted as unknown as ServerInterceptingCall;
}

interface WrappedCall {
  readonly nextCall?: WrappedCall;
  readonly stream?: CallStream;
}

/** `call` is the grpc-js call object of a handler. */
export function baseCallOfHandler(call: object): BaseCall {
  let inner = (call as { readonly call?: WrappedCall }).call;
  while (inner?.nextCall !== undefined) inner = inner.nextCall;
  requireInternal(inner?.stream !== undefined, 'ServerDuplexStreamImpl.call.nextCall.stream');
  return inner as BaseCall;
}

/**
 * Resets the HTTP/2 stream of a call immediately. grpc-js can only send a status, which is queued behind pending messages and never reaches
 * a client that does not read. `call` is the grpc-js call object of the handler. The client receives RESOURCE_EXHAUSTED when it reads again.
 */
export function resetCall(call: object): void {
  baseCallOfHandler(call).stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
}

/**
 * Disables read-ahead. By default, a grpc-js call reads 16 messages ahead of its handler. These can take 1 MB to 100 MB each and are not
 * counted against any limit. Afterwards, a paused stream reads nothing. After construction, Node only allows this through the internal
 * state object.
 */
export function disableReadAhead(call: object): void {
  const { _readableState: state } = call as { readonly _readableState?: { highWaterMark: number } };
  requireInternal(typeof state?.highWaterMark === 'number', 'Readable._readableState.highWaterMark');
  state.highWaterMark = 0;
}

/** The name of a connection's peer, as `call.getPeer()` returns it. */
export const peerName = (remoteAddress: string, remotePort: number | undefined): string =>
  `${remoteAddress}:${remotePort}`;

/** Checks that grpc-js still has an internal member. */
function requireInternal(isPresent: boolean, member: string): asserts isPresent {
  invariant(isPresent, `@grpc/grpc-js has ${member}, which packages/server/grpc/src/grpc-internals uses`);
}
