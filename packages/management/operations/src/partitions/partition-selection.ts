// Looks up topics and partitions, and resolves positions to offsets.
import type { OffsetToCommit, TopicPartition } from '@tidemark/client';
import type { Admin, TopicDescription } from '@tidemark/client/admin';
import { OperationError } from '../operation-error.ts';
import { startingOffset, type OffsetSpec } from './offset-spec.ts';
import { formatPartition } from './partition-names.ts';

/**
 * Describes these topics, or all topics, with every change that was acknowledged before. Plans need this: a
 * broker that lags behind would show replicas and leaders from before the last operation.
 */
export async function describeLatestTopics(
  admin: Admin,
  names: readonly string[] = [],
): Promise<readonly TopicDescription[]> {
  const { metadataOffset, stale } = await admin.cluster.describe();
  const options = stale === undefined ? { minMetadataOffset: metadataOffset } : {};
  return names.length === 0 ? admin.topics.list(options) : admin.topics.describeMany(names, options);
}

/** All partitions of a topic, or one of them. */
export interface TopicSelector {
  readonly topic: string;
  readonly partition: number | undefined;
}

export interface PartitionOffsetRange {
  readonly startOffset: number;
  readonly endOffset: number;
}

export function noSuchPartition(topic: string, partition: number, count: number): OperationError {
  return new OperationError(
    { type: 'unknown-partition', topic },
    `topic ${topic} has no partition ${partition}, only 0 to ${count - 1}`,
  );
}

/** Returns the selected partitions, or `otherwise` without selectors. */
export async function selectPartitions(
  admin: Admin,
  selectors: readonly TopicSelector[],
  otherwise: readonly TopicPartition[],
): Promise<readonly TopicPartition[]> {
  if (selectors.length === 0) return otherwise.map(({ topic, partition }) => ({ topic, partition }));
  const chosen = new Map<string, TopicPartition>();
  for (const { topic, partition } of selectors) {
    const all = (await admin.topics.describe(topic)).partitions.map((each) => each.partition);
    if (partition !== undefined && !all.includes(partition)) {
      throw noSuchPartition(topic, partition, all.length);
    }
    for (const index of partition === undefined ? all : [partition]) {
      chosen.set(formatPartition({ topic, partition: index }), { topic, partition: index });
    }
  }
  return [...chosen.values()];
}

/** Start and end offsets by `topic:partition`. Partitions without a leader are omitted. */
export async function fetchOffsetRanges(
  admin: Admin,
  partitions: readonly TopicPartition[],
): Promise<ReadonlyMap<string, PartitionOffsetRange>> {
  const topics = [...new Set(partitions.map(({ topic }) => topic))];
  if (topics.length === 0) return new Map();
  const described = await admin.topics.describeMany(topics);
  const led = new Set(
    described
      .filter(({ error }) => error === undefined)
      .flatMap(({ name, partitions: all }) =>
        all
          .filter(({ leaderId }) => leaderId >= 0)
          .map(({ partition }) => formatPartition({ topic: name, partition })),
      ),
  );
  const requested = partitions.filter((each) => led.has(formatPartition(each)));
  if (requested.length === 0) return new Map();
  const check = (spec: 'start' | 'end') =>
    admin.topics.listOffsets(requested.map(({ topic, partition }) => ({ topic, partition, spec })));
  const [starts, ends] = await Promise.all([check('start'), check('end')]);
  return new Map(
    requested.map((each, at) => [
      formatPartition(each),
      { startOffset: starts[at]!.offset, endOffset: ends[at]!.offset },
    ]),
  );
}

/** Like `fetchOffsetRanges`, but throws if the offsets of a partition are unknown. */
export async function requireOffsetRanges(
  admin: Admin,
  partitions: readonly TopicPartition[],
): Promise<ReadonlyMap<string, PartitionOffsetRange>> {
  const ranges = await fetchOffsetRanges(admin, partitions);
  const missing = partitions.find((each) => !ranges.has(formatPartition(each)));
  if (missing !== undefined) {
    throw new OperationError(
      { type: 'offsets-unknown', name: formatPartition(missing) },
      `${formatPartition(missing)} does not exist or has no leader, so its offsets are unknown`,
    );
  }
  return ranges;
}

/** Resolves the position to an offset in each partition. `ranges` contains their start and end offsets. */
export async function resolvePositions(
  admin: Admin,
  partitions: readonly TopicPartition[],
  spec: OffsetSpec,
  ranges: ReadonlyMap<string, PartitionOffsetRange>,
): Promise<readonly OffsetToCommit[]> {
  const found =
    spec.kind === 'timestamp'
      ? await admin.topics.listOffsets(
          partitions.map((each) => ({ ...each, spec: { timestampMs: spec.timestampMs } })),
        )
      : undefined;
  return partitions.map((each, at) => {
    const byTime = found?.[at]?.offset;
    const { offset } = startingOffset(
      spec,
      ranges.get(formatPartition(each))!,
      byTime === -1 ? undefined : byTime,
    );
    return { ...each, offset };
  });
}
