// What a queue reports about a job.
import type { JobDetails } from '../jobs/job-history.ts';
import type { StoredJob } from '../jobs/job-types.ts';
import { errorMessageOf } from '../handler-outcome.ts';
import type { DataFormat } from './data-format.ts';

export interface JobInfo<T = unknown> extends StoredJob {
  /** The data of the job, or undefined if it cannot be deserialized. The raw bytes are in `record.value`. */
  readonly data: T | undefined;
  /** The error message of the deserializer. It is present only if the data cannot be deserialized. */
  readonly dataError?: string;
}

/**
 * What `find` returns. The data of a finished job is undefined after the retention of its topic has deleted
 * the record.
 */
export interface FoundJob<T = unknown, R = unknown>
  extends JobDetails<R>, Pick<JobInfo<T>, 'data' | 'dataError'> {}

export function jobInfo<Job extends Pick<StoredJob, 'record'>, T>(
  job: Job,
  format: DataFormat<T>,
): Job & Pick<JobInfo<T>, 'data' | 'dataError'> {
  try {
    return { ...job, data: format.decode(job.record.value) };
  } catch (error) {
    return { ...job, data: undefined, dataError: errorMessageOf(error) };
  }
}
