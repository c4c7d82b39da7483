// Commands for partitions whose leaders download the copy of their log from a backup. They can be repeated.

import { listOf, struct } from '@tidemark/codec';
import { int64, partitionId } from '../field-codecs.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { commandResult, defineCommand } from './command.ts';

export const alterRestoredLogs = defineCommand({
  type: 'alterRestoredLogs',
  code: 108,
  fields: {
    /** The replicas have these logs, so no later leader reads the backup, which may be deleted by then. */
    committed: listOf(struct(partitionId)),
    /** The operator has given up the records below `startOffset`, because an object is damaged. */
    skipped: listOf(struct({ ...partitionId, startOffset: int64<number>() })),
  },
  response: {},
  handle: ({ committed, skipped }, { image }) => {
    const records: MetadataRecord[] = [];
    for (const { topicId, partition, startOffset } of skipped) {
      const restored = image.restoredPartition(topicId, partition);
      if (restored?.copy === undefined || startOffset <= restored.copy.startOffset) continue;
      const copy = { ...restored.copy, startOffset };
      records.push({ type: 'restoredPartition', ...restored, topicId, partition, copy });
    }
    for (const { topicId, partition } of committed) {
      const restored = image.restoredPartition(topicId, partition);
      if (restored?.copy === undefined) continue;
      records.push({ type: 'restoredPartition', ...restored, topicId, partition, copy: undefined });
    }
    return commandResult({}, records);
  },
});
