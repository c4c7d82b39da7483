// LogService.CloseDeadLetters: copies, redelivers or discards unresolved dead letters. Copying and
// redelivering move content, so they need permissions on both the dead-letter topic and the destination.

import { failure, isFailure, type Failure } from '@tidemark/core';
import type { ClosedDeadLetters, DeadLetterAction } from '@tidemark/delivery';
import {
  failureDetail,
  type CloseDeadLettersRequestOutput,
  type CloseDeadLettersResponse,
} from '@tidemark/messages';
import { onGroup } from '../../access/access-rule.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { waitForQuota } from '../../quotas/throttle.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkOffset, checkTopicName } from '../partition-validation.ts';
import { checkCount, checkJobRequest, findDeadLetters } from './job-requests.ts';

const MAX_REQUEST_ID_LENGTH = 64;

export const closeDeadLetters = defineRequest({
  name: 'CloseDeadLetters',
  cost: perEntry,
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
  const { groupId, mode, requestId, leaderEpoch } = request;
  const isDiscard = mode === 'DEAD_LETTER_CLOSE_MODE_DISCARD';
  const address = checkJobRequest(context, call, request, isDiscard ? 'delete' : 'read');
  if (isFailure(address)) return address;
  const action = checkFields(request) ?? checkAction(context, request, call);
  if (isFailure(action)) return action;
  if (!isDiscard) await waitForQuota(context, 'producer_byte_rate', call);
  const index = await findDeadLetters(context, groupId, address);
  if (isFailure(index)) return index;
  return index.close({
    action,
    offsets: request.offsets.toSorted((one, other) => one - other),
    leaderEpoch,
    requestId,
  });
}

function checkAction(
  context: BrokerContext,
  { mode, targetTopic }: CloseDeadLettersRequestOutput,
  { caller }: ApiCall,
): DeadLetterAction | Failure {
  const check = (operation: 'read' | 'write', topic: string): Failure | undefined =>
    topicPermission(context, caller, operation)({ topic, topicId: '' });
  if (mode === 'DEAD_LETTER_CLOSE_MODE_DISCARD') return { mode: 'discard' };
  if (mode === 'DEAD_LETTER_CLOSE_MODE_REDELIVER')
    return { mode: 'redeliver', owner: caller, authorize: (topic) => check('read', topic) };
  if (mode !== 'DEAD_LETTER_CLOSE_MODE_COPY')
    return failure('INVALID_REQUEST', 'mode must be COPY, REDELIVER or DISCARD');
  const topic = checkTopicName(targetTopic);
  return isFailure(topic)
    ? topic
    : (check('write', targetTopic) ?? { mode: 'copy', owner: caller, topic: targetTopic });
}

function checkFields({ offsets, requestId }: CloseDeadLettersRequestOutput): Failure | undefined {
  if (requestId === '' || requestId.length > MAX_REQUEST_ID_LENGTH) {
    return failure('INVALID_REQUEST', `request_id must have 1 to ${MAX_REQUEST_ID_LENGTH} characters`);
  }
  return (
    checkCount('the number of offsets', offsets.length, 0) ??
    offsets.map((offset) => checkOffset(offset, 'an offset')).find(isFailure)
  );
}
