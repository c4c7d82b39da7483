// AdminService.DescribeTopic. A partition without a working leader has an error, and the others are still
// described, because the description is needed most during an outage.

import { defineAdminCall, requireName } from '@tidemark/api';
import type { Admin, TopicDescription } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import {
  errorDetailFromThrown,
  type DescribedPartition,
  type DescribeTopicRequestOutput,
  type DescribeTopicResponse,
} from '@tidemark/messages';
import type { GatewayContext } from '../context.ts';
import { openAdmin } from './caller-admin.ts';

const MAX_LOOKUP_MS = 5_000;

/** The time for each step of a description, so that a silent leader does not use up that of the call. */
export const lookupTimeoutMs = (timeoutMs: number): number =>
  Math.min(MAX_LOOKUP_MS, Math.ceil(timeoutMs / 2));

export const describeTopic = defineAdminCall(
  'DescribeTopic',
  async (
    context: GatewayContext,
    { topic }: DescribeTopicRequestOutput,
    call,
    timeoutMs,
  ): Promise<DescribeTopicResponse> => {
    requireName('topic', topic);
    const admin = openAdmin(context, call, lookupTimeoutMs(timeoutMs));
    const description = await admin.topics.describe(topic);
    return { topicId: description.topicId, partitions: await describePartitions(admin, description) };
  },
);

/** Returns the partitions in the order of their numbers. */
export async function describePartitions(
  admin: Admin,
  { name, partitions }: TopicDescription,
): Promise<DescribedPartition[]> {
  const described = partitions.map(
    ({ partition, leaderId: leader, replicas, inSyncReplicas }): DescribedPartition => ({
      partition,
      ...(leader >= 0 && { leader }),
      replicas: [...replicas],
      inSyncReplicas: [...inSyncReplicas],
    }),
  );
  const leaders = [...new Set(described.map(({ leader }) => leader))];
  await Promise.all(
    leaders.map((id) =>
      addOffsets(
        admin,
        name,
        described.filter(({ leader }) => leader === id),
      ),
    ),
  );
  return described;
}

/** All these partitions have the same leader. */
async function addOffsets(
  admin: Admin,
  topic: string,
  partitions: readonly DescribedPartition[],
): Promise<void> {
  const lookUp = (spec: 'start' | 'end') =>
    admin.topics.listOffsets(partitions.map(({ partition }) => ({ topic, partition: partition!, spec })));
  try {
    if (partitions[0]!.leader === undefined)
      throw new TidemarkError('LEADER_NOT_AVAILABLE', 'the partition has no leader; start its replicas');
    const [starts, ends] = await Promise.all([lookUp('start'), lookUp('end')]);
    for (const [at, partition] of partitions.entries()) {
      partition.startOffset = starts[at]!.offset;
      partition.endOffset = ends[at]!.offset;
    }
  } catch (thrown) {
    if (!(thrown instanceof TidemarkError)) throw thrown;
    for (const partition of partitions) partition.error = errorDetailFromThrown(thrown);
  }
}
