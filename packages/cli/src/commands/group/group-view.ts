// Formats groups, their partitions and recent rebalances as text. Pure functions.
import type { GroupListing, GroupMemberInfo, RebalanceInfo, TopicPartition } from '@tidemark/client';
import { partitionRanges } from '../../output/partition-list.ts';
import { formatMs } from '../../output/quantity.ts';
import { renderFields, renderTable, type Column } from '../../output/report.ts';
import { hanging } from '../../output/wrap.ts';
import type { UnstablePartition } from '../transaction/unstable-partitions.ts';
import { transactionSteps, waitTexts } from '../transaction/unstable-view.ts';
import type { GroupPartitionRow, GroupSituation } from './group-situation.ts';

const known = (value: number): string | number => (value < 0 ? '-' : value);
const orDash = (text: string): string => (text === '' ? '-' : text);

/** `totalLag` is -1 if the group reads no partitions or its offsets are unknown. */
export const listColumns: readonly Column<GroupListing & { readonly totalLag: number }>[] = [
  { header: 'group', cell: ({ groupId }) => groupId },
  { header: 'state', cell: ({ state }) => state },
  { header: 'lag', cell: ({ totalLag }) => known(totalLag), align: 'right' },
  { header: 'type', cell: ({ type }) => orDash(type) },
  { header: 'protocol', cell: ({ protocolType }) => orDash(protocolType), wide: true },
  { header: 'coordinator', cell: ({ coordinatorId }) => coordinatorId, align: 'right' },
];

const partitionColumns: readonly Column<GroupPartitionRow>[] = [
  { header: 'topic', cell: ({ topic }) => topic },
  { header: 'partition', cell: ({ partition }) => partition, align: 'right' },
  { header: 'committed', cell: ({ committedOffset }) => known(committedOffset), align: 'right' },
  { header: 'end', cell: ({ endOffset }) => known(endOffset), align: 'right' },
  { header: 'lag', cell: ({ lag }) => known(lag), align: 'right' },
  { header: 'client', cell: ({ clientId, memberId }) => orDash(clientId === '' ? memberId : clientId) },
  { header: 'member', cell: ({ memberId }) => orDash(memberId), wide: true },
  { header: 'host', cell: ({ clientHost }) => orDash(clientHost), wide: true },
  { header: 'metadata', cell: ({ metadata }) => orDash(metadata), wide: true },
];

/** Several members can read a partition of a share group. */
const shareColumns: readonly Column<GroupPartitionRow>[] = [
  { header: 'topic', cell: ({ topic }) => topic },
  { header: 'partition', cell: ({ partition }) => partition, align: 'right' },
  { header: 'start', cell: ({ startOffset }) => known(startOffset), align: 'right' },
  { header: 'lag', cell: ({ lag }) => known(lag), align: 'right' },
];

export interface LagRow extends TopicPartition {
  readonly groupId: string;
  readonly committedOffset: number;
  readonly endOffset: number;
  readonly lag: number;
}

export const lagColumns: readonly Column<LagRow>[] = [
  { header: 'group', cell: ({ groupId }) => groupId },
  { header: 'topic', cell: ({ topic }) => topic },
  { header: 'partition', cell: ({ partition }) => partition, align: 'right' },
  { header: 'committed', cell: ({ committedOffset }) => known(committedOffset), align: 'right' },
  { header: 'end', cell: ({ endOffset }) => known(endOffset), align: 'right' },
  { header: 'lag', cell: ({ lag }) => known(lag), align: 'right' },
];

/** The member's instance id, client id or member id, with its host. */
export function memberName({ memberId, groupInstanceId, clientId, clientHost }: GroupMemberInfo): string {
  const name = groupInstanceId === '' ? (clientId === '' ? memberId : clientId) : groupInstanceId;
  return clientHost === '' ? name : `${name} (${clientHost})`;
}

const ago = (timestampMs: number, nowMs: number): string => formatMs(Math.max(0, nowMs - timestampMs));

