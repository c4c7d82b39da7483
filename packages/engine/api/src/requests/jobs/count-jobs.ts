// LogService.CountJobs: the number of jobs in each state, in one partition.

import { isFailure, type Failure } from '@tidemark/core';
import type { PartitionJobCounts } from '@tidemark/delivery';
import { failureDetail, type CountJobsRequestOutput, type CountJobsResponse } from '@tidemark/messages';
import { onGroup } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkJobRequest, JOB_COUNT_TIMEOUT_MS } from './job-requests.ts';

const ACCEPTED_MS = 1_000;

export const countJobs = defineRequest({
  name: 'CountJobs',
  cost: perEntry,
  allow: onGroup('describe'),
  async handle(
    context: BrokerContext,
    request: CountJobsRequestOutput,
    call: ApiCall,
  ): Promise<CountJobsResponse> {
    const jobs = await count(context, request, call);
    if (isFailure(jobs)) return { error: failureDetail(jobs) };
    const {
      waiting,
      delayed,
      waitingChildren,
      active,
      postponed,
      retrying,
      dead,
      isUpperBound,
      oldestWaitingMs,
    } = jobs;
    const counts = { waiting, delayed, waitingChildren, active, postponed, retrying, dead, isUpperBound };
    return oldestWaitingMs === undefined ? counts : { ...counts, oldestWaitingTimestampMs: oldestWaitingMs };
  },
});

async function count(
  context: BrokerContext,
  request: CountJobsRequestOutput,
  call: ApiCall,
): Promise<PartitionJobCounts | Failure> {
  const { clock, replicas, scheduleForwarder, jobs } = context;
  const address = checkJobRequest(context, call, request, 'describe');
  if (isFailure(address)) return address;
  const partition = replicas.findPartition(address);
  if (isFailure(partition)) return partition;
  // Wait until the scheduler has accepted the partition's latest delayed jobs, so that the count includes
  // jobs that were just added.
  const late = await scheduleForwarder.accepted(partition, partition.lastStableOffset, ACCEPTED_MS);
  return late ?? jobs.queries.count(request.groupId, address, clock.monotonicMs() + JOB_COUNT_TIMEOUT_MS);
}
