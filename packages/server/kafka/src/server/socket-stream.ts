// A TCP or TLS socket as a `ByteStream`.

import type { Socket } from 'node:net';
import { type ChunkReceiver, readSocket } from '@tidemark/net';
import type { ByteStream, OutgoingMessage } from './byte-stream.ts';

export class SocketStream implements ByteStream {
  readonly #socket: Socket;
  #isPaused = false;

  constructor(socket: Socket) {
    this.#socket = socket;
    // 'close' follows. A broken connection is not an error of this node.
    socket.on('error', () => undefined);
  }

  onData(receive: ChunkReceiver['receive'], target?: ChunkReceiver['target']): void {
    readSocket(this.#socket, {
      target,
      receive: (chunk) => {
        if (this.#isPaused) this.#socket.pause();
        receive(chunk);
      },
    });
  }

  onClose(listener: () => void): void {
    this.#socket.once('close', listener);
  }

  /**
   * Takes effect with the next chunk, because a socket that is not read does not notice that its client has
   * disconnected.
   */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#socket.isPaused()) this.#socket.resume();
  }

  write(messages: readonly OutgoingMessage[]): void {
    const isGathered = messages.length > 1 || messages[0]?.parts.length !== 1;
    if (isGathered) this.#socket.cork();
    for (const { parts, taken } of messages) {
      const last = parts.length - 1;
      for (const [at, part] of parts.entries()) {
        if (at === last && taken !== undefined) {
          this.#socket.write(part, (error?: Error | null) => {
            if (!error) taken();
          });
        } else this.#socket.write(part);
      }
    }
    if (isGathered) this.#socket.uncork();
  }

  end(): void {
    this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }
}
