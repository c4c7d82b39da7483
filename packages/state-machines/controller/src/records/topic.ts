// Records about topics and their configs.

import { nullable, text, topicName, uuid, optional, ownerCodec } from '@tidemark/codec';
import type { ProducerId, TopicId } from '@tidemark/core';
import { restoredPartitionTable } from '../backups/backup-tables.ts';
import { bindingTable } from '../bindings/binding-table.ts';
import { int64 } from '../field-codecs.ts';
import { deletedTopicTable } from '../image/deleted-topics.ts';
import { missedDeletionKey, missedDeletionTable } from '../image/missed-deletions.ts';
import { unroutableTargetTable } from '../image/unroutable-targets.ts';
import { remoteLogKey } from '../tiering/remote-tables.ts';
import { changedValues, defineRecord } from './record.ts';

const key = { topicId: uuid<TopicId>() };

export const topic = defineRecord({
  type: 'topic',
  code: 6,
  key,
  fields: { name: topicName },
  apply: (draft, { topicId, name }) => draft.addTopic(topicId, name),
  storedOfTopic: (now, before) => {
    if (now?.name === before?.name) return [];
    return [[{ topicId: (now ?? before)!.id }, now]];
  },
});

/** A null `value` removes the override. */
export const topicConfig = defineRecord({
  type: 'topicConfig',
  code: 7,
  key: { ...key, name: text },
  fields: { value: nullable(text) },
  apply: (draft, { topicId, name, value }) => {
    const configs = draft.configs(topicId);
    if (value === null) configs.delete(name);
    else configs.set(name, value);
  },
  storedOfTopic: (now, before) =>
    changedValues(now?.configs, before?.configs).map(([name, value]) => [
      { topicId: (now ?? before)!.id, name },
      value === undefined ? undefined : { value },
    ]),
});

/** Removes the topic with its partitions, configs and bindings. */
export const removeTopic = defineRecord({
  type: 'removeTopic',
  code: 18,
  key,
  fields: {},
  apply: (draft, { topicId }) => {
    if (missedDeletionTable.of(draft.parts).size > 0) {
      for (const { partition } of draft.partitions(topicId))
        missedDeletionTable.delete(draft.parts, missedDeletionKey(topicId, partition));
    }
    if (restoredPartitionTable.of(draft.parts).size > 0) {
      for (const { partition } of draft.partitions(topicId))
        restoredPartitionTable.delete(draft.parts, remoteLogKey(topicId, partition));
    }
    draft.removeTopic(topicId);
    for (const table of [unroutableTargetTable, bindingTable])
      if (table.of(draft.parts).get(topicId) !== undefined) table.delete(draft.parts, topicId);
  },
});

/**
 * Remembers that a topic with this name was deleted. The entry stays when the name is used again, because
 * replicas and partitions of the new topic can be created much later.
 */
export const deletedTopic = defineRecord({
  type: 'deletedTopic',
  code: 24,
  key: { name: topicName },
  fields: { nextProducerId: int64<ProducerId>(), imageOffset: int64<number>() },
  apply: ({ parts }, { name, nextProducerId, imageOffset }) =>
    deletedTopicTable.put(parts, { name, nextProducerId, imageOffset }),
  stored: (now, before) =>
    deletedTopicTable.changes(now, before).map(([{ name }, after]) => [{ name }, after]),
});

export const removeDeletedTopic = defineRecord({
  type: 'removeDeletedTopic',
  code: 25,
  key: { name: topicName },
  fields: {},
  apply: ({ parts }, { name }) => deletedTopicTable.delete(parts, name),
});

export const unroutableTarget = defineRecord({
  type: 'unroutableTarget',
  code: 58,
  key,
  fields: { targetId: uuid<TopicId>(), owner: optional(ownerCodec) },
  apply: ({ parts }, { topicId, targetId, owner }) =>
    unroutableTargetTable.put(parts, { topicId, targetId, owner }),
  stored: (now, before) =>
    unroutableTargetTable.changes(now, before).map(([{ topicId }, after]) => [{ topicId }, after]),
});

export const removeUnroutableTarget = defineRecord({
  type: 'removeUnroutableTarget',
  code: 59,
  key,
  fields: {},
  apply: ({ parts }, { topicId }) => unroutableTargetTable.delete(parts, topicId),
});
