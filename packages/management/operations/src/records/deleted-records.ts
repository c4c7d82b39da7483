// Explains why the first records of partitions are missing: when the oldest remaining ones were written, and
// the topic's retention.
import type { TopicPartition } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { undefinedOnError } from '../operation-context.ts';
import { formatPartition } from '../partitions/partition-names.ts';

export interface PartitionStart extends TopicPartition {
  readonly startOffset: number;
}

const RETENTION = ['cleanup.policy', 'retention.ms', 'retention.bytes'] as const;

/**
 * Describes where the partitions now start and the topic's retention settings, as a clause without a final
 * full stop. All partitions must belong to one topic, and their first records must have been deleted.
 */
export async function deletionNote(admin: Admin, starts: readonly PartitionStart[]): Promise<string> {
  const [first] = starts;
  const { topic, partition, startOffset } = first!;
  const [found, retention] = await Promise.all([
    // A search for timestamp 0 finds the oldest remaining record, apart from records without a timestamp.
    undefinedOnError(admin.topics.listOffsets([{ topic, partition, spec: { timestampMs: 0 } }])),
    retentionOf(admin, topic),
  ]);
  const oldest = found?.[0];
  const time = oldest === undefined || oldest.offset === -1 ? '' : ` (${timeText(oldest.timestampMs)})`;
  const others =
    starts.length === 1
      ? ''
      : `, and ${(starts.length - 1).toLocaleString('en-US')} other partitions lack records, too`;
  return `${formatPartition(first!)} starts at offset ${startOffset}${time}${others}${retention === '' ? '' : `; ${retention}`}`;
}

/** For example `retention.ms=604800000`. Empty if the user must not see the settings. */
async function retentionOf(admin: Admin, topic: string): Promise<string> {
  const described = await undefinedOnError(admin.configs.describe({ type: 'topic', name: topic }, RETENTION));
  return RETENTION.flatMap((name) => {
    const entry = described?.entries.find((each) => each.name === name);
    return entry === undefined ? [] : [`${name}=${entry.value}`];
  }).join(', ');
}

/** Producers can set timestamps that are outside the range of dates. */
function timeText(timestampMs: number): string {
  const date = new Date(timestampMs);
  return Number.isNaN(date.getTime()) ? String(timestampMs) : date.toISOString();
}
