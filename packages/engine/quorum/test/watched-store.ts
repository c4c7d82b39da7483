// A store that counts open iterators and rejects invalid iterator use: concurrent reads, and reads after
// close. The simulated store allows both, LevelDB does not.

import type {
  KeyValueEntry,
  KeyValueIterator,
  KeyValueRange,
  KeyValueStore,
  KeyValueWrite,
} from '@tidemark/core';

export class WatchedStore implements KeyValueStore {
  openIterators = 0;
  /** Number of pieces read. */
  reads = 0;
  readonly #store: KeyValueStore;

  readonly #pause: () => Promise<void>;

  /** `pause` delays every iterator read. */
  constructor(store: KeyValueStore, pause: () => Promise<void>) {
    this.#store = store;
    this.#pause = pause;
  }

  write(writes: readonly KeyValueWrite[], options: { readonly sync: boolean }): Promise<void> {
    return this.#store.write(writes, options);
  }

  get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#store.get(key);
  }

  iterate(range: KeyValueRange): KeyValueIterator {
    const iterator = this.#store.iterate(range);
    this.openIterators += 1;
    const state = { isReading: false, isClosed: false };
    const check = (): void => {
      if (state.isReading) throw new Error('an iterator is read concurrently');
      if (state.isClosed) throw new Error('an iterator is used after it was closed');
    };
    return {
      next: async (maxBytes): Promise<readonly KeyValueEntry[]> => {
        check();
        state.isReading = true;
        this.reads += 1;
        await this.#pause();
        const entries = await iterator.next(maxBytes);
        state.isReading = false;
        check();
        return entries;
      },
      close: () => {
        if (!state.isClosed) this.openIterators -= 1;
        state.isClosed = true;
        return iterator.close();
      },
    };
  }

  close(): Promise<void> {
    return this.#store.close();
  }
}
