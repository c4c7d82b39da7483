// Checks permissions for names that are not fields of a request, such as those in a token.

import { TidemarkError, type AclOperation } from '@tidemark/core';
import type { NodeContext } from '../node-context.ts';
import { authorizationErrorMessage, withHint } from './authorization-messages.ts';
import { authorizationErrors } from './authorization.ts';
import type { Caller } from './caller.ts';

/**
 * Throws an authorization error unless the caller may perform the operation on the group or transactional ID.
 * For topics, use `topicPermission`, which avoids revealing the name behind a topic ID.
 */
export function requirePermission(
  { authorizer, metrics }: Pick<NodeContext, 'authorizer' | 'metrics'>,
  caller: Caller,
  operation: AclOperation,
  type: 'group' | 'transactional-id',
  name: string,
): void {
  if (authorizer.allows(caller, operation, type, name)) return;
  metrics.security.rejectedCall('denied');
  const message = authorizationErrorMessage(caller, operation, type, name);
  throw new TidemarkError(authorizationErrors[type], withHint(message, authorizer, caller));
}
