// Previews which offsets `Admin.topics.deleteRecords` would delete.
import type { TopicPartition } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import type { OffsetSpec } from '../partitions/offset-spec.ts';
import { formatPartition } from '../partitions/partition-names.ts';
import {
  requireOffsetRanges,
  resolvePositions,
  selectPartitions,
  type TopicSelector,
} from '../partitions/partition-selection.ts';

export interface PlannedRecordDeletion extends TopicPartition {
  readonly logStartOffset: number;
  readonly beforeOffset: number;
  /** Number of offsets to delete. A compacted topic may have fewer records. */
  readonly offsets: number;
}

export async function planRecordDeletion(
  admin: Admin,
  selectors: readonly TopicSelector[],
  spec: OffsetSpec,
): Promise<readonly PlannedRecordDeletion[]> {
  const partitions = await selectPartitions(admin, selectors, []);
  const ranges = await requireOffsetRanges(admin, partitions);
  const positions = await resolvePositions(admin, partitions, spec, ranges);
  return positions.map(({ topic, partition, offset }): PlannedRecordDeletion => {
    const logStartOffset = ranges.get(formatPartition({ topic, partition }))!.startOffset;
    const beforeOffset = exactly(spec) ?? offset;
    const offsets = Math.max(0, beforeOffset - logStartOffset);
    return { topic, partition, logStartOffset, beforeOffset, offsets };
  });
}

/** An exact offset is sent unchanged, so that the leader rejects one beyond the end of the log. */
function exactly(spec: OffsetSpec): number | undefined {
  return spec.kind === 'exact' ? spec.offset : undefined;
}
