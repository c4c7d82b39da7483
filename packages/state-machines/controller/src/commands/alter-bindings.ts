// The steps in the life of a binding: add, remove, end, prune. The coordinator of the group sends them, with
// positions from the leaders of the topic. Each command is idempotent.

import { flag, listOf, struct, text, uuid } from '@tidemark/codec';
import { failure, type TopicId } from '@tidemark/core';
import { checkBindings } from '@tidemark/filter';
import {
  checkBindingLimits,
  checkBindingTarget,
  hasOnlyPlaceholder,
  missingBindings,
} from '../bindings/binding-rules.ts';
import {
  bindingFields,
  topicPositionCodec,
  type BoundGroup,
  type StoredBinding,
} from '../bindings/binding-table.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { commandResult, defineCommand } from './command.ts';

const boundGroup = { topicId: uuid<TopicId>(), groupId: text };
const selection = { ...boundGroup, ids: listOf(text) };
type Selection = BoundGroup & { readonly ids: readonly string[] };

const bindingRecord = (
  { topicId, groupId }: BoundGroup,
  id: string,
  value: StoredBinding,
): MetadataRecord => ({ type: 'binding', topicId, groupId, id, value });

/** The selected bindings that still exist. */
function selected(image: MetadataImage, { topicId, groupId, ids }: Selection) {
  const bindings = image.bindings(topicId)?.get(groupId);
  return [...new Set(ids)].flatMap((id) => {
    const binding = bindings?.get(id);
    return binding === undefined ? [] : [{ id, binding }];
  });
}

/**
 * Adds bindings of a group to a topic. `isReading` says that the group already reads the topic. Its first
 * binding then filters only later records, and the group still receives all earlier ones.
 *
 * Errors: UNKNOWN_TOPIC_ID, INVALID_REQUEST, INVALID_TOPIC_EXCEPTION, POLICY_VIOLATION.
 */
export const addBindings = defineCommand({
  type: 'addBindings',
  code: 50,
  fields: {
    ...boundGroup,
    requestId: text,
    bindings: listOf(struct(bindingFields)),
    from: topicPositionCodec,
    isReading: flag,
  },
  response: {},
  growth: () => 'new',
  handle: (command, { image, nextOffset }) => {
    const { topicId, groupId, requestId, from } = command;
    const topic = image.topicById(topicId);
    if (topic === undefined) return failure('UNKNOWN_TOPIC_ID');
    const stored = image.bindings(topicId)?.get(groupId);
    const missing = missingBindings(stored, command.bindings, requestId);
    if (missing.length === 0) return commandResult({});
    const error =
      checkBindings(missing) ??
      checkBindingTarget(image, topic, groupId) ??
      checkBindingLimits(image, topic, groupId, missing);
    if (error !== undefined) return error;
    const added = missing.map(({ type, expression }): StoredBinding => ({
      type,
      expression,
      addedBy: requestId,
      from,
    }));
    if (stored === undefined && command.isReading)
      added.push({ type: 'fanout', expression: '', addedBy: '', removedBy: '', until: from });
    return commandResult(
      {},
      added.map((binding, at) => bindingRecord(command, String(nextOffset + at), binding)),
    );
  },
});

export const removeBindings = defineCommand({
  type: 'removeBindings',
  code: 51,
  fields: { ...selection, requestId: text },
  response: {},
  handle: (command, { image }) =>
    commandResult(
      {},
      selected(image, command)
        .filter(({ binding }) => binding.removedBy === undefined)
        .map(({ id, binding }) => bindingRecord(command, id, { ...binding, removedBy: command.requestId })),
    ),
});

/** `until` must come from leaders that have applied the removal of these bindings. */
export const endBindings = defineCommand({
  type: 'endBindings',
  code: 52,
  fields: { ...selection, until: topicPositionCodec },
  response: {},
  handle: (command, { image }) =>
    commandResult(
      {},
      selected(image, command)
        .filter(({ binding }) => binding.removedBy !== undefined && binding.until === undefined)
        .map(({ id, binding }) => bindingRecord(command, id, { ...binding, until: command.until })),
    ),
});

/**
 * Deletes ended bindings. The last binding of a group stays, because an unbound group would get all records,
 * unless the command names only the placeholder of a deleted queue.
 */
export const pruneBindings = defineCommand({
  type: 'pruneBindings',
  code: 53,
  fields: selection,
  response: {},
  handle: (command, { image }) => {
    const { topicId, groupId } = command;
    const ended = selected(image, command).filter(({ binding }) => binding.until !== undefined);
    const isAll = ended.length === image.bindings(topicId)?.get(groupId)?.size;
    if (isAll && hasOnlyPlaceholder(image, topicId, groupId))
      return commandResult({}, [{ type: 'removeGroupBindings', topicId, groupId }]);
    if (isAll) ended.pop();
    return commandResult(
      {},
      ended.map(({ id }) => ({ type: 'removeBinding', topicId, groupId, id })),
    );
  },
});

/** Removes the bindings of a deleted group. */
export const deleteGroupBindings = defineCommand({
  type: 'deleteGroupBindings',
  code: 54,
  fields: { groupId: text },
  response: {},
  handle: ({ groupId }, { image }) =>
    commandResult(
      {},
      image.boundTopics(groupId).map(({ id }) => ({ type: 'removeGroupBindings', topicId: id, groupId })),
    ),
});
