// Appends the events that the leader of an event log writes itself.

import { failure, type Failure } from '@tidemark/core';
import { readBatchHeader } from '@tidemark/record';
import { waitForCommit } from '@tidemark/replica';
import { buildEventBatch, type EncodedEvent } from './event-log-messages.ts';
import type { EventLogSource } from './event-reader.ts';

const TIMEOUT_MS = 5_000;
export const NOT_LEADER = failure('NOT_LEADER_OR_FOLLOWER', 'this broker does not lead the event log');

/**
 * Appends the events synchronously at the log's `nextOffset`, and resolves when they are committed. All
 * errors are transient, and the events may be committed despite an error.
 */
export function appendEvents(
  { partition, clock, sleeper }: EventLogSource,
  events: readonly EncodedEvent[],
): Promise<Failure | undefined> {
  if (events.length === 0) return Promise.resolve(undefined);
  const bytes = buildEventBatch(events, clock.wallMs());
  const appended =
    (sleeper.isClosed ? NOT_LEADER : partition.checkLeader(undefined)) ??
    partition.checkAppend('all') ??
    partition.append(bytes, [{ at: 0, ...readBatchHeader(bytes) }], { mayExceedSegment: true });
  return appended.ok
    ? waitForCommit(partition, appended, { clock, timeoutMs: TIMEOUT_MS })
    : Promise.resolve(appended);
}
