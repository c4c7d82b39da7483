// A stream of messages between a client and a handler, independent of the protocol.

import type { MemoryAccount } from '@tidemark/async';
import type { Caller } from './access/caller.ts';
import type { OnDenied } from './run-request.ts';

export interface MessageStream<Received, Sent> {
  readonly caller: Caller;
  /**
   * Pays for all that the node keeps for this stream. It is closed after `StreamHandler.close`, so a handler
   * must `hold` it for memory that stays in use longer.
   */
  readonly memory: MemoryAccount;
  /** The W3C trace context with which the client opened the stream. */
  readonly traceParent: string | undefined;
  /** True if the stream has ended for any reason. Nothing can be sent any more. */
  readonly isClosed: boolean;
  /** True under backpressure: the client has not yet read everything that was sent. */
  readonly isBehind: boolean;
  /**
   * True while the node delays a message that has arrived. The client's later ones are not read meanwhile.
   */
  readonly hasWaitingMessage?: boolean;
  /** True if the client sends only the request with which it has opened the stream. */
  readonly hasSingleRequest?: boolean;
  /**
   * Calls `listener` for each message, in order. Must be set when the stream is opened. A thrown error fails
   * the stream. A message is charged until the listener returns, or until the promise that it returns has
   * settled.
   */
  onMessage(listener: (message: Received) => unknown): void;
  /** Calls `listener` when the client sends no more messages. Everything it sent has been received. */
  onHalfClose(listener: () => void): void;
  /**
   * Calls `listener` repeatedly while a large message is arriving. This shows that the client is alive,
   * although its heartbeats are queued behind the message.
   */
  onArriving?(listener: () => void): void;
  /** Stops and resumes receiving. While paused, the client's messages stay with the client. Idempotent. */
  pause(): void;
  resume(): void;
  /** `taken` is called when the transport has accepted the message, but not after the end of the stream. */
  send(message: Sent, taken?: () => void): void;
  /**
   * Resolves when the transport has accepted the message or the stream has ended. Only one call may be
   * pending.
   */
  sent(message: Sent): Promise<void>;
  /**
   * Called when a request fails whose client expects no response (`acks=0`). Kafka clients learn of the
   * failure because the connection is closed.
   */
  onRejected?(): void;
  /** Ends the stream successfully. */
  end(): void;
  /** Ends the stream with an error, under the rules of `RequestDefinition.handle`. */
  fail(thrown: unknown): void;
  /** Aborts the stream and discards all unsent messages. Use this when the client has stopped reading. */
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
  /**
   * The heap of an idle handler, in bytes. It is charged before `open`. The handler charges what it keeps
   * beyond that.
   */
  readonly cost: number;
  /**
   * If true, received messages point into pooled buffers, so the handler must retain the bytes to use them
   * later.
   */
  readonly borrowsBytes?: boolean | undefined;
  /**
   * Creates the handler of a new stream. If each message is a request of its own, the handler passes
   * `onDenied` to `runRequest`.
   */
  open(context: Context, stream: MessageStream<Received, Sent>, onDenied?: OnDenied): StreamHandler;
}

/**
 * Declares a request that opens a stream. The handler checks the permissions itself, because they can change
 * while the stream is open.
 */
export const defineStream = <Context, Received, Sent>(
  definition: StreamDefinition<Context, Received, Sent>,
): StreamDefinition<Context, Received, Sent> => definition;
