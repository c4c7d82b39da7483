// SimBucket: the objects of a SimObjectStore, without time or faults. Checkers and tests read and change it
// directly.

import { type ObjectPage } from '@tidemark/core';

const KEY = /^[\w.=-]+(\/[\w.=-]+)*$/;

export class SimBucket {
  readonly #objects = new Map<string, Uint8Array>();
  /** Every folder that has ever had an object. */
  readonly #folders = new Set<string>();
  readonly #onViolation: (message: string) => void;

  constructor(onViolation: (message: string) => void) {
    this.#onViolation = onViolation;
  }

  /** Sorted. */
  keys(prefix = ''): string[] {
    return [...this.#objects.keys()].filter((key) => key.startsWith(prefix)).toSorted();
  }

  /** The stored bytes, not a copy: changing them damages the object. */
  get(key: string): Uint8Array | undefined {
    return this.#objects.get(key);
  }

  put(key: string, bytes: Uint8Array): void {
    const old = this.#objects.get(key);
    if (old !== undefined && Buffer.compare(old, bytes) !== 0)
      this.#onViolation(`${key} was overwritten with different bytes`);
    if (!KEY.test(key)) this.#onViolation(`${key} is not a valid key`);
    if (this.#folders.has(`${key}/`)) this.#onViolation(`${key} is both a key and a folder`);
    for (let end = key.indexOf('/'); end !== -1; end = key.indexOf('/', end + 1)) {
      const folder = key.slice(0, end);
      if (this.#objects.has(folder)) this.#onViolation(`${folder} is both a key and a folder`);
      this.#folders.add(`${folder}/`);
    }
    this.#objects.set(key, bytes);
  }

  delete(key: string): void {
    this.#objects.delete(key);
  }

  /** The keys and folders directly in `folder`. */
  children(folder: string, includesEmptyFolders: boolean): string[] {
    const children = new Set<string>();
    for (const name of [...this.#objects.keys(), ...(includesEmptyFolders ? this.#folders : [])]) {
      if (name === folder || !name.startsWith(folder)) continue;
      const end = name.indexOf('/', folder.length);
      children.add(end === -1 ? name : name.slice(0, end + 1));
    }
    return [...children];
  }

  /** `names` are results of `children`. */
  page(names: readonly string[], next: string | undefined): ObjectPage {
    return {
      objects: names
        .filter((name) => !name.endsWith('/'))
        .map((key) => ({ key, sizeBytes: this.#objects.get(key)!.length })),
      folders: names.filter((name) => name.endsWith('/')),
      next,
    };
  }
}
