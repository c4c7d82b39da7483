import type { ObjectStoreErrorCode } from '@tidemark/core';

/**
 * A failure with a known class. `StoreCalls` adds the operation and the key, and reports all other errors as
 * `unavailable`.
 */
export class StoreFailure extends Error {
  readonly code: ObjectStoreErrorCode;

  constructor(code: ObjectStoreErrorCode, detail: string) {
    super(detail);
    this.code = code;
  }

  static from(error: unknown): StoreFailure {
    if (error instanceof StoreFailure) return error;
    return new StoreFailure('unavailable', error instanceof Error ? error.message : String(error));
  }
}
