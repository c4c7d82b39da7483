// Tracks the partition directories of a log folder, and which of them were created by this folder.
//
// Contract: only directories that this folder has created are ever deleted. Any other directory is left
// alone, or renamed if its name is needed. If a directory was created here and has disappeared, that counts
// as data loss, and the partition is not recreated as an empty one.

import { Semaphore } from '@tidemark/async';
import {
  DiskError,
  type DirectoryEntry,
  TidemarkError,
  type Disk,
  type TopicId,
  decodeUtf8,
  encodeUtf8,
  isTopicId,
} from '@tidemark/core';
import { readWholeFile, replaceFile } from './disk/atomic-file.ts';
import type { LogDirCheckpoints } from './disk/log-dir-checkpoints.ts';
import type { LogDirContext } from './log-dir-context.ts';
import {
  isDeletedDirectoryName,
  isRenamedFrom,
  parsePartitionName,
  renamedDirectoryName,
  type PartitionName,
} from './partition-name.ts';
import { dataLossError } from './recovery/data-loss-checks.ts';
import {
  ACCEPT_LOSS_FILE,
  fileNames,
  isFileOfLog,
  parseSegmentFile,
  PARTITION_METADATA_FILE,
} from './disk/segment-files.ts';

/** A partition that has a directory in this folder, or has lost it. It need not be open. */
export interface HostedPartition extends PartitionName {
  readonly name: string;
  /**
   * Undefined if the topic ID is neither in the directory's `partition.metadata` nor in the folder's
   * `topic-id-checkpoint`.
   */
  readonly topicId: TopicId | undefined;
}

export interface ClaimedDirectory {
  /** The names of its files, sorted. */
  readonly files: readonly string[];
  /** An operator has accepted the loss of records. */
  readonly acceptsLoss: boolean;
}

const READS_AT_ONCE = 32;

export class PartitionDirectories {
  readonly #context: LogDirContext;
  readonly #disk: Disk;
  readonly #checkpoints: LogDirCheckpoints;
  readonly #root: string;
  readonly #newId: () => string;
  /** The directories that exist, with the topic ID in their `partition.metadata`. */
  readonly #found = new Map<string, TopicId | undefined>();
  /** The directories that were found at the start and not claimed since. */
  readonly #unclaimed = new Set<string>();

  /** `newId` returns a unique word for the name of a renamed directory. */
  constructor(context: LogDirContext, root: string, newId: () => string) {
    this.#context = context;
    this.#disk = context.disk;
    this.#checkpoints = context.checkpoints;
    this.#root = root;
    this.#newId = newId;
  }

