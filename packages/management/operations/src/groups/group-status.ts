// A snapshot of a group: its members, committed offsets and the partitions' end offsets. The committed
// offsets are read before the end offsets, so that the lag is never too low.
import type { CommittedOffset, TopicPartition } from '@tidemark/client';
import type { Admin, GroupInfo, GroupList, GroupListing, RecordsToCount } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { pausedDeadLetters, type PausedDeadLetters } from '../dead-letters/paused-dead-letters.ts';
import { formatPartition } from '../partitions/partition-names.ts';
import { fetchOffsetRanges, type PartitionOffsetRange } from '../partitions/partition-selection.ts';
import { unstablePartitions, type UnstablePartition } from '../partitions/unstable-partitions.ts';
import { listBindings, type BindingSet } from './group-bindings.ts';
import { countUnread, isAtOpenTransaction, type UnreadRecords } from './unread-records.ts';

export interface LagPrecision {
  /** Only present if the lag includes records that may not match the group's bindings or filter. */
  readonly isUpperBound?: true;
}

export const lagPrecision = (isUpperBound: boolean | undefined): LagPrecision =>
  isUpperBound === true ? { isUpperBound } : {};

export interface GroupPartitionRow extends TopicPartition, LagPrecision {
  /** -1 if there is no committed offset. In share groups, all records before this offset are finished. */
  readonly committedOffset: number;
  readonly startOffset: number;
  /** -1 if unknown, because the partition has no leader or was deleted, and in share groups. */
  readonly endOffset: number;
  /**
   * Number of records after the committed offset. Without one, all records of the partition. -1 if unknown.
   * In a large lag, each offset that the leader has not read counts as a record.
   */
  readonly lag: number;
  readonly metadata: string;
  /** The member that reads the partition, or an empty string. */
  readonly memberId: string;
  readonly clientId: string;
  readonly clientHost: string;
}

export interface GroupStatus extends GroupInfo {
  /**
   * Partitions where the group has read everything before the last stable offset, and more records wait
   * behind it. Only consumers with `isolation.level=read_committed` are blocked there.
   */
  readonly blocked: readonly UnstablePartition[];
  /** The group's bindings. Only {@link inspectGroup} sets this field. */
  readonly bindings?: readonly BindingSet[];
  /**
   * Partitions whose dead letters cannot be written at the moment. Only {@link inspectGroup} sets this field,
   * and only for share groups.
   */
  readonly pausedDeadLetters?: readonly PausedDeadLetters[];
  /** Sum over all partitions with a known lag. -1 for a group that only has bindings. */
  readonly totalLag: number;
  readonly partitions: readonly GroupPartitionRow[];
}

/** What the coordinator knows about a group. */
interface GroupReading {
  readonly group: GroupInfo;
  readonly committed: readonly CommittedOffset[];
}

async function readGroup(admin: Admin, groupId: string): Promise<GroupReading> {
  const group = await admin.groups.describe(groupId);
  return { group, committed: await admin.groups.listOffsets(groupId) };
}

export async function fetchGroupStatus(admin: Admin, groupId: string): Promise<GroupStatus> {
  const reading = await readGroup(admin, groupId);
  const { group } = reading;
  const offsetRows =
    group.type === 'share' ? await shareRows(admin, group) : await rowsOrUnknown(admin, reading);
  const unread = await countUnread(admin, unreadPositions(offsetRows));
  const partitions = offsetRows.map((row) => withCountedLag(row, unread));
  const totalLag = partitions.reduce((sum, { lag }) => sum + Math.max(0, lag), 0);
  const blocked = group.type === 'share' ? [] : await blockedPartitions(admin, offsetRows, unread);
  return { ...group, totalLag, partitions, blocked };
}

const positionOf = ({
  topic,
  partition,
  committedOffset,
  startOffset,
}: GroupPartitionRow): RecordsToCount => ({
  topic,
  partition,
  fromOffset: Math.max(committedOffset, startOffset),
});

const unreadPositions = (rows: readonly GroupPartitionRow[]): readonly RecordsToCount[] =>
  rows.filter(({ lag }) => lag > 0).map(positionOf);

/**
 * Replaces a lag in offsets with the number of records. That number can be the higher one, because it
 * includes later records, and records that a share group has finished out of order.
 */
function withCountedLag(row: GroupPartitionRow, unread: UnreadRecords): GroupPartitionRow {
  const count = unread(positionOf(row))?.count ?? Infinity;
  return count < row.lag ? { ...row, lag: count } : row;
}

