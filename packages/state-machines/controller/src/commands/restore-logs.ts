// Commands for partitions whose leaders download the copy of their log from a backup.

import { flag, listOf, optional, struct, text } from '@tidemark/codec';
import { failure } from '@tidemark/core';
import { restoredCopyCodec } from '../backups/backup-tables.ts';
import { int64, partitionId, signedVarint, textMap } from '../field-codecs.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { unusedLeaderEpoch } from '../unused-numbers.ts';
import { commandResult, defineCommand } from './command.ts';
import { createTopics } from './create-topics.ts';

/** Creates a single topic from a backup. Has the errors of `createTopics`. */
export const restoreCopiedTopic = defineCommand({
  type: 'restoreCopiedTopic',
  code: 109,
  fields: {
    name: text,
    replicationFactor: signedVarint,
    configs: textMap,
    /**
     * The backup's copy of each partition's log. An entry is undefined if the partition never had a record.
     */
    copies: listOf(optional(restoredCopyCodec)),
    validateOnly: flag,
  },
  response: {},
  growth: () => 'new',
  handle: ({ name, replicationFactor, configs, copies, validateOnly }, context) => {
    const topic = { name, partitionCount: copies.length, replicationFactor, assignments: [], configs };
    const created = createTopics.handle({ topics: [topic], validateOnly }, context);
    if (!created.ok) return created;
    const result = created.response.topics[0]!;
    if (!result.ok) return failure(result.error, result.message);
    const records = created.records.flatMap((record): MetadataRecord[] => {
      if (record.type !== 'partition') return [record];
      const { topicId, partition } = record;
      const copy = copies[partition];
      const leaderEpoch = unusedLeaderEpoch(
        Math.max(record.leaderEpoch, copy?.leaderEpoch ?? 0),
        context.wallMs,
      );
      return [
        { ...record, leaderEpoch },
        {
          type: 'restoredPartition',
          topicId,
          partition,
          minEndOffset: 0,
          tails: [],
          internalBatches: [],
          copy,
        },
      ];
    });
    return commandResult({}, records);
  },
});

/**
 * Records that restored logs are committed, or that their damaged beginnings are skipped. The command is
 * idempotent.
 */
export const alterRestoredLogs = defineCommand({
  type: 'alterRestoredLogs',
  code: 108,
  fields: {
    /**
     * The partitions whose restored records are now on the replicas. Later leaders of these partitions do not
     * read the backup, which may be deleted by then.
     */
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
