// Finds out how far the groups of a topic are with one of its records.
import type { Admin, GroupListing, ShareRecordInfo, UnreachableBroker } from '@tidemark/client/admin';
import { localName, TidemarkError } from '@tidemark/core';
import { DEAD_LETTER_HEADER_PREFIX, readDeadLetterHeaders } from '@tidemark/record';
import { deletedTopicCheck } from '../dead-letters/dead-letters.ts';
import { memberName } from '../groups/group-diagnosis.ts';
import type { OperationContext } from '../operation-context.ts';
import { OperationError } from '../operation-error.ts';
import { formatPartition, type RecordAddress } from '../partitions/partition-names.ts';
import { browseRecords, type BrowseCursor } from './record-browsing.ts';
import { searchSelectors } from './record-search.ts';

interface Progress {
  readonly groupId: string;
  /** The member that reads the partition, or that has locked the record. Empty if there is none. */
  readonly member: string;
}

export interface ConsumerGroupProgress extends Progress {
  readonly type: 'consumer';
  /** `passed`: the committed offset is after the record. */
  readonly state: 'passed' | 'pending';
  /** -1 if the group has not committed an offset in the partition. */
  readonly committedOffset: number;
}

export interface ShareGroupProgress extends Progress {
  readonly type: 'share';
  readonly state: ShareRecordInfo['state'];
  readonly deliveryCount: number;
  /** When the lock expires or the next delivery is due, in ms since the Unix epoch. */
  readonly untilTimestampMs: number | undefined;
  readonly deadLetter: { readonly record: string; readonly reason: string } | undefined;
}

export type GroupProgress = ConsumerGroupProgress | ShareGroupProgress;

/** Number of groups that are described concurrently. */
const AT_ONCE = 16;

/** A part of a trace that could not be read. */
export type TraceGap =
  | { readonly type: 'groups' | 'replica'; readonly broker: UnreachableBroker }
  | { readonly type: 'group'; readonly groupId: string; readonly error: TidemarkError };

/** The groups that read the partition of the record. */
export async function groupProgress(
  context: OperationContext,
  record: RecordAddress,
  onGap: (gap: TraceGap) => void,
): Promise<readonly GroupProgress[]> {
  const { admin } = context;
  const listed = await admin.groups.listByTopic([record.topic], { timeoutMs: context.brokerTimeoutMs });
  for (const each of listed.incomplete) onGap({ type: 'groups', broker: each });
  const found: GroupProgress[] = [];
  const describe = async ({
    groupId,
    type,
  }: Pick<GroupListing, 'groupId' | 'type'>): Promise<GroupProgress | undefined> => {
    try {
      return await (type === 'share'
        ? shareProgress(context, groupId, record)
        : consumerProgress(admin, groupId, record));
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      // A queue is listed before its first worker creates its group.
      if (error.error !== 'GROUP_ID_NOT_FOUND') onGap({ type: 'group', groupId, error });
      return undefined;
    }
  };
  for (let at = 0; at < listed.groups.length; at += AT_ONCE) {
    if (context.signal.aborted)
      throw new OperationError({ type: 'aborted' }, 'interrupted while describing groups');
    const described = await Promise.all(listed.groups.slice(at, at + AT_ONCE).map(describe));
    found.push(...described.filter((each) => each !== undefined));
  }
  return found.sort((one, other) => (one.groupId < other.groupId ? -1 : 1));
}

async function consumerProgress(
  admin: Admin,
  groupId: string,
  { topic, partition, offset }: RecordAddress,
): Promise<ConsumerGroupProgress | undefined> {
  const place = { topic, partition };
  const [{ members }, [committed]] = await Promise.all([
    admin.groups.describe(groupId),
    admin.groups.listOffsets(groupId, [place]),
  ]);
  const reader = members.find(({ partitions }) =>
    partitions.some((each) => formatPartition(each) === formatPartition(place)),
  );
  const isSubscribed = members.some(({ topics }) => topics?.includes(topic) === true);
  if (committed === undefined && reader === undefined && !isSubscribed) return undefined;
  const committedOffset = committed?.offset ?? -1;
  return {
    groupId,
    type: 'consumer',
    committedOffset,
    state: committedOffset > offset ? 'passed' : 'pending',
    member: reader === undefined ? '' : memberName(reader),
  };
}

