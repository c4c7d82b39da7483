// GroupService.AlterBindings: adds or removes the bindings that select which records of a topic a group
// receives. A member's permissions suffice, because a member could skip any record of the group anyway.

import { encodeUtf8, errorTable, failure, type Failure, isFailure } from '@tidemark/core';
import {
  failureDetail,
  type AlterBindingsRequestOutput,
  type AlterBindingsResponse,
} from '@tidemark/messages';
import { allOf, onGroup } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { limitNeedsRetention } from '../admin/backlog-limit.ts';
import { checkTopicName } from '../partition-validation.ts';
import { requestedBindings } from '../requested-bindings.ts';
import { checkKafkaMembers } from './filter-support.ts';
import { addRetentionGroup, queueNeedsRetention } from './retention-groups.ts';

/** Size limits of the group ID and the request ID, which are stored with every binding. */
const MAX_BYTES = { group_id: 1_024, request_id: 64 };

export const alterBindings = defineRequest({
  name: 'AlterBindings',
  cost: perEntry,
  allow: allOf(onGroup('read'), {
    kind: 'resource',
    operation: 'read',
    type: 'topic',
    name: 'topic',
    error: 'error',
  }),
  async handle(
    context: BrokerContext,
    request: AlterBindingsRequestOutput,
    call: ApiCall,
  ): Promise<AlterBindingsResponse> {
    const { groupId, topic, requestId } = request;
    const bindings = checkRequest(request) ?? requestedBindings(request.bindings);
    if (isFailure(bindings)) return { error: failureDetail(bindings) };
    const change = {
      operation: request.remove ? 'remove' : 'add',
      groupId,
      topic,
      bindings,
      requestId,
    } as const;
    // Bring the metadata up to date, because a queue creates its topic and sets its backlog limit just before
    // it sends this request.
    const barrier = await context.metadata.readBarrier(
      context.config.get('controller.quorum.request.timeout.ms'),
    );
    const rejected = isFailure(barrier) ? barrier : checkKafkaMembers(context, change);
    if (rejected !== undefined) return errorResponse(rejected);
    const needsRetention =
      !request.remove &&
      (queueNeedsRetention(context, call.caller, groupId, topic) ||
        limitNeedsRetention(context, call.caller, groupId, topic));
    if (isFailure(needsRetention)) return errorResponse(needsRetention);
    const outcome = await context.bindings.alter(change, call);
    if (isFailure(outcome)) return errorResponse(outcome);
    // Add the group to `share.retention.groups` only after the binding exists. In the other order, all
    // records of the topic would count against the group's backlog limit in between.
    const error = needsRetention ? await addRetentionGroup(context, call, groupId, topic) : undefined;
    return error === undefined ? { isChanged: outcome } : errorResponse(error);
  },
});

const errorResponse = (error: Failure): AlterBindingsResponse => ({
  error: failureDetail(asCoordinatorError(error)),
});

function checkRequest({ groupId, topic, requestId }: AlterBindingsRequestOutput): Failure | undefined {
  return (
    checkSize('group_id', groupId) ??
    checkSize('request_id', requestId) ??
    [checkTopicName(topic)].find(isFailure)
  );
}

function checkSize(field: keyof typeof MAX_BYTES, value: string): Failure | undefined {
  const { length } = encodeUtf8(value);
  if (length > 0 && length <= MAX_BYTES[field]) return undefined;
  return failure('INVALID_REQUEST', `${field} has ${length} bytes: use 1 to ${MAX_BYTES[field]}`);
}

/**
 * Maps retriable errors of partition leaders and the controller to COORDINATOR_NOT_AVAILABLE, because clients
 * do not expect them from a coordinator.
 */
function asCoordinatorError(error: Failure): Failure {
  const isFinal = !errorTable[error.error].retriable || error.error === 'UNKNOWN_TOPIC_OR_PARTITION';
  return isFinal || error.error === 'NOT_COORDINATOR'
    ? error
    : failure('COORDINATOR_NOT_AVAILABLE', error.message);
}
