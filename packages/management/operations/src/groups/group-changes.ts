// Computes the changes of a group between two observations, and its read and write rates. Pure functions.
import type { TopicPartition } from '@tidemark/client';
import { formatPartitions, formatPartition } from '../partitions/partition-names.ts';
import { diagnoseGroup, memberName } from './group-diagnosis.ts';
import type { GroupStatus } from './group-status.ts';

export interface GroupChange {
  readonly type:
    | 'state'
    | 'generation'
    | 'coordinator'
    | 'member-joined'
    | 'member-left'
    | 'rebalance'
    | 'partitions-moved'
    | 'offset-went-back'
    | 'no-response'
    | 'responds-again';
  readonly text: string;
}

/** Average rates between two observations, in records per second. */
export interface GroupRates {
  /** Progress of the committed offsets. */
  readonly readPerSecond: number;
  /** Progress of the end offsets. */
  readonly writtenPerSecond: number;
}

/** Ordered from cause to effect: rebalances, state, members, moved partitions, offsets. */
export function groupChanges(before: GroupStatus, after: GroupStatus): readonly GroupChange[] {
  return [
    ...rebalances(before, after),
    ...fields(before, after),
    ...members(before, after),
    ...moves(before, after),
    ...steps(before, after),
  ];
}

export function groupRates(before: GroupStatus, after: GroupStatus, elapsedMs: number): GroupRates {
  const old = new Map(before.partitions.map((row) => [formatPartition(row), row]));
  let read = 0;
  let written = 0;
  for (const row of after.partitions) {
    const last = old.get(formatPartition(row));
    if (last === undefined) continue;
    // The first commit in a partition is ignored, because its start position is unknown.
    if (last.committedOffset >= 0) read += Math.max(0, row.committedOffset - last.committedOffset);
    if (last.endOffset >= 0) written += Math.max(0, row.endOffset - last.endOffset);
  }
  const perSecond = (count: number): number => Math.round((count * 10_000) / Math.max(1, elapsedMs)) / 10;
  return { readPerSecond: perSecond(read), writtenPerSecond: perSecond(written) };
}

function rebalances(before: GroupStatus, after: GroupStatus): GroupChange[] {
  // A new coordinator does not know the rebalances before its time.
  const lastMs = before.rebalances.at(-1)?.timestampMs ?? before.stateTimestampMs;
  const countAt = ({ rebalances: all }: GroupStatus): number =>
    all.filter(({ timestampMs }) => timestampMs === lastMs).length;
  const known = Math.min(countAt(before), countAt(after));
  return diagnoseGroup(withNamesOf(before, after))
    .rebalances.filter(({ timestampMs }) => timestampMs >= lastMs)
    .slice(known)
    .map(({ text }) => ({ type: 'rebalance', text: `rebalance: ${text}` }));
}

/** Includes members that have left, so that their names can still be shown. */
function withNamesOf(before: GroupStatus, after: GroupStatus): GroupStatus {
  const here = new Set(after.members.map(({ memberId }) => memberId));
  const gone = before.members.filter(({ memberId }) => !here.has(memberId));
  return { ...after, members: [...after.members, ...gone] };
}

function fields(before: GroupStatus, after: GroupStatus): GroupChange[] {
  const changes: GroupChange[] = [];
  if (before.coordinatorId !== after.coordinatorId) {
    const text = `coordinator: broker ${before.coordinatorId} -> ${after.coordinatorId} (${after.coordinator})`;
    changes.push({ type: 'coordinator', text });
  }
  if (before.state !== after.state) {
    changes.push({ type: 'state', text: `state: ${before.state} -> ${after.state}` });
  }
  if (before.generation !== after.generation) {
    const text = `generation: ${before.generation} -> ${after.generation}`;
    changes.push({ type: 'generation', text });
  }
  return changes;
}

function members(before: GroupStatus, after: GroupStatus): GroupChange[] {
  const old = new Set(before.members.map(({ memberId }) => memberId));
  const now = new Set(after.members.map(({ memberId }) => memberId));
  return [
    ...after.members
      .filter(({ memberId }) => !old.has(memberId))
      .map((one): GroupChange => ({ type: 'member-joined', text: `joined: ${memberName(one)}` })),
    ...before.members
      .filter(({ memberId }) => !now.has(memberId))
      .map((one): GroupChange => ({ type: 'member-left', text: `gone: ${memberName(one)}` })),
  ];
}

/** One line for each pair of old and new owner. */
function moves(before: GroupStatus, after: GroupStatus): GroupChange[] {
  const names = new Map([...before.members, ...after.members].map((one) => [one.memberId, memberName(one)]));
  const owners = new Map(before.partitions.map((row) => [formatPartition(row), row.memberId]));
  const moved = new Map<string, TopicPartition[]>();
  const clientOf = (memberId: string): string =>
    memberId === '' ? 'none' : (names.get(memberId) ?? memberId);
  for (const { topic, partition, memberId } of after.partitions) {
    const from = owners.get(formatPartition({ topic, partition })) ?? '';
    if (from === memberId) continue;
    const way = `${clientOf(from)} -> ${clientOf(memberId)}`;
    moved.set(way, [...(moved.get(way) ?? []), { topic, partition }]);
  }
  return [...moved].map(([way, partitions]) => ({
    type: 'partitions-moved',
    text: `${formatPartitions(partitions)}: ${way}`,
  }));
}

function steps(before: GroupStatus, after: GroupStatus): GroupChange[] {
  const old = new Map(before.partitions.map((row) => [formatPartition(row), row.committedOffset]));
  return after.partitions
    .filter((row) => row.committedOffset < (old.get(formatPartition(row)) ?? -1))
    .map(({ topic, partition, committedOffset }) => {
      const was = old.get(formatPartition({ topic, partition }))!;
      const now = committedOffset < 0 ? 'none' : String(committedOffset);
      return { type: 'offset-went-back', text: `${topic} ${partition}: committed offset ${was} -> ${now}` };
    });
}
