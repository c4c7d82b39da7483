// What the requests that manage queues have in common. A queue has no ACLs of its own: those of its topic and
// its group apply.

import { failure, type AclOperation, type Failure } from '@tidemark/core';
import { authorizationErrorMessage, withHint } from '../../access/authorization-messages.ts';
import type { Caller } from '../../access/caller.ts';
import type { NodeContext } from '../../node-context.ts';

/** Requires the operation on the topic of the request's queue. */
export const onQueue = (operation: AclOperation) =>
  ({ kind: 'resource', operation, type: 'topic', name: 'queue', error: 'error' }) as const;

/**
 * Requires `alter-configs` on the queue's group, because the options of a queue are stored as settings of
 * that group.
 */
export function authorizeOptions(
  { authorizer }: NodeContext,
  caller: Caller,
  queue: string,
): Failure | undefined {
  if (authorizer.allows(caller, 'alter-configs', 'group', queue)) return undefined;
  const message = authorizationErrorMessage(caller, 'alter-configs', 'group', queue);
  return failure('GROUP_AUTHORIZATION_FAILED', withHint(message, authorizer, caller));
}

/**
 * Charges created or deleted partitions to `controller_mutation_rate` (KIP-599). THROTTLING_QUOTA_EXCEEDED
 * while it is used up.
 */
export function chargeMutations(
  { quotas }: NodeContext,
  caller: Caller,
  partitions: number,
): Failure | undefined {
  const quota = quotas.of(caller);
  const waitMs = Math.ceil(quota.waitMs('controller_mutation_rate'));
  if (waitMs > 0)
    return failure(
      'THROTTLING_QUOTA_EXCEEDED',
      `the quota controller_mutation_rate is used up: try again in ${waitMs} ms`,
    );
  quota.use('controller_mutation_rate', partitions);
  return undefined;
}
