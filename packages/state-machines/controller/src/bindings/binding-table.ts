// The bindings of groups to topics. A binding is a rule that selects the records which a group receives. Each
// binding stores the range of the topic to which it applies, so every leader selects the same records,
// however late the group reads them. See docs/internals/routing.md.

import { listOf, optional, struct, text, type CodecValue } from '@tidemark/codec';
import type { TopicId } from '@tidemark/core';
import { bindingTypes } from '@tidemark/filter';
import { enumOf, int32, int64 } from '../field-codecs.ts';
import { ImageTable, type ImageTables } from '../image/image-table.ts';
import { PersistentMap } from '../image/persistent-map.ts';

/**
 * A position in a topic: the end of each partition's log at one time, indexed by partition. A record is after
 * the position if its offset is at least the stored offset, or if its leader epoch is higher than the stored
 * epoch. The epoch matters because a later leader may reuse offsets. If a partition has no entry, all of its
 * records are after the position.
 */
export const topicPositionCodec = struct({
  leaderEpochs: listOf(int32<number>()),
  offsets: listOf(int64<number>()),
});
export type TopicPosition = CodecValue<typeof topicPositionCodec>;

export const bindingFields = { type: enumOf(...bindingTypes), expression: text };

export const storedBindingCodec = struct({
  ...bindingFields,
  /** The ID of the request that added the binding. */
  addedBy: text,
  /**
   * The position from which the binding applies. Undefined for the fanout binding that covers the records
   * from before the group's first binding.
   */
  from: optional(topicPositionCodec),
  /**
   * The ID of the request that removed the binding. After the removal, leaders no longer accept a record on
   * account of this binding, but the binding keeps applying to all records until its end position `until` is
   * set.
   */
  removedBy: optional(text),
  until: optional(topicPositionCodec),
});
export type StoredBinding = CodecValue<typeof storedBindingCodec>;

const START: TopicPosition = { leaderEpochs: [], offsets: [] };

/**
 * A binding that matches no record. It exists because a group without any binding would receive all records
 * of the topic.
 */
export const PLACEHOLDER_BINDING: StoredBinding = {
  type: 'fanout',
  expression: '',
  addedBy: '',
  removedBy: '',
  from: START,
  until: START,
};

export const isPlaceholder = ({ until }: StoredBinding): boolean => until?.offsets.length === 0;

/**
 * Map from binding ID to binding, for one group and one topic. IDs are never reused. The map includes removed
 * bindings, and is never empty.
 */
export type GroupBindings = PersistentMap<string, StoredBinding>;
/** Map from group ID to the group's bindings to one topic. */
export type TopicBindings = PersistentMap<string, GroupBindings>;

export interface BoundGroup {
  readonly topicId: TopicId;
  readonly groupId: string;
}

export const bindingTable = new ImageTable<{ readonly topicId: TopicId; readonly groups: TopicBindings }>(
  'bindings',
  ({ topicId }) => topicId,
);

/** Returns the bindings that have not been removed. */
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

/**
 * Caches the results of `boundTopicsByGroup`. The key is the binding table, because most images share that
 * table with their predecessor.
 */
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
