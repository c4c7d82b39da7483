// Explains the state, the rebalances and the lag of a group. Pure functions.
import type { TopicPartition } from '@tidemark/client';
import type { GroupMemberInfo, RebalanceInfo } from '@tidemark/client/admin';
import { formatPartition } from '../partitions/partition-names.ts';
import type { UnstablePartition } from '../partitions/unstable-partitions.ts';
import { lagPrecision, type GroupStatus } from './group-status.ts';

/** The member's instance id, client id or member id, with its host. */
export function memberName({ memberId, groupInstanceId, clientId, clientHost }: GroupMemberInfo): string {
  const name = groupInstanceId === '' ? (clientId === '' ? memberId : clientId) : groupInstanceId;
  return clientHost === '' ? name : `${name} (${clientHost})`;
}

const CAUSES: Readonly<Record<RebalanceInfo['cause'], string>> = {
  'member-joined': 'joined',
  'member-rejoined': 'joined again',
  'leader-rejoined': 'leads the group and joined again',
  'member-left': 'left',
  'session-expired': 'sent no heartbeats within its session timeout',
  'static-member-replaced': 'was replaced by another member with the same group.instance.id',
  'sync-timed-out': 'did not request its assignment in time',
  'assignment-not-stored': 'the assignment could not be stored',
  'group-downgraded': 'the last member with the new group protocol left',
  'subscription-changed': 'changed its subscription',
  'partitions-declined': 'declined a partition because its handler was stuck, or accepts it again',
  'revocation-timed-out': 'did not give up its partitions within its rebalance timeout',
  'topics-changed': 'subscribed topics were created, deleted or extended',
  'offsets-moved': 'had to join again because an operator moved the group',
  'partitions-initialized': 'new partitions can be read',
  unknown: 'rebalanced for a reason that this version does not know',
};

export interface GroupDiagnosis {
  readonly groupId: string;
  readonly state: string;
  readonly generation: number;
  /** What the state means for the group's consumers. */
  readonly meaning: string;
  readonly rebalances: readonly (RebalanceInfo & { readonly text: string })[];
  /** Members that the current rebalance is waiting for. */
  readonly awaited: readonly string[];
  /** Members with the largest lag first. */
  readonly members: readonly {
    readonly name: string;
    readonly memberId: string;
    readonly isLeader: boolean;
    readonly awaited: boolean;
    readonly partitions: readonly TopicPartition[];
    readonly lag: number;
    /** Present if the lag includes records that may not match the group's bindings or filter. */
    readonly isUpperBound?: true;
  }[];
  /** Partitions with a lag but without an assigned member. */
  readonly unread: readonly TopicPartition[];
  /** Partitions where the group has reached the last stable offset. */
  readonly blocked: readonly UnstablePartition[];
}

export function diagnoseGroup(group: GroupStatus): GroupDiagnosis {
  const { groupId, state, generation } = group;
  const names = new Map(group.members.map((member) => [member.memberId, memberName(member)]));
  const lags = (memberId: string): number =>
    group.partitions
      .filter((row) => row.memberId === memberId)
      .reduce((sum, { lag }) => sum + Math.max(0, lag), 0);
  const members = group.members
    .map((member) => ({
      name: memberName(member),
      memberId: member.memberId,
      isLeader: member.isLeader,
      awaited: member.awaited,
      partitions: member.partitions,
      lag: lags(member.memberId),
      ...lagPrecision(group.isFiltered),
    }))
    .sort((one, other) => other.lag - one.lag);
  const awaited = members.filter((member) => member.awaited).map(({ name }) => name);
  const unread = group.partitions
    .filter(({ memberId, lag }) => memberId === '' && lag > 0)
    .map(({ topic, partition }) => ({ topic, partition }));
  return {
    groupId,
    state,
    generation,
    meaning: meaningOf(group, awaited),
    rebalances: group.rebalances.map((each) => ({ ...each, text: rebalanceText(each, names) })),
    awaited,
    members,
    // The rows of share groups have no member.
    unread: group.type !== 'share' && (state === 'Stable' || state === 'Empty') ? unread : [],
    blocked: group.blocked,
  };
}

function meaningOf(group: GroupStatus, awaited: readonly string[]): string {
  const { state, members, partitions, blocked } = group;
  const waits = awaited.length === 0 ? '' : `; waiting for ${awaited.join(', ')}`;
  switch (state) {
    case 'Stable': {
      const reading =
        members.length === 1 ? 'one member is reading' : `${members.length} members are reading`;
      const names = new Set(blocked.map(formatPartition));
      // Whether the members use read_committed is not known to the cluster.
      return names.size > 0 && partitions.every((row) => row.lag <= 0 || names.has(formatPartition(row)))
        ? `${reading}; with isolation.level=read_committed, there are no more records until a transaction ends`
        : reading;
    }
    case 'Empty':
      if (group.type === 'share') return 'the group has no members; it continues where it was when one joins';
      return 'the group has no members; its offsets are kept for offsets.retention.minutes';
    case 'PreparingRebalance':
      return `a rebalance is in progress: members are joining${waits}`;
    case 'CompletingRebalance':
      return `a rebalance is in progress: members are waiting for their assignments${waits}`;
    case 'Assigning':
      return 'a new assignment is being computed';
    case 'Reconciling':
      return `partitions are moving between members${waits}`;
    case 'Dead':
    default:
      return 'the group was deleted, or has moved to another coordinator';
  }
}

export function rebalanceText(
  { cause, memberIds, detail }: RebalanceInfo,
  names: ReadonlyMap<string, string>,
): string {
  const who = memberIds.map((memberId) => names.get(memberId) ?? memberId).join(', ');
  const what = who === '' ? CAUSES[cause] : `${who} ${CAUSES[cause]}`;
  return detail === '' ? what : `${what}: ${detail}`;
}
