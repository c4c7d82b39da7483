// The results of the children in one response. They arrive in the order in which the children have ended, and together they can be far larger than
// the memory of the broker.
//
// Contract: it keeps the results with the lowest indexes from `fromIndex` on, and exceeds `maxBytes` by less than one of them.

export class ResultPage {
  readonly #fromIndex: number;
  readonly #maxBytes: number;
  readonly #results = new Map<number, Uint8Array>();
  /** The keys of `#results`, in ascending order. */
  readonly #indexes: number[] = [];
  #sizeBytes = 0;

  constructor(fromIndex: number, maxBytes: number) {
    this.#fromIndex = fromIndex;
    this.#maxBytes = maxBytes;
  }

  /** Each index is added at most once. */
  add(index: number, result: Uint8Array): void {
    const indexes = this.#indexes;
    if (index < this.#fromIndex || (this.#sizeBytes >= this.#maxBytes && index > indexes.at(-1)!)) return;
    indexes.splice(indexes.findLastIndex((each) => each < index) + 1, 0, index);
    // A copy, because the result is a view of a larger response.
    this.#results.set(index, new Uint8Array(result));
    this.#sizeBytes += result.length;
    for (;;) {
      const { length } = this.#results.get(indexes.at(-1)!)!;
      if (this.#sizeBytes - length < this.#maxBytes) return;
      this.#results.delete(indexes.pop()!);
      this.#sizeBytes -= length;
    }
  }

  get(index: number): Uint8Array | undefined {
    return this.#results.get(index);
  }
}
