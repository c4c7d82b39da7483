// Opens the log of one partition from disk. Checks the data above the recovery point, truncates torn writes,
// and updates indexes, epochs and producer state up to the log end. Contract: repeated recoveries find the
// same log. All remaining data is synced before anything is appended after it. A log that has lost synced
// records is not opened, and its segments are left as they are.

import { invariant } from '@tidemark/core';
import { batchBaseOffset, batchLeaderEpoch } from '@tidemark/record';
import { finishSwaps } from '../compaction/segment-swap.ts';
import { readWholeFile, removeIfExists } from '../disk/atomic-file.ts';
import { decodeEpochCheckpoint, type EpochEntry } from '../disk/checkpoint-file.ts';
import type { LogConfig } from '../log-config.ts';
import type { LogContext } from '../log-context.ts';
import { endPurgedTransactions, rebuildProducers } from '../producer/producer-rebuild.ts';
import { ProducerState } from '../producer/producer-state.ts';
import { removeSnapshots, snapshotOffsets } from '../producer/snapshot-files.ts';
import { StartProducersFile } from '../producer/start-producers.ts';
import { replayHeaders } from '../segment/header-replay.ts';
import {
  isLeftoverFile,
  LEADER_EPOCH_FILE,
  MANIFEST_FILE,
  parseSegmentFile,
  segmentFileName,
} from '../disk/segment-files.ts';
import { SegmentList } from '../segment/segment-list.ts';
import { removeLogAndIndexFiles, removeSearchIndex } from '../segment/segment-removal.ts';
import {
  type StoredSegment,
  estimateSegmentCreationMs,
  MAX_RELATIVE_OFFSET,
  newSegment,
  Segment,
} from '../segment/segment.ts';
import { loadAbortedTransactions } from '../producer/aborted-transaction-search.ts';
import { TransactionIndex } from '../indexes/transaction-index.ts';
import {
  checkSegmentStart,
  checkSegmentEnd,
  checkManifestSegments,
  readFirstBatchHeader,
  dataLossError,
} from './data-loss-checks.ts';
import { LeaderEpochCache } from './leader-epoch-cache.ts';
import { ManifestFile, type LogRecoveryManifest } from './manifest.ts';
import { readFirstTimestamp } from '../segment/first-timestamp.ts';
import { loadTrustedIndexes, scanSegment } from './segment-recovery.ts';

const MAX_EPOCH_FILE_BYTES = 64 * 1024 * 1024;

export interface RecoveryOptions {
  readonly name: string;
  readonly directory: string;
  readonly config: LogConfig;
  /** The files in the directory, sorted by name. */
  readonly files: readonly string[];
  /** The paths of the segments that this process has synced already. */
  readonly syncedPaths: readonly string[];
  /**
   * The folder was closed cleanly, so everything is synced, and the recovery point is in the last segment.
   */
  readonly isClean: boolean;
  readonly recoveryPoint: number;
  /** The log was synced at least up to here. */
  readonly flushedOffset: number;
  /** Undefined if the checkpoint has no entry for the log. */
  readonly logStartOffset: number | undefined;
  /** The log must reach this offset, because the records below it were acknowledged as synced. */
  readonly acknowledgedOffset: number;
  /**
   * An operator has accepted that records are lost. Each segment is then cut at its first invalid batch, and
   * the later ones are kept.
   */
  readonly acceptsLoss: boolean;
  /**
   * Segments below this offset may have been cleaned, so there can be gaps between them. 0 if none were
   * cleaned.
   */
  readonly cleanedEndOffset: number;
  /** Some segments may have been cleaned, on this broker or on the one they were copied from. */
  readonly mayHaveGaps: boolean;
  readonly onProgress: (scannedBytes: number) => void;
}

/** The findings and actions of a recovery. */
export interface RecoveryReport {
  readonly clean: boolean;
  readonly scannedBytes: number;
  /** Torn or corrupt bytes above the recovery point that were truncated. */
  readonly truncatedBytes: number;
  readonly removedSegments: number;
  /** Why the log was truncated, if it was. */
  readonly fault: string;
  /** Corrupt batches below the recovery point. Reading them fails with CORRUPT_MESSAGE. */
  readonly damagedBatches: number;
}

