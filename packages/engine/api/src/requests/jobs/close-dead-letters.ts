// LogService.CloseDeadLetters: resends or discards open dead letters. A resend moves content, so it needs permission at both ends.

import { failure, isFailure, type Failure } from '@tidemark/core';
import type { ClosedDeadLetters } from '@tidemark/delivery';
import {
  failureDetail,
  type CloseDeadLettersRequestOutput,
  type CloseDeadLettersResponse,
} from '@tidemark/messages';
import { onGroup } from '../../access/access-rule.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import type { BrokerContext } from '../../node-context.ts';
import { waitForByteQuota } from '../../quotas/byte-quota-wait.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkOffset, checkTopicName } from '../partition-validation.ts';
import { checkCount, checkJobRequest, findDeadLetters } from './job-requests.ts';

const MAX_REQUEST_ID_LENGTH = 64;

export const closeDeadLetters = defineRequest({
  name: 'CloseDeadLetters',
  allow: onGroup('read'),
  async handle(
    context: BrokerContext,
    request: CloseDeadLettersRequestOutput,
    call: ApiCall,
  ): Promise<CloseDeadLettersResponse> {
    const result = await close(context, request, call);
    if (isFailure(result)) return { error: failureDetail(result) };
    const { closed, rejection, nextOffset } = result;
    return {
      closedOffsets: [...closed],
      ...(rejection && { rejection: failureDetail(rejection) }),
      ...(nextOffset === undefined ? {} : { nextOffset }),
    };
  },
});

async function close(
  context: BrokerContext,
  request: CloseDeadLettersRequestOutput,
  call: ApiCall,
): Promise<ClosedDeadLetters | Failure> {
  const { groupId, isQueue, resend, requestId } = request;
  const topic = isQueue ? groupId : request.sourceTopic;
  const address = checkJobRequest(context, call, request, resend ? 'read' : 'delete');
  if (isFailure(address)) return address;
  const denied = resend ? topicPermission(context, call.caller, 'write')({ topic, topicId: '' }) : undefined;
  const error = checkFields(topic, request) ?? denied;
  if (error !== undefined) return error;
  if (resend) await waitForByteQuota(context, call, 'producer_byte_rate');
  const index = await findDeadLetters(context, groupId, address);
  if (isFailure(index)) return index;
  const offsets = request.offsets.toSorted((one, other) => one - other);
  return index.close({ topic, isQueue, offsets, requestId, resender: resend ? call.caller : undefined });
}

function checkFields(
  topic: string,
  { offsets, requestId }: CloseDeadLettersRequestOutput,
): Failure | undefined {
  if (requestId === '' || requestId.length > MAX_REQUEST_ID_LENGTH) {
    return failure('INVALID_REQUEST', `request_id must have 1 to ${MAX_REQUEST_ID_LENGTH} characters`);
  }
  return (
    checkCount('the number of offsets', offsets.length, 0) ??
    [checkTopicName(topic), ...offsets.map((offset) => checkOffset(offset, 'an offset'))].find(isFailure)
  );
}
