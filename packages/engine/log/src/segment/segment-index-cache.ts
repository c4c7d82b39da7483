// LRU cache for the indexes of rolled segments, limited in bytes. Contract: invalid index files are reported,
// rebuilt from the log and written again. Files without a checksum are completed from the log first. No index
// file is written for a removed segment, although a reader may still use it.

import { buildIndexes } from './index-builder.ts';
import type { IndexCache, LogContext } from '../log-context.ts';
import { loadIndexes, type IndexChecksums, type SegmentIndexes } from '../indexes/segment-indexes.ts';
import type { Segment } from './segment.ts';

const ENTRY_OVERHEAD_BYTES = 512;

interface Context extends Pick<LogContext, 'disk' | 'files' | 'searchIndexes' | 'warn'> {
  /**
   * Runs `save` and resolves with whether it succeeded. A full disk is only reported. Any other disk error
   * takes the folder offline.
   */
  readonly attempt: (what: string, save: () => Promise<void>) => Promise<boolean>;
}

export class SegmentIndexCache implements IndexCache {
  readonly #context: Context;
  readonly #limitBytes: number;
  /** The cached indexes of each segment, least recently used first. */
  readonly #loaded = new Map<Segment, Promise<SegmentIndexes>>();
  readonly #sizes = new Map<Segment, number>();
  /** Index files that are being written. */
  readonly #writing = new Map<Segment, Promise<boolean>>();
  readonly #retired = new WeakSet<Segment>();
  #usedBytes = 0;

  constructor(context: Context, limitBytes: number) {
    this.#context = context;
    this.#limitBytes = limitBytes;
  }

  async load(segment: Segment, endOffset: number): Promise<SegmentIndexes> {
    if (segment.indexes !== undefined) return segment.indexes;
    const known = this.#loaded.get(segment);
    const loading = known ?? this.#read(segment, endOffset);
    this.#loaded.delete(segment);
    this.#loaded.set(segment, loading);
    if (known !== undefined) return known;
    try {
      const indexes = await loading;
      if (this.#loaded.get(segment) === loading) this.#charge(segment, indexes);
      return indexes;
    } catch (error) {
      this.#loaded.delete(segment);
      throw error;
    }
  }

  async retire(segment: Segment): Promise<void> {
    this.#retired.add(segment);
    this.#context.searchIndexes.drop(segment);
    this.#drop(segment);
    await this.#writing.get(segment);
  }

  #drop(segment: Segment): void {
    this.#loaded.delete(segment);
    this.#usedBytes -= this.#sizes.get(segment) ?? 0;
    this.#sizes.delete(segment);
  }

  #charge(segment: Segment, indexes: SegmentIndexes): void {
    const size = indexes.memoryBytes + ENTRY_OVERHEAD_BYTES;
    this.#sizes.set(segment, size);
    this.#usedBytes += size;
    for (const oldest of this.#loaded.keys()) {
      if (this.#usedBytes <= this.#limitBytes || oldest === segment) break;
      // An entry that is still loading has no size yet, and dropping it would cause a second read.
      if (this.#sizes.has(oldest)) this.#drop(oldest);
    }
  }

  async #read(segment: Segment, endOffset: number): Promise<SegmentIndexes> {
    const { disk, files, warn } = this.#context;
    const { directory, baseOffset, sizeBytes } = segment;
    const expected = segment.stored?.indexes;
    const loaded = await loadIndexes(disk, directory, { baseOffset, sizeBytes, endOffset }, expected);
    if (loaded !== undefined && expected !== undefined) return loaded;
    const found = loaded?.checksumsBelow(endOffset);
    // Without checksums, either index file may have lost entries at its end, and retention would then
    // consider the segment older than it is. So rebuild both indexes from the last time index entry on.
    loaded?.rewindTo(loaded.times.lookup(Infinity) + 1);
    const held = await files.hold(segment.path);
    let built: SegmentIndexes;
    try {
      built = await buildIndexes(held.file, segment, loaded);
    } finally {
      await held.release();
    }
    if (loaded === undefined)
      warn(`The indexes of ${segment.path} were missing or corrupt and have been rebuilt.`);
    if (this.#retired.has(segment)) return built;
    if (found !== undefined && isSame(found, built.checksumsBelow(endOffset))) noteVerified(segment, found);
    else await this.#write(segment, built, endOffset);
    return built;
  }

  async #write(segment: Segment, indexes: SegmentIndexes, endOffset: number): Promise<void> {
    const { disk, attempt } = this.#context;
    const persist = async (): Promise<void> =>
      noteVerified(segment, await indexes.persist(disk, segment.directory, endOffset));
    const writing = attempt(`The indexes of ${segment.path}`, persist);
    this.#writing.set(segment, writing);
    try {
      await writing;
    } finally {
      if (this.#writing.get(segment) === writing) this.#writing.delete(segment);
    }
  }
}

const isSame = (one: IndexChecksums, other: IndexChecksums): boolean =>
  one.offsets.join() === other.offsets.join() && one.times.join() === other.times.join();

/**
 * Records the checksums of verified index files in the segment, so that the next save of the manifest
 * includes them.
 */
function noteVerified(segment: Segment, indexes: IndexChecksums): void {
  if (segment.stored !== undefined) segment.stored = { ...segment.stored, indexes };
}
