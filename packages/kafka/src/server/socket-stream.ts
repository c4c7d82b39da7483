// A TCP or TLS socket as a `ByteStream`.

import type { Socket } from 'node:net';
import type { ByteStream, OutgoingMessage } from './byte-stream.ts';

export class SocketStream implements ByteStream {
  readonly #socket: Socket;

  constructor(socket: Socket) {
    this.#socket = socket;
    // 'close' follows. A broken connection is not an error of this node.
    socket.on('error', () => undefined);
  }

  onData(listener: (chunk: Buffer) => void): void {
    this.#socket.on('data', listener);
  }

  onClose(listener: () => void): void {
    this.#socket.once('close', listener);
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    if (this.#socket.isPaused()) this.#socket.resume();
  }

  write(messages: readonly OutgoingMessage[]): void {
    this.#socket.cork();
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
    this.#socket.uncork();
  }

  end(): void {
    this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }
}
