// Finds partitions whose last stable offset is behind the high watermark, and the open transaction that
// causes it. Consumers with `isolation.level=read_committed` wait there.
import type { TopicPartition } from '@tidemark/client';
import type { Admin, ProducerInfo, TransactionInfo } from '@tidemark/client/admin';
import type { PartitionExplanation } from '../partition-explanation/partition-explanation.ts';
import { RESPONSE_TIMEOUT_MS, undefinedOnError } from '../operation-context.ts';
import { formatPartition } from './partition-names.ts';
import { fetchOffsetRanges } from './partition-selection.ts';

export interface OpenTransaction {
  readonly producerId: number;
  /**
   * Undefined if no coordinator reports an open transaction of this producer, or the user must not see it.
   */
  readonly transactionalId: string | undefined;
  /** State at the coordinator, such as `Ongoing`. Undefined without a transactional ID. */
  readonly state: string | undefined;
  /** In ms since the Unix epoch. Without a transactional ID, the timestamp of the producer's last batch. */
  readonly sinceTimestampMs: number;
}

export interface UnstablePartition extends TopicPartition {
  /** Consumers with `read_committed` cannot read this offset or any later one. */
  readonly lastStableOffset: number;
  /** Offset after the last record that consumers with `read_uncommitted` can read. */
  readonly highWatermark: number;
  /**
   * The oldest open transaction in the partition. Undefined if it has ended in the meantime or the user must
   * not see it.
   */
  readonly transaction: OpenTransaction | undefined;
}

/** A partition with its high watermark, which must have been read before. */
export interface PartitionEnd extends TopicPartition {
  readonly highWatermark: number;
}

/**
 * Returns the partitions whose last stable offset is behind the high watermark. All partitions must have a
 * leader.
 */
export async function unstablePartitions(
  admin: Admin,
  partitions: readonly PartitionEnd[],
): Promise<readonly UnstablePartition[]> {
  if (partitions.length === 0) return [];
  const targets = partitions.map(({ topic, partition }) => ({ topic, partition, spec: 'end' as const }));
  const stable = await undefinedOnError(
    admin.topics.listOffsets(targets, { isolationLevel: 'read_committed' }),
  );
  if (stable === undefined) return [];
  const unstable = partitions
    .map(({ topic, partition, highWatermark }, at) => ({
      topic,
      partition,
      highWatermark,
      lastStableOffset: stable[at]!.offset,
    }))
    .filter(({ lastStableOffset, highWatermark }) => lastStableOffset < highWatermark);
  if (unstable.length === 0) return [];
  const causes = await oldestTransactions(admin, unstable);
  const known = await coordinatorView(admin, new Set([...causes.values()].map(idOf)));
  return unstable.map((each) => {
    const producer = causes.get(formatPartition(each));
    return { ...each, transaction: producer && transactionOf(producer, known.get(producer.producerId)) };
  });
}

const idOf = ({ producerId }: ProducerInfo): number => producerId;

function transactionOf(producer: ProducerInfo, info: TransactionInfo | undefined): OpenTransaction {
  const { producerId, lastTimestampMs } = producer;
  return {
    producerId,
    transactionalId: info?.transactionalId,
    state: info?.state,
    sinceTimestampMs: info === undefined ? lastTimestampMs : info.startTimestampMs,
  };
}

/**
 * The producer of the oldest open transaction, by partition name. Empty if the user must not see producers.
 */
async function oldestTransactions(
  admin: Admin,
  partitions: readonly TopicPartition[],
): Promise<ReadonlyMap<string, ProducerInfo>> {
  const requested = partitions.map(({ topic, partition }) => ({ topic, partition }));
  const described = await undefinedOnError(admin.topics.describeProducers(requested));
  const oldest = new Map<string, ProducerInfo>();
  for (const each of described ?? []) {
    const [first] = each.producers
      .filter(({ transactionStartOffset }) => transactionStartOffset >= 0)
      .sort((one, other) => one.transactionStartOffset - other.transactionStartOffset);
    if (first !== undefined) oldest.set(formatPartition(each), first);
  }
  return oldest;
}

/** States in which records of the transaction are not readable yet. */
const OPEN_STATES = ['Ongoing', 'Prepared', 'PrepareCommit', 'PrepareAbort'];
/** Number of transactions that are described concurrently. */
const AT_ONCE = 16;

/** The transactions of these producers, by producer ID. */
async function coordinatorView(
  admin: Admin,
  producerIds: ReadonlySet<number>,
): Promise<ReadonlyMap<number, TransactionInfo>> {
  const found = new Map<number, TransactionInfo>();
  if (producerIds.size === 0) return found;
  const listed = await undefinedOnError(
    admin.transactions.list({ states: OPEN_STATES }, { timeoutMs: RESPONSE_TIMEOUT_MS }),
  );
  const ids = (listed?.transactions ?? [])
    .filter(({ producerId }) => producerIds.has(producerId))
    .map(({ transactionalId }) => transactionalId);
  for (let at = 0; at < ids.length; at += AT_ONCE) {
    const infos = await Promise.all(
      ids.slice(at, at + AT_ONCE).map((id) => undefinedOnError(admin.transactions.describe(id))),
    );
    for (const info of infos) if (info !== undefined) found.set(info.producerId, info);
  }
  return found;
}

/** The partition, if an open transaction blocks consumers with `isolation.level=read_committed`. */
export async function findBlockedReads(
  admin: Admin,
  { topic, partition, highWatermark }: PartitionExplanation,
): Promise<readonly UnstablePartition[]> {
  // Without a responding leader, the request would only time out.
  if (highWatermark?.fromLeader !== true) return [];
  return unstablePartitions(admin, [{ topic, partition, highWatermark: highWatermark.offset }]);
}

/** Like `unstablePartitions`, but reads the high watermarks first. Skips partitions without a leader. */
export async function findUnstablePartitions(
  admin: Admin,
  partitions: readonly TopicPartition[],
): Promise<readonly UnstablePartition[]> {
  const ranges = await fetchOffsetRanges(admin, partitions);
  const ends = partitions.flatMap(({ topic, partition }) => {
    const range = ranges.get(formatPartition({ topic, partition }));
    return range === undefined ? [] : [{ topic, partition, highWatermark: range.endOffset }];
  });
  return unstablePartitions(admin, ends);
}
