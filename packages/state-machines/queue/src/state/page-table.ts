// The pages of the states in one partition of `__share_group_state`, including uncommitted ones.

import { TimelineMap } from '@tidemark/core';
import { countPagesUpTo } from './paged-state.ts';
import type { StoredPage } from './share-state-record.ts';

const NONE: readonly StoredPage[] = [];

export class PageTable {
  readonly #pages = new TimelineMap<StoredPage>();
  /** Built when the pages of a state are first needed, and then kept up to date. */
  readonly #sorted = new Map<string, StoredPage[]>();

  /** The pages of a state, in offset order. `set` changes the list. */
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

  /** `offset` is that of the record. Undefined removes the page. */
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

  /** Returns the keys of the affected states. */
  revertTo(endOffset: number): ReadonlySet<string> {
    const keys = this.#pages.revertTo(endOffset);
    for (const key of keys) this.#sorted.delete(key);
    return keys;
  }
}
