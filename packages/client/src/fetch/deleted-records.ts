// Reports records that were deleted by retention or DeleteRecords before the consumer read them. Reading
// resumes at the log start offset.
import process from 'node:process';
import { partitionName } from '@tidemark/core';
import type { TopicPartition } from '../metadata/cluster-info.ts';

export interface UnreadDeletion extends TopicPartition {
  /** First offset that was not read. */
  readonly from: number;
  /** The log start offset, where reading resumes. */
  readonly to: number;
  /** Number of offsets in the gap. Compacted or transactional logs may have had fewer records. */
  readonly count: number;
}

/** Default handler: emits a process warning, which Node prints or passes to `process.on('warning')`. */
export function warnOfDeletion({ topic, partition, from, to, count }: UnreadDeletion): void {
  const text = `${partitionName(topic, partition)}: ${count} offsets starting at ${from} were deleted before they were read; continuing at ${to}`;
  process.emitWarning(text, 'UnreadDeletionWarning');
}
