// The pages of the states in one partition of `__share_group_state`, including uncommitted ones.

import { TimelineMap, byteArrayBytes, stringBytes } from '@tidemark/core';
import { countPagesUpTo } from './paged-state.ts';
import type { StoredPage } from './share-state-record.ts';

const NONE: readonly StoredPage[] = [];

export class PageTable {
  readonly #pages = new TimelineMap<StoredPage>(
    ({ id, bytes }) => 320 + stringBytes(id.groupId) + byteArrayBytes(bytes),
  );
  /**
   * Cache from a state's key to its pages in offset order. An entry is built on first use, and `set` keeps it
   * up to date.
   */
  readonly #sorted = new Map<string, StoredPage[]>();

  get sizeBytes(): number {
    return this.#pages.sizeBytes;
  }

  /** Returns the pages of a state in offset order. The list is not a copy, so a later `set` modifies it. */
  of(key: string): readonly StoredPage[] {
    const pages = this.#pages.latest(key);
    if (pages.size === 0) return NONE;
    let sorted = this.#sorted.get(key);
    if (sorted === undefined) {
      sorted = [...pages.values()].sort((one, other) => one.firstOffset - other.firstOffset);
      this.#sorted.set(key, sorted);
    }
    return sorted;
  }

  /**
   * Stores a page, or removes it if `page` is undefined. `offset` is the position of the page's record in
   * `__share_group_state`.
   */
  set(offset: number, key: string, firstOffset: number, page: StoredPage | undefined): void {
    this.#pages.set(offset, key, String(firstOffset), page);
    const sorted = this.#sorted.get(key);
    if (sorted === undefined) return;
    const at = countPagesUpTo(sorted, firstOffset - 1);
    const replaced = sorted[at]?.firstOffset === firstOffset ? 1 : 0;
    if (page === undefined) sorted.splice(at, replaced);
    else sorted.splice(at, replaced, page);
    if (sorted.length === 0) this.#sorted.delete(key);
  }

  commit(highWatermark: number): void {
    this.#pages.commit(highWatermark);
  }

  /** Undoes the uncommitted page records from `endOffset` on, and returns the keys of the affected states. */
  revertTo(endOffset: number): ReadonlySet<string> {
    const keys = this.#pages.revertTo(endOffset);
    for (const key of keys) this.#sorted.delete(key);
    return keys;
  }
}