async function shareProgress(
  context: OperationContext,
  groupId: string,
  record: RecordAddress,
): Promise<ShareGroupProgress | undefined> {
  const { admin } = context;
  const offsets = await admin.groups.listShareOffsets(groupId);
  const place = offsets.find((each) => formatPartition(each) === formatPartition(record));
  if (place === undefined) return undefined;
  if (place.error !== undefined) throw place.error;
  const { state, deliveryCount, memberId, remainingMs } = await stateOf(
    admin,
    groupId,
    record,
    place.startOffset,
  );
  const { members } = memberId === '' ? { members: [] } : await admin.groups.describe(groupId);
  const member = members.find((each) => each.memberId === memberId);
  const isEnded = state === 'archived' || state === 'passed';
  return {
    groupId,
    type: 'share',
    state,
    deliveryCount,
    member: member === undefined ? memberId : memberName(member),
    untilTimestampMs: state === 'acquired' || state === 'waiting' ? Date.now() + remainingMs : undefined,
    deadLetter: isEnded ? await deadLetterOf(context, groupId, record) : undefined,
  };
}

const withState = (state: ShareRecordInfo['state']): ShareRecordInfo => ({
  state,
  deliveryCount: 0,
  memberId: '',
  remainingMs: 0,
});

/**
 * Returns the state of a record in a share group. The broker is asked only if the group may still have to
 * process the record.
 */
function stateOf(
  admin: Admin,
  groupId: string,
  record: RecordAddress,
  startOffset: number,
): Promise<ShareRecordInfo> {
  // The group has no start offset until a member first reads the partition.
  if (startOffset < 0) return Promise.resolve(withState('unknown'));
  if (startOffset > record.offset) return Promise.resolve(withState('passed'));
  return admin.groups.describeShareRecord(groupId, record);
}

async function deadLetterOf(
  context: OperationContext,
  groupId: string,
  { topic, partition, offset }: RecordAddress,
): Promise<ShareGroupProgress['deadLetter']> {
  const { admin } = context;
  const [deadLetterTopic] = await admin.groups.deadLetterTopics([groupId]);
  if (deadLetterTopic === undefined) return undefined;
  const name = `${topic}:${partition}:${offset}`;
  const isTopicDeleted = await deletedTopicCheck(admin, [name]);
  const origin = Object.entries({ partition, offset }).map(
    ([field, value]) => [DEAD_LETTER_HEADER_PREFIX + field, String(value)] as const,
  );
  const search = {
    topic: deadLetterTopic,
    from: { kind: 'end' },
    direction: 'older',
    maxRecords: 50,
    selectors: searchSelectors(undefined, origin, undefined),
  } as const;
  const local = (full: string): string => localName(admin.namespaces.current, full) ?? full;
  for (let cursor: BrowseCursor = []; ;) {
    const { records, older, unreadable } = await browseRecords(context, {
      ...search,
      cursor,
      keep: ({ headers }) => readDeadLetterHeaders(headers),
    });
    const copy = records.find(
      ({ content }) =>
        localName(admin.namespaces.current, content.groupId) === groupId &&
        local(content.topic) === topic &&
        !isTopicDeleted({ origin: name, topicId: content.topicId }),
    );
    if (copy !== undefined)
      return { record: `${formatPartition(copy)}:${copy.offset}`, reason: copy.content.message };
    if (unreadable.length > 0) throw unreadable[0]!.error;
    if (older.offsetCount === 0) return undefined;
    cursor = older.cursor;
  }
}
