// The fields that a job's events copy from the job's record: ID, name, timestamp and flow headers.

import { copyFlowHeaders, jobIdOf, jobNameOf, type JobOrigin, type RecordHeader } from '@tidemark/record';
import { ALL_RECORDS } from '../scan/job-selection.ts';
import { rangeOfOffsets, scanRecords, type ScanSource } from '../scan/scan-records.ts';

export interface JobIdentity {
  readonly id: string;
  readonly name: string;
  /** When the job was added, in ms since the Unix epoch, or 0 if unknown. */
  readonly addedMs: number;
  /** The flow headers to put on the job's final events. Undefined if the job is not part of a flow. */
  readonly flow?: readonly RecordHeader[] | undefined;
}

export const identifyJob = (
  origin: JobOrigin,
  headers: readonly RecordHeader[],
  timestampMs: number,
): JobIdentity => ({
  id: jobIdOf(headers, origin),
  name: jobNameOf(headers) ?? '',
  addedMs: timestampMs,
  flow: copyFlowHeaders(headers),
});

const READ_MS = 5_000;

/**
 * Reads the identity of the job at `offset` from the log. If the record cannot be read, the result contains
 * only `id`, so the job's events lack its name and time and are not relayed to a flow parent.
 */
export async function readJobIdentity(source: ScanSource, offset: number, id: string): Promise<JobIdentity> {
  const { partition, clock } = source;
  const position = { topicId: partition.topicId, partition: partition.index, offset };
  const budget = { waitsForStore: 'until-deadline', deadlineMs: clock.monotonicMs() + READ_MS } as const;
  let job: JobIdentity = { id, name: '', addedMs: 0 };
  await scanRecords(source, rangeOfOffsets(ALL_RECORDS, [offset]), budget, (records) => {
    for (const record of records.jobs())
      if (record.offset === offset)
        job = identifyJob(
          { ...position, leaderEpoch: record.leaderEpoch },
          record.headers(),
          record.timestampMs,
        );
    return 'stop';
  });
  return job;
}
