// The lag of groups on topics, in records. It is an upper bound where the leaders have not counted them all.
import type { RecordsToCount, TopicGroupInfo } from '@tidemark/client/admin';
import { countUnread } from '../groups/unread-records.ts';
import type { OperationContext } from '../operation-context.ts';
import type { PartitionRow } from './topic-inspection.ts';

export interface TopicGroupRow extends Pick<TopicGroupInfo, 'groupId' | 'topic' | 'type'> {
  /** The members that have subscribed to the topic. */
  readonly consumers: number;
  /** -1 if unknown. */
  readonly lag: number;
  readonly isUpperBound: boolean;
}

/** What a group has not finished in one partition. */
interface UnreadRange extends RecordsToCount {
  readonly offsets: number;
  /**
   * True if a share group has already finished some records in this range, so counting the range would
   * overstate the lag.
   */
  readonly hasGaps: boolean;
}

type PartitionOffsets = Pick<PartitionRow, 'highWatermark' | 'logStartOffset' | 'partition'>;

/** Returns the lag of each group on its topic. Unknown lags come first, followed by the largest. */
export async function topicGroupRows(
  context: Pick<OperationContext, 'admin' | 'brokerTimeoutMs'>,
  groups: readonly TopicGroupInfo[],
  partitionsByTopic: ReadonlyMap<string, readonly PartitionRow[]>,
): Promise<readonly TopicGroupRow[]> {
  const unread = groups.map((group) => unreadRanges(group, partitionsByTopic.get(group.topic) ?? []));
  const positions = unread.flatMap((ranges) => ranges ?? []);
  const countOf = await countUnread(context.admin, positions, context.brokerTimeoutMs);
  const rows = groups.map(({ groupId, topic, type, memberCount, isFiltered }, at): TopicGroupRow => {
    const parts = unread[at]?.map((range) => {
      const counted = countOf(range);
      if (counted !== undefined && !range.hasGaps) return counted;
      const count = Math.min(range.offsets, counted?.count ?? Infinity);
      return { count, isUpperBound: count > 0 };
    });
    const lag = parts?.reduce((sum, { count }) => sum + count, 0) ?? -1;
    const isUpperBound = lag > 0 && (isFiltered || parts!.some((part) => part.isUpperBound));
    return { groupId, topic, type, consumers: memberCount, lag, isUpperBound };
  });
  return rows.sort(
    (one, other) =>
      Number(other.lag < 0) - Number(one.lag < 0) ||
      other.lag - one.lag ||
      (one.groupId < other.groupId ? -1 : 1),
  );
}

/**
 * Computes an upper bound for the group's lag from offsets alone, without a request. Returns -1 if the lag is
 * unknown.
 */
export const offsetLag = (group: TopicGroupInfo, partitions: readonly PartitionOffsets[]): number =>
  unreadRanges(group, partitions)?.reduce((sum, { offsets }) => sum + offsets, 0) ?? -1;

/** Undefined if a position or a high watermark is unknown. */
function unreadRanges(
  group: TopicGroupInfo,
  partitions: readonly PartitionOffsets[],
): readonly UnreadRange[] | undefined {
  const positions = new Map(group.positions.map((each) => [each.partition, each]));
  // Consumers that choose their partitions themselves commit offsets in a group without a protocol.
  const read = partitions.filter(({ partition }) => group.protocolType !== '' || positions.has(partition));
  if (!group.arePositionsKnown || read.some(({ highWatermark }) => highWatermark < 0)) return undefined;
  return read.flatMap(({ partition, logStartOffset, highWatermark }) => {
    const { offset = 0, finishedCount = 0 } = positions.get(partition) ?? {};
    const offsets = highWatermark - Math.max(offset + finishedCount, logStartOffset);
    return offsets > 0
      ? [
          {
            topic: group.topic,
            partition,
            fromOffset: Math.max(0, offset),
            offsets,
            hasGaps: finishedCount > 0,
          },
        ]
      : [];
  });
}
