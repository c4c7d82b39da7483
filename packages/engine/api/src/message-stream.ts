// A stream of messages between a client and a handler, independent of the protocol.

import type { Caller } from './access/caller.ts';
import type { OnDenied } from './run-request.ts';

export interface MessageStream<Received, Sent> {
  readonly caller: Caller;
  /** The W3C trace context with which the client opened the stream. */
  readonly traceParent: string | undefined;
  /** True if the stream has ended for any reason. Nothing can be sent any more. */
  readonly isClosed: boolean;
  /** True if the client has not yet taken everything that was sent. */
  readonly isBehind: boolean;
  /** True if the client sends only the request with which it has opened the stream. */
  readonly hasSingleRequest?: boolean;
  /** Calls `listener` for each message, in order. Must be set when the stream is opened. A thrown error fails the stream. */
  onMessage(listener: (message: Received) => void): void;
  /** Calls `listener` when the client sends no more messages. Everything it sent has been received. */
  onHalfClose(listener: () => void): void;
  /** Calls `listener` repeatedly while a large message arrives. The client's heartbeats wait behind it. */
  onArriving?(listener: () => void): void;
  /** Stops and resumes receiving. While paused, the client's messages stay with the client. Idempotent. */
  pause(): void;
  resume(): void;
  /** `taken` is called when the transport has accepted the message, but not after the end of the stream. */
  send(message: Sent, taken?: () => void): void;
  /** Resolves when the transport has accepted the message or the stream has ended. Only one call may be pending. */
  sent(message: Sent): Promise<void>;
  /** A request failed whose client expects no response (`acks=0`). Kafka clients notice this when the connection is closed. */
  onRejected?(): void;
  /** Ends the stream successfully. */
  end(): void;
  /** Ends the stream with an error, under the rules of `RequestDefinition.handle`. */
  fail(thrown: unknown): void;
  /** Drops the stream with everything that has not been sent yet. For clients that do not read. */
  reset(): void;
}

export interface StreamHandler {
  /** The stream has ended for any reason. Called once. */
  close?(): void;
  /** The node is shutting down. Resolves when the stream may be ended. */
  drain?(): Promise<void>;
}

export interface StreamDefinition<Context, Received, Sent> {
  readonly name: string;
  /** The bytes of a received message are pooled, so the handler must retain them to use them later. */
  readonly borrowsBytes?: boolean | undefined;
  /** `onDenied`: see `runRequest`. For streams whose messages are requests of their own. */
  open(context: Context, stream: MessageStream<Received, Sent>, onDenied?: OnDenied): StreamHandler;
}

/** Declares a request that opens a stream. The handler checks the permissions itself, because they can change while the stream is open. */
export const defineStream = <Context, Received, Sent>(
  definition: StreamDefinition<Context, Received, Sent>,
): StreamDefinition<Context, Received, Sent> => definition;
