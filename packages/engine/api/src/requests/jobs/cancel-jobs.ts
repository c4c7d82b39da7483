// LogService.CancelJobs. As for scheduled records, a writer may cancel its own jobs, and a user who may delete records any job.

import { isFailure } from '@tidemark/core';
import type { CancelJobsRequestOutput, CancelJobsResponse } from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkOffset } from '../partition-validation.ts';
import { requesterOf } from '../schedule/schedule-requests.ts';
import { forEachJob } from './job-id-requests.ts';

const OUTCOMES = {
  cancelled: 'CANCEL_JOB_OUTCOME_CANCELLED',
  'cancelled-earlier': 'CANCEL_JOB_OUTCOME_CANCELLED_EARLIER',
  active: 'CANCEL_JOB_OUTCOME_ACTIVE',
  finished: 'CANCEL_JOB_OUTCOME_FINISHED',
  absent: 'CANCEL_JOB_OUTCOME_NOT_FOUND',
} as const;

export const cancelJobs = defineRequest({
  name: 'CancelJobs',
  allow: onTopics('jobs', 'write', { orOperation: 'delete' }),
  async handle(
    context: BrokerContext,
    { jobs }: CancelJobsRequestOutput,
    { caller }: ApiCall,
  ): Promise<CancelJobsResponse> {
    const results = await forEachJob(context, jobs, async (wire, partition) => {
      const offset = checkOffset(wire.offset, 'offset');
      if (isFailure(offset)) return offset;
      const requester = requesterOf(context, caller, partition.topic);
      const outcome = await context.jobIds.cancel(partition, { id: wire.id, offset }, requester);
      return isFailure(outcome) ? outcome : { outcome: OUTCOMES[outcome ?? 'absent'] };
    });
    return { results };
  },
});
