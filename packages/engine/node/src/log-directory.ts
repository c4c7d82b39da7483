// The log directory at startup: checks its identity, locks it and recovers the logs.

import {
  hostDirectoryName,
  hostNodeId,
  initialClusterId,
  nodeIdsWithDirectory,
  hasOtherNodes,
  type BrokerConfig,
} from '@tidemark/config';
import { DiskError } from '@tidemark/core';
import { LogManager, type LogDirEvents } from '@tidemark/log';
import { METADATA_LOG_NAME } from '@tidemark/quorum';
import { checkMetaProperties, createMetaProperties, type MetaProperties } from './meta-properties.ts';
import type { NodePorts } from './node-ports.ts';
import type { NodeSettings } from './node-settings.ts';
import { LOST_METADATA_REMEDY, StartupError } from './startup-error.ts';

/** Name of the metadata store's folder in `log.dirs`. */
export const METADATA_STORE_NAME = 'metadata';
/** The log directory itself, relative to the Disk's root. */
const ROOT = '.';
const PROGRESS_EVERY_MS = 1_000;

export interface LogDirectoryInfo {
  readonly meta: MetaProperties;
  /**
   * True if the directory contains its identity but no metadata log or store, which means that the node's
   * votes and records are lost.
   */
  readonly isEmptied: boolean;
}

/**
 * Checks the directory without locking or changing it. Returns undefined for a new one. Throws `StartupError`
 * if the node must not use it.
 */
export async function checkDirectory(
  { disk, directory }: NodePorts,
  config: BrokerConfig,
): Promise<LogDirectoryInfo | undefined> {
  const isPresent = (await disk.stat(ROOT)) !== undefined;
  const meta = isPresent ? await checkMetaProperties(disk, config, directory) : undefined;
  const entries = isPresent ? await disk.list(ROOT) : [];
  const names = entries.filter(({ kind }) => kind === 'directory').map(({ name }) => name);
  checkHostDirectories(config, directory, names);
  const partitions = names.filter((name) => /-\d+$/.test(name));
  if (partitions.length > 0 && !names.includes(METADATA_LOG_NAME)) {
    throw new StartupError(
      `the directory ${directory} has partitions (${partitions[0]!} and ${partitions.length - 1} more) but no ${METADATA_LOG_NAME}, so they cannot be identified`,
      `restore ${METADATA_LOG_NAME} from a backup, or set log.dirs to another directory`,
    );
  }
  if (meta !== undefined) {
    return { meta, isEmptied: !names.includes(METADATA_LOG_NAME) && !names.includes(METADATA_STORE_NAME) };
  }
  if (names.includes(METADATA_LOG_NAME)) {
    throw new StartupError(
      `the directory ${directory} has data but no meta.properties, which identifies its node and cluster`,
      LOST_METADATA_REMEDY,
    );
  }
  // Without a configured cluster.id, each node would generate its own, and the nodes could not form a
  // cluster.
  if (initialClusterId(config) === '' && hasOtherNodes(config)) {
    throw new StartupError(
      'cluster.id is not set, but controller.quorum.voters lists other nodes',
      'set the same cluster.id on all nodes of the cluster',
    );
  }
  return undefined;
}

/**
 * Throws `StartupError` if the directory holds the data of a broker that this host no longer runs. With
 * several brokers per host, the first broker's directory contains the directories of the other brokers.
 */
function checkHostDirectories(config: BrokerConfig, directory: string, names: readonly string[]): void {
  const count = config.get('host.brokers');
  const running = Array.from({ length: count }, (_, index) => hostNodeId(config, index));
  const orphan = nodeIdsWithDirectory(names).find((id) => !running.includes(id));
  if (orphan === undefined) return;
  throw new StartupError(
    `${directory}/${hostDirectoryName(orphan)} has the data of node ${orphan}, which does not run with host.brokers=${count} and host.node.id.step=${config.get('host.node.id.step')}`,
    'restore these settings; to remove the broker, move its replicas away first and then delete its directory (docs/operations/maintenance.md)',
  );
}

