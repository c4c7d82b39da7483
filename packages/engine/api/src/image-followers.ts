// Tells the open streams that the metadata image has changed. A node can have thousands of them, so they are
// called over as many turns of the event loop as they need, and after the node's other parts have the image.

import { LongWork, type WorkScheduler } from '@tidemark/async';

export class ImageFollowers {
  readonly #scheduler: WorkScheduler;
  readonly #onFatal: (cause: unknown) => void;
  readonly #listeners = new Set<() => void>();
  #isOutdated = false;
  #isRunning = false;

  constructor(scheduler: WorkScheduler, onFatal: (cause: unknown) => void) {
    this.#scheduler = scheduler;
    this.#onFatal = onFatal;
  }

  /**
   * Calls `listener` after each change, or once for several, until the returned function is called. The
   * listener reads the current image itself, and must not throw.
   */
  add(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  imageChanged(): void {
    this.#isOutdated = true;
    if (this.#isRunning) return;
    this.#isRunning = true;
    Promise.resolve()
      .then(() => this.#run())
      .catch(this.#onFatal);
  }

  async #run(): Promise<void> {
    const work = new LongWork(this.#scheduler, { owner: '', lane: this });
    while (this.#isOutdated) {
      this.#isOutdated = false;
      await work.forEach([...this.#listeners], (listener) => this.#listeners.has(listener) && listener());
    }
    this.#isRunning = false;
  }
}