export interface RecoveredLog {
  readonly segments: SegmentList;
  readonly logStartOffset: number;
  readonly endOffset: number;
  readonly epochs: LeaderEpochCache;
  readonly producers: ProducerState;
  readonly startProducers: StartProducersFile;
  readonly manifest: ManifestFile;
  /**
   * Size of the batches at the end of the last segment that the saved indexes, epochs and producer state do
   * not cover. Undefined if these files are outdated in another way, which forces the next checkpoint to save
   * them.
   */
  readonly unsavedBytes: number | undefined;
  /** Files were removed after the directory was last synced. */
  readonly isDirectoryDirty: boolean;
  readonly report: RecoveryReport;
}

export async function recoverLog(context: LogContext, options: RecoveryOptions): Promise<RecoveredLog> {
  return new Recovery(context, options).run();
}

class Recovery {
  readonly #context: LogContext;
  readonly #options: RecoveryOptions;
  readonly #segments = new SegmentList();
  readonly #producers: ProducerState;
  readonly #manifest: ManifestFile;
  #epochs = new LeaderEpochCache();
  #logStartOffset = 0;
  /** Everything below this offset was synced. It can be above the recovery point, where the scan begins. */
  #flushedOffset = 0;
  /** Segments whose files continue after the last valid batch. */
  readonly #torn = new Set<Segment>();
  /** The names of the files in the directory, after interrupted compaction swaps were completed. */
  #files: readonly string[] = [];
  /** Something below the recovery point had to be rebuilt from the log, or was lost. */
  #isRepaired = false;
  #isDirectoryDirty = false;
  #replayedBytes = 0;
  #scannedBytes = 0;
  #truncatedBytes = 0;
  #removedSegments = 0;
  #damagedBatches = 0;
  #lastGapOffset = Infinity;
  #fault = '';

  constructor(context: LogContext, options: RecoveryOptions) {
    this.#context = context;
    this.#options = options;
    this.#producers = new ProducerState(context.maxProducerIds);
    this.#manifest = new ManifestFile(context, options.directory);
  }

