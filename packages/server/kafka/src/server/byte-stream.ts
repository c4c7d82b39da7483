// The transport of a connection: ordered bytes in both directions, with flow control. `socket-stream.ts`
// implements it for TCP and TLS, and the simulator for its network. No callback runs during a call of a
// method.

import type { ChunkReceiver } from '@tidemark/net';

export interface OutgoingMessage {
  /**
   * The bytes of the message, in at least one part. The stream may keep references to the parts until it has
   * sent them or has closed.
   */
  readonly parts: readonly Uint8Array[];
  /** Called when the operating system has taken the last part, but not if the stream closes before. */
  readonly taken?: (() => void) | undefined;
}

export interface ByteStream {
  /** Chunks have any size, regardless of how the peer has written them. See `ChunkReceiver`. */
  onData(receive: ChunkReceiver['receive'], target?: ChunkReceiver['target']): void;
  /** Called once, whichever side has closed the stream, and also after an error. */
  onClose(listener: () => void): void;
  /** Stops `onData` until `resume`, after at most one more chunk. Both are idempotent. */
  pause(): void;
  resume(): void;
  /** Sends the messages in as few packets as possible. Does nothing after the stream has closed. */
  write(messages: readonly OutgoingMessage[]): void;
  /** Closes the stream after all written messages. */
  end(): void;
  /** Closes the stream at once. Written messages may be lost. */
  destroy(): void;
}
