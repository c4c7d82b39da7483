// LogService.CancelJobs. A user with `write` on the topic may cancel its own jobs, and a user with `delete`
// may cancel any job. Scheduled records follow the same rule.

import { isFailure, type Offset } from '@tidemark/core';
import type { CancelJobsRequestOutput, CancelJobsResponse } from '@tidemark/messages';
import { parseDerivedJobId } from '@tidemark/record';
import type { Partition } from '@tidemark/replica';
import { onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkOffset } from '../partition-validation.ts';
import { requesterOf } from '../schedule/schedule-requests.ts';
import { forEachJob } from './job-id-requests.ts';

const OUTCOMES = {
  cancelled: 'CANCEL_JOB_OUTCOME_CANCELLED',
  'cancelled-earlier': 'CANCEL_JOB_OUTCOME_CANCELLED_EARLIER',
  finished: 'CANCEL_JOB_OUTCOME_FINISHED',
  absent: 'CANCEL_JOB_OUTCOME_NOT_FOUND',
} as const;

export const cancelJobs = defineRequest({
  name: 'CancelJobs',
  cost: perEntry,
  allow: onTopics('jobs', 'write', { orOperation: 'delete' }),
  async handle(
    context: BrokerContext,
    { jobs }: CancelJobsRequestOutput,
    { caller }: ApiCall,
  ): Promise<CancelJobsResponse> {
    const results = await forEachJob(context, caller, jobs, async (wire, partition) => {
      const offset = checkOffset(wire.offset, 'offset');
      if (isFailure(offset)) return offset;
      const requester = requesterOf(context, caller, partition.topic);
      const outcome = await cancel(context, partition, { id: wire.id, offset }, requester);
      const position = { topicId: partition.topicId, partition: partition.index, offset };
      if (outcome === 'cancelled-earlier')
        await context.jobs.cancellations.confirm(partition.topic, position);
      return isFailure(outcome) ? outcome : { outcome: OUTCOMES[outcome ?? 'absent'] };
    });
    return { results };
  },
});

async function cancel(
  { jobIds, jobs }: BrokerContext,
  partition: Partition,
  job: { readonly id: string; readonly offset: Offset },
  requester: ReturnType<typeof requesterOf>,
): ReturnType<typeof jobIds.cancel> {
  if (parseDerivedJobId(job.id) === undefined) return jobIds.cancel(partition, job, requester);
  const found = await jobs.derivedIds.find(partition.topic, partition, [job.id]);
  if (isFailure(found)) return found;
  const place = found.get(job.id);
  return place?.offset === job.offset ? jobIds.cancelAt(partition, job.id, place, requester) : undefined;
}
