// The messages of authorization errors. They name the principal, the operation and the resource. They contain
// only names that the client has sent or may describe.

import type { AclOperation, AclResourceType } from '@tidemark/core';
import { needsExactAcl, type Authorizer } from './authorizer.ts';
import type { Caller } from './caller.ts';

const actions: Readonly<Record<AclOperation, string>> = {
  all: 'use',
  read: 'read',
  write: 'write to',
  create: 'create',
  delete: 'delete',
  alter: 'alter',
  describe: 'describe',
  'cluster-action': 'act as a broker of',
  'describe-configs': 'describe the configuration of',
  'alter-configs': 'alter the configuration of',
  'idempotent-write': 'get producer IDs from',
};

/**
 * Error messages truncate resource names to this length, because a group name can be as long as a whole
 * request.
 */
const MAX_NAME_CHARACTERS = 249;

/**
 * Returns a message such as `User:alice may not write to topic orders`. Without `resource`, the message
 * refers to the cluster, or to any resource of the type.
 */
export function authorizationErrorMessage(
  { principal }: Caller,
  operation: AclOperation,
  type: AclResourceType,
  resource?: string,
): string {
  const text = `${principal} may not ${actions[operation]} ${resourceText(type, resource)}`;
  if (!needsExactAcl(operation, type, resource ?? '')) return text;
  return `${text}: an internal topic needs an ACL with its exact name`;
}

export function withHint(message: string, authorizer: Authorizer, caller: Caller): string {
  const hint = authorizer.hint?.(caller);
  return hint === undefined ? message : `${message} (${hint})`;
}

function resourceText(type: AclResourceType, name: string | undefined): string {
  if (type === 'cluster') return 'the cluster';
  const kind = type.replace('-', ' ');
  if (name === undefined) return `any ${kind}`;
  return `${kind} ${name.length > MAX_NAME_CHARACTERS ? `${name.slice(0, MAX_NAME_CHARACTERS)}…` : name}`;
}

/**
 * Returns the authorization error message for a topic. If the request contains only a topic ID, the message
 * must not reveal the name of a topic that the client may not describe. `isKnown` returns whether the client
 * may describe a topic.
 */
export function topicAuthorizationErrorMessage(
  caller: Caller,
  operation: AclOperation,
  topic: { readonly denied: string; readonly given: string; readonly topicId: string },
  isKnown: (name: string) => boolean,
): string {
  const { denied, given, topicId } = topic;
  const isSecret = denied !== given && !isKnown(denied);
  return authorizationErrorMessage(caller, operation, 'topic', isSecret ? `with ID ${topicId}` : denied);
}
