// Reports when a broker loses or regains contact with the controller. Isolation depends on the time, so it
// has to be polled.

export class IsolationMonitor {
  readonly #isIsolated: () => boolean;
  readonly #listeners = new Set<(isIsolated: boolean) => void>();
  #lastSample = false;
  #hasChanged = false;

  constructor(isIsolated: () => boolean) {
    this.#isIsolated = isIsolated;
  }

  /**
   * Returns whether the broker is isolated now. The caller may cache the result: if the state has changed,
   * the next `poll` notifies the listeners, even if it has changed back by then.
   */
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
