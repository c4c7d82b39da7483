// Limits what all downloads together receive in one turn of the event loop. libuv reads each socket up to 32 times before it serves the
// next one, and a replicated write, which takes many turns, would wait for that in each of them.

import type { Socket } from 'node:net';

export const TURN_BYTES = 256 * 1024;

export class DownloadTurns {
  /** In the order in which they continue. */
  readonly #paused = new Set<Socket>();
  #receivedBytes = 0;
  #isScheduled = false;

  /** Returns false if the caller must pause the socket, which is resumed in a later turn. */
  received(socket: Socket, sizeBytes: number): boolean {
    this.#receivedBytes += sizeBytes;
    this.#schedule();
    if (this.#receivedBytes < TURN_BYTES) return true;
    this.#paused.add(socket);
    return false;
  }

  #schedule(): void {
    if (!this.#isScheduled) setImmediate(() => this.#beginTurn());
    this.#isScheduled = true;
  }

  #beginTurn(): void {
    this.#isScheduled = false;
    this.#receivedBytes = 0;
    const [first] = this.#paused;
    if (first !== undefined) this.#paused.delete(first.resume());
    if (this.#paused.size > 0) this.#schedule();
  }
}
