// Reads a socket without allocating a buffer for each chunk. Node offers this as the option `onread`, but
// only for outgoing connections. This file sets the internal properties behind that option on an accepted
// one, and uses 'data' events if it does not find them, or with TLS.

import type { Socket } from 'node:net';

export interface ChunkReceiver {
  /** `chunk` is valid only during the call. */
  readonly receive: (chunk: Buffer) => void;
  /**
   * Called after `receive`. Returns memory for the next chunk, which must stay reserved until that has
   * arrived or the socket has closed.
   */
  readonly target?: (() => Uint8Array | undefined) | undefined;
}

interface SocketInternals {
  readonly _handle?: { useUserBuffer?(buffer: Uint8Array): void } | null;
  [property: symbol]: unknown;
}

/** Shared by all sockets, because a read and its callback are never interrupted by another read. */
const scratch = Buffer.allocUnsafeSlow(64 * 1024);

/** Passes all further data of the socket to `receiver`. `pause` and `resume` work as usual. */
export function readSocket(socket: Socket, receiver: ChunkReceiver): void {
  socket.on('data', (chunk: Buffer) => {
    receiver.receive(chunk);
    // Switch to direct reads only when the stream has emitted all the data that it has buffered, to keep the
    // bytes in order.
    if (socket.readableLength === 0 && !('encrypted' in socket)) readDirectly(socket, receiver);
  });
}

function readDirectly(socket: Socket, receiver: ChunkReceiver): void {
  const internals = socket as unknown as SocketInternals;
  const symbols = Object.getOwnPropertySymbols(socket);
  const [buffer, callback, nextBuffer] = ['kBuffer', 'kBufferCb', 'kBufferGen'].map((name) =>
    symbols.find(({ description }) => description === name),
  );
  if (!buffer || !callback || !nextBuffer || internals._handle?.useUserBuffer === undefined) return;
  internals[buffer] = scratch;
  internals[callback] = (length: number, target: Uint8Array): boolean => {
    receiver.receive(Buffer.from(target.buffer, target.byteOffset, length));
    return !socket.isPaused();
  };
  internals[nextBuffer] = (): Uint8Array => receiver.target?.() ?? scratch;
  internals._handle.useUserBuffer(scratch);
  // If the socket is already paused, pause it again: in direct mode, `pause` also stops the reads, which the
  // stream would no longer buffer.
  if (socket.isPaused()) socket.pause();
}
