// Formats groups, their partitions and recent rebalances as text. Pure functions.
import type { TopicPartition } from '@tidemark/client';
import type { GroupListing, GroupMemberInfo } from '@tidemark/client/admin';
import { withNamespaceFlag } from '@tidemark/core';
import {
  diagnoseGroup,
  formatPartitions,
  memberName,
  type GroupDiagnosis,
  type GroupPartitionRow,
  type GroupStatus,
  type SeekRow,
  type LagPrecision,
} from '@tidemark/operations';
import { formatMs } from '../../output/quantity.ts';
import { renderFields, renderTable, type Column } from '../../output/report.ts';
import { hangingIndent } from '../../output/wrap.ts';
import {
  suggestTransactionFixes,
  describeBlockingTransactions,
} from '../transaction/blocking-transactions-view.ts';
import { bindingSection } from './binding-view.ts';
import { lagText } from './lag-text.ts';

const known = (value: number): string | number => (value < 0 ? '-' : value);
const orDash = (text: string): string => (text === '' ? '-' : text);

/** `totalLag` is -1 if the group reads no partitions or its offsets are unknown. */
export const groupListColumns: readonly Column<
  GroupListing & LagPrecision & { readonly totalLag: number }
>[] = [
  { header: 'group', cell: ({ groupId }) => groupId },
  { header: 'state', cell: ({ state }) => state },
  { header: 'lag', cell: ({ totalLag, isUpperBound }) => lagText(totalLag, isUpperBound), align: 'right' },
  { header: 'type', cell: ({ type }) => orDash(type) },
  { header: 'protocol', cell: ({ protocolType }) => orDash(protocolType), wide: true },
  { header: 'coordinator', cell: ({ coordinatorId }) => coordinatorId, align: 'right' },
];

const partitionColumns: readonly Column<GroupPartitionRow>[] = [
  { header: 'topic', cell: ({ topic }) => topic },
  { header: 'partition', cell: ({ partition }) => partition, align: 'right' },
  { header: 'committed', cell: ({ committedOffset }) => known(committedOffset), align: 'right' },
  { header: 'end', cell: ({ endOffset }) => known(endOffset), align: 'right' },
  { header: 'lag', cell: ({ lag, isUpperBound }) => lagText(lag, isUpperBound), align: 'right' },
  { header: 'client', cell: ({ clientId, memberId }) => orDash(clientId === '' ? memberId : clientId) },
  { header: 'member', cell: ({ memberId }) => orDash(memberId), wide: true },
  { header: 'host', cell: ({ clientHost }) => orDash(clientHost), wide: true },
  { header: 'metadata', cell: ({ metadata }) => orDash(metadata), wide: true },
];

/**
 * Partition columns for a share group. There is no member column, because several members can read the same
 * partition.
 */
const shareColumns: readonly Column<GroupPartitionRow>[] = [
  { header: 'topic', cell: ({ topic }) => topic },
  { header: 'partition', cell: ({ partition }) => partition, align: 'right' },
  { header: 'start', cell: ({ startOffset }) => known(startOffset), align: 'right' },
  { header: 'lag', cell: ({ lag, isUpperBound }) => lagText(lag, isUpperBound), align: 'right' },
];

export interface LagRow extends TopicPartition, LagPrecision {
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
  { header: 'lag', cell: ({ lag, isUpperBound }) => lagText(lag, isUpperBound), align: 'right' },
];

const ago = (timestampMs: number, nowMs: number): string => formatMs(Math.max(0, nowMs - timestampMs));

export function groupView(group: GroupStatus, wide: boolean, nowMs: number): readonly string[] {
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
      ['total lag', lagText(group.totalLag, group.isFiltered)],
      ...(awaited.length === 0 ? [] : [['awaited', awaited.map(memberName).join(', ')] as const]),
    ]) +
      describeBlockingTransactions(group.blocked, nowMs)
        .map((text) => hangingIndent('BLOCKED      ', text))
        .join('') +
      (group.pausedDeadLetters ?? [])
        .map(({ topic, partition, count, message }) =>
          hangingIndent(
            'PAUSED       ',
            `dead letters of ${topic}:${partition} (${count} waiting): ${message}`,
          ),
        )
        .join(''),
    renderTable(group.partitions, group.type === 'share' ? shareColumns : partitionColumns, { wide }),
    hasEpochs && group.members.length > 0 ? renderTable(group.members, epochColumns, { wide }) : '',
    bindingSection(group.bindings, wide),
  ];
}

/** Members of a group with the consumer protocol, or of a share group. */
const epochColumns: readonly Column<GroupMemberInfo>[] = [
  { header: 'member', cell: memberName },
  { header: 'epoch', cell: ({ consumer }) => consumer?.memberEpoch ?? '-', align: 'right' },
  { header: 'partitions', cell: ({ partitions }) => orDash(formatPartitions(partitions)) },
  { header: 'target', cell: ({ consumer }) => orDash(formatPartitions(consumer?.target ?? [])) },
];

export interface GroupExplanation extends GroupDiagnosis {
  /** Suggestions, with the commands to run. */
  readonly next: readonly string[];
}

export function explainGroup(group: GroupStatus, namespace?: string): GroupExplanation {
  const diagnosis = diagnoseGroup(group);
  const steps = nextSteps(group, diagnosis.awaited, diagnosis.members);
  return { ...diagnosis, next: steps.map((step) => withNamespaceFlag(namespace, step)) };
}

/**
 * The coordinator cannot distinguish a busy member from one whose process was killed until the session ends.
 */
function awaitedStep(members: readonly GroupMemberInfo[]): string {
  const waits = members.filter(({ awaited }) => awaited).map((member) => member.sessionRemainingMs);
  const end = Math.max(...waits);
  const when = end > 0 ? `, in ${formatMs(end)} at the latest` : '';
  return `the awaited members are still processing records, or their processes are gone: check that they are running; without heartbeats, they are removed when their sessions end${when}`;
}

function nextSteps(
  group: GroupStatus,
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
    steps.push(...suggestTransactionFixes(blocked).map(({ text, command }) => `${text}: ${command}`));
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
  readonly lag: string | number;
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
    members.map(({ name, isLeader, awaited, partitions, lag, isUpperBound }) => ({
      name: `${name}${isLeader ? ' *' : ''}${awaited ? ' (awaited)' : ''}`,
      holds: partitions.length === 0 ? '-' : formatPartitions(partitions),
      lag: lagText(lag, isUpperBound),
    })),
    memberColumns,
  );
}

export function groupExplanationView(explanation: GroupExplanation, nowMs: number): readonly string[] {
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
    unread.length === 0 ? '' : `No member reads ${formatPartitions(unread)}.\n`,
    blocked.length === 0
      ? ''
      : `Blocked for consumers with isolation.level=read_committed:\n${describeBlockingTransactions(
          blocked,
          nowMs,
        )
          .map((text) => hangingIndent('  ', text))
          .join('')}`,
    next.map((step) => `next: ${step}\n`).join(''),
  ];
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
