// Reports when a broker loses or regains contact with the controller. Isolation depends on the time, so it has to be polled.

export class IsolationMonitor {
  readonly #isIsolated: () => boolean;
  readonly #listeners = new Set<(isIsolated: boolean) => void>();
  #lastSample = false;
  #hasChanged = false;

  constructor(isIsolated: () => boolean) {
    this.#isIsolated = isIsolated;
  }

  /** The current state, for a caller that keeps it. The next `poll` notifies the listeners of a change, even if it was reverted by then. */
  sample(): boolean {
    const isIsolated = this.#isIsolated();
    if (isIsolated !== this.#lastSample) this.#hasChanged = true;
    this.#lastSample = isIsolated;
    return isIsolated;
  }

  poll(): void {
    const isIsolated = this.sample();
    if (!this.#hasChanged) return;
    this.#hasChanged = false;
    for (const listener of [...this.#listeners]) listener(isIsolated);
  }

  /** Returns an unsubscribe function. */
  onChange(listener: (isIsolated: boolean) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}
