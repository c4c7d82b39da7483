// Large requests of all connections wait for each other, and take at most half of the event loop's time.
// Small requests are served in between.

export class LargeRequestScheduler {
  readonly #waiting: (() => void)[] = [];

  /** Calls `onScheduled` once, when all earlier requests have had their turn. It must not throw. */
  wait(onScheduled: () => void): void {
    this.#waiting.push(onScheduled);
    if (this.#waiting.length === 1) setImmediate(this.#next);
  }

  readonly #next = (): void => {
    const startedMs = performance.now();
    this.#waiting[0]!();
    // The request's handler continues in microtasks, so its duration is measured in the next turn of the
    // event loop. The next large request then waits equally long.
    setImmediate(() => {
      this.#waiting.shift();
      if (this.#waiting.length === 0) return;
      const tookMs = performance.now() - startedMs;
      if (tookMs < 1) this.#next();
      else setTimeout(this.#next, tookMs);
    });
  };
}
