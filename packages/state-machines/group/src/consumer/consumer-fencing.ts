// Fences members of a group with the consumer protocol for a seek. Members without a moved partition keep
// running.

import type { OffsetToCommit } from '../group-request.ts';
import { blockedByMembers, OUTSIDE_COMMITS, type MemberFencing } from '../handlers/seek.ts';
import { removeMember } from './consumer-heartbeat.ts';
import { reconcileGroup } from './group-reconciliation.ts';
import type { ConsumerContext, LiveGroup } from './live-group.ts';
import { partitionKey } from './partition-key.ts';

export function consumerFencing(live: LiveGroup, context: ConsumerContext): MemberFencing {
  const { groupId } = live.state;
  const members = [...live.state.members.values()];
  // A classic member could join again with its ID and its positions, without noticing that it was removed.
  const classic = members.filter((member) => member.classic !== undefined);
  return {
    error: live.hasOutsideCommits
      ? blockedByMembers(groupId, members, OUTSIDE_COMMITS)
      : blockedByMembers(
          groupId,
          classic,
          'it uses the consumer protocol, but has members with the classic one',
        ),
    fence: (moved) => removeOwners(live, moved, context),
  };
}

function removeOwners(live: LiveGroup, moved: readonly OffsetToCommit[], context: ConsumerContext): void {
  const keys = new Set(
    moved.flatMap(({ topicId, partition }) =>
      topicId === undefined ? [] : [partitionKey(topicId, partition)],
    ),
  );
  for (const memberId of [...live.state.members.keys()]) {
    const { state, assigned } = live.state.current(memberId);
    // A member keeps its epoch while it revokes, so a late commit is accepted even for a partition that it
    // has already released.
    if (state === 'unrevoked' || [...assigned.keys()].some((key) => keys.has(key))) {
      removeMember(live, { type: 'offsetsMoved', memberId }, context);
    }
  }
  reconcileGroup(live, context);
}
