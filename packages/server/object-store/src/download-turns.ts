// Limits what all downloads together receive in one turn of the event loop. libuv reads up to 2 MiB from each socket before it serves the
// next one, and a replicated write, which takes many turns, would wait for that in each of them.

import type { Readable } from 'node:stream';

const TURN_BYTES = 256 * 1024;

export class DownloadTurns {
  /** In the order in which they continue. */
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
