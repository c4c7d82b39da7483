// Resolves the range of records to read, by partition, before the first record.
import { Consumer } from '@tidemark/client';
import type { OperationContext } from '../operation-context.ts';
import { OperationError } from '../operation-error.ts';
import { startingOffset, type OffsetSpec, type PartitionRange } from '../partitions/offset-spec.ts';

/** The range to read from one partition. */
export interface PartitionReadRange {
  readonly topic: string;
  readonly partition: number;
  /** The first offset in the partition. */
  readonly startOffset: number;
  readonly fromOffset: number;
  readonly skipBelow: number;
  /** The offset after the last record to read, or Infinity without a limit. */
  readonly endOffset: number;
}

/**
 * The start and end of the range. Without `to`, reading continues indefinitely, or with `stopsAtEnd` up to
 * the current end.
 */
export interface RangeOptions {
  readonly from: OffsetSpec;
  readonly to?: OffsetSpec | undefined;
  readonly stopsAtEnd: boolean;
  /** Called if the first `count` requested records of a partition were deleted. */
  readonly onDeleted?: (partition: number, startOffset: number, count: number) => void;
}

export async function resolveReadRanges(
  consumer: Consumer,
  partitions: readonly { readonly topic: string; readonly partition: number }[],
  { from: spec, to, stopsAtEnd, onDeleted }: RangeOptions,
): Promise<readonly PartitionReadRange[]> {
  const atTime = (position: OffsetSpec | undefined) =>
    position?.kind === 'timestamp'
      ? consumer.offsetsForTime(partitions, position.timestampMs)
      : Promise.resolve(undefined);
  const [starts, ends, found, foundEnds] = await Promise.all([
    consumer.beginningOffsets(partitions),
    consumer.endOffsets(partitions),
    atTime(spec),
    atTime(to),
  ]);
  const endOf = (range: PartitionRange, foundOffset: number | undefined): number => {
    if (to === undefined) return stopsAtEnd ? range.endOffset : Infinity;
    // An offset beyond the end of the log is waited for, unless reading stops at the current end.
    if (to.kind === 'exact') return stopsAtEnd ? Math.min(to.offset, range.endOffset) : to.offset;
    return startingOffset(to, range, foundOffset === -1 ? undefined : foundOffset).offset;
  };
  return partitions.map(({ topic, partition }, at) => {
    const range = { startOffset: starts[at]!.offset, endOffset: ends[at]!.offset };
    const foundOffset = found?.[at]?.offset;
    const start = startingOffset(spec, range, foundOffset === -1 ? undefined : foundOffset);
    if (start.missing > 0) onDeleted?.(partition, range.startOffset, start.missing);
    return {
      topic,
      partition,
      startOffset: range.startOffset,
      fromOffset: start.offset,
      skipBelow: start.skipBelow,
      endOffset: endOf(range, foundEnds?.[at]?.offset),
    };
  });
}

/** Throws unless `all` contains every partition of `chosen`. */
export function requirePartitions(topic: string, all: readonly number[], chosen: readonly number[]): void {
  const missing = chosen.find((partition) => !all.includes(partition));
  if (missing !== undefined) {
    throw new OperationError(
      { type: 'unknown-partition', topic },
      `topic "${topic}" has no partition ${missing}; it has 0 to ${all.length - 1}`,
    );
  }
}

export async function topicReadRanges(
  context: OperationContext,
  topic: string,
  partitions: readonly number[],
  range: RangeOptions,
): Promise<readonly PartitionReadRange[]> {
  const consumer = new Consumer(context.clientOptions({ 'auto.offset.reset': 'none' }));
  try {
    const places = partitions.map((partition) => ({ topic, partition }));
    return await resolveReadRanges(consumer, places, range);
  } finally {
    await consumer.close();
  }
}
