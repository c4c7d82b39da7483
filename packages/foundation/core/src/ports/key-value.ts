// KeyValueStore: a small ordered key-value store with atomic batches. It holds durable state that is not a
// log: a replica's vote, and the metadata as of an offset. The model follows LevelDB, which can implement it.
//
// Calls take effect in call order: a read sees all earlier writes and no later ones. Arrays passed to a call
// must not change until it settles. Returned arrays belong to the caller. After `close` every call rejects.
//
// A power failure leaves a prefix of the written batches, in order. It includes at least everything up to the
// last batch written with `sync`, and each batch survives completely or not at all.
//
// A write rejects with ENOSPC if the disk is full. Its batch may or may not survive a crash, so the caller
// must repeat it. Later writes are attempted again. After any other failed write the store rejects all later
// writes.

/** An undefined `value` removes the key. Removing a missing key is not an error. */
export interface KeyValueWrite {
  /** At least one byte. A batch with an empty key rejects with EINVAL and has no effect. */
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

export interface KeyValueEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface KeyValueRange {
  /** Inclusive. */
  readonly from: Uint8Array;
  /** Exclusive. */
  readonly to: Uint8Array;
}

export interface KeyValueIterator {
  /**
   * Returns the next entries: at least one, and at most `maxBytes` of keys and values. Returns none at the
   * end. Only one call at a time. Rejects with ENOSPC if a write has failed with ENOSPC since the iterator
   * was created. Create a new iterator in this case.
   */
  next(maxBytes: number): Promise<readonly KeyValueEntry[]>;
  /** Idempotent. */
  close(): Promise<void>;
}

export interface KeyValueStore {
  /**
   * Applies all writes or none. For the same key the last write wins. With `sync`, this batch and all earlier
   * ones are durable when the promise resolves. Rejects with DiskError. After any code except ENOSPC all
   * later writes reject, too.
   */
  write(writes: readonly KeyValueWrite[], options: { readonly sync: boolean }): Promise<void>;
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  /**
   * Iterates over the range in byte order of the keys, as of the time of the call. Later writes have no
   * effect on it.
   */
  iterate(range: KeyValueRange): KeyValueIterator;
  /** Waits for writes in progress. Idempotent. */
  close(): Promise<void>;
}
