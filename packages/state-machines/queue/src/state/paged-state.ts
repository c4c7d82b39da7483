// A large state is stored as pages, each with a few hundred state batches, plus the batches that have changed
// since the pages were written. The changed batches override the pages. Pages are split and merged like the
// leaves of a B-tree, so the cost of a change does not depend on the size of the state.

import { mergeBatches, type ShareState, type StateBatch } from './share-state.ts';
import { readPageBatches, buildStatePage, type StatePage } from './state-page.ts';

export interface PagedState extends ShareState {
  /** The pages of the state, in offset order and without overlaps. A small state has none. */
  readonly pages?: readonly StatePage[] | undefined;
}

/** The batches of the state in offset order, from `firstOffset` on. Decodes one page at a time. */
export function* allStateBatches(state: PagedState, firstOffset = state.startOffset): Generator<StateBatch> {
  const changes = new BatchReader(state.batches);
  for (const page of state.pages ?? []) {
    if (page.lastOffset < firstOffset) continue;
    yield* mergeBatches(readPageBatches(page), changes.takeBefore(page.lastOffset + 1), firstOffset);
  }
  yield* mergeBatches([], changes.takeBefore(Infinity), firstOffset);
}

export interface PageChanges {
  /** Map from a page's first offset to its new content, or to undefined if the page is removed. */
  readonly pages: ReadonlyMap<number, StatePage | undefined>;
  /** The batches that stay outside the pages. */
  readonly batches: readonly StateBatch[];
}

/**
 * Moves a state's batches into its pages, in offset order, and stops once the changed pages total `maxBytes`.
 * Each changed page is charged an extra `keyBytes` for the key of its record.
 */
export function moveToPages(
  state: PagedState,
  { pageBatches, maxBytes, keyBytes }: Readonly<Record<'keyBytes' | 'maxBytes' | 'pageBatches', number>>,
): PageChanges {
  const { startOffset } = state;
  const pages = [...(state.pages ?? [])];
  const changes = new BatchReader(state.batches);
  const changed = new Map<number, StatePage | undefined>();
  for (let bytes = 0; changes.nextOffset < Infinity && bytes < maxBytes;) {
    const at = Math.max(0, countPagesUpTo(pages, changes.nextOffset) - 1);
    const [page, next] = [pages[at], pages[at + 1]];
    const taken = changes.takeBefore(next?.firstOffset ?? Infinity, pageBatches);
    let batches = mergeBatches(page === undefined ? [] : readPageBatches(page), taken, startOffset);
    const isJoined = next !== undefined && 3 * batches.length < pageBatches;
    if (isJoined) batches = mergeBatches(batches, readPageBatches(next), startOffset);
    const added = evenParts(batches, pageBatches).map(buildStatePage);
    for (const removed of pages.splice(at, isJoined ? 2 : 1, ...added)) {
      changed.set(removed.firstOffset, undefined);
      bytes += keyBytes;
    }
    for (const each of added) {
      changed.set(each.firstOffset, each);
      bytes += keyBytes + each.bytes.length;
    }
  }
  return { pages: changed, batches: changes.takeBefore(Infinity) };
}

/** The number of pages that begin at or before an offset. */
export function countPagesUpTo(pages: readonly StatePage[], offset: number): number {
  let [low, high] = [0, pages.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (pages[middle]!.firstOffset <= offset) low = middle + 1;
    else high = middle;
  }
  return low;
}

function evenParts(batches: readonly StateBatch[], maxLength: number): (readonly StateBatch[])[] {
  const count = Math.ceil(batches.length / maxLength);
  const startOf = (part: number): number => Math.floor((part * batches.length) / count);
  return Array.from({ length: count }, (_, part) => batches.slice(startOf(part), startOf(part + 1)));
}

/** A cursor over sorted state batches. It splits a batch if a read ends in the middle of it. */
class BatchReader {
  readonly #batches: readonly StateBatch[];
  #at = 0;
  /** `takeBefore` has already returned the records before this offset. */
  #takenTo = 0;

  constructor(batches: readonly StateBatch[]) {
    this.#batches = batches;
  }

  /** The first offset that has not been taken yet, or Infinity after the last batch. */
  get nextOffset(): number {
    return Math.max(this.#takenTo, this.#batches[this.#at]?.firstOffset ?? Infinity);
  }

  takeBefore(endOffset: number, maxCount = Infinity): readonly StateBatch[] {
    const taken: StateBatch[] = [];
    while (this.nextOffset < endOffset && taken.length < maxCount) {
      const batch = this.#batches[this.#at]!;
      const firstOffset = this.nextOffset;
      const lastOffset = Math.min(batch.lastOffset, endOffset - 1);
      const isWhole = firstOffset === batch.firstOffset && lastOffset === batch.lastOffset;
      taken.push(isWhole ? batch : { ...batch, firstOffset, lastOffset });
      this.#takenTo = lastOffset + 1;
      if (lastOffset === batch.lastOffset) this.#at += 1;
    }
    return taken;
  }
}
