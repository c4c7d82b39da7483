// Who may cancel, move or replace a record: its owner, or a user who may delete the records of its topic.

import type { Owner } from '@tidemark/codec';
import { failure, type Failure } from '@tidemark/core';

/** The client that requests a change. */
export interface ScheduleChangeRequester {
  readonly caller: Owner;
  /** Whether the client may delete the records of the topic. */
  readonly mayDelete: boolean;
}

/**
 * Returns TOPIC_AUTHORIZATION_FAILED if `requester` may not change the record that `what` names. `owner` is a
 * principal, or undefined if the record was stored without one. Every writer may change a record without an
 * owner, as was the case when it was stored. The check also passes without a requester, because brokers of
 * the first version send none.
 */
export function checkOwner(
  requester: ScheduleChangeRequester | undefined,
  owner: string | undefined,
  what: string,
): Failure | undefined {
  if (requester === undefined || owner === undefined) return undefined;
  if (requester.mayDelete || requester.caller.principal === owner) return undefined;
  // Does not name the owner, because that requires permission to read the topic.
  return failure(
    'TOPIC_AUTHORIZATION_FAILED',
    `${what} belongs to another user: to change it, ${requester.caller.principal} needs the permission to delete on the topic`,
  );
}

export const isSameOwner = (one: Owner | undefined, other: Owner | undefined): boolean =>
  one?.principal === other?.principal &&
  one?.host === other?.host &&
  one?.clientId === other?.clientId &&
  one?.hadPassword === other?.hadPassword;
