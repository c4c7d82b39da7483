// What the events of a job repeat from its record.

import { copyFlowHeaders, jobIdOf, jobNameOf, type JobPosition, type RecordHeader } from '@tidemark/record';

export interface JobIdentity {
  readonly id: string;
  readonly name: string;
  /** 0 if it is unknown. */
  readonly addedMs: number;
  /** Only in a flow: the headers of its final events. */
  readonly flow?: readonly RecordHeader[] | undefined;
}

export const identifyJob = (
  position: JobPosition,
  headers: readonly RecordHeader[],
  timestampMs: number,
): JobIdentity => ({
  id: jobIdOf(headers, position),
  name: jobNameOf(headers) ?? '',
  addedMs: timestampMs,
  flow: copyFlowHeaders(headers),
});
