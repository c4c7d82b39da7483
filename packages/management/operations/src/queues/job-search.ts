// Finds a job without knowing its queue, and the job for which another one waits.
import type { Admin, JobDetails, StoredJob } from '@tidemark/client/admin';
import { parseQueueTopicName, TidemarkError } from '@tidemark/core';
import { jobIdOf, readDeadLetterHeaders, type RecordHeader } from '@tidemark/record';
import { undefinedOnError } from '../operation-context.ts';
import type { RecordAddress } from '../partitions/partition-names.ts';
import { queueNames } from './queues.ts';

export interface JobSearchResult {
  readonly found: readonly { readonly queue: string; readonly job: JobDetails }[];
  /** The number of queues that were not searched, because of an error or of the limit. */
  readonly skippedCount: number;
}

/**
 * The number of searched queues is limited, because a search makes the brokers index the job IDs of each
 * queue.
 */
const MAX_SEARCHED_QUEUES = 100;
const CONCURRENT_SEARCHES = 10;
const SAMPLE = { limit: 100, maxBytes: 256 * 1024 };

export async function searchJob(admin: Admin, id: string): Promise<JobSearchResult> {
  const all = [...(await queueNames(admin))].sort();
  const pending = all.slice(0, MAX_SEARCHED_QUEUES);
  const found: JobSearchResult['found'][number][] = [];
  let skippedCount = all.length - pending.length;
  const search = async (): Promise<void> => {
    for (let queue = pending.shift(); queue !== undefined; queue = pending.shift()) {
      const job = await admin.queues.findJob(queue, id).catch((error: unknown) => {
        if (!(error instanceof TidemarkError) || error.error === 'INVALID_REQUEST') throw error;
        skippedCount += 1;
      });
      if (job) found.push({ queue, job });
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_SEARCHES }, search));
  return { found: found.sort((one, other) => one.queue.localeCompare(other.queue)), skippedCount };
}

/** The job of a record in the topic of a queue, or in its dead-letter topic. */
export async function jobOfRecord(
  admin: Admin,
  { topic, partition, offset, headers }: RecordAddress & { readonly headers: readonly RecordHeader[] },
  leaderEpoch: number,
): Promise<{ readonly queue: string; readonly id: string } | undefined> {
  const { queue, role } = parseQueueTopicName(topic);
  if (role === 'job-events' || (await admin.queues.find(queue, { allowStale: true })) === undefined)
    return undefined;
  const position =
    role === 'jobs'
      ? { topicId: (await admin.topics.describe(topic)).topicId, partition, offset, leaderEpoch }
      : readDeadLetterHeaders(headers);
  return position.offset >= 0 ? { queue, id: jobIdOf(headers, position) } : undefined;
}

/**
 * Set if a waiting or retrying job has to wait for an earlier one with its key. `by` is the first such job,
 * if it is among the oldest jobs of its partition.
 */
export async function keyBlockOf(
  admin: Admin,
  queue: string,
  { state, key, record }: JobDetails,
): Promise<{ readonly by: StoredJob | undefined } | undefined> {
  if (key === undefined || (state !== 'waiting' && state !== 'retrying')) return undefined;
  const { topic, partition, offset } = record;
  const described = await undefinedOnError(
    admin.groups.describeShareRecord(queue, { topic, partition, offset }),
  );
  if (described?.state !== 'blocked') return undefined;
  for (const earlier of ['active', 'retrying', 'delayed', 'waiting'] as const) {
    const jobs = await admin.queues.listJobsIn(queue, earlier, [{ topic, partition }], SAMPLE);
    const by = jobs.find(
      (job) => job.key === key && job.record.offset < offset && (earlier !== 'delayed' || job.isPostponed),
    );
    if (by !== undefined) return { by };
  }
  return { by: undefined };
}
