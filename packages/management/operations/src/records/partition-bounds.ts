// The offsets between which partitions can be read. A partition whose leader does not respond has an error
// instead.
import type { TopicPartition } from '@tidemark/client';
import type { TopicDescription } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import type { OperationContext } from '../operation-context.ts';
import type { PartitionRange } from '../partitions/offset-spec.ts';

export interface PartitionBounds extends TopicPartition, PartitionRange {
  /** The last stable offset: where the oldest open transaction begins, or else the end. */
  readonly stableOffset: number;
  /** The first record at or after the requested time, if there is one. */
  readonly timestampOffset: number | undefined;
}

export interface UnreadablePartition extends TopicPartition {
  readonly error: TidemarkError;
}

/** The number of requests depends only on the number of leaders. */
export async function partitionBounds(
  context: OperationContext,
  topics: readonly Pick<TopicDescription, 'name' | 'partitions'>[],
  timestampMs?: number,
): Promise<{
  readonly bounds: readonly PartitionBounds[];
  readonly unreadable: readonly UnreadablePartition[];
}> {
  const all = topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partition, leaderId }) => ({ topic: name, partition, leaderId })),
  );
  const bounds: PartitionBounds[] = [];
  const unreadable: UnreadablePartition[] = [];
  const query = async (leaderId: number): Promise<void> => {
    const led = all.filter((each) => each.leaderId === leaderId);
    try {
      if (leaderId < 0) throw new TidemarkError('LEADER_NOT_AVAILABLE', 'the partition has no leader');
      bounds.push(
        ...(await withinBrokerTimeout(context, `broker ${leaderId}`, boundsOf(context, led, timestampMs))),
      );
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      unreadable.push(...led.map(({ topic, partition }) => ({ topic, partition, error })));
    }
  };
  await Promise.all([...new Set(all.map(({ leaderId }) => leaderId))].map(query));
  return { bounds: bounds.sort((one, other) => one.partition - other.partition), unreadable };
}

async function boundsOf(
  { admin }: OperationContext,
  partitions: readonly TopicPartition[],
  timestampMs: number | undefined,
): Promise<PartitionBounds[]> {
  const targets = (spec: 'start' | 'end' | { timestampMs: number }) =>
    partitions.map((each) => ({ ...each, spec }));
  const [starts, ends, found] = await Promise.all([
    admin.topics.listOffsets(targets('start')),
    admin.topics.listOffsets(targets('end')),
    timestampMs === undefined ? [] : admin.topics.listOffsets(targets({ timestampMs })),
  ]);
  // The last stable offsets must be read after the end offsets. Otherwise, a record that arrives in between
  // would seem to be in an open transaction.
  const stable = await admin.topics.listOffsets(targets('end'), { isolationLevel: 'read_committed' });
  return partitions.map(({ topic, partition }, at) => ({
    topic,
    partition,
    startOffset: starts[at]!.offset,
    endOffset: ends[at]!.offset,
    stableOffset: stable[at]!.offset,
    timestampOffset: found[at]?.offset === -1 ? undefined : found[at]?.offset,
  }));
}

/** Rejects with REQUEST_TIMED_OUT. The request continues until the timeout of its client. */
export function withinBrokerTimeout<T>(
  { brokerTimeoutMs }: Pick<OperationContext, 'brokerTimeoutMs'>,
  responder: string,
  response: Promise<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const text = `${responder} has not responded within ${brokerTimeoutMs} ms`;
    const timer = setTimeout(() => reject(new TidemarkError('REQUEST_TIMED_OUT', text)), brokerTimeoutMs);
    response.finally(() => clearTimeout(timer)).then(resolve, reject);
  });
}
