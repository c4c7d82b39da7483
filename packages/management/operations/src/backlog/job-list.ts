// Lists the jobs of a queue or share group in small pages.
import { readDeadLetterHeaders } from '@tidemark/client';
import type { ListJobsOptions, StoredJob, StoredJobState } from '@tidemark/client/admin';
import { invalidInputError } from '../operation-error.ts';
import type { RecordAddress } from '../partitions/partition-names.ts';
import { deadLetterPartitions, groupScope } from './group-scope.ts';
import { PartialReads, type ReadContext } from './partial-reads.ts';

export interface ListedJob extends StoredJob {
  /** Only for a dead letter: its original record. */
  readonly origin: RecordAddress | undefined;
}

const PAGE = { limit: 25, maxBytes: 1024 * 1024 };

/**
 * `after` is the record of the last job of the previous page. Partitions without a leader are left out and
 * counted.
 */
export async function listGroupJobs(
  context: ReadContext,
  groupId: string,
  state: StoredJobState,
  after: RecordAddress | undefined,
): Promise<{
  readonly jobs: readonly ListedJob[];
  readonly hasMore: boolean;
  readonly offlinePartitions: number;
}> {
  const [{ admin }, reads] = [context, new PartialReads(context)];
  const { kind, partitions } = await reads.required(`the group ${groupId}`, groupScope(admin, groupId));
  if (kind === 'consumer')
    throw invalidInputError(`${groupId} is a consumer group; only queues and share groups have jobs`);
  const [letterTopic] = state === 'dead' ? await admin.groups.deadLetterTopics([groupId]) : [];
  const all = [
    ...(await deadLetterPartitions(admin, groupId, letterTopic)),
    // Parents that wait for their children are listed only from the queue's own topic, because bindings apply
    // to a parent only once it is ready.
    ...partitions.filter(({ topic }) => state !== 'waiting-children' || topic === groupId),
  ];
  const online = all.filter(({ leaderId }) => leaderId >= 0);
  const list = (options: ListJobsOptions) =>
    reads.required('the jobs', admin.queues.listJobsIn(groupId, state, online, options));
  const jobs = await list({ ...PAGE, after: after && { record: after } });
  const next = jobs.length === 0 ? [] : await list({ limit: 1, after: jobs.at(-1) });
  return {
    jobs: jobs.map((job) => ({
      ...job,
      origin: job.record.topic === letterTopic ? originOf(job) : undefined,
    })),
    hasMore: next.length > 0,
    offlinePartitions: all.length - online.length,
  };
}

function originOf({ record }: StoredJob): RecordAddress | undefined {
  const { topic, partition, offset } = readDeadLetterHeaders(record.headers);
  return Number.isSafeInteger(partition) && Number.isSafeInteger(offset)
    ? { topic, partition, offset }
    : undefined;
}