export function groupView(group: GroupSituation, wide: boolean, nowMs: number): readonly string[] {
  const awaited = group.members.filter((member) => member.awaited);
  const since = group.stateTimestampMs > 0 ? `, for ${ago(group.stateTimestampMs, nowMs)}` : '';
  const hasEpochs = group.type === 'consumer' || group.type === 'share';
  const epochs = `${group.generation}${group.assignmentEpoch === group.generation ? '' : ` (assignment ${group.assignmentEpoch})`}`;
  return [
    renderFields([
      ['group', group.groupId],
      ['state', `${group.state}${since}`],
      ['coordinator', group.coordinatorId < 0 ? '-' : `${group.coordinatorId} (${group.coordinator})`],
      ['type', group.type],
      ['assignor', orDash(group.protocol)],
      hasEpochs ? ['epoch', epochs] : ['generation', group.generation],
      ['members', group.members.length],
      ['total lag', group.totalLag],
      ...(awaited.length === 0 ? [] : [['awaited', awaited.map(memberName).join(', ')] as const]),
    ]) +
      waitTexts(group.blocked, nowMs)
        .map((text) => hanging('BLOCKED      ', text))
        .join('') +
      (group.pausedDeadLetters ?? [])
        .map(({ topic, partition, count, message }) =>
          hanging('PAUSED       ', `dead letters of ${topic}:${partition} (${count} waiting): ${message}`),
        )
        .join(''),
    renderTable(group.partitions, group.type === 'share' ? shareColumns : partitionColumns, { wide }),
    hasEpochs && group.members.length > 0 ? renderTable(group.members, epochColumns, { wide }) : '',
  ];
}

/** Members of a group with the new protocol, or of a share group. */
const epochColumns: readonly Column<GroupMemberInfo>[] = [
  { header: 'member', cell: memberName },
  { header: 'epoch', cell: ({ consumer }) => consumer?.memberEpoch ?? '-', align: 'right' },
  { header: 'partitions', cell: ({ partitions }) => orDash(partitionRanges(partitions)) },
  { header: 'target', cell: ({ consumer }) => orDash(partitionRanges(consumer?.target ?? [])) },
];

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
  'revocation-timed-out': 'did not give up its partitions within its rebalance timeout',
  'topics-changed': 'subscribed topics were created, deleted or extended',
  'partitions-initialized': 'new partitions can be read',
  unknown: 'rebalanced for a reason that this version does not know',
};

export interface GroupExplanation {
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
  }[];
  /** Partitions with a lag but without an assigned member. */
  readonly unread: readonly TopicPartition[];
  /** Partitions where the group has reached the last stable offset. */
  readonly blocked: readonly UnstablePartition[];
  readonly next: readonly string[];
}

export function explainGroup(group: GroupSituation): GroupExplanation {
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
    next: nextSteps(group, awaited, members),
  };
}