export function openLogManager(
  ports: NodePorts,
  { folder }: NodeSettings,
  { onOffline, onDiskFull, onSpaceLevel }: Omit<LogDirEvents, 'onWarning'>,
): Promise<LogManager> {
  const { disk, clock, prng, codecs, batchWorker, log, failure } = ports;
  return LogManager.open({
    ...folder,
    disk,
    clock,
    prng,
    codecs,
    batchWorker,
    onDiskFull,
    onSpaceLevel,
    directory: ROOT,
    buffers: ports.buffers,
    maxOpenFiles: ports.maxOpenFiles,
    maxSyncs: ports.maxSyncs,
    urgentPartition: METADATA_LOG_NAME,
    onOffline: (cause) => {
      onOffline(cause);
      failure.raise(cause, 'the log directory has failed and cannot be written; the process exits');
    },
    onWarning: (message, cause) => log.warn({ err: cause }, message),
    onProgress: recoveryProgress(ports),
  });
}

/**
 * Returns the node's identity, and creates one for a new or emptied directory. An emptied directory gets a
 * new directory ID: with the old ID, the node could vote twice in the same term, and would count as a replica
 * of records that it has lost. The caller must hold the directory's lock.
 */
export async function ensureNodeIdentity(
  ports: NodePorts,
  config: BrokerConfig,
  known: LogDirectoryInfo | undefined,
  logManager: LogManager,
): Promise<MetaProperties> {
  if (known?.isEmptied === false) return known.meta;
  const clusterId = known?.meta.clusterId ?? initialClusterId(config);
  const made = await createMetaProperties(ports, clusterId, config.get('node.id'));
  // Forget the journal and the partitions whose data is missing, because the cluster expects no records in a
  // directory with a new ID.
  await logManager.acceptJournalLoss();
  for (const { name } of logManager.listMissingPartitions()) await logManager.deletePartition(name);
  if (known !== undefined) {
    ports.log.warn(
      { directoryId: made.directoryId, before: known.meta.directoryId },
      'the data directory was emptied: it has a new directory ID',
    );
  }
  return made;
}

/** Logs the progress of a recovery once per second. Short recoveries log nothing. */
function recoveryProgress({ clock, log }: NodePorts): (name: string, scannedBytes: number) => void {
  let loggedAtMs = clock.monotonicMs();
  return (partition, scannedBytes) => {
    const nowMs = clock.monotonicMs();
    if (nowMs - loggedAtMs < PROGRESS_EVERY_MS) return;
    loggedAtMs = nowMs;
    log.info({ partition, scannedBytes }, 'checking the ends of the logs');
  };
}

/** Converts a disk error into a `StartupError` with a suggested fix. Returns all other errors unchanged. */
export function startupFailure(cause: unknown, directory: string): unknown {
  if (!(cause instanceof DiskError)) return cause;
  const elsewhere = 'or set log.dirs to another directory';
  if (cause.code === 'ELOCKED') {
    return new StartupError(
      `the directory ${directory} is in use by another process`,
      `stop that process, ${elsewhere}`,
      { cause },
    );
  }
  if (cause.code === 'EBADMSG') {
    return new StartupError(
      `the directory ${directory} has a damaged file (${cause.message})`,
      LOST_METADATA_REMEDY,
      { cause },
    );
  }
  if (cause.code === 'EMFILE' || cause.code === 'ENOSPC') {
    const remedy =
      cause.code === 'EMFILE'
        ? 'raise the limit of open files (ulimit -n)'
        : `free or add disk space, ${elsewhere}`;
    return new StartupError(`the directory ${directory} cannot be used (${cause.message})`, remedy, {
      cause,
    });
  }
  const mayNot = cause.code === 'EACCES' || cause.code === 'EROFS';
  return new StartupError(
    `the directory ${directory} cannot be ${mayNot ? 'written' : 'used'} (${cause.message})`,
    `${mayNot ? 'give this user write permission' : 'check the disk'}, ${elsewhere}`,
    { cause },
  );
}
