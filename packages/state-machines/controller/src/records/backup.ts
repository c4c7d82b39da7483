// Records about backups and restores of the whole cluster. `removeTopic` also removes the `restoredPartition`
// records of its topic.

import { text } from '@tidemark/codec';
import {
  backupFields,
  backupTable,
  clusterRestoreFields,
  clusterRestoreTable,
  restoredPartitionFields,
  restoredPartitionTable,
} from '../backups/backup-tables.ts';
import { partitionId } from '../field-codecs.ts';
import { defineRecord } from './record.ts';

export const backup = defineRecord({
  type: 'backup',
  code: 100,
  key: { prefix: text },
  fields: backupFields,
  apply: ({ parts }, { type: _, ...value }) => backupTable.put(parts, value),
  stored: (now, before) => backupTable.changes(now, before),
});

export const removeBackup = defineRecord({
  type: 'removeBackup',
  code: 101,
  key: { prefix: text },
  fields: {},
  apply: ({ parts }, { prefix }) => backupTable.delete(parts, prefix),
});

export const clusterRestore = defineRecord({
  type: 'clusterRestore',
  code: 102,
  key: {},
  fields: clusterRestoreFields,
  apply: ({ parts }, { type: _, ...value }) => clusterRestoreTable.put(parts, value),
  stored: (now, before) => clusterRestoreTable.changes(now, before),
});

export const restoredPartition = defineRecord({
  type: 'restoredPartition',
  code: 103,
  key: partitionId,
  fields: restoredPartitionFields,
  apply: ({ parts }, { type: _, ...value }) => restoredPartitionTable.put(parts, value),
  stored: (now, before) => restoredPartitionTable.changes(now, before),
});
