// Waits for a number of jobs or records, and checks that each arrives once.

export class Countdown {
  /** Resolves when all have arrived. */
  readonly done: Promise<void>;
  readonly #hasArrived: Uint8Array;
  #missing: number;
  #resolve = (): void => undefined;
  #reject = (_error: Error): void => undefined;

  constructor(total: number) {
    this.#hasArrived = new Uint8Array(total);
    this.#missing = total;
    this.done = new Promise((resolve, reject) => ([this.#resolve, this.#reject] = [resolve, reject]));
  }

  /** `sequence` is from 0 to `total` - 1. */
  arrive(sequence: number): void {
    if (this.#hasArrived[sequence] === 1) this.#reject(new Error(`number ${sequence} has arrived twice`));
    this.#hasArrived[sequence] = 1;
    if (--this.#missing === 0) this.#resolve();
  }
}
