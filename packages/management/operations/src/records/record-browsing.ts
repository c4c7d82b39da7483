// Pages through the records of a topic by offset, in either direction. It needs only READ on the topic.
import { invalidInputError } from '../operation-error.ts';
import type { OperationContext } from '../operation-context.ts';
import { startingOffset, type OffsetSpec } from '../partitions/offset-spec.ts';
import { mergeScans } from './merged-scan.ts';
import { partitionBounds, type PartitionBounds, type UnreadablePartition } from './partition-bounds.ts';
import { isSearch, PartitionScan, type ScannedRecord, type ScanOptions } from './partition-scan.ts';
import { requirePartitions } from './record-range.ts';

/**
 * An offset for each partition that is read, in order. Undefined for one that has been unavailable since the
 * first page.
 */
export type BrowseCursor = readonly (number | undefined)[];

export interface BrowseOptions<Content> extends ScanOptions<Content> {
  readonly topic: string;
  /** The only partition to read. By default, all partitions are read. */
  readonly partition?: number | undefined;
  /** A topic with more partitions requires `partition`. */
  readonly maxPartitions?: number;
  /** Start position for the partitions that have no offset in `cursor`. */
  readonly from: OffsetSpec;
  readonly cursor?: BrowseCursor | undefined;
  /** Lower bound for each partition. Records before these offsets are left out. */
  readonly since?: BrowseCursor | undefined;
}

interface PageEdge {
  readonly cursor: BrowseCursor;
  /** Number of offsets beyond this edge of the page. There may be fewer records than offsets. */
  readonly offsetCount: number;
}

export interface BrowsedPage<Content> {
  /** The newest first. A page can be short or empty although more records follow. */
  readonly records: readonly ScannedRecord<Content>[];
  readonly older: PageEdge;
  readonly newer: PageEdge;
  readonly scannedOffsets: number;
  readonly unreadable: readonly UnreadablePartition[];
}

const BUDGET_MS = { browse: 5_000, search: 500 };

export async function browseRecords<Content>(
  context: OperationContext,
  options: BrowseOptions<Content>,
): Promise<BrowsedPage<Content>> {
  const { admin, signal } = context;
  const { topic, from, cursor = [], since = [], direction, maxRecords } = options;
  const partitions = await selectedPartitions(context, options);
  const { bounds, unreadable } = await partitionBounds(
    context,
    [{ name: topic, partitions }],
    from.kind === 'timestamp' ? from.timestampMs : undefined,
  );
  const expectedRecords = Math.ceil(maxRecords / partitions.length) + 1;
  const scans = partitions.map(({ partition }, at) => {
    const whole = bounds.find((each) => each.partition === partition);
    if (whole === undefined) return undefined;
    const range = { ...whole, startOffset: within(whole, since[at] ?? 0) };
    // All records of a partition that was added since the previous page are newer.
    const offset = cursor.length > 0 && at >= cursor.length ? 0 : cursor[at];
    const origin = within(range, offset ?? startingOffset(from, range, range.timestampOffset).offset);
    return new PartitionScan(admin, range, origin, expectedRecords, options);
  });
  const readable = scans.filter((each) => each !== undefined);
  const merged = await mergeScans(readable, options, {
    signal,
    budgetMs: BUDGET_MS[isSearch(options) ? 'search' : 'browse'],
  });
  const total = (count: (scan: PartitionScan<Content>) => number): number =>
    readable.reduce((sum, scan) => sum + Math.abs(count(scan)), 0);
  const edge = (side: typeof direction, limit: 'startOffset' | 'endOffset'): PageEdge => {
    const offset = side === direction ? 'position' : 'origin';
    return {
      cursor: scans.map((scan, at) => scan?.[offset] ?? cursor[at] ?? since[at]),
      offsetCount: total((scan) => scan[offset] - scan.bounds[limit]),
    };
  };
  return {
    records: merged.records,
    older: edge('older', 'startOffset'),
    newer: edge('newer', 'endOffset'),
    scannedOffsets: total(({ position, origin }) => position - origin),
    unreadable: [...unreadable, ...merged.unreadable],
  };
}

const within = ({ startOffset, endOffset }: PartitionBounds, offset: number): number =>
  Math.min(Math.max(offset, startOffset), endOffset);

async function selectedPartitions(
  { admin }: OperationContext,
  { topic, partition, maxPartitions = Infinity }: BrowseOptions<unknown>,
) {
  const { partitions } = await admin.topics.describe(topic);
  if (partition !== undefined) {
    requirePartitions(
      topic,
      partitions.map((each) => each.partition),
      [partition],
    );
    return partitions.filter((each) => each.partition === partition);
  }
  if (partitions.length <= maxPartitions) return partitions;
  throw invalidInputError(
    `the topic has ${partitions.length} partitions, but at most ${maxPartitions} can be read together`,
    'Choose one partition.',
  );
}
