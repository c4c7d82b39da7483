// Validates backlog limits. A topic enforces a group's limit by rejecting records only if the group is in the
// topic's `share.retention.groups`, so that a mere reader cannot block the producers. The checks here prevent
// a limit from silently having no effect because the group is missing from that list.

import {
  BACKLOG_MAX_BYTES_CONFIG,
  BACKLOG_MAX_RECORDS_CONFIG,
  BACKLOG_OVERFLOW_CONFIG,
  type ConfigOverrides,
  groupConfigOf,
  hasRetentionGroup,
  NO_LIMIT,
  type OverflowPolicy,
  RETENTION_GROUPS_CONFIG,
} from '@tidemark/config';
import { activeBindings } from '@tidemark/controller';
import { failure, type Failure } from '@tidemark/core';
import type { Caller } from '../../access/caller.ts';
import type { NodeContext } from '../../node-context.ts';
import { retainingTopics } from '../groups/retention-groups.ts';

type Changes = readonly { readonly name: string; readonly value?: string | undefined }[];

const SIZE_CONFIGS = [BACKLOG_MAX_RECORDS_CONFIG, BACKLOG_MAX_BYTES_CONFIG] as const;
const ALTERNATIVE = `or use ${BACKLOG_OVERFLOW_CONFIG}=dead-letter`;

export const setsBacklogLimit = (changes: Changes): boolean =>
  changes.some(({ name, value }) => SIZE_CONFIGS.some((size) => size === name) && Number(value ?? -1) !== -1);

/** Returns the group's policy for a full backlog, or undefined if the group has no backlog limit. */
function overflowPolicyOf({ config }: NodeContext, overrides: ConfigOverrides): OverflowPolicy | undefined {
  const group = groupConfigOf(config, overrides);
  return SIZE_CONFIGS.every((name) => group.get(name) === NO_LIMIT)
    ? undefined
    : group.get(BACKLOG_OVERFLOW_CONFIG);
}

/**
 * Returns an error if the changes give the group a backlog limit that would not be enforced. The caller must
 * first bring this node's metadata up to date.
 */
export function checkBacklogLimit(
  context: NodeContext,
  groupId: string,
  changes: Changes,
): Failure | undefined {
  const { image } = context.metadata;
  const isAffected =
    setsBacklogLimit(changes) || changes.some(({ name }) => name === BACKLOG_OVERFLOW_CONFIG);
  if (!isAffected) return undefined;
  const overrides = new Map(image.groupConfigs(groupId));
  for (const { name, value } of changes) {
    if (value === undefined) overrides.delete(name);
    else overrides.set(name, value);
  }
  const policy = overflowPolicyOf(context, overrides);
  if (policy === undefined) return undefined;
  const retaining = retainingTopics(image, groupId);
  const bound = image
    .boundTopics(groupId)
    .filter(({ id }) => activeBindings(image.bindings(id)?.get(groupId)).length > 0);
  const group = groupId.slice(0, 249);
  if (retaining.length + bound.length === 0) {
    return failure(
      'INVALID_CONFIG',
      `A backlog limit would have no effect, because group ${group} has no topic. First bind it, or run: tidemark topic alter TOPIC --set ${RETENTION_GROUPS_CONFIG}=${group}`,
    );
  }
  const unlimited = policy === 'reject' ? bound.find((topic) => !retaining.includes(topic)) : undefined;
  if (unlimited === undefined) return undefined;
  return failure(
    'INVALID_CONFIG',
    `The bound topic ${unlimited.name} would not reject records for group ${group}. First add the group to ${RETENTION_GROUPS_CONFIG} of that topic, ${ALTERNATIVE}`,
  );
}

/**
 * Returns true if a new binding must add its group to the topic's `share.retention.groups` to enforce the
 * group's backlog limit. Returns an error if that is needed but not permitted. The caller must first bring
 * this node's metadata up to date.
 */
export function limitNeedsRetention(
  context: NodeContext,
  caller: Caller,
  groupId: string,
  topic: string,
): boolean | Failure {
  const { authorizer, metadata } = context;
  if (overflowPolicyOf(context, metadata.image.groupConfigs(groupId)) !== 'reject') return false;
  // Skip a group for which no topic retains records: it may be a consumer group that has only inherited the
  // limit from the defaults of its namespace.
  if (retainingTopics(metadata.image, groupId).length === 0) return false;
  const value = metadata.image.topicConfigs(topic).get(RETENTION_GROUPS_CONFIG);
  if (hasRetentionGroup(value, groupId)) return false;
  const cause = `The backlog limit of group ${groupId} would reject records of ${topic}`;
  if (!authorizer.allows(caller, 'alter-configs', 'topic', topic)) {
    return failure(
      'TOPIC_AUTHORIZATION_FAILED',
      `${cause}. Let a user with alter-configs on that topic add the first binding, ${ALTERNATIVE}`,
    );
  }
  if (value !== '') return true;
  return failure(
    'INVALID_CONFIG',
    `${cause}, whose empty ${RETENTION_GROUPS_CONFIG} forbids that. Remove that setting, ${ALTERNATIVE}`,
  );
}
