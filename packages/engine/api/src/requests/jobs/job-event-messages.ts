// Converts the queries and results of JobEventStream.

import type { LeaderEpoch, Offset } from '@tidemark/core';
import type { JobEventQuery, JobEventResult, StoredJobEvent } from '@tidemark/delivery';
import {
  MalformedRequest,
  type JobEvent as WireEvent,
  type JobEventQueryOutput,
  type JobEventResult as WireResult,
  type JobEventType as WireType,
} from '@tidemark/messages';
import { jobEventTypes, type JobEventType } from '@tidemark/queue';
import { validateJobId } from '@tidemark/record';
import type { Partition } from '@tidemark/replica';

const TYPES = {
  completed: 'JOB_EVENT_TYPE_COMPLETED',
  failed: 'JOB_EVENT_TYPE_FAILED',
  progress: 'JOB_EVENT_TYPE_PROGRESS',
  log: 'JOB_EVENT_TYPE_LOG',
  dead: 'JOB_EVENT_TYPE_DEAD',
  cancelled: 'JOB_EVENT_TYPE_CANCELLED',
  parent: 'JOB_EVENT_TYPE_PARENT',
  children: 'JOB_EVENT_TYPE_CHILDREN',
  cancelling: 'JOB_EVENT_TYPE_UNSPECIFIED',
} as const satisfies Record<JobEventType, WireType>;

const SERVED_TYPES = jobEventTypes.filter((type) => type !== 'cancelling');
const DEFAULT_TYPES = SERVED_TYPES.filter((type) => type !== 'parent' && type !== 'children');

const MAX_COUNT = { ofJob: 100, ofQueue: 1_000 };

/** Validates a query and converts it from its wire format. Throws `MalformedRequest` if it is invalid. */
export function parseJobEventQuery(wire: JobEventQueryOutput): JobEventQuery {
  const { correlationId, id, fromOffset, maxCount, wait, last } = wire;
  const fault = id === '' ? undefined : validateJobId(id);
  if (fault !== undefined) throw new MalformedRequest(`the job ID ${fault}`);
  if (last && (wait || id === '')) throw new MalformedRequest('`last` needs an ID, and cannot wait');
  if (wire.activity && (wait || id !== ''))
    throw new MalformedRequest('`activity` takes no ID, and cannot wait');
  if (fromOffset !== undefined && (fromOffset < 0 || !Number.isSafeInteger(fromOffset)))
    throw new MalformedRequest(`from_offset ${fromOffset} is out of range`);
  const [min, max] = [wait || id !== '' ? 1 : 0, id === '' ? MAX_COUNT.ofQueue : MAX_COUNT.ofJob];
  if (maxCount < min || maxCount > max)
    throw new MalformedRequest(`max_count is ${maxCount}; use ${min} to ${max}`);
  const types =
    wire.types.length === 0 ? DEFAULT_TYPES : SERVED_TYPES.filter((type) => wire.types.includes(TYPES[type]));
  const mode = wire.activity ? 'activity' : last ? 'last' : wait ? 'wait' : 'first';
  const lastEpoch = wire.lastEpoch as LeaderEpoch | undefined;
  return { correlationId, id: id || undefined, types, fromOffset, lastEpoch, maxCount, mode };
}

export function jobEventResultMessage(result: JobEventResult, log: Partition['log']): WireResult {
  const { correlationId, nextOffset, hasGap: gap, isAtEnd: atEnd, minutes = [] } = result;
  const events = result.events.map((stored) => {
    const [event, leaderEpoch] = [jobEventMessage(stored), log.epochAt(stored.offset as Offset)];
    if (leaderEpoch !== undefined) event.leaderEpoch = leaderEpoch;
    return event;
  });
  const message: WireResult = { correlationId, events, nextOffset, gap, atEnd, minutes: [...minutes] };
  const lastEpoch = nextOffset > log.logStartOffset ? log.epochAt((nextOffset - 1) as Offset) : undefined;
  if (lastEpoch !== undefined) message.lastEpoch = lastEpoch;
  return message;
}

function jobEventMessage({ offset, id, event }: StoredJobEvent): WireEvent {
  const { topicId, partition, timeMs, addedMs, name, attempt } = event;
  const common = { offset, id, type: TYPES[event.type], timeMs, addedMs, name, attempt };
  const message: WireEvent = Object.assign(common, { topicId, partition, jobOffset: event.offset });
  if ('worker' in event) {
    message.worker = event.worker;
    if (event.startedMs !== undefined) message.startedMs = event.startedMs;
  }
  switch (event.type) {
    case 'completed':
      if (event.hasSuccessor === true) message.hasSuccessor = true;
      return Object.assign(message, { value: event.result });
    case 'failed':
      if (event.retryAtMs !== undefined) message.retryAtMs = event.retryAtMs;
      return Object.assign(message, { text: event.error, stack: event.stack });
    case 'parent': {
      const children = event.children.map((child) => ({
        queue: event.queues[child.queue]!.name,
        id: child.id,
        optional: child.onFailure === 'continue',
        failParentOnFailure: child.onFailure === 'fail',
      }));
      return Object.assign(message, { token: event.token, children });
    }
    case 'children': {
      const outcomes = event.outcomes.map(({ index, type, reason, result }) => ({
        index,
        type: TYPES[type],
        reason,
        result,
      }));
      return Object.assign(message, { token: event.token, outcomes });
    }
    case 'progress':
      return Object.assign(message, { value: event.progress });
    case 'log':
      return Object.assign(message, { text: event.line });
    case 'dead':
      return Object.assign(message, { text: event.error, reason: event.cause });
    case 'cancelled':
    case 'cancelling':
      return Object.assign(message, { reason: event.reason });
  }
}
