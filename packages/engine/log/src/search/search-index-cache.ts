// Search indexes in memory, limited in bytes. The least recently used ones are dropped first.

import type { Segment } from '../segment/segment.ts';
import type { SearchIndex } from './search-index.ts';

export class SearchIndexCache {
  readonly #limitBytes: number;
  /** Least recently used first. */
  readonly #indexes = new Map<Segment, SearchIndex>();
  #usedBytes = 0;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  get(segment: Segment): SearchIndex | undefined {
    const index = this.#indexes.get(segment);
    if (index === undefined) return undefined;
    this.#indexes.delete(segment);
    this.#indexes.set(segment, index);
    return index;
  }

  /**
   * Caches the index and evicts older ones as necessary. The new index is kept even if it alone exceeds the
   * limit.
   */
  put(segment: Segment, index: SearchIndex): void {
    this.drop(segment);
    this.#indexes.set(segment, index);
    this.#usedBytes += index.sizeBytes;
    for (const oldest of this.#indexes.keys()) {
      if (this.#usedBytes <= this.#limitBytes || oldest === segment) break;
      this.drop(oldest);
    }
  }

  drop(segment: Segment): void {
    this.#usedBytes -= this.#indexes.get(segment)?.sizeBytes ?? 0;
    this.#indexes.delete(segment);
  }
}
