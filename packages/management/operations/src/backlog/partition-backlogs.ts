// Counts what a group has not processed in each partition. A leader that fails affects only its own
// partitions.
import { Semaphore } from '@tidemark/async';
import type { Admin } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { isAtOpenTransaction } from '../groups/unread-records.ts';
import { formatPartition } from '../partitions/partition-names.ts';
import type { GroupPartition, PartitionBacklog } from './backlog-types.ts';
import type { GroupScope } from './group-scope.ts';
import type { PartialReads } from './partial-reads.ts';

const REQUESTS_PER_LEADER = 8;

export async function partitionBacklogs(
  reads: PartialReads,
  scope: GroupScope,
): Promise<readonly PartitionBacklog[]> {
  const count = scope.kind === 'consumer' ? countRecords : countJobs;
  const leaders = new Set(scope.partitions.map(({ leaderId }) => leaderId));
  const counted = await Promise.all(
    [...leaders].map((leaderId) => {
      const led = scope.partitions.filter((each) => each.leaderId === leaderId);
      const response =
        leaderId < 0
          ? Promise.reject(new TidemarkError('LEADER_NOT_AVAILABLE', 'the partition has no leader'))
          : count(reads.admin, scope, led);
      return reads.orElse(formatPartition(led[0]!), response, (error) =>
        led.map((each) => ({ ...each, lag: 0, error })),
      );
    }),
  );
  const byName = new Map(counted.flat().map((each) => [formatPartition(each), each]));
  return scope.partitions.map((each) => byName.get(formatPartition(each))!);
}

async function countRecords(
  admin: Admin,
  { group }: GroupScope,
  partitions: readonly GroupPartition[],
): Promise<PartitionBacklog[]> {
  const targets = partitions.map(({ topic, partition, committedOffset = 0 }) => ({
    topic,
    partition,
    fromOffset: Math.max(0, committedOffset),
  }));
  const counts = await admin.topics.countRecords(targets);
  return counts.map((counted, at) => {
    const { count, isUpperBound, firstOffset, firstTimestampMs = -1, highWatermark } = counted;
    return {
      ...partitions[at]!,
      lag: count,
      isUpperBound: count > 0 && (isUpperBound || group?.isFiltered === true),
      oldestTimestampMs: firstTimestampMs < 0 ? undefined : firstTimestampMs,
      nextOffset: firstOffset,
      highWatermark,
      isAtOpenTransaction: isAtOpenTransaction(targets[at]!, counted),
    };
  });
}

async function countJobs(
  admin: Admin,
  { groupId }: GroupScope,
  partitions: readonly GroupPartition[],
): Promise<PartitionBacklog[]> {
  const ends = await admin.topics.countRecords(
    partitions.map(({ topic, partition }) => ({ topic, partition, fromOffset: Number.MAX_SAFE_INTEGER })),
  );
  const limit = new Semaphore(REQUESTS_PER_LEADER);
  return Promise.all(
    ends.map(({ topic, partition, lastStableOffset, highWatermark }, at) =>
      limit.run(async () => {
        const {
          isUpperBound,
          oldestWaitingTimestampMs,
          waitingChildren = 0,
          ...jobs
        } = await admin.queues.countJobsIn(groupId, {
          topic,
          partition,
        });
        const [unstable] =
          lastStableOffset < highWatermark
            ? await admin.topics.countRecords([{ topic, partition, fromOffset: lastStableOffset }])
            : [];
        return {
          ...partitions[at]!,
          lag: jobs.waiting + jobs.active + jobs.retrying,
          isUpperBound,
          oldestTimestampMs: oldestWaitingTimestampMs,
          highWatermark,
          isAtOpenTransaction: unstable !== undefined && jobs.waiting <= unstable.count,
          jobs,
          ...(waitingChildren > 0 && { waitingChildren }),
        };
      }),
    ),
  );
}