/** A share group has no committed offsets. Several members can read a partition, so it has no member here. */
async function shareRows(
  admin: Admin,
  { groupId, isFiltered }: GroupInfo,
): Promise<readonly GroupPartitionRow[]> {
  const offsets = await admin.groups.listShareOffsets(groupId);
  const noMember = { memberId: '', clientId: '', clientHost: '', metadata: '' };
  return offsets.map(({ topic, partition, startOffset, lag }) => ({
    topic,
    partition,
    startOffset,
    lag,
    ...lagPrecision(isFiltered),
    ...noMember,
    committedOffset: startOffset,
    endOffset: -1,
  }));
}

/** If a partition has no leader at the moment, the rest of the group is still shown. */
async function rowsOrUnknown(admin: Admin, reading: GroupReading): Promise<readonly GroupPartitionRow[]> {
  try {
    return (await rowsOf(admin, [reading]))[0]!;
  } catch (error) {
    if (!(error instanceof TidemarkError) || !error.retriable) throw error;
    return groupRows(reading.group, reading.committed, new Map());
  }
}

/** The rows of each group. The end offsets are fetched once for all groups. */
async function rowsOf(
  admin: Admin,
  readings: readonly GroupReading[],
): Promise<readonly (readonly GroupPartitionRow[])[]> {
  const topics = await partitionsByTopic(admin, new Set(readings.flatMap(sharedTopics)));
  const places = new Map(
    readings.flatMap((reading) => placesOf(reading, topics)).map((each) => [formatPartition(each), each]),
  );
  const ranges = await fetchOffsetRanges(admin, [...places.values()]);
  return readings.map(({ group, committed }) => groupRows(group, committed, ranges, topics));
}

type PartitionsByTopic = ReadonlyMap<string, readonly TopicPartition[]>;

async function partitionsByTopic(admin: Admin, topics: ReadonlySet<string>): Promise<PartitionsByTopic> {
  if (topics.size === 0) return new Map();
  const described = await admin.topics.describeMany([...topics]);
  return new Map(
    described
      .filter(({ error }) => error === undefined)
      .map(({ name, partitions }) => [name, partitions.map(({ partition }) => ({ topic: name, partition }))]),
  );
}

/**
 * Topics of which the group reads all partitions, because its members have subscribed to them. Consumers that
 * choose their partitions themselves commit offsets in a group without a protocol.
 */
export function sharedTopics({ group, committed }: GroupReading): readonly string[] {
  if (group.protocolType !== 'consumer') return [];
  const subscribed = group.members.flatMap(({ topics, partitions }) => [
    ...(topics ?? []),
    ...partitions.map(({ topic }) => topic),
  ]);
  return [...new Set([...subscribed, ...committed.map(({ topic }) => topic)])];
}

/** `rows` have their lag in offsets, because the records of an open transaction are not counted. */
async function blockedPartitions(
  admin: Admin,
  rows: readonly GroupPartitionRow[],
  unread: UnreadRecords,
): Promise<readonly UnstablePartition[]> {
  const ends = rows.flatMap((row) => {
    const position = positionOf(row);
    const counted = unread(position);
    if (counted === undefined || !isAtOpenTransaction(position, counted)) return [];
    return [{ topic: row.topic, partition: row.partition, highWatermark: row.endOffset }];
  });
  return unstablePartitions(admin, ends);
}

/** The partitions that the group reads, in order. */
function placesOf(reading: GroupReading, topics: PartitionsByTopic): readonly TopicPartition[] {
  const places = new Map<string, TopicPartition>();
  const { group, committed } = reading;
  const shared = sharedTopics(reading).flatMap((topic) => topics.get(topic) ?? []);
  for (const each of [...committed, ...group.members.flatMap(({ partitions }) => partitions), ...shared]) {
    places.set(formatPartition(each), { topic: each.topic, partition: each.partition });
  }
  return [...places.values()].sort((one, other) =>
    one.topic === other.topic ? one.partition - other.partition : one.topic < other.topic ? -1 : 1,
  );
}

/**
 * Returns one row for each partition that the group reads, with its lag in offsets. `topics` has the
 * partitions of subscribed topics. Pure function.
 */
export function groupRows(
  group: GroupInfo,
  committed: readonly CommittedOffset[],
  ranges: ReadonlyMap<string, PartitionOffsetRange>,
  topics: PartitionsByTopic = new Map(),
): readonly GroupPartitionRow[] {
  const offsets = new Map(committed.map((each) => [formatPartition(each), each]));
  const owners = new Map(
    group.members.flatMap((member) =>
      member.partitions.map((each) => [formatPartition(each), member] as const),
    ),
  );
  return placesOf({ group, committed }, topics).map(({ topic, partition }) => {
    const name = formatPartition({ topic, partition });
    const offset = offsets.get(name);
    const range = ranges.get(name);
    const owner = owners.get(name);
    const from = Math.max(offset?.offset ?? 0, range?.startOffset ?? 0);
    return {
      topic,
      partition,
      committedOffset: offset?.offset ?? -1,
      startOffset: range?.startOffset ?? -1,
      endOffset: range?.endOffset ?? -1,
      lag: range === undefined ? -1 : Math.max(0, range.endOffset - from),
      ...lagPrecision(group.isFiltered),
      metadata: offset?.metadata ?? '',
      memberId: owner?.memberId ?? '',
      clientId: owner?.clientId ?? '',
      clientHost: owner?.clientHost ?? '',
    };
  });
}

