// The checkpoint files of a log folder with Kafka's names and format: recovery points, log start offsets,
// high watermarks and the cleaner's first dirty offsets, and in the same format the flushed offsets and topic
// IDs of its partitions. Contract: files are replaced atomically, but new topic IDs are appended. Concurrent
// saves are combined, and each covers everything set before it was requested. Entries of partitions that are
// not open are kept.

import { Mutex } from '@tidemark/async';
import { DiskError, TidemarkError, type Disk, type TopicId } from '@tidemark/core';
import { readWholeFile, replaceFile } from './atomic-file.ts';
import {
  decodeAppendedCheckpoint,
  decodePartitionCheckpoint,
  encodeAppendedEntries,
  encodePartitionCheckpoint,
  readNumber,
  readTopicId,
} from './checkpoint-file.ts';
import { writeFully } from './write-fully.ts';

const MAX_FILE_BYTES = 256 * 1024 * 1024;

export type OffsetCheckpoint = Checkpoint<number>;

/** One checkpoint file with a value per partition. */
class Checkpoint<V extends number | string> {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #name: string;
  readonly #values: Map<string, V>;
  /** The file was unreadable and its contents are unknown. */
  readonly isDamaged: boolean;
  readonly #mutex = new Mutex();
  #version = 0;
  #savedVersion = 0;
  /** The version of the last removal of an entry. */
  #deletedVersion = 0;
  /** Entries that were set since the last write began. */
  #unsaved = new Map<string, V>();
  /**
   * The size of the file, which is the position for the next append. Undefined unless this process has
   * written the file and its last write has succeeded.
   */
  #fileBytes: number | undefined;

  constructor(disk: Disk, directory: string, name: string, values: Map<string, V> | undefined) {
    this.isDamaged = values === undefined;
    this.#disk = disk;
    this.#directory = directory;
    this.#name = name;
    this.#values = values ?? new Map<string, V>();
    // The next save replaces a damaged file.
    if (this.isDamaged) this.#version += 1;
  }

  names(): Iterable<string> {
    return this.#values.keys();
  }

  get(name: string): V | undefined {
    return this.#values.get(name);
  }

