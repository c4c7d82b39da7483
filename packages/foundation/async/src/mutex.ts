// Runs actions one at a time in FIFO order. Contract: a rejection goes to its caller and does not affect
// later actions.

export class Mutex {
  #last: Promise<unknown> = Promise.resolve();

  run<T>(action: () => Promise<T>): Promise<T> {
    const result = this.#last.then(action);
    // The caller handles the rejection. The queue only waits for the end.
    this.#last = result.then(
      () => undefined,
      () => undefined,
    );
    return result;
  }
}
