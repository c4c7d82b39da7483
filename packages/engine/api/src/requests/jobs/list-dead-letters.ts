// LogService.ListDeadLetters: the open dead letters of a share group in one partition of its dead-letter
// topic.

import { isFailure, type Failure } from '@tidemark/core';
import {
  failureDetail,
  type ListDeadLettersRequestOutput,
  type ListDeadLettersResponse,
} from '@tidemark/messages';
import { onGroup } from '../../access/access-rule.ts';
import { checkReadableTopic } from '../../access/readable-topic.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { waitForQuota } from '../../quotas/throttle.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { toWireRecord } from '../log/search-records.ts';
import { checkOffset } from '../partition-validation.ts';
import {
  chargeResponseQuota,
  checkCount,
  checkJobRequest,
  JOB_COUNT_TIMEOUT_MS,
  findDeadLetters,
} from './job-requests.ts';

export const listDeadLetters = defineRequest({
  name: 'ListDeadLetters',
  cost: perEntry,
  allow: onGroup('describe'),
  async handle(
    context: BrokerContext,
    request: ListDeadLettersRequestOutput,
    call: ApiCall,
  ): Promise<ListDeadLettersResponse> {
    const response = await list(context, request, call);
    return isFailure(response) ? { error: failureDetail(response) } : response;
  },
});

async function list(
  context: BrokerContext,
  request: ListDeadLettersRequestOutput,
  call: ApiCall,
): Promise<ListDeadLettersResponse | Failure> {
  const { groupId, origins, maxCount, includeContent: withContent } = request;
  const address = checkJobRequest(context, call, request, withContent ? 'read' : 'describe');
  if (isFailure(address)) return address;
  const writeOnly = withContent ? checkReadableTopic(context, address) : undefined;
  if (writeOnly !== undefined) return writeOnly;
  const fromOffset =
    checkCount('max_count', maxCount, 0) ??
    checkCount('the number of origins', origins.length, 0) ??
    checkOffset(request.fromOffset, 'from_offset');
  if (isFailure(fromOffset)) return fromOffset;
  if (withContent) await waitForQuota(context, 'consumer_byte_rate', call);
  const index = await findDeadLetters(context, groupId, address);
  if (isFailure(index)) return index;
  const deadlineMs = context.clock.monotonicMs() + JOB_COUNT_TIMEOUT_MS;
  const page = await index.list({
    origins,
    fromOffset,
    maxCount,
    withContent,
    deadlineMs,
  });
  if (isFailure(page)) return page;
  return (
    (await chargeResponseQuota(context, call, page.sizeBytes)) ?? {
      topicId: index.topicId,
      openCount: page.count,
      isUpperBound: page.isUpperBound,
      endOffset: page.endOffset,
      offsets: [...page.offsets],
      originOffsets: [...page.originOffsets],
      records: page.records.map(toWireRecord),
    }
  );
}
