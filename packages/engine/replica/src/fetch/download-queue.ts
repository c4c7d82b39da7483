// The partitions of one streaming fetch that wait for the object store. The remote tier allows a reader only
// a few downloads that it has not read yet. Contract: the other partitions get their turn in the order in
// which they asked.

import type { FetchOutcome } from '../requests.ts';

export class DownloadQueue<Entry> {
  readonly #wake: (entry: Entry) => void;
  /** The entries whose download is running, or is finished but has not been read yet. */
  readonly #started = new Set<Entry>();
  readonly #postponed = new Set<Entry>();

  /** `wake` asks for another read of the entry. */
  constructor(wake: (entry: Entry) => void) {
    this.#wake = wake;
  }

  /** See `UnifiedReadOptions.earlierDownloads`. */
  earlierDownloads(entry: Entry): number {
    if (this.#started.has(entry)) return 0;
    return (this.#next ?? entry) === entry ? this.#started.size : Infinity;
  }

  /** Called after each read of the entry, and without an outcome when the entry is removed. */
  update(entry: Entry, outcome?: Pick<FetchOutcome, 'download' | 'isPostponed'>): void {
    if (outcome?.isPostponed === true) {
      this.#postponed.add(entry);
      return;
    }
    const hasLeft = this.#started.delete(entry) || this.#postponed.delete(entry);
    if (outcome?.download !== undefined) this.#started.add(entry);
    const next = hasLeft ? this.#next : undefined;
    if (next !== undefined) this.#wake(next);
  }

  get #next(): Entry | undefined {
    return this.#postponed.size === 0 ? undefined : this.#postponed.values().next().value;
  }
}
