// Implements AdminService.DescribeTopic. A partition without a working leader gets its own error instead of
// failing the call, because operators need the description most during an outage.

import { defineAdminCall, requireName } from '@tidemark/api';
import type { Admin, TopicDescription } from '@tidemark/client/admin';
import { TidemarkError, type Clock } from '@tidemark/core';
import {
  errorDetailFromThrown,
  type DescribedPartition,
  type DescribeTopicRequestOutput,
  type DescribeTopicResponse,
} from '@tidemark/messages';
import type { GatewayContext } from '../context.ts';
import { chargeTopic, openAdmin } from './caller-admin.ts';

const MAX_LOOKUP_MS = 5_000;
/** Encoding a lookup and decoding its response each take one turn of the event loop. */
const PARTITIONS_PER_LOOKUP = 500;

/**
 * Returns the timeout for one lookup, given the timeout of the whole call. The lookup gets at most half, so
 * that there is still time to respond if a leader never answers.
 */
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
    chargeTopic(call, description);
    const partitions = await describePartitions(
      admin,
      description,
      context.clock,
      lookupTimeoutMs(timeoutMs),
    );
    return { topicId: description.topicId, partitions };
  },
);

/** Returns the partitions in the order of their numbers. All lookups together take at most `timeoutMs`. */
export async function describePartitions(
  admin: Admin,
  { name, partitions }: TopicDescription,
  clock: Pick<Clock, 'monotonicMs'>,
  timeoutMs: number,
): Promise<DescribedPartition[]> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const leftMs = (): number => Math.max(1, Math.ceil(deadlineMs - clock.monotonicMs()));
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
        leftMs,
      ),
    ),
  );
  return described;
}

/**
 * Fills in the start and end offsets of `partitions`, which must all have the same leader. If the lookup
 * fails, each partition gets the error instead.
 */
async function addOffsets(
  admin: Admin,
  topic: string,
  partitions: readonly DescribedPartition[],
  leftMs: () => number,
): Promise<void> {
  const lookUp = async (spec: 'start' | 'end'): Promise<number[]> => {
    const offsets: number[] = [];
    for (let at = 0; at < partitions.length; at += PARTITIONS_PER_LOOKUP) {
      const targets = partitions
        .slice(at, at + PARTITIONS_PER_LOOKUP)
        .map(({ partition }) => ({ topic, partition: partition!, spec }));
      for (const { offset } of await admin.topics.listOffsets(targets, { timeoutMs: leftMs() }))
        offsets.push(offset);
    }
    return offsets;
  };
  try {
    if (partitions[0]!.leader === undefined)
      throw new TidemarkError('LEADER_NOT_AVAILABLE', 'the partition has no leader; start its replicas');
    const [starts, ends] = await Promise.all([lookUp('start'), lookUp('end')]);
    for (const [at, partition] of partitions.entries()) {
      partition.startOffset = starts[at]!;
      partition.endOffset = ends[at]!;
    }
  } catch (thrown) {
    if (!(thrown instanceof TidemarkError)) throw thrown;
    for (const partition of partitions) partition.error = errorDetailFromThrown(thrown);
  }
}
