// Lets searches skip batches of closed segments that cannot have a matching record. Contract: search indexes
// are only a cache. If one is missing, damaged, outdated or cannot be written, searches read the log, with
// the same result.

import { DiskError, type Disk, type Offset } from '@tidemark/core';
import { BATCH_HEADER_BYTES, type SearchTerm } from '@tidemark/record';
import { readWholeFile, replaceUnsynced, removeIfExists } from '../disk/atomic-file.ts';
import { classifyDiskError } from '../disk/disk-failure.ts';
import { readFully } from '../disk/write-fully.ts';
import type { LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';
import { segmentFileName, TEMPORARY_SUFFIX } from '../disk/segment-files.ts';
import type { Segment } from '../segment/segment.ts';
import { buildSearchIndex, type IndexingOptions } from './search-index-builder.ts';
import { MAX_INDEX_BYTES, SearchIndex, type CandidateRange, type SearchCandidates } from './search-index.ts';
import { hashTerm } from './term-hash.ts';

export interface SearchRange extends CandidateRange {
  readonly terms: readonly SearchTerm[];
}

export type SearchPlan =
  | ({ readonly isIndexed: true } & SearchCandidates)
  /**
   * The segment has no usable index, so all its batches must be read. `indexable` is its base offset if
   * calling `LogSearch.index` would speed up later searches.
   */
  | { readonly isIndexed: false; readonly indexable: Offset | undefined };

export interface SearchHost {
  /** Whether the log is closed or being truncated. */
  isClosed(): boolean;
  /** Runs `work` without other concurrent maintenance. */
  exclusively<T>(work: () => Promise<T>): Promise<T>;
}

interface ClosedSegment {
  readonly segment: Segment;
  readonly endOffset: number;
}

export class LogSearch {
  readonly #context: LogContext;
  readonly #state: LogState;
  readonly #host: SearchHost;

  constructor(context: LogContext, state: LogState, host: SearchHost) {
    this.#context = context;
    this.#state = state;
    this.#host = host;
  }

  /** The next batches in the segment of `from` that may have a record with all terms, committed or not. */
  async plan(search: SearchRange): Promise<SearchPlan> {
    const closed = this.#closedAt(search.from);
    if (closed === undefined) return { isIndexed: false, indexable: undefined };
    const { segment } = closed;
    const index = this.#context.searchIndexes.get(segment) ?? (await this.#load(closed));
    if (index === undefined) {
      const canHaveIndex = segment.searchIndexFile !== 'impossible';
      return { isIndexed: false, indexable: canHaveIndex ? (segment.baseOffset as Offset) : undefined };
    }
    return { isIndexed: true, ...index.candidates(search, search.terms.map(hashTerm)) };
  }

  /**
   * Creates the index of the segment that begins at `baseOffset`, if it can have one. Returns false if it
   * could not be written, so that it is only in memory.
   */
  async index(baseOffset: Offset, options: IndexingOptions): Promise<boolean> {
    const closed = this.#closedAt(baseOffset);
    if (closed === undefined) return true;
    const { segment } = closed;
    const isDone = segment.searchIndexFile === 'valid' || segment.searchIndexFile === 'impossible';
    if (isDone || this.#context.searchIndexes.get(segment) !== undefined) return true;
    const isCurrent = this.#watch(segment);
    let isInterrupted = false;
    const isWanted = (): boolean => {
      // An interruption is permanent, even if its cause goes away, as when a truncation fails before it
      // changes anything. Otherwise the aborted build would be mistaken for an unreadable segment.
      isInterrupted ||= !isCurrent() || this.#host.isClosed();
      return !isInterrupted;
    };
    const index = await this.#build(closed, options, isWanted);
    if (!isWanted()) return true;
    if (index === undefined) {
      segment.searchIndexFile = 'impossible';
      return true;
    }
    // Write the file under the maintenance mutex. Otherwise a concurrent truncation or compaction could fail
    // to remove it.
    return this.#host.exclusively(async () => {
      if (!isWanted()) return true;
      this.#context.searchIndexes.put(segment, index);
      return this.#save(segment, index.bytes);
    });
  }

  /**
   * Returns the segment that contains `offset`, if it can have a search index. Returns undefined if the
   * segment is empty or may still change.
   */
  #closedAt(offset: number): ClosedSegment | undefined {
    const { segments, nextOffset, syncedOffset, truncation, isReleased } = this.#state;
    if (isReleased || truncation !== undefined) return undefined;
    const index = segments.floorIndex(offset);
    const segment = segments.at(index);
    if (segment === undefined || segment === segments.active || segment.sizeBytes === 0) return undefined;
    const endOffset = segments.endOffsetOf(index, nextOffset);
    // A segment is final only once a record after it is synced. Until then, a failed write can revert the
    // roll and make the segment active again.
    return endOffset < syncedOffset ? { segment, endOffset } : undefined;
  }

  /** Returns a function that indicates whether the segment is still part of the log and unchanged. */
  #watch(segment: Segment): () => boolean {
    const { truncations, segments } = this.#state;
    return () =>
      this.#context.offline === undefined &&
      this.#state.truncations === truncations &&
      segments.at(segments.floorIndex(segment.baseOffset)) === segment;
  }

  async #load({ segment, endOffset }: ClosedSegment): Promise<SearchIndex | undefined> {
    if (segment.searchIndexFile !== 'valid') return undefined;
    const isCurrent = this.#watch(segment);
    let index: SearchIndex | undefined;
    try {
      const bytes = await readWholeFile(this.#context.disk, pathOf(segment), MAX_INDEX_BYTES);
      const parsed = bytes === undefined ? undefined : SearchIndex.parse(bytes);
      if (parsed?.identity.endOffset === endOffset && (await this.#describes(parsed, segment)))
        index = parsed;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
    if (!isCurrent()) return undefined;
    if (index === undefined) {
      segment.searchIndexFile = 'invalid';
      this.#context.warn(`${pathOf(segment)} is damaged or outdated and will be replaced.`);
      return undefined;
    }
    this.#context.searchIndexes.put(segment, index);
    return index;
  }

  async #describes({ identity }: SearchIndex, segment: Segment): Promise<boolean> {
    const { baseOffset, sizeBytes, lastPosition, lastHeader } = identity;
    if (baseOffset !== segment.baseOffset || sizeBytes !== segment.sizeBytes) return false;
    const held = await this.#context.files.hold(segment.path);
    try {
      const header = new Uint8Array(BATCH_HEADER_BYTES);
      await readFully(held.file, header, lastPosition);
      return header.every((byte, at) => byte === lastHeader[at]);
    } finally {
      await held.release();
    }
  }

  async #build(
    { segment, endOffset }: ClosedSegment,
    options: IndexingOptions,
    isWanted: () => boolean,
  ): Promise<SearchIndex | undefined> {
    try {
      const held = await this.#context.files.hold(segment.path);
      try {
        return await buildSearchIndex(held.file, segment, endOffset, options, isWanted);
      } finally {
        await held.release();
      }
    } catch (error) {
      // A disk error only means that no index is built. Searches report the error when they read the segment.
      if (error instanceof DiskError) return undefined;
      throw error;
    }
  }

  /**
   * Returns false if the disk is full, or does not let the file be created. Any other failed write takes the
   * folder offline.
   */
  async #save(segment: Segment, bytes: Uint8Array): Promise<boolean> {
    const { disk, space } = this.#context;
    const path = pathOf(segment);
    segment.searchIndexFile = 'invalid';
    try {
      space.chargeSpare(path, 0, bytes.length);
      await replaceOrRemove(disk, path, bytes);
      segment.searchIndexFile = 'valid';
      return true;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      if (classifyDiskError(error) === 'failed') this.#context.handleDiskError(error);
      this.#context.warn(`${path} could not be written. Searches of this segment read all records.`, error);
      return false;
    }
  }
}

const pathOf = ({ directory, baseOffset }: Segment): string =>
  `${directory}/${segmentFileName(baseOffset, 'searchindex')}`;

/**
 * Replaces the file, and removes the temporary file if that fails, because on a full disk the log needs the
 * space.
 */
async function replaceOrRemove(disk: Disk, path: string, bytes: Uint8Array): Promise<void> {
  try {
    await replaceUnsynced(disk, path, bytes);
  } catch (error) {
    await removeIfExists(disk, path + TEMPORARY_SUFFIX);
    throw error;
  }
}
