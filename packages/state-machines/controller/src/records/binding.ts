// Records about the bindings of groups. `removeTopic` also removes the bindings of its topic.

import { text, uuid } from '@tidemark/codec';
import type { TopicId } from '@tidemark/core';
import { bindingTable, changeGroupBindings, storedBindingCodec } from '../bindings/binding-table.ts';
import { PersistentMap } from '../image/persistent-map.ts';
import { defineRecord } from './record.ts';

const boundGroup = { topicId: uuid<TopicId>(), groupId: text };

const changes = <V extends object>(
  now = PersistentMap.empty<string, V>(),
  before = PersistentMap.empty<string, V>(),
) => now.changedSince(before);

export const binding = defineRecord({
  type: 'binding',
  code: 50,
  key: { ...boundGroup, id: text },
  fields: { value: storedBindingCodec },
  apply: ({ parts }, record) => changeGroupBindings(parts, record, (all) => all.set(record.id, record.value)),
  *stored(now, before) {
    for (const topic of changes(bindingTable.of(now), bindingTable.of(before))) {
      for (const group of changes(topic.after?.groups, topic.before?.groups)) {
        for (const { key: id, after: value } of changes(group.after, group.before))
          yield [{ topicId: topic.key as TopicId, groupId: group.key, id }, value && { value }] as const;
      }
    }
  },
});

export const removeBinding = defineRecord({
  type: 'removeBinding',
  code: 51,
  key: { ...boundGroup, id: text },
  fields: {},
  apply: ({ parts }, record) => changeGroupBindings(parts, record, (all) => all.delete(record.id)),
});

/** Removes all bindings of a group to a topic. The group then receives all records of the topic again. */
export const removeGroupBindings = defineRecord({
  type: 'removeGroupBindings',
  code: 52,
  key: boundGroup,
  fields: {},
  apply: ({ parts }, record) => changeGroupBindings(parts, record, () => PersistentMap.empty()),
});
