// Passes the final events of children on to the event logs of their parents.
//
// Contract: each one is sent until that log has it, or does not want it. A new leader may send it again.

import { retry } from '@tidemark/async';
import { listOf, struct, text, uuid, type CodecValue } from '@tidemark/codec';
import type { Failure, TopicId } from '@tidemark/core';
import { childOutcomeCodec, type ChildOutcome } from '@tidemark/queue';
import type { ParentLink } from '@tidemark/record';
import type { EventLogSource, EventReader, ReadEvent } from '../job-events/event-reader.ts';

export const endedChildrenCodec = struct({
  /** The topic of the parents' queue. */
  topicId: uuid<TopicId>(),
  /** The event log of the children's queue. */
  logId: uuid<TopicId>(),
  children: listOf(struct({ token: text, outcome: childOutcomeCodec })),
});
export type EndedChildren = CodecValue<typeof endedChildrenCodec>;
export type SendChildren = (ended: EndedChildren) => Promise<Failure | undefined>;

export const FLOW_RETRY = { firstMs: 5, maxMs: 1_000, isRetriable: (): boolean => true };
const NO_RESULT = new Uint8Array(0);

/** Resolves at the end of the leadership. */
export async function relayChildren(
  { partition, sleeper, onError }: EventLogSource,
  reader: EventReader<ParentLink>,
  send: SendChildren,
): Promise<void> {
  const onPersistentError = (error: Failure): void =>
    onError(error, `reporting jobs of ${partition.topic} to their parents, which is retried`);
  for (let events = await reader.next(); events !== undefined; events = await reader.next()) {
    const byTopic = new Map<string, EndedChildren['children'][number][]>();
    for (const each of events) {
      const outcome = outcomeOf(each);
      if (outcome === undefined) continue;
      const { token, topicId } = each.role;
      const children = byTopic.get(topicId) ?? [];
      children.push({ token, outcome });
      byTopic.set(topicId, children);
    }
    const sending = [...byTopic].map(([topicId, children]) => {
      const ended = { topicId: topicId as TopicId, logId: partition.topicId, children };
      return retry(sleeper, { ...FLOW_RETRY, onPersistentError }, () => send(ended));
    });
    await Promise.all(sending);
  }
}

function outcomeOf({ id, event, role: { index } }: ReadEvent<ParentLink>): ChildOutcome | undefined {
  if (event.type === 'completed') return { index, id, type: 'completed', reason: '', result: event.result };
  if (event.type === 'dead')
    return { index, id, type: 'dead', reason: event.error || event.cause, result: NO_RESULT };
  return event.type === 'cancelled'
    ? { index, id, type: 'cancelled', reason: event.reason, result: NO_RESULT }
    : undefined;
}