  async run(): Promise<RecoveredLog> {
    const { disk } = this.#context;
    const { directory, recoveryPoint, isClean } = this.#options;
    const files = await finishSwaps(disk, directory, this.#options.files);
    this.#files = files;
    const epochs = await this.#readEpochs();
    const found = await this.#findSegments(files);
    const listed = await this.#readManifest(found[0], epochs);
    const logStartOffset = this.#logStartOffset;
    for (const [at, segment] of found.entries()) {
      if ((found[at + 1]?.baseOffset ?? Infinity) > logStartOffset) this.#segments.push(segment);
    }
    const index = isClean ? this.#segments.count - 1 : Math.max(this.#segments.floorIndex(recoveryPoint), 0);
    const from = Math.max(recoveryPoint, this.#segments.at(index)?.baseOffset ?? 0);
    await this.#checkSegments(listed, index, from, new Set(files));
    if (this.#segments.count === 0) {
      this.#checkLogEnd(logStartOffset, 'it has no segments');
      await this.#removeLeftovers(files);
      return this.#startAt(logStartOffset);
    }
    await this.#prepare(index, from, epochs);
    const { endOffset, last } = await this.#scanFrom(index, from);
    const start = Math.max(logStartOffset, this.#segments.first.baseOffset);
    this.#checkLogEnd(
      Math.max(start, endOffset),
      this.#fault || `its last segment is ${this.#segments.active.path}`,
    );
    this.#checkLastBatch(endOffset);
    await this.#removeLeftovers(files);
    await this.#cutAfter(index, last);
    if (endOffset < start) {
      this.#warn(`ends at ${endOffset}, below its start offset ${start}, and was reset to that offset`);
      for (const segment of this.#segments.removeAfter(-1)) await this.#removeSegment(segment);
      return this.#startAt(start);
    }
    await this.#removeSnapshotsAbove(endOffset);
    await endPurgedTransactions(
      this.#context,
      { segments: this.#segments, producers: this.#producers },
      endOffset,
    );
    this.#epochs.truncateFromStart(start);
    const { active } = this.#segments;
    // The first timestamp is already known if the scan began at the start of the segment. Otherwise read it
    // from the first batch.
    if (active.firstTimestamp < 0) active.firstTimestamp = await readFirstTimestamp(this.#context, active);
    active.createdMs = estimateSegmentCreationMs(
      this.#segments.at(this.#segments.count - 2)?.writtenMs,
      active.firstTimestamp,
      active.writtenMs,
    );
    return this.#result(start, endOffset);
  }

  /** Undefined if the file is missing or damaged. */
  async #readEpochs(): Promise<readonly EpochEntry[] | undefined> {
    if (!this.#files.includes(LEADER_EPOCH_FILE)) return undefined;
    const path = `${this.#options.directory}/${LEADER_EPOCH_FILE}`;
    const bytes = await readWholeFile(this.#context.disk, path, MAX_EPOCH_FILE_BYTES);
    return bytes === undefined ? undefined : decodeEpochCheckpoint(bytes);
  }

  /** `files` are sorted by name, and so by offset. */
  async #findSegments(files: readonly string[]): Promise<Segment[]> {
    const { disk, clock } = this.#context;
    const { directory, config } = this.#options;
    const segments: Segment[] = [];
    for (const name of files) {
      const file = parseSegmentFile(name);
      if (file?.kind !== 'log') continue;
      const segment = new Segment(directory, file.baseOffset, config.indexIntervalBytes, clock.wallMs());
      const stat = await disk.stat(segment.path);
      segment.sizeBytes = stat?.sizeBytes ?? 0;
      segment.writtenMs = Math.min(stat?.modifiedMs ?? Infinity, clock.wallMs());
      segment.createdMs = estimateSegmentCreationMs(segments.at(-1)?.writtenMs, -1, segment.writtenMs);
      segment.hasUntimed = undefined;
      segment.isCreated = true;
      segment.maxTimestamp = undefined;
      segments.push(segment);
    }
    return segments;
  }

  /** Determines the log start offset and the flushed offset. Returns the segments that the log must have. */
  async #readManifest(
    first: Segment | undefined,
    epochs: readonly EpochEntry[] | undefined,
  ): Promise<LogRecoveryManifest['segments']> {
    const { name, recoveryPoint, flushedOffset, logStartOffset, acceptsLoss } = this.#options;
    const loaded = this.#files.includes(MANIFEST_FILE) ? await this.#manifest.load() : 'missing';
    if (loaded === 'damaged' && logStartOffset === undefined && !acceptsLoss) {
      throw dataLossError(
        name,
        'may contain deleted records: its start offset is neither in its manifest nor in log-start-offset-checkpoint',
      );
    }
    if (loaded === 'damaged')
      this.#warn('has a damaged manifest; its indexes are verified against its segments');
    const manifest = typeof loaded === 'string' ? undefined : loaded;
    const isRecorded = logStartOffset !== undefined || manifest !== undefined;
    this.#logStartOffset = isRecorded
      ? Math.max(logStartOffset ?? 0, manifest?.logStartOffset ?? 0)
      : await this.#startByEpochs(first, epochs);
    if (acceptsLoss) {
      await this.#context.saveLogStart(name, this.#logStartOffset);
      await this.#manifest.withdraw();
      return [];
    }
    this.#flushedOffset = Math.max(recoveryPoint, flushedOffset, manifest?.flushedOffset ?? 0);
    return manifest?.segments ?? [];
  }

  /**
   * Derives the log start offset from the leader epochs, if neither the checkpoint nor the manifest has it.
   * The first epoch begins after the first batch only if it was moved there together with the log start
   * offset. Returns 0 otherwise.
   */
  async #startByEpochs(
    first: Segment | undefined,
    epochs: readonly EpochEntry[] | undefined,
  ): Promise<number> {
    const startOffset = epochs?.[0]?.startOffset ?? 0;
    if (first === undefined || startOffset <= first.baseOffset) return 0;
    const header = await readFirstBatchHeader(this.#context, first);
    return header !== undefined && batchBaseOffset(header, 0) < startOffset ? startOffset : 0;
  }

  /**
   * Compares the segments with the manifest, and notes which of their indexes have a checksum. The scan
   * begins in segment `index` at `from`.
   */
  async #checkSegments(
    listed: LogRecoveryManifest['segments'],
    index: number,
    from: number,
    files: ReadonlySet<string>,
  ): Promise<void> {
    const { name, directory, mayHaveGaps } = this.#options;
    const log = { name, segments: this.#segments.all(), logStartOffset: this.#logStartOffset };
    checkManifestSegments(log, listed);
    const entries = new Map(listed.map((entry) => [entry.baseOffset, entry]));
    for (const [at, segment] of log.segments.entries()) {
      const { baseOffset, sizeBytes } = segment;
      const entry = entries.get(baseOffset);
      if (at < index) {
        const next = log.segments[at + 1]!;
        const isListed = entry?.sizeBytes === sizeBytes;
        await checkSegmentStart(this.#context, name, segment);
        if (!isListed && !mayHaveGaps) await checkSegmentEnd(this.#context, log, segment, next);
        segment.stored = isListed ? entry : unverified(segment, next.baseOffset);
      } else if (at === index && entry !== undefined && entry.endOffset >= from) {
        segment.stored = { ...entry, sizeBytes: undefined };
      }
      const hasFile = files.has(segmentFileName(baseOffset, 'txnindex'));
      segment.aborted = new TransactionIndex(directory, baseOffset, {
        hasFile,
        checksum: segment.stored?.aborted,
      });
      if (files.has(segmentFileName(baseOffset, 'searchindex'))) segment.searchIndexFile = 'valid';
    }
  }

  /** Throws if records are missing at the end of the log. */
  #checkLogEnd(endOffset: number, why: string): void {
    const { name, acknowledgedOffset } = this.#options;
    const expected = Math.max(this.#flushedOffset, acknowledgedOffset);
    if (endOffset >= expected) return;
    throw dataLossError(
      name,
      `lacks the offsets from ${endOffset} to ${expected - 1}, which were synced: ${why}`,
    );
  }

  /**
   * Throws if corruption has raised the base offset of the last batch. The CRC does not cover that field and
   * no later batch contradicts it, so the damage looks like a gap left by compaction. But in an intact log, a
   * batch ends exactly at the flushed offset, unless that is the log start offset, and the cleaner keeps that
   * batch. So the gap and the last batch together must not span the flushed offset.
   */
  #checkLastBatch(endOffset: number): void {
    const [gap, flushed] = [this.#lastGapOffset, this.#flushedOffset];
    if (gap >= flushed || endOffset <= flushed || flushed <= this.#logStartOffset) return;
    throw dataLossError(
      this.#options.name,
      `has a batch with a damaged base offset: it follows offset ${gap - 1} and ends at ${endOffset - 1}, but the synced records end at ${flushed - 1}`,
    );
  }

  /** Removes incomplete and deleted files, and those of segments that are not part of the log. */
  async #removeLeftovers(files: readonly string[]): Promise<void> {
    const bases = new Set(this.#segments.all().map(({ baseOffset }) => baseOffset));
    for (const name of files) {
      const file = parseSegmentFile(name);
      const isOrphan = file !== undefined && file.kind !== 'snapshot' && !bases.has(file.baseOffset);
      if (!isOrphan && !isLeftoverFile(name)) continue;
      const path = `${this.#options.directory}/${name}`;
      await this.#context.files.forget(path);
      await removeIfExists(this.#context.disk, path);
      this.#isDirectoryDirty = true;
    }
  }

  async #removeSnapshotsAbove(endOffset: number): Promise<void> {
    if (snapshotOffsets(this.#files).every((offset) => offset <= endOffset)) return;
    await removeSnapshots(this.#context.disk, this.#options.directory, (offset) => offset > endOffset);
    this.#isDirectoryDirty = true;
  }

  /** Loads epochs and producer state at the start of the scan. */
  async #prepare(index: number, from: number, entries: readonly EpochEntry[] | undefined): Promise<void> {
    const { directory } = this.#options;
    const logStartOffset = this.#logStartOffset;
    const segment = this.#segments.at(index)!;
    const hasIndexes = await loadTrustedIndexes(this.#context, segment, from);
    const firstOffset = Math.max(this.#segments.first.baseOffset, logStartOffset);
    this.#epochs = new LeaderEpochCache(entries);
    // Drop the file's epochs for the part that is about to be scanned. The scan takes them from the batches,
    // which are more reliable.
    this.#epochs.truncateFromEnd(from);
    if (entries === undefined && from > firstOffset) {
      this.#warn('has no readable leader-epoch-checkpoint; the epochs are read from its batches');
      await replayHeaders(this.#context, this.#segments, firstOffset, from, (header, at, baseOffset) => {
        this.#epochs.assign(batchLeaderEpoch(header, at), baseOffset);
      });
    }
    const log = { directory, segments: this.#segments, producers: this.#producers };
    await loadAbortedTransactions(this.#context, log, segment, from);
    const replayedFrom = await rebuildProducers(this.#context, log, from, snapshotOffsets(this.#files));
    const hasAllFiles =
      hasIndexes && entries !== undefined && !segment.aborted.isRebuilt && replayedFrom === from;
    this.#isRepaired = from > this.#segments.first.baseOffset && !hasAllFiles;
  }

  /**
   * Scans the segments from `index` on, up to the first invalid data. Returns the log end offset and the
   * index of its segment.
   */
  async #scanFrom(
    index: number,
    from: number,
  ): Promise<{ readonly endOffset: number; readonly last: number }> {
    const { isClean, acceptsLoss } = this.#options;
    const recoveryPoint = this.#flushedOffset;
    let endOffset = this.#segments.at(index)!.baseOffset;
    let last = index;
    for (let at = index; at < this.#segments.count; at++) {
      const segment = this.#segments.at(at)!;
      if (at > index && !this.#follows(this.#segments.at(at - 1)!, segment, endOffset)) {
        this.#fault = `a segment begins at ${segment.baseOffset}, where ${endOffset} follows`;
        break;
      }
      // Later segments are scanned from their start, which rebuilds their index of aborted transactions.
      if (at > index) segment.aborted.reset();
      const scan = await scanSegment(this.#context, segment, {
        recoveryPoint,
        checkCrc: !isClean || recoveryPoint > from,
        epochs: this.#epochs,
        producers: this.#producers,
        producersFrom: from,
        onProgress: (bytes) => this.#options.onProgress(this.#scannedBytes + bytes),
      });
      endOffset = scan.endOffset;
      last = at;
      if (scan.scannedBytes > 0) this.#lastGapOffset = scan.lastGapOffset;
      this.#scannedBytes += scan.scannedBytes;
      this.#replayedBytes += scan.replayedBytes;
      this.#damagedBatches += scan.damagedBatches;
      if (at + 1 < this.#segments.count) segment.finishTimeIndex();
      if (scan.excessBytes === 0) continue;
      this.#fault = scan.fault;
      this.#truncatedBytes += scan.excessBytes;
      this.#torn.add(segment);
      if (!acceptsLoss) break;
    }
    return { endOffset, last };
  }

  /**
   * Removes the segments after `last` and truncates torn writes. `index` is the first segment that was
   * scanned.
   */
  async #cutAfter(index: number, last: number): Promise<void> {
    const removed = this.#segments.removeAfter(last);
    for (const segment of removed) await this.#removeSegment(segment);
    // Records will be appended to the active segment, so a search index of that segment would become
    // outdated.
    await removeSearchIndex(this.#context.disk, this.#segments.active);
    if (!this.#options.isClean || this.#truncatedBytes > 0) await this.#settle(index);
  }

  /**
   * Whether a segment can follow one that ends at `endOffset`. A gap is valid if the cleaner left it, or if
   * it is so wide that the next batch did not fit into the previous segment. Any other gap is a write lost in
   * the crash.
   */
  #follows(before: Segment, segment: Segment, endOffset: number): boolean {
    const { recoveryPoint, cleanedEndOffset, mayHaveGaps } = this.#options;
    if (segment.baseOffset <= endOffset) return segment.baseOffset === endOffset;
    if (segment.baseOffset <= Math.max(mayHaveGaps ? this.#flushedOffset : recoveryPoint, cleanedEndOffset))
      return true;
    return segment.baseOffset - before.baseOffset > MAX_RELATIVE_OFFSET;
  }

  /**
   * Truncates the last segment's file and syncs everything that was scanned, because it counts as flushed
   * from now on.
   */
  async #settle(index: number): Promise<void> {
    const { disk, files } = this.#context;
    for (const segment of this.#segments.slice(index, this.#segments.count)) {
      if (this.#options.syncedPaths.includes(segment.path) && !this.#torn.has(segment)) continue;
      const held = await files.hold(segment.path);
      try {
        // Truncate only if necessary, because it changes the modification time of the file.
        if (this.#torn.has(segment)) await held.file.truncate(segment.sizeBytes);
        await held.file.sync();
      } finally {
        await held.release();
      }
    }
    await disk.syncDirectory(this.#options.directory);
    if (this.#truncatedBytes > 0 || this.#removedSegments > 0) {
      this.#warn(
        `was truncated at byte ${this.#segments.active.sizeBytes} of ${this.#segments.active.path}: ${this.#fault} ` +
          `(${this.#truncatedBytes} bytes and ${this.#removedSegments} later segments removed)`,
      );
    }
  }

  async #removeSegment(segment: Segment): Promise<void> {
    const { disk, files, indexes } = this.#context;
    this.#truncatedBytes += segment.sizeBytes;
    this.#removedSegments += 1;
    await indexes.retire(segment);
    await files.forget(segment.path);
    await removeLogAndIndexFiles(disk, segment);
  }

  async #startAt(offset: number): Promise<RecoveredLog> {
    await this.#removeSnapshotsAbove(-1);
    this.#segments.push(newSegment(this.#options, offset, this.#context.clock.wallMs()));
    this.#epochs = new LeaderEpochCache();
    this.#producers.clear();
    return this.#result(offset, offset);
  }

  #result(logStartOffset: number, endOffset: number): RecoveredLog {
    const { name, recoveryPoint, acceptsLoss } = this.#options;
    invariant(logStartOffset <= endOffset, 'a recovered log starts at or below its end', {
      name,
      logStartOffset,
      endOffset,
    });
    invariant(this.#segments.active.baseOffset <= endOffset, 'a recovered log ends in its last segment', {
      name,
      endOffset,
    });
    this.#context.setLogStart(name, logStartOffset);
    if (this.#damagedBatches > 0)
      this.#warn(`has ${this.#damagedBatches} corrupt batches below the recovery point`);
    const isSaved = !this.#isRepaired && !acceptsLoss && recoveryPoint >= this.#segments.active.baseOffset;
    return {
      segments: this.#segments,
      logStartOffset,
      endOffset,
      epochs: this.#epochs,
      producers: this.#producers,
      startProducers: new StartProducersFile(this.#context.disk, this.#options.directory, this.#files),
      manifest: this.#manifest,
      unsavedBytes: isSaved ? this.#replayedBytes : undefined,
      isDirectoryDirty: this.#isDirectoryDirty,
      report: {
        clean: this.#options.isClean,
        scannedBytes: this.#scannedBytes,
        truncatedBytes: this.#truncatedBytes,
        removedSegments: this.#removedSegments,
        fault: this.#fault,
        damagedBatches: this.#damagedBatches,
      },
    };
  }

  #warn(what: string): void {
    this.#context.warn(`The log ${this.#options.name} ${what}.`);
  }
}

/**
 * Returns a manifest entry without checksums for a rolled segment. The segment's indexes are then verified
 * when they are first used.
 */
function unverified({ baseOffset, sizeBytes }: Segment, endOffset: number): StoredSegment {
  return { baseOffset, endOffset, sizeBytes, indexes: undefined, aborted: undefined };
}
