// Accounts for a limited resource of a broker that all clients share. A namespace may hold only as much as it
// leaves free, so the first namespace gets up to half of the capacity, and the next up to half of the rest.
// Clients outside of namespaces can use the whole capacity.

export class SharedCapacity {
  readonly max: number;
  readonly #usedByNamespace = new Map<string, number>();
  #used = 0;

  constructor(max: number) {
    this.max = max;
  }

  get used(): number {
    return this.#used;
  }

  get isFull(): boolean {
    return this.#used >= this.max;
  }

  /**
   * Returns false if the amount is not available to the namespace. Otherwise, the caller must `release` it.
   */
  acquire(namespace: string | undefined, amount = 1): boolean {
    if (!this.fits(namespace, amount)) return false;
    this.charge(namespace, amount);
    return true;
  }

  fits(namespace: string | undefined, amount: number, max = this.max): boolean {
    const reserve = namespace === undefined ? 0 : this.usedBy(namespace) + amount;
    return this.#used + amount + reserve <= max;
  }

  release(namespace: string | undefined, amount = 1): void {
    this.charge(namespace, -amount);
  }

  usedBy(namespace: string): number {
    return this.#usedByNamespace.get(namespace) ?? 0;
  }

  /** Counts the amount even if it does not fit. */
  charge(namespace: string | undefined, amount: number): void {
    this.#used += amount;
    if (namespace === undefined) return;
    const used = this.usedBy(namespace) + amount;
    if (used === 0) this.#usedByNamespace.delete(namespace);
    else this.#usedByNamespace.set(namespace, used);
  }
}
