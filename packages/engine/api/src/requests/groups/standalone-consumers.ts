// Standalone consumers assign partitions manually, and commit offsets without being members. A seek cannot
// fence them, and their next commit would undo it. The coordinator's broker recognizes them by their
// connections.

import type { Failure } from '@tidemark/core';
import { blockedByMembers } from '@tidemark/group';
import type { NodeContext } from '../../node-context.ts';

/**
 * A standalone consumer counts as active for this long after it last used the group's offsets. Tidemark's
 * consumer refreshes its offsets at least once a minute.
 */
const ACTIVE_MS = 90_000;
const CAUSE = `clients have used its offsets without joining it in the last ${ACTIVE_MS / 1_000} s, and could undo the move`;

/**
 * Returns NON_EMPTY_GROUP, naming the clients, if standalone consumers have recently used the group's
 * offsets.
 */
export function checkNoStandaloneConsumers(
  { clock, connections }: NodeContext,
  groupId: string,
): Failure | undefined {
  const sinceMs = clock.monotonicMs() - ACTIVE_MS;
  const consumers = [...connections.all()]
    .filter((connection) => connection.lastStandaloneUseMs(groupId) > sinceMs)
    .map(({ identity, endpoint }) => ({ clientId: identity.clientId, clientHost: endpoint.host }));
  return blockedByMembers(groupId, consumers, CAUSE);
}
