// The aborted transactions whose markers are in one segment (`.txnindex`, Kafka's TransactionIndex).
// Contract: entries are in the order of their markers. The file exists only if the segment has had an entry.
// `persist` writes only entries below the given offset, so that the file never refers to markers that a crash
// can remove. Segments that are written to, or not persisted yet, have their entries in memory. A file, or
// the lack of one, counts only if it matches the checksum in the manifest.

import { DiskError, invariant, type Disk, type DiskFile } from '@tidemark/core';
import { readWholeFile } from '../disk/atomic-file.ts';
import { readFully } from '../disk/write-fully.ts';
import { checksumOf, matchesChecksum, type Checksum } from './checksum.ts';
import { IndexEntries } from './index-entries.ts';
import { persistIndexEntries } from './persist-entries.ts';
import { segmentFileName } from '../disk/segment-files.ts';
import {
  ABORTED_TRANSACTION_BYTES as ENTRY_BYTES,
  isValidAbortedEntry,
  lastOffsetAt,
  readAbortedTransaction,
  writeAbortedTransaction,
  type AbortedTransaction,
} from './aborted-transaction.ts';

/** Larger files are damaged. A full index starts a new segment, see `segment.index.bytes`. */
const MAX_FILE_BYTES = 512 * 1024 * 1024;
/** Number of entries to read at once when searching a file. */
const CHUNK_ENTRIES = 1024;

/** The transactions with records below `upTo` and a marker at or above `from`. */
export interface AbortedRange {
  readonly from: number;
  readonly upTo: number;
}

/** `complete`: no later segment can have more entries for the range. `damaged`: the index must be rebuilt. */
export type AbortedSearchResult = 'complete' | 'unfinished' | 'damaged';

const NO_ENTRIES = checksumOf(new Uint8Array(0));

/** The index of a segment that was found on disk. */
export interface StoredTransactionIndex {
  readonly hasFile: boolean;
  /** Undefined if the manifest has none. */
  readonly checksum: Checksum | undefined;
}

export class TransactionIndex {
  readonly #directory: string;
  readonly #baseOffset: number;
  /**
   * The index entries in memory. Undefined if the segment has no entries, or if they are only in the file.
   */
  #entries: IndexEntries | undefined;
  /** Number of leading entries that are in the file; -1 if the content of the file is not known. */
  #persisted = 0;
  /** The file may contain more entries, which were truncated in memory since. */
  #hasLonger = false;
  #isStored: boolean;
  /**
   * The length and CRC of the entries that the file must begin with. Undefined if these entries are not
   * known.
   */
  #checksum: Checksum | undefined;
  /**
   * Where the entries are:
   * - `memory`: `#entries` is complete.
   * - `file`: only in the file, which has matched its checksum.
   * - `unverified`: only in the file, which has not been checked and may be missing or damaged.
   */
  #source: 'memory' | 'file' | 'unverified';
  /** Set while the index is rebuilt from the log. */
  rebuilding: Promise<void> | undefined;
  /**
   * First offset of the oldest transaction that is open where the segment begins; Infinity if there is none,
   * -1 if it is not known.
   */
  firstOpenOffset = -1;

  /** `found` describes the index file of an existing segment. Omit it for a new segment. */
  constructor(directory: string, baseOffset: number, found?: StoredTransactionIndex) {
    this.#directory = directory;
    this.#baseOffset = baseOffset;
    this.#isStored = found?.hasFile ?? false;
    this.#checksum = found === undefined ? NO_ENTRIES : found.checksum;
    this.#source = this.#checksum?.[0] === 0 && !this.#isStored ? 'memory' : 'unverified';
  }

  /**
   * Whether the expected checksum of the file is known. If the index must be rebuilt nevertheless, the file
   * was damaged or missing, rather than just unverified.
   */
  get hasChecksum(): boolean {
    return this.#checksum !== undefined;
  }

  /** Whether the entries come from the log and are not persisted yet. */
  get isRebuilt(): boolean {
    return this.isLoaded && !this.hasChecksum;
  }

  /** Whether there is a file. */
  get isStored(): boolean {
    return this.#isStored;
  }

  /** False if the segment certainly has no aborted transactions. */
  get mayHaveEntries(): boolean {
    return !this.isLoaded || this.count > 0;
  }

