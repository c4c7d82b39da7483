// What the events of a job repeat from its record.

import { jobIdOf, jobNameOf, type JobPosition, type RecordHeader } from '@tidemark/record';

export interface JobIdentity {
  readonly id: string;
  readonly name: string;
  /** 0 if it is unknown. */
  readonly addedMs: number;
}

export const identifyJob = (
  position: JobPosition,
  headers: readonly RecordHeader[],
  timestampMs: number,
): JobIdentity => ({ id: jobIdOf(headers, position), name: jobNameOf(headers) ?? '', addedMs: timestampMs });
