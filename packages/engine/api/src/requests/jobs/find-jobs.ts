// LogService.FindJobs: looks up the positions of jobs by ID. The permission `describe` is enough, because the
// response has no job content, and a producer could also find out whether an ID is taken by adding a job.

import { isFailure, type TopicId } from '@tidemark/core';
import type { DerivedJobIds } from '@tidemark/delivery';
import type { FindJobsRequestOutput, FindJobsResponse, JobToFindOutput } from '@tidemark/messages';
import { parseDerivedJobId } from '@tidemark/record';
import type { Partition } from '@tidemark/replica';
import { onTopics } from '../../access/access-rule.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import { HANDLER_BYTES, type CostContext } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { forEachJob } from './job-id-requests.ts';

/** The lookup of an ID asks every partition of its topic. */
function lookupsCost({ jobs }: FindJobsRequestOutput, { metadata: { image } }: CostContext): number {
  let bytes = HANDLER_BYTES;
  for (const { topic, topicId } of jobs) {
    const found = image.topicByName(topic) ?? image.topicById(topicId as TopicId);
    bytes += found === undefined ? 1024 : 8192 + 128 * found.partitions.length;
  }
  return bytes;
}

export const findJobs = defineRequest({
  name: 'FindJobs',
  cost: lookupsCost,
  allow: onTopics('jobs', 'describe'),
  async handle(
    context: BrokerContext,
    { jobs }: FindJobsRequestOutput,
    { caller }: ApiCall,
  ): Promise<FindJobsResponse> {
    const permission = topicPermission(context, caller, 'describe');
    /**
     * One lookup per queue and partition, so that all derived job IDs of the request in that partition share
     * the same log reads.
     */
    const lookups = new Map<string, ReturnType<DerivedJobIds['find']>>();
    const findDerived = async (wire: JobToFindOutput, partition: Partition) => {
      const queue = wire.queue || partition.topic;
      const denied = permission({ topic: queue, topicId: '' });
      if (denied !== undefined) return denied;
      const key = lookupKey(wire);
      if (!lookups.has(key)) {
        const same = jobs.filter((job) => lookupKey(job) === key && parseDerivedJobId(job.id) !== undefined);
        const ids = same.map(({ id }) => id);
        lookups.set(key, context.jobs.derivedIds.find(queue, partition, ids));
      }
      const found = await lookups.get(key)!;
      if (isFailure(found)) return found;
      const place = found.get(wire.id);
      return place && { ...place, partition: partition.index };
    };
    const results = await forEachJob(context, caller, jobs, async (wire, partition) => {
      const job = await (parseDerivedJobId(wire.id) === undefined
        ? context.jobIds.find(partition, wire.id)
        : findDerived(wire, partition));
      if (isFailure(job)) return job;
      if (job === undefined) return { job: null };
      const { offset, isDelayed: delayed, isFinished: finished } = job;
      return { job: { partition: job.partition, offset, delayed, finished } };
    });
    return { results };
  },
});

const lookupKey = ({ queue, topic, topicId, partition }: JobToFindOutput): string =>
  `${queue} ${topic} ${topicId} ${partition}`;
