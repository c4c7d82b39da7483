// The data directory of a stopped node, for `tidemark quorum recover` and `rejoin`. It is locked while it is
// open, so the node cannot start in between. Only `recover` and `rejoin` change it.

import { constants } from 'node:fs';
import { cp, mkdir, mkdtemp, open, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { nodeCodecs } from '@tidemark/compression';
import type { BrokerConfig } from '@tidemark/config';
import { DiskError, topicIdFromBytes, type DirectoryLock, type Failure, type NodeId } from '@tidemark/core';
import { LogManager } from '@tidemark/log';
import {
  checkMetaProperties,
  METADATA_STORE_NAME,
  readMetaProperties,
  StartupError,
  type MetaProperties,
} from '@tidemark/node';
import {
  isExcludedByRecovery,
  METADATA_LOG_NAME,
  METADATA_TOPIC_ID,
  metadataLogConfig,
  planRecovery,
  readMetadataCopy,
  storeRecovery,
  storeRejoin,
  type MetadataCopy,
  type RecoveryPlan,
} from '@tidemark/quorum';
import { NodeClock } from '../process/node-clock.ts';
import { NodePrng } from '../process/node-prng.ts';
import { LevelDbStore } from './leveldb-store.ts';
import { LOCK_NAME } from './node-disk-lock.ts';
import { NodeDisk } from './node-disk.ts';

export interface DirectoryMetadataCopy extends MetadataCopy {
  readonly directory: string;
}

export class OfflineDataDirectory {
  readonly directory: string;
  readonly #identity: MetaProperties;
  readonly #lock: DirectoryLock;

  private constructor(directory: string, identity: MetaProperties, lock: DirectoryLock) {
    this.directory = directory;
    this.#identity = identity;
    this.#lock = lock;
  }

  /** Throws `StartupError` if the node runs, or if `log.dirs` is not its data directory. */
  static async open(config: BrokerConfig): Promise<OfflineDataDirectory> {
    const directory = resolve(config.get('log.dirs')[0]!);
    const disk = new NodeDisk(directory);
    const identity = await checkMetaProperties(disk, config, directory);
    if (identity === undefined) {
      throw new StartupError(
        `${directory} is not the data directory of a node`,
        'run this command with the settings of the node; if its disk is new, start and stop the node once',
      );
    }
    try {
      return new OfflineDataDirectory(directory, identity, await disk.lockDirectory('.'));
    } catch (cause) {
      if (!(cause instanceof DiskError && cause.code === 'ELOCKED')) throw cause;
      throw new StartupError(`node ${identity.nodeId} is running`, 'stop it first', { cause });
    }
  }

  /**
   * Returns the metadata of this node, followed by the metadata at each path in `others`. Each path is the
   * data directory of another node, or a copy of its metadata.
   */
  async readCopies(others: readonly string[]): Promise<readonly DirectoryMetadataCopy[]> {
    const copies: DirectoryMetadataCopy[] = [];
    for (const directory of new Set([this.directory, ...others.map((path) => resolve(path))])) {
      copies.push(await readCopy(directory, this.#identity.clusterId));
    }
    return copies;
  }

  /** Plans a recovery of the metadata quorum from the result of `readCopies`. */
  plan([own, ...others]: readonly DirectoryMetadataCopy[]): RecoveryPlan | Failure {
    return planRecovery(own!, others, topicIdFromBytes(new NodePrng().bytes(16)), Date.now());
  }

  recover(plan: RecoveryPlan): Promise<void> {
    return withStore(this.directory, (store) => storeRecovery(store, plan));
  }

  /** Whether a recovery has excluded this node. */
  isExcluded(): Promise<boolean> {
    return withStore(this.directory, isExcludedByRecovery);
  }

  /**
   * Copies the whole directory durably to `backup`, which must be empty or new, and then lets the node join
   * at its next start.
   */
  async rejoin(backup: string): Promise<void> {
    const target = resolve(backup);
    if (relative(this.directory, target).split(sep)[0] !== '..') {
      throw new StartupError(`${target} is inside the data directory`, 'name another directory');
    }
    await mkdir(target, { recursive: true });
    if ((await readdir(target)).length > 0) {
      throw new StartupError(`${target} is not empty`, 'name a new or empty directory');
    }
    // The lock folder is not copied. Copying would open and close the lock file, and closing any descriptor
    // of that file releases this process's lock.
    const filter = (path: string): boolean => basename(path) !== LOCK_NAME;
    await cp(this.directory, target, { recursive: true, mode: constants.COPYFILE_FICLONE, filter });
    for (const name of [...(await readdir(target, { recursive: true })), '.']) await sync(join(target, name));
    await sync(dirname(target));
    await withStore(this.directory, storeRejoin);
  }

  close(): Promise<void> {
    return this.#lock.release();
  }
}

/**
 * Reads the metadata in `directory`, which may be read-only. The files are first copied to a temporary
 * folder, because opening a log or a store repairs it and so may change its files.
 */
async function readCopy(directory: string, clusterId: string): Promise<DirectoryMetadataCopy> {
  const identity = await readMetaProperties(new NodeDisk(directory), directory);
  if (identity === undefined) {
    throw new StartupError(`${directory} has no meta.properties`, 'name the data directory of a node');
  }
  if (identity.clusterId !== clusterId) {
    throw new StartupError(
      `${directory} belongs to cluster ${identity.clusterId}, not to ${clusterId}`,
      'name only nodes of this cluster',
    );
  }
  const scratch = await mkdtemp(join(tmpdir(), 'tidemark-recover-'));
  try {
    for (const name of [METADATA_LOG_NAME, METADATA_STORE_NAME]) {
      await cp(join(directory, name), join(scratch, name), { recursive: true });
    }
    return { ...(await readScratch(scratch, identity)), directory };
  } catch (cause) {
    throw new StartupError(
      `the metadata in ${directory} cannot be read (${cause instanceof Error ? cause.message : String(cause)})`,
      'stop its node and try again, or recover without this directory',
      { cause },
    );
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

async function readScratch(scratch: string, { nodeId, directoryId }: MetaProperties): Promise<MetadataCopy> {
  const logManager = await LogManager.open({
    disk: new NodeDisk(scratch),
    directory: '.',
    clock: new NodeClock(),
    prng: new NodePrng(),
    codecs: nodeCodecs(),
    tailBytes: 0,
    // A disk failure needs no handling here, because the operation that hit the failure also rejects.
    onOffline: () => undefined,
  });
  try {
    const log = await logManager.openPartition(METADATA_LOG_NAME, METADATA_TOPIC_ID, metadataLogConfig);
    const replica = { nodeId: nodeId as NodeId, directoryId };
    return await withStore(scratch, (store) => readMetadataCopy(replica, store, log));
  } finally {
    await logManager.close();
  }
}

async function withStore<T>(directory: string, work: (store: LevelDbStore) => Promise<T>): Promise<T> {
  const store = await LevelDbStore.open(join(directory, METADATA_STORE_NAME));
  try {
    return await work(store);
  } finally {
    await store.close();
  }
}

async function sync(path: string): Promise<void> {
  const file = await open(path, 'r');
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}