  /** Whether all entries are in memory, which makes `collect` synchronous. */
  get isLoaded(): boolean {
    return this.#source === 'memory';
  }

  /** Number of entries in memory. */
  get count(): number {
    return this.#entries?.count ?? 0;
  }

  isFull(maxBytes: number): boolean {
    return this.#entries !== undefined && this.#entries.count >= Math.floor(maxBytes / ENTRY_BYTES);
  }

  add(aborted: AbortedTransaction): void {
    invariant(this.isLoaded, 'the index of a written segment is in memory');
    this.#entries ??= new IndexEntries(ENTRY_BYTES);
    const at = this.#entries.add();
    const previous = at === 0 ? this.#baseOffset - 1 : lastOffsetAt(this.#entries.bytes, at - ENTRY_BYTES);
    invariant(aborted.lastOffset > previous, 'abort markers are indexed in order, in their segment', {
      aborted,
    });
    writeAbortedTransaction(this.#entries.bytes, at, aborted);
  }

  /** Keeps the first `count` entries, after a failed write. */
  restore(count: number): void {
    if (this.#entries !== undefined) this.#entries.count = count;
  }

  /** Removes the entries with markers at or above `offset`. They must be in memory. */
  truncateTo(offset: number): void {
    invariant(this.isLoaded, 'the index of a truncated segment is in memory');
    if (this.#entries === undefined) return;
    const count = this.#countBelow(offset);
    this.#entries.count = count;
    if (this.#persisted <= count) return;
    this.#persisted = count;
    this.#hasLonger = true;
  }

  /** Replaces all entries, e.g. by those found in the log. The file is replaced by the next `persist`. */
  reset(entries: readonly AbortedTransaction[] = []): void {
    this.#entries = this.#isStored || entries.length > 0 ? new IndexEntries(ENTRY_BYTES) : undefined;
    this.#persisted = this.#isStored ? -1 : 0;
    this.#hasLonger = false;
    this.#checksum = undefined;
    this.#source = 'memory';
    for (const aborted of entries) this.add(aborted);
  }

  /**
   * Loads the entries into memory, because the segment will be written to. Returns false if they must be
   * rebuilt.
   */
  async load(disk: Disk): Promise<boolean> {
    if (this.#source === 'memory') return true;
    const bytes = await this.#readVerified(disk);
    // A rebuild may have ended in the meantime.
    if (this.isLoaded) return true;
    if (bytes === undefined) return false;
    this.#entries = new IndexEntries(ENTRY_BYTES, bytes.subarray(0, this.#checksum![0]));
    this.#persisted = this.#entries.count;
    this.#hasLonger = bytes.length > this.#checksum![0];
    this.#source = 'memory';
    return true;
  }

  /**
   * Writes the missing entries below `offset` and syncs them. Resolves with their checksum. Rejects with the
   * disk's error.
   */
  async persist(disk: Disk, offset: number): Promise<Checksum | undefined> {
    if (!this.isLoaded) return this.#checksum;
    if (this.#entries === undefined) return (this.#checksum = NO_ENTRIES);
    const count = this.#countBelow(offset);
    const [persisted, isNew] = [this.#persisted, this.#persisted < 0 || !this.#isStored];
    const isWritten = count === persisted && !this.#hasLonger;
    if (isWritten && this.#checksum !== undefined) return this.#checksum;
    const checksum = checksumOf(this.#entries.slice(0, count));
    if (!isWritten) {
      // Treat the file as invalid until the write has succeeded.
      this.#persisted = -1;
      this.#isStored = true;
      await persistIndexEntries(disk, this.#path, this.#entries, persisted, count);
      // Make the directory entry of a new file durable. Kafka's tools would take a missing file for a segment
      // without aborted transactions.
      if (isNew) await disk.syncDirectory(this.#directory);
      this.#persisted = count;
      this.#hasLonger = false;
    }
    return (this.#checksum = checksum);
  }

  /** Releases the memory if the file contains everything. */
  release(): void {
    const isComplete = this.#entries?.count === this.#persisted && !this.#hasLonger;
    if (!isComplete || this.count === 0) return;
    this.#entries = undefined;
    this.#source = 'file';
  }

  /** Adds the transactions of the range to `found`. Synchronous if the entries are in memory. */
  collect(
    disk: Disk,
    range: AbortedRange,
    found: AbortedTransaction[],
  ): AbortedSearchResult | Promise<AbortedSearchResult> {
    if (!this.isLoaded) return this.#collectStored(disk, range, found);
    const entries = this.#entries;
    if (entries === undefined) return 'unfinished';
    return collectFrom(entries.bytes, this.#countBelow(range.from), entries.count, range, found);
  }

  /**
   * Reads the index file. Returns undefined if it is missing, or if its beginning does not match a known
   * checksum.
   */
  async #readVerified(disk: Disk): Promise<Uint8Array | undefined> {
    const checksum = this.#checksum;
    if (checksum === undefined) return undefined;
    const bytes = await readWholeFile(disk, this.#path, MAX_FILE_BYTES);
    return bytes !== undefined && matchesChecksum(bytes, checksum) ? bytes : undefined;
  }

  async #collectStored(
    disk: Disk,
    range: AbortedRange,
    found: AbortedTransaction[],
  ): Promise<AbortedSearchResult> {
    const count = (this.#checksum?.[0] ?? 0) / ENTRY_BYTES;
    if (this.#source === 'unverified') {
      const bytes = await this.#readVerified(disk);
      if (bytes === undefined) return 'damaged';
      if (!this.isLoaded) this.#source = 'file';
    }
    let file: DiskFile;
    try {
      file = await disk.open(this.#path, 'read');
    } catch (error) {
      if (error instanceof DiskError && error.code === 'ENOENT') return 'damaged';
      throw error;
    }
    try {
      let previous = this.#baseOffset - 1;
      for (let entry = await searchFile(file, count, range.from); entry < count; entry += CHUNK_ENTRIES) {
        const bytes = new Uint8Array(Math.min(CHUNK_ENTRIES, count - entry) * ENTRY_BYTES);
        const read = Math.floor((await readFully(file, bytes, entry * ENTRY_BYTES)) / ENTRY_BYTES);
        if (read * ENTRY_BYTES < bytes.length || !areSane(bytes, read, previous)) return 'damaged';
        if (collectFrom(bytes, 0, read, range, found) === 'complete') return 'complete';
        previous = lastOffsetAt(bytes, (read - 1) * ENTRY_BYTES);
      }
      return 'unfinished';
    } finally {
      await file.close();
    }
  }

  get #path(): string {
    return `${this.#directory}/${segmentFileName(this.#baseOffset, 'txnindex')}`;
  }

  #countBelow(offset: number): number {
    const { bytes, count } = this.#entries!;
    let [low, high] = [0, count];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (lastOffsetAt(bytes, middle * ENTRY_BYTES) < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/**
 * Adds the entries with indexes in [`from`, `to`) that overlap `range` to `found`. The search is complete at
 * an entry whose last stable offset has reached the end of the range, because all later entries begin after
 * the range (Kafka's TransactionIndex.collectAbortedTxns).
 */
function collectFrom(
  bytes: Uint8Array,
  from: number,
  to: number,
  range: AbortedRange,
  found: AbortedTransaction[],
): AbortedSearchResult {
  for (let entry = from; entry < to; entry++) {
    const aborted = readAbortedTransaction(bytes, entry * ENTRY_BYTES);
    if (aborted.lastOffset >= range.from && aborted.firstOffset < range.upTo) found.push(aborted);
    if (aborted.lastStableOffset >= range.upTo) return 'complete';
  }
  return 'unfinished';
}

/**
 * An entry at or before the first one with a marker at or above `offset`, less than `CHUNK_ENTRIES` away from
 * it.
 */
async function searchFile(file: DiskFile, count: number, offset: number): Promise<number> {
  const probe = new Uint8Array(ENTRY_BYTES);
  let [low, high] = [0, count];
  while (high - low >= CHUNK_ENTRIES) {
    const middle = (low + high) >>> 1;
    await readFully(file, probe, middle * ENTRY_BYTES);
    if (lastOffsetAt(probe, 0) < offset) low = middle + 1;
    else high = middle;
  }
  return low;
}

function areSane(bytes: Uint8Array, count: number, before: number): boolean {
  let previous = before;
  for (let entry = 0; entry < count; entry++) {
    const at = entry * ENTRY_BYTES;
    if (!isValidAbortedEntry(bytes, at, previous)) return false;
    previous = lastOffsetAt(bytes, at);
  }
  return true;
}
