// LogService.ListJobs: unfinished records of a share group, with their content.

import { isFailure, type Failure } from '@tidemark/core';
import type { ListedJob } from '@tidemark/delivery';
import {
  failureDetail,
  type JobState as WireState,
  type ListedJob as WireJob,
  type ListJobsRequestOutput,
  type ListJobsResponse,
} from '@tidemark/messages';
import type { JobState } from '@tidemark/queue';
import { onGroup } from '../../access/access-rule.ts';
import { checkReadableTopic } from '../../access/readable-topic.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { waitForQuota } from '../../quotas/throttle.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { toWireRecord } from '../log/search-records.ts';
import { checkOffset } from '../partition-validation.ts';
import { chargeResponseQuota, checkCount, checkJobRequest } from './job-requests.ts';

const STATES = {
  waiting: 'JOB_STATE_WAITING',
  active: 'JOB_STATE_ACTIVE',
  postponed: 'JOB_STATE_POSTPONED',
  retrying: 'JOB_STATE_RETRYING',
  dead: 'JOB_STATE_DEAD',
} as const satisfies Record<JobState, WireState>;

export const listJobs = defineRequest({
  name: 'ListJobs',
  cost: perEntry,
  allow: onGroup('describe'),
  async handle(
    context: BrokerContext,
    request: ListJobsRequestOutput,
    call: ApiCall,
  ): Promise<ListJobsResponse> {
    const response = await list(context, request, call);
    return isFailure(response) ? { error: failureDetail(response) } : response;
  },
});

async function list(
  context: BrokerContext,
  request: ListJobsRequestOutput,
  call: ApiCall,
): Promise<ListJobsResponse | Failure> {
  const { groupId, endOffset = Infinity, maxCount } = request;
  const address = checkJobRequest(context, call, request, 'read');
  if (isFailure(address)) return address;
  const writeOnly = checkReadableTopic(context, address);
  if (writeOnly !== undefined) return writeOnly;
  const fromOffset = checkCount('max_count', maxCount, 1) ?? checkOffset(request.fromOffset, 'from_offset');
  if (isFailure(fromOffset)) return fromOffset;
  await waitForQuota(context, 'consumer_byte_rate', call);
  const state = (Object.keys(STATES) as JobState[]).find((each) => STATES[each] === request.state);
  const page = await context.jobs.queries.list(groupId, address, { state, fromOffset, endOffset, maxCount });
  if (isFailure(page)) return page;
  const { topicId, nextOffset, sizeBytes } = page;
  const jobs = page.jobs.map((job) => wireJob(job, context.clock.monotonicMs()));
  const error = await chargeResponseQuota(context, call, sizeBytes);
  return error ?? (nextOffset === undefined ? { topicId, jobs } : { topicId, jobs, nextOffset });
}

function wireJob(
  { record, state, deliveryCount, member, retryAtMs, lastError, blockedBy }: ListedJob,
  nowMs: number,
): WireJob {
  return {
    record: toWireRecord(record),
    state: STATES[state],
    deliveryCount,
    memberId: member ?? '',
    lastError: lastError ?? '',
    blockedBy: blockedBy ?? '',
    ...(retryAtMs === undefined ? {} : { remainingMs: Math.max(0, Math.ceil(retryAtMs - nowMs)) }),
  };
}
