// Adds the jobs and records of a worker's result to the transaction that completes its job.

import type { Tidemark, TransactionBuffer } from '@tidemark/client';
import type { JobResultOutput } from '@tidemark/messages';
import { addOptionsOf } from './add-jobs.ts';
import { AS_BYTES, type JobData } from './queue-client.ts';

/** Throws for an invalid name. Other errors make the transaction fail. */
export function addEffects(
  tidemark: Tidemark,
  transaction: TransactionBuffer,
  { jobs, records }: JobResultOutput,
): void {
  for (const { queue, job } of jobs) {
    const data = job === null || job.data.length === 0 ? undefined : job.data;
    void tidemark.queue<JobData>(queue, AS_BYTES).add(data, { ...(job && addOptionsOf(job)), transaction });
  }
  for (const { topic, key, value, headers } of records) {
    const options = {
      key: key || undefined,
      headers: headers.map((each) => ({ key: each.key, value: each.value ?? null })),
      transaction,
    };
    void tidemark.topic<JobData>(topic, AS_BYTES).send(value, options);
  }
}

/** About the memory that a result holds until it is stored. */
export function resultBytes({ value, error, stack, jobs, records }: JobResultOutput): number {
  let bytes = value.length + error.length + stack.length;
  for (const each of [...jobs.flatMap(({ job }) => job ?? []), ...records]) {
    bytes += 400 + each.key.length + ('data' in each ? each.data.length : (each.value?.length ?? 0));
    for (const header of each.headers) bytes += 100 + header.key.length + (header.value?.length ?? 0);
  }
  return bytes;
}