export interface TopicLag extends LagPrecision {
  readonly groupId: string;
  readonly topic: string;
  readonly lag: number;
}

/** Number of groups whose offsets are fetched concurrently. */
const AT_ONCE = 16;

/**
 * The lag of each group on each topic that it reads, as in `fetchGroupStatus`. Groups that cannot be read are
 * omitted, and partitions without a leader count as 0.
 */
export async function topicLags(admin: Admin, ids: readonly string[]): Promise<readonly TopicLag[]> {
  const readings: GroupReading[] = [];
  const groups: (readonly [string, readonly GroupPartitionRow[]])[] = [];
  for (let at = 0; at < ids.length; at += AT_ONCE) {
    const read = async (groupId: string): Promise<void> => {
      try {
        const reading = await readGroup(admin, groupId);
        if (reading.group.type !== 'share') readings.push(reading);
        else groups.push([groupId, await shareRows(admin, reading.group)]);
      } catch (error) {
        if (!(error instanceof TidemarkError)) throw error;
      }
    };
    await Promise.all(ids.slice(at, at + AT_ONCE).map(read));
  }
  const rows = await rowsOf(admin, readings);
  groups.push(...readings.map(({ group }, at) => [group.groupId, rows[at]!] as const));
  const unread = await countUnread(
    admin,
    groups.flatMap(([, partitions]) => unreadPositions(partitions)),
  );
  return groups.flatMap(([groupId, offsetRows]) => {
    const partitions = offsetRows.map((row) => withCountedLag(row, unread));
    const lags = new Map<string, number>();
    for (const { topic, lag } of partitions) lags.set(topic, (lags.get(topic) ?? 0) + Math.max(0, lag));
    return [...lags].map(([topic, lag]) => ({
      groupId,
      topic,
      lag,
      ...lagPrecision(partitions[0]?.isUpperBound),
    }));
  });
}

/** Lists the groups in these states, or all. `totalLag` is -1 if unknown. */
export async function groupOverview(
  admin: Admin,
  states: readonly string[] = [],
): Promise<
  Pick<GroupList, 'incomplete'> & {
    readonly rows: readonly (GroupListing & LagPrecision & { readonly totalLag: number })[];
  }
> {
  const found = await admin.groups.list(states);
  const ids = found.groups.map(({ groupId }) => groupId);
  const totals = new Map<string, number>();
  const filtered = new Set<string>();
  for (const { groupId, lag, isUpperBound } of await topicLags(admin, ids)) {
    if (isUpperBound === true) filtered.add(groupId);
    totals.set(groupId, (totals.get(groupId) ?? 0) + lag);
  }
  return {
    incomplete: found.incomplete,
    rows: found.groups.map((group) => ({
      ...group,
      totalLag: totals.get(group.groupId) ?? -1,
      ...lagPrecision(filtered.has(group.groupId)),
    })),
  };
}

/** Like `fetchGroupStatus`, with the paused dead letters of a share group. */
export async function inspectGroup(admin: Admin, groupId: string): Promise<GroupStatus> {
  const bindings = await listBindings(admin, { groupId });
  const status = await fetchGroupStatus(admin, groupId).catch((error: unknown) => {
    const isUnknown = error instanceof TidemarkError && error.error === 'GROUP_ID_NOT_FOUND';
    if (isUnknown && bindings.length > 0) return { groupId, ...NEVER_JOINED };
    throw error;
  });
  const withBindings = { ...status, bindings };
  return withBindings.type === 'share'
    ? { ...withBindings, pausedDeadLetters: await pausedDeadLetters(admin, groupId, withBindings.partitions) }
    : withBindings;
}

/** A group can be bound before its first member joins. Until then, its coordinator does not know it. */
const NEVER_JOINED: Omit<GroupStatus, 'groupId'> = {
  type: 'unknown',
  state: 'Empty',
  stateTimestampMs: 0,
  protocolType: '',
  protocol: '',
  generation: 0,
  assignmentEpoch: 0,
  coordinatorId: -1,
  coordinator: '',
  members: [],
  rebalances: [],
  partitions: [],
  totalLag: -1,
  blocked: [],
};
