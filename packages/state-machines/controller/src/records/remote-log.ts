// Records about tiered storage. Development builds used the codes 82 and 83 for other fields, so those stay
// unassigned.

import { listOf, optional, text, uuid } from '@tidemark/codec';
import type { TopicId } from '@tidemark/core';
import { partitionId } from '../field-codecs.ts';
import {
  remoteCommitCodec,
  remoteLogKey,
  remoteLogStateCodec,
  remoteLogTable,
  remoteTopicTable,
  restoreSourceCodec,
  retiredPrefixTable,
} from '../tiering/remote-tables.ts';
import { defineRecord } from './record.ts';

export const remoteTopic = defineRecord({
  type: 'remoteTopic',
  code: 80,
  key: { topicId: uuid<TopicId>() },
  fields: { prefix: text, adoptedPrefixes: listOf(text), source: optional(restoreSourceCodec) },
  apply: ({ parts }, { topicId, prefix, adoptedPrefixes, source }) =>
    remoteTopicTable.put(parts, { topicId, prefix, adoptedPrefixes, source }),
  stored: (now, before) =>
    remoteTopicTable.changes(now, before).map(([{ topicId }, after]) => [{ topicId }, after]),
});

/**
 * Removes the tiering state of a topic, including the remote logs of its partitions. When the topic is
 * deleted, this record precedes `removeTopic`.
 */
export const removeRemoteTopic = defineRecord({
  type: 'removeRemoteTopic',
  code: 81,
  key: { topicId: uuid<TopicId>() },
  fields: {},
  apply: (draft, { topicId }) => {
    remoteTopicTable.delete(draft.parts, topicId);
    for (const { partition } of draft.partitions(topicId))
      remoteLogTable.delete(draft.parts, remoteLogKey(topicId, partition));
  },
});

export const remoteLog = defineRecord({
  type: 'remoteLog',
  code: 85,
  key: partitionId,
  fields: { state: remoteLogStateCodec },
  apply: ({ parts }, { topicId, partition, state }) =>
    remoteLogTable.put(parts, { topicId, partition, state }),
  stored: (now, before) =>
    remoteLogTable
      .changes(now, before)
      .map(([{ topicId, partition }, after]) => [{ topicId, partition }, after]),
});

export const retiredPrefix = defineRecord({
  type: 'retiredPrefix',
  code: 86,
  key: { prefix: text },
  fields: { adoptedPrefixes: listOf(text), lastCommits: listOf(remoteCommitCodec) },
  apply: ({ parts }, { prefix, adoptedPrefixes, lastCommits }) =>
    retiredPrefixTable.put(parts, { prefix, adoptedPrefixes, lastCommits }),
  stored: (now, before) =>
    retiredPrefixTable.changes(now, before).map(([{ prefix }, after]) => [{ prefix }, after]),
});

export const removeRetiredPrefix = defineRecord({
  type: 'removeRetiredPrefix',
  code: 84,
  key: { prefix: text },
  fields: {},
  apply: ({ parts }, { prefix }) => retiredPrefixTable.delete(parts, prefix),
});
