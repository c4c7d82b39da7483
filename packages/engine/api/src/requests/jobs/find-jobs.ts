// LogService.FindJobs. It returns no content, and a producer learns by adding a job whether its ID is taken, so `describe` is enough.

import { isFailure } from '@tidemark/core';
import type { FindJobsRequestOutput, FindJobsResponse } from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { forEachJob } from './job-id-requests.ts';

export const findJobs = defineRequest({
  name: 'FindJobs',
  allow: onTopics('jobs', 'describe'),
  async handle(context: BrokerContext, { jobs }: FindJobsRequestOutput): Promise<FindJobsResponse> {
    const results = await forEachJob(context, jobs, async ({ id }, partition) => {
      const job = await context.jobIds.find(partition, id);
      if (isFailure(job)) return job;
      return { job: job ? { partition: job.partition, offset: job.offset, delayed: job.isDelayed } : null };
    });
    return { results };
  },
});
