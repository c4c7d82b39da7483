// Sizes of group requests and their records. Contract: the error names the exceeded limit. A rejected request
// had no effect.

import { failure, type Failure } from '@tidemark/core';
import type { CommitOffsetsRequest } from '@tidemark/group';
import type { WithoutRequestId } from '../coordinator/coordinated-partition.ts';
import type { CoordinatedPartitionOptions } from '../coordinator/coordinator-options.ts';
import { OFFSET_RECORD_BYTES } from './offset-chunks.ts';

/**
 * Returns an error if the records of an offset commit would exceed a size limit. Each record contains the
 * group ID, so a small request can produce many bytes.
 */
export function checkCommitSize(
  { groupId, offsets }: WithoutRequestId<CommitOffsetsRequest>,
  uncommittedBytes: number,
  { limits: { maxUncommittedBytes }, partition }: CoordinatedPartitionOptions,
): Failure | undefined {
  const { topic, settings } = partition;
  const { maxBatchBytes } = settings;
  let sizeBytes = 0;
  for (const offset of offsets) {
    const recordBytes = groupId.length + offset.topic.length + offset.metadata.length + OFFSET_RECORD_BYTES;
    if (recordBytes > maxBatchBytes) {
      const message = `an offset of this group needs about ${recordBytes} bytes, above max.message.bytes of ${topic} (${maxBatchBytes}): use a shorter group ID or less metadata`;
      return failure('INVALID_REQUEST', message);
    }
    sizeBytes += recordBytes;
  }
  if (sizeBytes > maxUncommittedBytes) {
    const message = `${offsets.length} offsets of this group need about ${sizeBytes} bytes, above the limit of ${maxUncommittedBytes} per commit: commit fewer at a time`;
    return failure('INVALID_REQUEST', message);
  }
  const isWithinLimit = uncommittedBytes === 0 || uncommittedBytes + sizeBytes <= maxUncommittedBytes;
  if (isWithinLimit || sizeBytes <= maxBatchBytes) return undefined;
  const message = `${uncommittedBytes} bytes are waiting to be committed, and these offsets need ${sizeBytes} more: try again later`;
  return failure('COORDINATOR_LOAD_IN_PROGRESS', message);
}
