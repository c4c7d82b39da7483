// What a queue reports about a job.
import type { StoredJob } from '../admin/job-types.ts';
import { errorMessageOf } from '../handler-outcome.ts';
import type { DataFormat } from './data-format.ts';

export interface JobInfo<T = unknown> extends StoredJob {
  /** Undefined if it cannot be deserialized. `record.value` has the bytes. */
  readonly data: T | undefined;
  /** Only present if the data cannot be deserialized: why not. */
  readonly dataError?: string;
}

export function jobInfo<T>(job: StoredJob, format: DataFormat<T>): JobInfo<T> {
  try {
    return { ...job, data: format.decode(job.record.value) };
  } catch (error) {
    return { ...job, data: undefined, dataError: errorMessageOf(error) };
  }
}
