// What the calls of all adapters share: valid keys, a deadline, and `ObjectStoreError` as the only error.

import { ObjectStoreError, type ObjectStore } from '@tidemark/core';
import { Deadlines, type Call } from './deadlines.ts';
import { StoreFailure } from './store-failure.ts';

export const MAX_PAGE_ENTRIES = 1_000;

/** Keys can come from the content of a bucket, so they must not be able to leave the folder or prefix. */
export function isValidKey(key: string): boolean {
  return key.split('/').every((name) => /^[\w.=-]+$/.test(name) && name !== '.' && name !== '..');
}

export const isValidFolder = (folder: string): boolean =>
  folder === '' || (folder.endsWith('/') && isValidKey(folder.slice(0, -1)));

export class StoreCalls {
  readonly #deadlines: Deadlines;

  /** `location` names the store in errors. */
  constructor(location: string, timeoutMs: number) {
    this.#deadlines = new Deadlines(
      timeoutMs,
      `${location} neither completed the request nor transferred 1 MiB within ${timeoutMs} ms; check the store, or raise remote.log.storage.request.timeout.ms`,
    );
  }

  async run<T>(operation: keyof ObjectStore, key: string, work: (call: Call) => Promise<T>): Promise<T> {
    if (!(operation === 'list' ? isValidFolder(key) : isValidKey(key)))
      throw new ObjectStoreError('rejected', operation, key, 'the name is not valid');
    try {
      return await this.#deadlines.run(work);
    } catch (error) {
      const { code, message } = StoreFailure.from(error);
      throw new ObjectStoreError(code, operation, key, message);
    }
  }

  close(): void {
    this.#deadlines.close();
  }
}
