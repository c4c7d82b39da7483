// Assigns each type of metadata record to a part of a backup. This file does not compile until a new record
// type is listed here.

import type { KeyValueEntry } from '@tidemark/core';
import type { MetadataImage } from '../image/metadata-image.ts';
import { imageEntries } from '../image/stored-image.ts';
import { decodeEntry, type MetadataRecord, type MetadataRecordType } from '../metadata-record.ts';

/**
 * How a backup treats each record type:
 * - `definition`: the record is restored unchanged.
 * - `credential`: the record is restored unchanged, but stored separately, so that it can be encrypted.
 * - `own`: the record describes the brokers, replicas and objects of one particular cluster, or is only an
 *   incremental change. A restore reads some of these records, but writes new ones instead of copying them.
 */
const parts = {
  acl: 'definition',
  binding: 'definition',
  clientQuota: 'definition',
  deadLetterOwner: 'definition',
  groupConfig: 'definition',
  ipQuota: 'definition',
  namespace: 'definition',
  namespaceUser: 'definition',
  queue: 'definition',
  unroutableTarget: 'definition',

  previousScramCredential: 'credential',
  scramCredential: 'credential',

  backup: 'own',
  brokerChange: 'own',
  brokerConfig: 'own',
  cluster: 'own',
  clusterRestore: 'own',
  deletedTopic: 'own',
  featureLevel: 'own',
  missedDeletion: 'own',
  partition: 'own',
  partitionChange: 'own',
  producerIds: 'own',
  registerBroker: 'own',
  remoteLog: 'own',
  remoteTopic: 'own',
  removeAcl: 'own',
  removeBackup: 'own',
  removeBinding: 'own',
  removeDeadLetterOwner: 'own',
  removeDeletedTopic: 'own',
  removeGroupBindings: 'own',
  removeNamespace: 'own',
  removeNamespaceUser: 'own',
  removeQueue: 'own',
  removeRemoteTopic: 'own',
  removeRetiredPrefix: 'own',
  removeScramCredential: 'own',
  removeTopic: 'own',
  removeUnroutableTarget: 'own',
  restoredPartition: 'own',
  retiredPrefix: 'own',
  snapshotHeader: 'own',
  topic: 'own',
  topicConfig: 'own',
  unregisterBroker: 'own',
} as const satisfies Record<MetadataRecordType, 'credential' | 'definition' | 'own'>;

export interface BackedUpImage {
  /** The metadata image without the credentials, in the format that `imageFromEntries` reads. */
  readonly entries: readonly KeyValueEntry[];
  readonly credentials: readonly KeyValueEntry[];
}

export function backedUpImage(image: MetadataImage): BackedUpImage {
  const [entries, credentials] = [[] as KeyValueEntry[], [] as KeyValueEntry[]];
  for (const entry of imageEntries(image))
    (parts[decodeEntry(entry).type] === 'credential' ? credentials : entries).push(entry);
  return { entries, credentials };
}

/**
 * The records that a restore takes over unchanged, in an order in which they can be replayed. Throws like
 * `decodeEntry`.
 */
export const restoredRecords = (entries: readonly KeyValueEntry[]): readonly MetadataRecord[] =>
  entries.map((entry) => decodeEntry(entry)).filter(({ type }) => parts[type] !== 'own');
