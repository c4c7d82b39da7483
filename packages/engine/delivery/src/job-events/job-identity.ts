// What the events of a job repeat from its record.

import { copyFlowHeaders, jobIdOf, jobNameOf, type JobOrigin, type RecordHeader } from '@tidemark/record';
import { ALL_RECORDS } from '../scan/job-selection.ts';
import { rangeOfOffsets, scanRecords, type ScanSource } from '../scan/scan-records.ts';

export interface JobIdentity {
  readonly id: string;
  readonly name: string;
  /** 0 if it is unknown. */
  readonly addedMs: number;
  /** Only in a flow: the headers of its final events. */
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

/** If its record cannot be read, a job lacks its name and its time, and its events do not reach a parent. */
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
