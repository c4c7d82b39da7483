// Reads the policies of jobs (their overrides of queue options) from the log. A new leader needs this when a
// worker acknowledges jobs that the leader has not inspected yet.

import { failure, isFailure, type Failure } from '@tidemark/core';
import type { RecordsWithPolicies } from '@tidemark/queue';
import { ALL_RECORDS } from '../scan/job-selection.ts';
import { rangeOfOffsets, scanRecords, type ScanSource } from '../scan/scan-records.ts';
import { JobPolicyReader } from './job-policies.ts';

/**
 * Reads the policies of the jobs at `offsets`, which must be ascending. Fails with the errors of
 * `scanRecords`, or with LEADER_NOT_AVAILABLE if the high watermark has not passed the offsets yet.
 */
export async function readJobPolicies(
  source: ScanSource,
  offsets: readonly number[],
): Promise<RecordsWithPolicies | Failure> {
  const reader = new JobPolicyReader();
  const wanted = new Set(offsets);
  const scanned = await scanRecords(source, rangeOfOffsets(ALL_RECORDS, offsets), {}, (records) => {
    for (const job of records.jobs()) if (wanted.has(job.offset)) reader.add(job);
    return 'continue';
  });
  if (isFailure(scanned)) return scanned;
  if (scanned.nextOffset > offsets.at(-1)!) return reader.take();
  return failure(
    'LEADER_NOT_AVAILABLE',
    `the new leader of ${source.partition.log.name} is not ready: try again`,
  );
}
