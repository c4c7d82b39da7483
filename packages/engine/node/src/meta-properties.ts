// `meta.properties` in the log folder identifies the cluster, the node and the folder. The process refuses to
// start if the file contradicts the configuration, because serving one cluster's data in another cluster
// would corrupt both.

import type { BrokerConfig } from '@tidemark/config';
import {
  decodeUtf8,
  encodeUtf8,
  FIRST_METADATA_VERSION_LEVEL,
  isTopicId,
  METADATA_VERSION,
  METADATA_VERSION_LEVEL,
  topicIdFromBytes,
  type Disk,
} from '@tidemark/core';
import { readWholeFile, replaceFile } from '@tidemark/log';
import type { NodePorts } from './node-ports.ts';
import { StartupError } from './startup-error.ts';

export interface MetaProperties {
  /** A UUID in the 22-character form of topic ids. */
  readonly clusterId: string;
  readonly nodeId: number;
  readonly directoryId: string;
  /** The highest level of `metadata.version` whose formats the directory may contain. */
  readonly metadataVersion: number;
}

const META_PROPERTIES = 'meta.properties';
const MAX_BYTES = 64 * 1024;

function parse(text: string, folder: string): MetaProperties {
  const values = new Map<string, string>();
  for (const line of text.split('\n')) {
    const equals = line.indexOf('=');
    if (equals > 0 && !line.startsWith('#'))
      values.set(line.slice(0, equals).trim(), line.slice(equals + 1).trim());
  }
  const read = (name: string): string => {
    const value = values.get(name);
    if (value === undefined || value === '') {
      throw new StartupError(
        `${folder}/${META_PROPERTIES} has no ${name}`,
        'restore the file from a backup, or set log.dirs to another directory',
      );
    }
    return value;
  };
  // Check the metadata version first, because another version of Tidemark may have changed the format of the
  // other fields.
  const metadataVersion = checkLevel(values.get(METADATA_VERSION), folder);
  const nodeId = Number(read('node.id'));
  if (!Number.isInteger(nodeId) || nodeId < 0) {
    throw new StartupError(
      `${folder}/${META_PROPERTIES} has node.id=${read('node.id')}, which is not a node ID`,
      'restore the file from a backup, or set log.dirs to another directory',
    );
  }
  const directoryId = read('directory.id');
  if (!isTopicId(directoryId)) {
    throw new StartupError(
      `${folder}/${META_PROPERTIES} has directory.id=${directoryId}, which is not a UUID`,
      'restore the file from a backup, or set log.dirs to another directory',
    );
  }
  return { clusterId: read('cluster.id'), nodeId, directoryId, metadataVersion };
}

function checkLevel(text: string | undefined, folder: string): number {
  if (text === undefined || !/^\d+$/.test(text)) {
    throw new StartupError(
      `${folder}/${META_PROPERTIES} has no valid ${METADATA_VERSION}, so it is damaged or was written by a development build`,
      'restore the file from a backup, or set log.dirs to another directory; the data was not changed',
    );
  }
  const level = Number(text);
  if (level < FIRST_METADATA_VERSION_LEVEL) {
    throw new StartupError(
      `the directory ${folder} was written by a development build: it has ${METADATA_VERSION} ${level}, and this version needs at least ${FIRST_METADATA_VERSION_LEVEL}`,
      'its data was not changed and cannot be upgraded; set log.dirs to an empty directory, or start the build that wrote it and copy the records to a new cluster',
    );
  }
  if (level > METADATA_VERSION_LEVEL) {
    throw new StartupError(
      `the directory ${folder} was written by a newer version: it has ${METADATA_VERSION} ${level}, and this version supports up to ${METADATA_VERSION_LEVEL}`,
      'start this node with the newer version; its data was not changed',
    );
  }
  return level;
}

/** Returns undefined if the folder has no such file. Throws `StartupError` if it cannot be used. */
export async function readMetaProperties(disk: Disk, folder: string): Promise<MetaProperties | undefined> {
  const bytes = await readWholeFile(disk, META_PROPERTIES, MAX_BYTES);
  return bytes === undefined ? undefined : parse(decodeUtf8(bytes), folder);
}

/**
 * Reads the file and compares it with the configuration. Returns undefined if the folder has no such file.
 * Throws `StartupError` on a mismatch. Changes nothing, so it can run before the folder is locked.
 */
export async function checkMetaProperties(
  disk: Disk,
  config: BrokerConfig,
  folder: string,
): Promise<MetaProperties | undefined> {
  const nodeId = config.get('node.id');
  const clusterId = config.get('cluster.id');
  const found = await readMetaProperties(disk, folder);
  if (found === undefined) return undefined;
  if (found.nodeId !== nodeId) {
    throw new StartupError(
      `node.id is ${nodeId}, but the directory ${folder} belongs to node ${found.nodeId}`,
      `set node.id=${found.nodeId}, or set log.dirs to the directory of this node`,
    );
  }
  if (clusterId !== '' && found.clusterId !== clusterId) {
    throw new StartupError(
      `cluster.id is ${clusterId}, but the directory ${folder} belongs to cluster ${found.clusterId}`,
      `leave cluster.id empty or set it to ${found.clusterId}, or set log.dirs to another directory`,
    );
  }
  return found;
}

/**
 * Creates the file in a new folder. An empty cluster ID is replaced with a random one. The caller must hold
 * the folder's lock.
 */
export async function createMetaProperties(
  { disk, prng, newDirectoryId }: NodePorts,
  clusterId: string,
  nodeId: number,
): Promise<MetaProperties> {
  const randomId = (): string => topicIdFromBytes(prng.bytes(16));
  const made = {
    clusterId: clusterId === '' ? randomId() : clusterId,
    nodeId,
    directoryId: newDirectoryId?.() ?? randomId(),
    metadataVersion: FIRST_METADATA_VERSION_LEVEL,
  };
  await writeMetaProperties(disk, made);
  return made;
}

/** Replaces the file atomically. The caller must hold the folder's lock. */
export async function writeMetaProperties(disk: Disk, meta: MetaProperties): Promise<void> {
  const text = [
    '# Written by Tidemark. It identifies the node and cluster of this data; do not edit.',
    'version=1',
    `cluster.id=${meta.clusterId}`,
    `node.id=${meta.nodeId}`,
    `directory.id=${meta.directoryId}`,
    `${METADATA_VERSION}=${meta.metadataVersion}`,
    '',
  ].join('\n');
  await replaceFile(disk, '.', META_PROPERTIES, encodeUtf8(text));
}
