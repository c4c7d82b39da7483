// Limits how many bytes all downloads together receive in one turn of the event loop. Otherwise libuv reads
// up to 2 MiB from each socket before it serves the next socket. A replicated write takes many turns, and
// would be delayed by those reads in every turn.

import type { Readable } from 'node:stream';

const TURN_BYTES = 256 * 1024;

export class DownloadTurns {
  /** Paused downloads, in the order in which they will be resumed. */
  readonly #paused = new Set<Readable>();
  #receivedBytes = 0;
  #isScheduled = false;

  follow(response: Readable): void {
    response.on('data', ({ length }: Buffer) => {
      this.#receivedBytes += length;
      if (this.#receivedBytes >= TURN_BYTES) this.#paused.add(response.pause());
      this.#schedule();
    });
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
