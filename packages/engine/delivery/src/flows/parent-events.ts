// Adds the parents of a flow to the event log of their queue, in the transaction that adds the jobs.

import { failure, isFailure, type ErrorName, type Failure, type TopicId } from '@tidemark/core';
import { encodeJobEvent, type JobEvent, type JobTransaction } from '@tidemark/queue';
import { childrenHeader } from '@tidemark/record';
import { buildEventBatch } from '../job-events/event-log-messages.ts';
import type { EventLogs } from '../job-events/event-logs.ts';

export interface NewParent {
  readonly id: string;
  readonly event: JobEvent<'parent'>;
}

/** Makes one attempt. It can be repeated, because only the first event with a token counts. Errors: those of the transaction and the log. */
export async function appendParents(
  eventLogs: Pick<EventLogs, 'call'>,
  logId: TopicId,
  parents: readonly NewParent[],
  transaction: JobTransaction,
): Promise<Failure | undefined> {
  const events = parents.map(({ id, event }) => ({
    id,
    value: encodeJobEvent(event),
    headers: [childrenHeader(event.token)],
  }));
  const bytes = buildEventBatch(events, parents[0]!.event.timeMs, transaction);
  const response = await eventLogs.call(logId, 'append', {
    batches: [{ bytes, transactionalId: transaction.transactionalId }],
  });
  if (isFailure(response)) return failure('LEADER_NOT_AVAILABLE', response.message);
  const { error } = response.results[0]!;
  return error && failure(error.error as ErrorName, error.message);
}
