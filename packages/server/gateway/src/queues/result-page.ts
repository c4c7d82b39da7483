// Collects the results of child jobs for one GetChildren response. Results arrive in the order in which the
// children ended, not in index order, and together they can be far larger than the broker's memory.
//
// The page therefore keeps only the results with the lowest indexes from `fromIndex` on. It exceeds
// `maxBytes` by less than one result.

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

  /**
   * Adds the result of the child at `index`, and evicts the highest indexes if the page overflows. Do not add
   * an index twice.
   */
  add(index: number, result: Uint8Array): void {
    const indexes = this.#indexes;
    if (index < this.#fromIndex || (this.#sizeBytes >= this.#maxBytes && index > indexes.at(-1)!)) return;
    indexes.splice(indexes.findLastIndex((each) => each < index) + 1, 0, index);
    // Copy the result, because it is a view into a larger response that would otherwise stay in memory.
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
