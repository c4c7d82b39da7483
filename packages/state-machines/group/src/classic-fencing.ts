// Fences the members of a classic group for a seek. It removes all of them: a generation is stored as a
// whole, and during a rebalance the coordinator does not know who owns a partition.

import { CONSUMER_PROTOCOL_TYPE, type ClassicGroup } from './classic-group.ts';
import type { GroupContext } from './group-output.ts';
import { blockedByMembers, OUTSIDE_COMMITS, type MemberFencing } from './handlers/seek.ts';
import { rebalanceAfterRemoval, removeMember } from './rebalance.ts';

export function classicFencing(group: ClassicGroup, context: GroupContext): MemberFencing {
  const cause = obstacleOf(group);
  return {
    error:
      cause === undefined ? undefined : blockedByMembers(group.groupId, [...group.members.values()], cause),
    fence: () => removeAll(group, context),
  };
}

function obstacleOf({ protocolType, hasOutsideCommits }: ClassicGroup): string | undefined {
  if (protocolType !== CONSUMER_PROTOCOL_TYPE) return `its protocol type is ${protocolType}, not consumer`;
  return hasOutsideCommits ? OUTSIDE_COMMITS : undefined;
}

function removeAll(group: ClassicGroup, context: GroupContext): void {
  const members = [...group.members.values()];
  const [first] = members;
  if (first === undefined) {
    // Write the empty group anyway. Its last record in the log can still list members, for example after a
    // failed write, and the next coordinator would accept their commits.
    if (group.generation > 0) context.records.push(group.record(new Map()));
    return;
  }
  for (const member of members) removeMember(group, member, context);
  // The join phase must end now, which writes the empty generation.
  group.pendingMembers.clear();
  group.initialDelayLeftMs = undefined;
  rebalanceAfterRemoval(group, { type: 'offsetsMoved', memberId: first.memberId }, context);
}
