// ObjectStore: immutable objects in a bucket, for tiered storage. It has only the operations on which
// S3-compatible stores agree: no conditional writes, overwrites or multipart uploads. Each call ends within
// the store's deadline, and is never retried below this port.

/**
 * - `not_found`: the store confirmed that the object does not exist. A missing bucket is `rejected`.
 * - `rejected`: a retry fails until an operator changes credentials, permissions or settings.
 * - `unavailable`: any other failure, including a timeout. A write may have taken effect, or may still do so
 *   later.
 */
export type ObjectStoreErrorCode = 'not_found' | 'rejected' | 'unavailable';

/** The only error with which an `ObjectStore` rejects. The message contains no credentials. */
export class ObjectStoreError extends Error {
  override readonly name = 'ObjectStoreError';
  readonly code: ObjectStoreErrorCode;
  /** The key, or the prefix of a listing. */
  readonly key: string;

  constructor(code: ObjectStoreErrorCode, operation: keyof ObjectStore, key: string, detail: string) {
    super(`${operation} ${key}: ${detail}`);
    this.code = code;
    this.key = key;
  }
}

/** A part of a listing, in no particular order. */
export interface ObjectPage {
  readonly objects: readonly { readonly key: string; readonly sizeBytes: number }[];
  /**
   * The full key prefixes of the subfolders, each ending with `/`. Some stores still list a folder after its
   * last object was deleted.
   */
  readonly folders: readonly string[];
  /** Continues the listing. Undefined on the last page; other pages may be empty. */
  readonly next: string | undefined;
}

/**
 * Keys are `/`-separated names of letters, digits, `.`, `_`, `-` and `=`. No key is the folder of another
 * key.
 */
export interface ObjectStore {
  /**
   * Stores the concatenated parts durably and atomically, and has the store verify a checksum. The key is
   * new, or was only written with the same bytes. The caller does not change the parts until the call ends.
   */
  put(key: string, parts: readonly Uint8Array[]): Promise<void>;
  /**
   * Returns exactly `length` bytes (at least 1) from `position`, which the caller owns. An object that is too
   * short is `unavailable`. `into` has that length, and is used instead of a new buffer. After a failure, the
   * store may still write to it.
   */
  get(key: string, position: number, length: number, into?: Uint8Array): Promise<Uint8Array>;
  /**
   * Lists at most 1,000 direct children of `folder`, which is empty or ends with `/`. Listed objects may be
   * deleted between two pages.
   */
  list(folder: string, next?: string): Promise<ObjectPage>;
  /** Succeeds if the object does not exist. */
  delete(key: string): Promise<void>;
  /** Fails running and later calls as `unavailable`, without waiting for the store. */
  close(): void;
}
