// The bindings of groups to topics. Each one has the part of the topic to which it applies, so every leader selects the same records, however
// late the group reads them. See docs/internals/routing.md.

import { listOf, optional, struct, text, type CodecValue } from '@tidemark/codec';
import type { TopicId } from '@tidemark/core';
import { bindingTypes } from '@tidemark/filter';
import { enumOf, int32, int64 } from '../field-codecs.ts';
import { ImageTable, type ImageTables } from '../image/image-table.ts';
import { PersistentMap } from '../image/persistent-map.ts';

/**
 * The end of each partition's log at one time, by partition index. A record is after it if its offset is not lower or its leader epoch is higher:
 * a later leader may use the same offsets again. All records of a partition without an entry are after it.
 */
export const topicPositionCodec = struct({
  leaderEpochs: listOf(int32<number>()),
  offsets: listOf(int64<number>()),
});
export type TopicPosition = CodecValue<typeof topicPositionCodec>;

export const bindingFields = { type: enumOf(...bindingTypes), expression: text };

export const storedBindingCodec = struct({
  ...bindingFields,
  /** The ID of the request. */
  addedBy: text,
  /** Undefined for the fanout binding that stands for the time before the group was bound. */
  from: optional(topicPositionCodec),
  /** The ID of the request. Leaders then accept no record because of this binding, but it applies to all records until it has `until`. */
  removedBy: optional(text),
  until: optional(topicPositionCodec),
});
export type StoredBinding = CodecValue<typeof storedBindingCodec>;

const START: TopicPosition = { leaderEpochs: [], offsets: [] };

/** Matches no record, but keeps its group from getting all of them. */
export const PLACEHOLDER_BINDING: StoredBinding = {
  type: 'fanout',
  expression: '',
  addedBy: '',
  removedBy: '',
  from: START,
  until: START,
};

export const isPlaceholder = ({ until }: StoredBinding): boolean => until?.offsets.length === 0;

/** The bindings of one group to one topic, by IDs that are never used again. Includes removed ones, and is never empty. */
export type GroupBindings = PersistentMap<string, StoredBinding>;
/** By group. */
export type TopicBindings = PersistentMap<string, GroupBindings>;

export interface BoundGroup {
  readonly topicId: TopicId;
  readonly groupId: string;
}

export const bindingTable = new ImageTable<{ readonly topicId: TopicId; readonly groups: TopicBindings }>(
  'bindings',
  ({ topicId }) => topicId,
);

/** Leaves out the removed ones. */
export const activeBindings = (bindings: GroupBindings | undefined): readonly StoredBinding[] =>
  [...(bindings?.values() ?? [])].filter(({ removedBy }) => removedBy === undefined);

export function changeGroupBindings(
  draft: { tables: ImageTables },
  { topicId, groupId }: BoundGroup,
  change: (bindings: GroupBindings) => GroupBindings,
): void {
  const before: TopicBindings = bindingTable.of(draft).get(topicId)?.groups ?? PersistentMap.empty();
  const bindings = change(before.get(groupId) ?? PersistentMap.empty());
  const groups = bindings.size === 0 ? before.delete(groupId) : before.set(groupId, bindings);
  if (groups.size === 0) bindingTable.delete(draft, topicId);
  else bindingTable.put(draft, { topicId, groups });
}

/** By table, which most images share with their predecessor. */
const indexes = new WeakMap<object, ReadonlyMap<string, readonly TopicId[]>>();

export function boundTopicsByGroup(parts: {
  readonly tables: ImageTables;
}): ReadonlyMap<string, readonly TopicId[]> {
  const table = bindingTable.of(parts);
  const known = indexes.get(table);
  if (known !== undefined) return known;
  const index = new Map<string, TopicId[]>();
  for (const { topicId, groups } of table.values()) {
    for (const groupId of groups.keys()) {
      if (!index.has(groupId)) index.set(groupId, []);
      index.get(groupId)!.push(topicId);
    }
  }
  indexes.set(table, index);
  return index;
}