  set(name: string, value: V): void {
    if (this.#values.get(name) === value) return;
    this.#values.set(name, value);
    this.#unsaved.set(name, value);
    this.#version += 1;
  }

  delete(name: string): void {
    if (this.#values.delete(name)) this.#deletedVersion = ++this.#version;
  }

  /** Resolves when the file is durable. Rejects with the disk's error and leaves the old file unchanged. */
  save(): Promise<void> {
    return this.#save(this.#version);
  }

  /**
   * Like `save`, but appends the new entries if it can, so that the cost does not grow with the file. Read it
   * with `decodeAppendedCheckpoint`.
   */
  append(): Promise<void> {
    return this.#save(this.#version, true);
  }

  /** Like `save`, but writes the file only if an entry was deleted since the last save. */
  saveDeleted(): Promise<void> {
    return this.#save(this.#deletedVersion);
  }

  async #save(wanted: number, mayAppend = false): Promise<void> {
    if (this.#savedVersion >= wanted) return;
    await this.#mutex.run(async () => {
      if (this.#savedVersion >= wanted) return;
      const version = this.#version;
      const [unsaved, fileBytes] = [this.#unsaved, this.#fileBytes];
      this.#unsaved = new Map();
      this.#fileBytes = undefined;
      const appends = mayAppend && fileBytes !== undefined && this.#deletedVersion <= this.#savedVersion;
      this.#fileBytes =
        (appends ? await this.#append(unsaved, fileBytes) : undefined) ?? (await this.#replace());
      this.#savedVersion = version;
    });
  }

  /** Rewrites the whole file atomically. Resolves with its new size. */
  async #replace(): Promise<number> {
    const bytes = encodePartitionCheckpoint(this.#values);
    await replaceFile(this.#disk, this.#directory, this.#name, bytes);
    return bytes.length;
  }

  /**
   * Appends the entries to the file and syncs it. Resolves with the new size, or with undefined if another
   * program has removed the file.
   */
  async #append(entries: ReadonlyMap<string, V>, position: number): Promise<number | undefined> {
    const bytes = encodeAppendedEntries(entries);
    const file = await this.#disk
      .open(`${this.#directory}/${this.#name}`, 'write')
      .catch((error: unknown) => {
        if (error instanceof DiskError && error.code === 'ENOENT') return undefined;
        throw error;
      });
    if (file === undefined) return undefined;
    try {
      await writeFully(file, [bytes], position);
      await file.sync();
    } finally {
      await file.close();
    }
    return position + bytes.length;
  }
}

const TOPIC_ID_FILE = 'topic-id-checkpoint';
const RECOVERY_POINT_FILE = 'recovery-point-offset-checkpoint';
const FLUSHED_FILE = 'flushed-offset-checkpoint';
const LOG_START_FILE = 'log-start-offset-checkpoint';
const HIGH_WATERMARK_FILE = 'replication-offset-checkpoint';
const OFFLOADED_FILE = 'offloaded-offset-checkpoint';
const OFFLOADED_COPY = `${OFFLOADED_FILE}.copy`;
const COMPACTED_FILE = 'compacted-offset-checkpoint';
const CLEANER_FILE = 'cleaner-offset-checkpoint';

/**
 * Marks an unknown first dirty offset: the log may have been cleaned up to its end. The value is above every
 * log end, so the cleaner treats the whole log as dirty, which is always safe.
 */
const UNKNOWN_FIRST_DIRTY = Number.MAX_SAFE_INTEGER;

/**
 * The logs cannot restore their offloaded offsets, and no default is safe, so these are kept in two files.
 * The higher offset wins if the files differ.
 */
class OffloadedEnds {
  /** The files are saved in this order. */
  readonly files: OffsetCheckpoint[];
  readonly #openCopy: (exists: boolean) => Promise<OffsetCheckpoint>;

  constructor(file: OffsetCheckpoint, openCopy: (exists: boolean) => Promise<OffsetCheckpoint>) {
    this.files = [file];
    this.#openCopy = openCopy;
  }

  /**
   * Restores each file from the other. `entries` is the listing of the folder. Rejects with
   * KAFKA_STORAGE_ERROR if a file is damaged and the other cannot replace it.
   */
  async restore(entries: readonly { readonly name: string }[]): Promise<void> {
    const existing = entries.filter(({ name }) => name === OFFLOADED_FILE || name === OFFLOADED_COPY);
    this.files.unshift(await this.#openCopy(existing.some(({ name }) => name === OFFLOADED_COPY)));
    if (existing.length > 0 && this.files.filter(({ isDamaged }) => isDamaged).length === existing.length) {
      throw new TidemarkError(
        'KAFKA_STORAGE_ERROR',
        `Neither ${OFFLOADED_FILE} nor ${OFFLOADED_COPY} in the log directory can be read, so this node could skip records that are only in the object store. If the cluster has never lost metadata, delete both files. Otherwise, replace the disk (docs/operations/disk-failures.md).`,
      );
    }
    for (const file of this.files) for (const name of file.names()) this.raise(name, 0);
  }

  get(name: string): number {
    return Math.max(...this.files.map((file) => file.get(name) ?? 0));
  }

  raise(name: string, offset: number): void {
    const highest = Math.max(offset, this.get(name));
    for (const file of this.files) file.set(name, highest);
  }

  delete(name: string): void {
    for (const file of this.files) file.delete(name);
  }
}

export class LogDirCheckpoints {
  readonly recoveryPoints: OffsetCheckpoint;
  /**
   * The offset up to which each log's records are synced. It can be above the recovery point, up to which the
   * indexes, epochs and producer state are saved as well. Kafka has no such file.
   */
  readonly flushedOffsets: OffsetCheckpoint;
  readonly logStarts: OffsetCheckpoint;
  readonly highWatermarks: OffsetCheckpoint;
  /** The first offset that was never cleaned. */
  readonly firstDirty: OffsetCheckpoint;
  /**
   * The offset up to which each log was compacted by passes that had to keep certain records
   * (`CleanableRange.held`). It can be above the first dirty offset. Kafka has no such file.
   */
  readonly compactedEnds: OffsetCheckpoint;
  /**
   * For each log, the offset below which a gap can stand for records that are only in tiered storage
   * (`LogThinning.offloadedEnd`). Kafka has no such file.
   */
  readonly offloadedEnds: OffloadedEnds;
  /** The topic ID of each partition directory that this folder has created. Kafka has no such file. */
  readonly topicIds: Checkpoint<TopicId>;

  private constructor(
    files: Pick<
      LogDirCheckpoints,
      | 'recoveryPoints'
      | 'flushedOffsets'
      | 'logStarts'
      | 'highWatermarks'
      | 'firstDirty'
      | 'compactedEnds'
      | 'offloadedEnds'
      | 'topicIds'
    >,
  ) {
    this.recoveryPoints = files.recoveryPoints;
    this.flushedOffsets = files.flushedOffsets;
    this.logStarts = files.logStarts;
    this.highWatermarks = files.highWatermarks;
    this.firstDirty = files.firstDirty;
    this.compactedEnds = files.compactedEnds;
    this.offloadedEnds = files.offloadedEnds;
    this.topicIds = files.topicIds;
  }

  /**
   * Reads all checkpoint files. A damaged file is reported to `onDamaged` and treated as empty. Each log then
   * relies on the files in its own directory. Call `offloadedEnds.restore` before any other use.
   */
  static async load(
    disk: Disk,
    directory: string,
    onDamaged: (path: string) => void,
  ): Promise<LogDirCheckpoints> {
    const load = async <V extends number | string>(
      name: string,
      readValue: (text: string | undefined) => V | undefined,
      decode = decodePartitionCheckpoint,
    ): Promise<Checkpoint<V>> => {
      const path = `${directory}/${name}`;
      const bytes = await readWholeFile(disk, path, MAX_FILE_BYTES);
      const values = bytes === undefined ? new Map<string, V>() : decode(bytes, readValue);
      if (values === undefined) onDamaged(path);
      return new Checkpoint(disk, directory, name, values);
    };
    return new LogDirCheckpoints({
      recoveryPoints: await load(RECOVERY_POINT_FILE, readNumber),
      flushedOffsets: await load(FLUSHED_FILE, readNumber),
      logStarts: await load(LOG_START_FILE, readNumber),
      highWatermarks: await load(HIGH_WATERMARK_FILE, readNumber),
      firstDirty: await load(CLEANER_FILE, readNumber),
      compactedEnds: await load(COMPACTED_FILE, readNumber),
      offloadedEnds: new OffloadedEnds(await load(OFFLOADED_FILE, readNumber), async (exists) =>
        exists
          ? load(OFFLOADED_COPY, readNumber)
          : new Checkpoint(disk, directory, OFFLOADED_COPY, new Map<string, number>()),
      ),
      topicIds: await load(TOPIC_ID_FILE, readTopicId, decodeAppendedCheckpoint),
    });
  }

  /**
   * Call this after loading. Marks the first dirty offset as unknown if it was unreadable, or if a cleaned
   * log has lost its recovery point. Otherwise recovery would take the first gap in that log for a torn write
   * and truncate there.
   */
  noteUnknown(names: Iterable<string>): void {
    for (const name of names) {
      const hasLostBound = this.mayBeCleaned(name) && this.recoveryPoints.get(name) === undefined;
      if (this.firstDirty.isDamaged || hasLostBound) this.firstDirty.set(name, UNKNOWN_FIRST_DIRTY);
    }
  }

  /** Makes recovery check the whole log and accept that records are missing anywhere in it. */
  acceptLoss(name: string): void {
    this.recoveryPoints.delete(name);
    this.flushedOffsets.delete(name);
    this.highWatermarks.delete(name);
    this.firstDirty.set(name, UNKNOWN_FIRST_DIRTY);
  }

  /** Whether any part of the log may have been cleaned. */
  mayBeCleaned(name: string): boolean {
    return this.firstDirty.get(name) !== undefined;
  }

  /**
   * Returns the offset up to which recovery must accept gaps from compaction, even above the log's recovery
   * point.
   */
  cleanedEndOf(name: string): number {
    const firstDirty = this.firstDirty.get(name) ?? 0;
    // If the first dirty offset is unknown, the recovery point is a sufficient bound, because compaction
    // never goes beyond a durable recovery point.
    const isBounded = firstDirty === UNKNOWN_FIRST_DIRTY && this.recoveryPoints.get(name) !== undefined;
    return isBounded ? 0 : Math.max(firstDirty, this.compactedEnds.get(name) ?? 0);
  }

  forget(name: string): void {
    for (const checkpoint of this.#all) checkpoint.delete(name);
  }

  async save(): Promise<void> {
    for (const checkpoint of this.#all) await checkpoint.save();
  }

  /** Saves each checkpoint file that may still contain an entry that `forget` has removed. */
  async saveForgotten(): Promise<void> {
    for (const checkpoint of this.#all) await checkpoint.saveDeleted();
  }

  /**
   * All checkpoints, in the order in which they are saved. The topic IDs come last, so that a crash during a
   * partition's deletion never leaves its offsets without their topic ID.
   */
  get #all(): readonly (OffsetCheckpoint | Checkpoint<TopicId>)[] {
    return [
      this.firstDirty,
      this.compactedEnds,
      ...this.offloadedEnds.files,
      this.flushedOffsets,
      this.recoveryPoints,
      this.logStarts,
      this.highWatermarks,
      this.topicIds,
    ];
  }
}