function meaningOf(group: GroupSituation, awaited: readonly string[]): string {
  const { state, members, partitions, blocked } = group;
  const waits = awaited.length === 0 ? '' : `; waiting for ${awaited.join(', ')}`;
  switch (state) {
    case 'Stable': {
      const reading =
        members.length === 1 ? 'one member is reading' : `${members.length} members are reading`;
      // Whether the members use read_committed is not known to the cluster.
      return blocked.length > 0 && blocked.length === partitions.filter(({ lag }) => lag > 0).length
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

function rebalanceText(
  { cause, memberIds, detail }: RebalanceInfo,
  names: ReadonlyMap<string, string>,
): string {
  const who = memberIds.map((memberId) => names.get(memberId) ?? memberId).join(', ');
  const what = who === '' ? CAUSES[cause] : `${who} ${CAUSES[cause]}`;
  return detail === '' ? what : `${what}: ${detail}`;
}

/** The coordinator cannot tell a busy member from one whose process was killed until the session ends. */
function awaitedStep(members: readonly GroupMemberInfo[]): string {
  const waits = members.filter(({ awaited }) => awaited).map((member) => member.sessionRemainingMs);
  const end = Math.max(...waits);
  const when = end > 0 ? `, in ${formatMs(end)} at the latest` : '';
  return `the awaited members are still processing records, or their processes are gone: check that they are running; without heartbeats, they are removed when their sessions end${when}`;
}

function nextSteps(
  group: GroupSituation,
  awaited: readonly string[],
  members: GroupExplanation['members'],
): readonly string[] {
  const { groupId, state, rebalances, totalLag, blocked } = group;
  const last = rebalances.at(-1);
  const steps: string[] = [];
  if (awaited.length > 0) {
    steps.push(awaitedStep(group.members));
  }
  if (last?.cause === 'session-expired') {
    steps.push(
      'a member stopped sending heartbeats: check that its process is running and can reach the coordinator',
    );
  }
  if (last?.detail.includes('max.poll.interval.ms') === true) {
    steps.push(
      'a member takes too long to process its records: lower max.poll.records or raise max.poll.interval.ms',
    );
  }
  if (blocked.length > 0) {
    // Changing the offsets would skip records that become readable when the transaction ends.
    steps.push(...transactionSteps(blocked).map(({ text, command }) => `${text}: ${command}`));
  } else if (state === 'Empty' && group.type !== 'share') {
    steps.push(`to read records again or skip them: tidemark group seek ${groupId} --to POSITION`);
  } else if (totalLag > 0 && members[0] !== undefined && members[0].lag > 0) {
    steps.push(`to see whether the lag decreases: tidemark group describe ${groupId} --watch`);
  }
  return steps;
}

interface MemberRow {
  readonly name: string;
  readonly holds: string;
  readonly lag: number;
}

const memberColumns: readonly Column<MemberRow>[] = [
  { header: 'member', cell: ({ name }) => name },
  { header: 'lag', cell: ({ lag }) => lag, align: 'right' },
  { header: 'holds', cell: ({ holds }) => holds },
];

/** The partitions of each member, or an empty string without members. */
export function memberTable(members: GroupExplanation['members']): string {
  if (members.length === 0) return '';
  return renderTable(
    members.map(({ name, isLeader, awaited, partitions, lag }) => ({
      name: `${name}${isLeader ? ' *' : ''}${awaited ? ' (awaited)' : ''}`,
      holds: partitions.length === 0 ? '-' : partitionRanges(partitions),
      lag,
    })),
    memberColumns,
  );
}

export function explanationView(explanation: GroupExplanation, nowMs: number): readonly string[] {
  const { groupId, state, generation, meaning, rebalances, members, unread, blocked, next } = explanation;
  const latest = [...rebalances].reverse();
  return [
    renderFields([
      ['group', groupId],
      ['state', state],
      ['generation', generation],
      ['meaning', meaning],
    ]),
    latest.length === 0
      ? 'This coordinator has not recorded any rebalances.\n'
      : `Rebalances, latest first:\n${latest
          .map(
            (each) =>
              `  ${ago(each.timestampMs, nowMs)} ago, ended generation ${each.generation}: ${each.text}\n`,
          )
          .join('')}`,
    memberTable(members),
    unread.length === 0 ? '' : `No member reads ${partitionRanges(unread)}.\n`,
    blocked.length === 0
      ? ''
      : `Blocked for consumers with isolation.level=read_committed:\n${waitTexts(blocked, nowMs)
          .map((text) => hanging('  ', text))
          .join('')}`,
    next.map((step) => `next: ${step}\n`).join(''),
  ];
}

export interface SeekRow extends TopicPartition {
  /** -1 if there is no committed offset. */
  readonly fromOffset: number;
  readonly toOffset: number;
  /** Number of records that are skipped, or read again if negative. */
  readonly change: number;
}

export const seekColumns: readonly Column<SeekRow>[] = [
  { header: 'topic', cell: ({ topic }) => topic },
  { header: 'partition', cell: ({ partition }) => partition, align: 'right' },
  { header: 'from', cell: ({ fromOffset }) => known(fromOffset), align: 'right' },
  { header: 'to', cell: ({ toOffset }) => toOffset, align: 'right' },
  {
    header: 'change',
    cell: ({ fromOffset, change }) => (fromOffset < 0 ? '-' : change > 0 ? `+${change}` : change),
    align: 'right',
  },
];
