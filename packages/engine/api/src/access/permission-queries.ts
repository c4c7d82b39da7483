// Lets protocol adapters look up a client's permissions. A lookup is not a request, so it neither counts as a
// denial in the metrics nor uses a quota.

import type { AclOperation, AclResourceType } from '@tidemark/core';
import type { NodeContext } from '../node-context.ts';
import type { Caller } from './caller.ts';

/** The operations that apply to each type of resource, as in Kafka's AclEntry. */
const OPERATIONS = {
  topic: ['read', 'write', 'create', 'delete', 'alter', 'describe', 'describe-configs', 'alter-configs'],
  group: ['read', 'delete', 'describe', 'describe-configs', 'alter-configs'],
  cluster: [
    'create',
    'alter',
    'describe',
    'cluster-action',
    'describe-configs',
    'alter-configs',
    'idempotent-write',
  ],
  'transactional-id': ['write', 'describe'],
} as const satisfies Record<AclResourceType, readonly AclOperation[]>;

type Context = Pick<NodeContext, 'authorizer'>;

/**
 * The operations that the client may perform on a resource (KIP-430). As in Kafka, it gets none on a cluster
 * that it may not describe.
 */
export function allowedOperations(
  { authorizer }: Context,
  caller: Caller,
  type: AclResourceType,
  name: string,
): readonly AclOperation[] {
  if (type === 'cluster' && !authorizer.allows(caller, 'describe', type, name)) return [];
  return OPERATIONS[type].filter((operation) => authorizer.allows(caller, operation, type, name));
}

/** Whether the client may act as a member of the group. */
export const mayJoinGroup = ({ authorizer }: Context, caller: Caller, groupId: string): boolean =>
  authorizer.allows(caller, 'read', 'group', groupId);

/** The groups that have configs which the client may describe. */
export const groupsWithVisibleConfigs = (
  { authorizer, metadata }: Pick<NodeContext, 'authorizer' | 'metadata'>,
  caller: Caller,
): readonly string[] =>
  metadata.image
    .configuredGroups()
    .filter((groupId) => authorizer.allows(caller, 'describe-configs', 'group', groupId));

/**
 * Returns the topic's ID, or an empty string if the topic does not exist or the client may not describe it.
 */
export const visibleTopicId = (
  { authorizer, metadata }: Pick<NodeContext, 'authorizer' | 'metadata'>,
  caller: Caller,
  topic: string,
): string =>
  authorizer.allows(caller, 'describe', 'topic', topic) ? (metadata.image.topicByName(topic)?.id ?? '') : '';
