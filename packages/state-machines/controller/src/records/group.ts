// Records about groups. Their members and offsets are in `__consumer_offsets`.

import { nullable, ownerCodec, text, uuid } from '@tidemark/codec';
import type { TopicId } from '@tidemark/core';
import { deadLetterOwnerTable, groupConfigTable } from '../image/group-tables.ts';
import { changedValues, defineRecord } from './record.ts';

/** A null `value` removes the override. */
export const groupConfig = defineRecord({
  type: 'groupConfig',
  code: 23,
  key: { groupId: text, name: text },
  fields: { value: nullable(text) },
  apply: ({ parts }, { groupId, name, value }) => {
    const configs = new Map(groupConfigTable.of(parts).get(groupId)?.configs);
    if (value === null) configs.delete(name);
    else configs.set(name, value);
    if (configs.size === 0) groupConfigTable.delete(parts, groupId);
    else groupConfigTable.put(parts, { groupId, configs });
  },
  stored: (now, before) =>
    [...groupConfigTable.of(now).changedSince(groupConfigTable.of(before))].flatMap(
      ({ key: groupId, before: old, after }) =>
        changedValues(after?.configs, old?.configs).map(
          ([name, value]) => [{ groupId, name }, value === undefined ? undefined : { value }] as const,
        ),
    ),
});

export const deadLetterOwner = defineRecord({
  type: 'deadLetterOwner',
  code: 44,
  key: { groupId: text },
  fields: { owner: ownerCodec, topicId: uuid<TopicId>() },
  apply: ({ parts }, { groupId, owner, topicId }) =>
    deadLetterOwnerTable.put(parts, { groupId, owner, topicId }),
  stored: (now, before) =>
    deadLetterOwnerTable.changes(now, before).map(([{ groupId }, after]) => [{ groupId }, after]),
});

export const removeDeadLetterOwner = defineRecord({
  type: 'removeDeadLetterOwner',
  code: 45,
  key: { groupId: text },
  fields: {},
  apply: ({ parts }, { groupId }) => deadLetterOwnerTable.delete(parts, groupId),
});
