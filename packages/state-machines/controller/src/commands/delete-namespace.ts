// The deletion of a namespace. `closeNamespace` locks its users, brokers then delete its groups and
// transactional IDs, and `purgeNamespace` deletes its metadata. The namespace itself goes last, so an
// interrupted deletion leaves nothing accessible and can be repeated.
import { flag, text } from '@tidemark/codec';
import { failure, isFailure, isInNamespace } from '@tidemark/core';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import {
  lockUserRecords,
  namespaceNotFound,
  principalsInNamespace,
  topicsInNamespace,
} from '../namespaces/namespace-rules.ts';
import { commandResult, defineCommand } from './command.ts';
import { deleteTopics } from './delete-topics.ts';

/** The maximum number of topics or other entries that one `purgeNamespace` command deletes. */
const MAX_PER_STEP = 200;

/** Errors: RESOURCE_NOT_FOUND, TOPIC_DELETION_DISABLED. */
export const closeNamespace = defineCommand({
  type: 'closeNamespace',
  code: 71,
  fields: { name: text },
  response: {},
  handle: ({ name }, { image, config }) => {
    const current = image.access.namespaces.get(name);
    if (current === undefined) return namespaceNotFound(name);
    if (!config.get('delete.topic.enable') && topicsInNamespace(image, name).length > 0)
      return failure('TOPIC_DELETION_DISABLED');
    const locks = principalsInNamespace(image, name).flatMap((principal) =>
      lockUserRecords(image, principal),
    );
    return commandResult({}, [{ type: 'namespace', ...current, isDeleting: true }, ...locks]);
  },
});

/**
 * Deletes the next part of a closed namespace's metadata. The sender repeats the command until `isDone` is
 * true. A namespace that was created again in the meantime is left unchanged.
 */
export const purgeNamespace = defineCommand({
  type: 'purgeNamespace',
  code: 72,
  fields: { name: text },
  response: { isDone: flag },
  handle: ({ name }, context) => {
    const { image } = context;
    if (image.access.namespaces.get(name)?.isDeleting !== true) return commandResult({ isDone: true });
    // The topics of a queue cannot be deleted while it exists.
    const queues = [...image.queues()].filter((queue) => isInNamespace(name, queue.name));
    if (queues.length > 0) {
      const removals = queues
        .slice(0, MAX_PER_STEP)
        .map((queue) => ({ type: 'removeQueue', name: queue.name }) as const);
      return commandResult({ isDone: false }, removals);
    }
    const topics = topicsInNamespace(image, name)
      .slice(0, MAX_PER_STEP)
      .map(({ id }) => ({ topicId: id }));
    const deleted = deleteTopics.handle({ topics }, context);
    if (!deleted.ok) return deleted;
    const failed = deleted.response.topics.find(isFailure);
    if (isFailure(failed)) return failure(failed.error, failed.message);
    const records = topics.length > 0 ? deleted.records : otherRemovals(image, name).slice(0, MAX_PER_STEP);
    if (records.length > 0) return commandResult({ isDone: false }, records);
    return commandResult({ isDone: true }, [{ type: 'removeNamespace', name }]);
  },
});

/** Lets a former user of a namespace act like any user outside of namespaces. Errors: RESOURCE_NOT_FOUND. */
export const unlockUser = defineCommand({
  type: 'unlockUser',
  code: 73,
  fields: { principal: text },
  response: {},
  handle: ({ principal }, { image }) =>
    image.access.namespaceUsers.get(principal)?.namespace === null
      ? commandResult({}, [{ type: 'removeNamespaceUser', principal }])
      : failure('RESOURCE_NOT_FOUND', `${principal.slice(0, 255)} is not locked.`),
});

function otherRemovals(image: MetadataImage, namespace: string): readonly MetadataRecord[] {
  const records: MetadataRecord[] = [];
  for (const groupId of image.configuredGroups()) {
    if (!isInNamespace(namespace, groupId)) continue;
    if (image.deadLetterOwner(groupId) !== undefined)
      records.push({ type: 'removeDeadLetterOwner', groupId });
    for (const name of image.groupOverrides(groupId).keys())
      records.push({ type: 'groupConfig', groupId, name, value: null });
  }
  for (const acl of image.access.acls.values()) {
    if (isInNamespace(namespace, acl.resourceName)) records.push({ type: 'removeAcl', ...acl });
  }
  return records;
}
