// Both indexes of one segment, and how much of them is in the files. Contract: the files never contain
// entries at or above the offset passed to `persist`, so they only refer to synced log data. Newer entries
// are in memory and can be rebuilt by recovery.

import { DiskError, type Disk } from '@tidemark/core';
import { readWholeFile } from '../disk/atomic-file.ts';
import { checksumOf, matchesChecksum, type Checksum } from './checksum.ts';
import { OFFSET_INDEX_ENTRY_BYTES, OffsetIndex } from './offset-index.ts';
import { persistIndexEntries } from './persist-entries.ts';
import { segmentFileName } from '../disk/segment-files.ts';
import { TIME_INDEX_ENTRY_BYTES, TimeIndex } from './time-index.ts';

/** Larger index files are corrupt. This is the maximum of `segment.index.bytes`. */
const MAX_INDEX_FILE_BYTES = 512 * 1024 * 1024;

/** Number of leading entries in the file that match those in memory; -1 if the file may be invalid. */
interface Persisted {
  offsets: number;
  times: number;
  /** The files may contain more entries, which were truncated in memory since. */
  hasLonger: boolean;
}

export interface IndexChecksums {
  readonly offsets: Checksum;
  readonly times: Checksum;
}

export class SegmentIndexes {
  readonly offsets: OffsetIndex;
  readonly times: TimeIndex;
  readonly #persisted: Persisted;
  /** The result of the last `persist`. */
  #checksums: IndexChecksums | undefined;

  constructor(baseOffset: number, loaded?: { offsets: Uint8Array; times: Uint8Array }) {
    this.offsets = new OffsetIndex(baseOffset, loaded?.offsets);
    this.times = new TimeIndex(baseOffset, loaded?.times);
    this.#persisted = loaded
      ? { offsets: this.offsets.count, times: this.times.count, hasLonger: false }
      : { offsets: -1, times: -1, hasLonger: false };
  }

  get memoryBytes(): number {
    return this.offsets.entries.capacityBytes + this.times.entries.capacityBytes;
  }

  /** Returns the checksums of the index entries below `offset`. */
  checksumsBelow(offset: number): IndexChecksums {
    const { offsets, times } = this;
    return {
      offsets: checksumOf(offsets.entries.slice(0, offsets.countBelow(offset))),
      times: checksumOf(times.entries.slice(0, times.countBelow(offset))),
    };
  }

  /**
   * Truncates both indexes after the last offset index entry below `offset`. A scan of the log file can
   * resume at that entry.
   */
  rewindTo(offset: number): void {
    const known = this.offsets.countBelow(offset);
    this.truncateTo(known === 0 ? this.offsets.baseOffset : this.offsets.offsetAt(known - 1) + 1);
  }

  truncateTo(offset: number): void {
    this.offsets.truncateTo(offset);
    this.times.truncateTo(offset);
    const persisted = this.#persisted;
    if (persisted.offsets > this.offsets.count || persisted.times > this.times.count) {
      persisted.offsets = Math.min(persisted.offsets, this.offsets.count);
      persisted.times = Math.min(persisted.times, this.times.count);
      persisted.hasLonger = true;
    }
  }

  /**
   * Writes the missing entries below `offset` to the files and syncs them. Resolves with their checksums.
   * Rejects with the disk's error. The entries in memory are not affected.
   */
  async persist(disk: Disk, directory: string, offset: number): Promise<IndexChecksums> {
    const { baseOffset } = this.offsets;
    const indexPath = `${directory}/${segmentFileName(baseOffset, 'index')}`;
    const timePath = `${directory}/${segmentFileName(baseOffset, 'timeindex')}`;
    const offsets = this.offsets.countBelow(offset);
    const times = this.times.countBelow(offset);
    const persisted = this.#persisted;
    const before = { ...persisted };
    const isWritten = before.times === times && before.offsets === offsets && !before.hasLonger;
    if (isWritten && this.#checksums !== undefined) return this.#checksums;
    const checksums = this.checksumsBelow(offset);
    // Treat the files as invalid until the write has succeeded.
    persisted.offsets = -1;
    persisted.times = -1;
    // Write the time index first. Recovery resumes its scan at the last entry of the offset index, so it
    // would not restore earlier time index entries that a crash had lost.
    if (before.times !== times || before.hasLonger) {
      await persistIndexEntries(disk, timePath, this.times.entries, before.times, times);
    }
    if (before.offsets !== offsets || before.hasLonger) {
      await persistIndexEntries(disk, indexPath, this.offsets.entries, before.offsets, offsets);
    }
    persisted.offsets = offsets;
    persisted.times = times;
    persisted.hasLonger = false;
    this.#checksums = checksums;
    return checksums;
  }
}

/**
 * Loads the indexes of a segment from its files. Returns undefined if a file is missing or invalid: its size
 * is not a multiple of the entry size, the entries do not increase, an entry is beyond the log, or it does
 * not match its checksum.
 */
export async function loadIndexes(
  disk: Disk,
  directory: string,
  segment: { readonly baseOffset: number; readonly sizeBytes: number; readonly endOffset: number },
  expected: IndexChecksums | undefined,
): Promise<SegmentIndexes | undefined> {
  const read = async (kind: 'index' | 'timeindex'): Promise<Uint8Array | undefined> => {
    try {
      const path = `${directory}/${segmentFileName(segment.baseOffset, kind)}`;
      return await readWholeFile(disk, path, MAX_INDEX_FILE_BYTES);
    } catch (error) {
      if (error instanceof DiskError && error.code === 'EINVAL') return undefined;
      throw error;
    }
  };
  const offsets = await read('index');
  const times = await read('timeindex');
  if (offsets === undefined || times === undefined) return undefined;
  if (offsets.length % OFFSET_INDEX_ENTRY_BYTES !== 0 || times.length % TIME_INDEX_ENTRY_BYTES !== 0) {
    return undefined;
  }
  if (
    expected !== undefined &&
    !(matchesChecksum(offsets, expected.offsets) && matchesChecksum(times, expected.times))
  )
    return undefined;
  const indexes = new SegmentIndexes(segment.baseOffset, { offsets, times });
  const sane = indexes.offsets.isSane(segment.sizeBytes) && indexes.times.isSane(segment.endOffset);
  return sane ? indexes : undefined;
}