  /** Finds the directories, and completes interrupted deletions. */
  async load(): Promise<void> {
    const deleted: string[] = [];
    const entries = await this.#disk.list(this.#root);
    await this.#checkpoints.offloadedEnds.restore(entries);
    for (const { name, kind } of entries) {
      if (kind !== 'directory') continue;
      if (parsePartitionName(name) !== undefined) this.#unclaimed.add(name);
      else if (isDeletedDirectoryName(name) && (await this.#hasOnlyLogFiles(name))) deleted.push(name);
    }
    const reads = new Semaphore(READS_AT_ONCE);
    const names = [...this.#unclaimed];
    const topicIds = await Promise.all(
      names.map((name) => reads.run(() => readPartitionMetadata(this.#disk, this.#pathOf(name)))),
    );
    for (const [at, name] of names.entries()) this.#found.set(name, topicIds[at]);
    if (deleted.length === 0) return;
    // A crash right after a directory was renamed for deletion leaves the partition's checkpoint entries
    // behind. Remove them, or the partition would count as lost.
    for (const { name } of this.missing()) {
      if (deleted.some((each) => isRenamedFrom(each, name))) this.#checkpoints.forget(name);
    }
    await this.#saveCheckpoints();
    for (const name of deleted) await this.remove(this.#pathOf(name));
  }

  has(name: string): boolean {
    return this.#found.has(name);
  }

  topicIdOf(name: string): TopicId | undefined {
    return this.#found.has(name)
      ? (this.#found.get(name) ?? this.#checkpoints.topicIds.get(name))
      : undefined;
  }

  existing(): HostedPartition[] {
    return [...this.#found.keys()].map((name) => hosted(name, this.topicIdOf(name)));
  }

  /** The partitions that the checkpoints know, but that have no directory. */
  missing(): HostedPartition[] {
    const { topicIds, recoveryPoints } = this.#checkpoints;
    const names = new Set([...topicIds.names(), ...recoveryPoints.names()]);
    return [...names].filter((name) => !this.has(name)).map((name) => hosted(name, topicIds.get(name)));
  }

  /**
   * Creates the partition's directory, or checks that the existing one belongs to the topic. `isClean` means
   * that the last shutdown was clean, so the checkpointed flushed offsets equal the log end offsets.
   */
  async claim(name: string, topicId: TopicId, isClean: boolean): Promise<ClaimedDirectory> {
    const { topicIds, recoveryPoints, flushedOffsets } = this.#checkpoints;
    const path = this.#pathOf(name);
    const entries = await this.#listIfExists(path);
    const exists = entries !== undefined;
    if (!exists) this.#found.delete(name);
    const files = (entries ?? []).map((entry) => entry.name);
    const acceptsLoss = files.includes(ACCEPT_LOSS_FILE);
    const found = files.includes(PARTITION_METADATA_FILE)
      ? await this.#readTopicId(name, topicId)
      : undefined;
    if (found !== undefined && found !== topicId) {
      const message = `The folder ${name} belongs to the topic with id ${found}, not ${topicId}.`;
      throw new TidemarkError('INCONSISTENT_TOPIC_ID', message);
    }
    if (found === undefined) {
      const [known, recoveryPoint] = [topicIds.get(name), recoveryPoints.get(name)];
      const isKnown = known === undefined ? recoveryPoint !== undefined : known === topicId;
      const hasSegments = files.some((file) => parseSegmentFile(file)?.kind === 'log');
      const wasEmpty =
        recoveryPoint === 0 && flushedOffsets.get(name) === 0 && (isClean || known === undefined);
      if (isKnown && !exists && !wasEmpty) throw dataLossError(name, 'has lost its directory');
      if (isKnown && exists)
        this.#context.warn(`The partition.metadata of ${name} is missing or damaged and is written again.`);
      else if (!hasSegments) await this.#create(name, files);
      else if (!acceptsLoss)
        throw dataLossError(
          name,
          'has segments of an unknown topic: partition.metadata is missing or damaged',
        );
      await writePartitionMetadata(this.#disk, path, topicId);
    }
    this.#found.set(name, topicId);
    // Record the topic ID only after the directory is complete, because an entry without a directory is
    // reported as data loss.
    topicIds.set(name, topicId);
    await this.#context.attempt('The list of partitions', () => topicIds.append());
    // List the directory again if it had no topic ID, because `#create` may have renamed it and created a new
    // one.
    const current = exists && found === undefined ? await this.#disk.list(path) : (entries ?? []);
    return { files: fileNames(current), acceptsLoss };
  }

  /**
   * Returns the topic ID in `partition.metadata`. The first attempt to open the log reuses the ID that `load`
   * has read. Later attempts read the file again, because an operator may have replaced the directory.
   */
  async #readTopicId(name: string, expected: TopicId): Promise<TopicId | undefined> {
    if (this.#unclaimed.delete(name) && this.#found.get(name) === expected) return expected;
    return readPartitionMetadata(this.#disk, this.#pathOf(name));
  }

  async #listIfExists(path: string): Promise<readonly DirectoryEntry[] | undefined> {
    try {
      return await this.#disk.list(path);
    } catch (error) {
      if (error instanceof DiskError && error.code === 'ENOENT') return undefined;
      throw error;
    }
  }

  /** Whether this folder has created the directory. */
  async isOwn(name: string): Promise<boolean> {
    const { topicIds, recoveryPoints } = this.#checkpoints;
    const [found, known] = [this.#found.get(name), topicIds.get(name)];
    if (known !== undefined) return found === undefined ? this.#hasOnlyLogFiles(name) : found === known;
    // The partition is not in `topic-id-checkpoint`, but that file may have been deleted. Fall back to the
    // recovery points, which exist only for logs that were open in this folder.
    return found !== undefined && !topicIds.isDamaged && recoveryPoints.get(name) !== undefined;
  }

  /** Durably gives the directory a name that is not that of a partition, and returns the new path. */
  async rename(name: string, kind: 'delete' | 'stray'): Promise<string> {
    const target = this.#pathOf(renamedDirectoryName(name, this.#newId(), kind));
    await this.#disk.rename(this.#pathOf(name), target);
    this.#found.delete(name);
    // Drop cached file handles, so that the next log of this name does not use the old files.
    await this.#context.files.forgetIn(this.#pathOf(name));
    await this.#disk.syncDirectory(this.#root);
    if (kind === 'stray') {
      this.#context.warn(
        `The directory ${name} was renamed to ${target}. Delete it when you no longer need it.`,
      );
    }
    return target;
  }

  /**
   * Removes a directory that was renamed for deletion. If it is a symbolic link, `removeTree` removes only
   * the link. The files of the log are therefore removed first. The target directory, and other files in it,
   * were not created by this folder and stay.
   */
  async remove(path: string): Promise<void> {
    for (const { name, kind } of await this.#disk.list(path)) {
      if (kind === 'file' && isFileOfLog(name)) await this.#disk.removeFile(`${path}/${name}`);
    }
    await this.#disk.removeTree(path);
  }

  /** Removes the entries of a partition without a directory, so that it is new if it is opened again. */
  async forget(name: string): Promise<void> {
    this.#checkpoints.forget(name);
    await this.#saveCheckpoints();
  }

  /**
   * Creates the directory of a new log. `files` lists the contents of an existing directory of that name,
   * which has no segments. If it contains foreign files, it is renamed and kept.
   */
  async #create(name: string, files: readonly string[]): Promise<void> {
    if (!files.every(isFileOfLog)) await this.rename(name, 'stray');
    await this.#disk.makeDirectory(this.#pathOf(name));
    // Remove checkpoints of a deleted partition with the same name.
    this.#checkpoints.forget(name);
    await this.#checkpoints.saveForgotten();
  }

  async #hasOnlyLogFiles(name: string): Promise<boolean> {
    return (await this.#disk.list(this.#pathOf(name))).every((entry) => isFileOfLog(entry.name));
  }

  async #saveCheckpoints(): Promise<void> {
    await this.#context.attempt('The checkpoints', () => this.#checkpoints.save());
  }

  #pathOf(name: string): string {
    return `${this.#root}/${name}`;
  }
}

const hosted = (name: string, topicId: TopicId | undefined): HostedPartition => ({
  name,
  ...parsePartitionName(name)!,
  topicId,
});

/**
 * `partition.metadata` in Kafka's text format: the topic id of a partition directory. Contract: written
 * before the first append and never changed. A directory with another topic id is not opened.
 */
const METADATA = /^version: 0\ntopic_id: ([A-Za-z0-9_-]{22})\n?$/;

/** Undefined if the file is missing or unreadable. */
async function readPartitionMetadata(disk: Disk, directory: string): Promise<TopicId | undefined> {
  const bytes = await readWholeFile(disk, `${directory}/${PARTITION_METADATA_FILE}`, 4096);
  const id = bytes === undefined ? undefined : METADATA.exec(decodeUtf8(bytes))?.[1];
  return id !== undefined && isTopicId(id) ? id : undefined;
}

async function writePartitionMetadata(disk: Disk, directory: string, topicId: TopicId): Promise<void> {
  const text = `version: 0\ntopic_id: ${topicId}`;
  await replaceFile(disk, directory, PARTITION_METADATA_FILE, encodeUtf8(text));
}
