// A map with a size limit and expiry, for keys that clients choose and later abandon. Without expiry,
// abandoned entries would accumulate for days, until the size limit is reached.

/**
 * Each `set` removes the oldest entries while they have expired or there are too many. `get` can return an
 * expired value.
 */
export class RecentMap<K, V> {
  /** Oldest first. */
  readonly #entries = new Map<K, V>();
  readonly #maxSize: number;
  readonly #isExpired: (value: V) => boolean;

  constructor(maxSize: number, isExpired: (value: V) => boolean) {
    this.#maxSize = maxSize;
    this.#isExpired = isExpired;
  }

  get size(): number {
    return this.#entries.size;
  }

  get(key: K): V | undefined {
    return this.#entries.get(key);
  }

  /** Makes the entry the newest one. */
  set(key: K, value: V): void {
    const entries = this.#entries;
    entries.delete(key);
    for (const [oldKey, oldValue] of entries) {
      if (entries.size < this.#maxSize && !this.#isExpired(oldValue)) break;
      entries.delete(oldKey);
    }
    entries.set(key, value);
  }

  delete(key: K): void {
    this.#entries.delete(key);
  }
}
