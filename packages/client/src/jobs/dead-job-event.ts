// Reconstructs the `dead` event of a job. This is needed because a dead job stays until it is resent or
// discarded, whereas its events are deleted after `keepFinished`.
import { decodeUtf8 } from '@tidemark/core';
import type { JobEventOutput } from '@tidemark/messages';
import { DEAD_LETTER_HEADER_PREFIX, readDeadLetterHeaders } from '@tidemark/record';
import { EVENT_TYPES } from './job-events.ts';
import type { StoredJob } from './job-types.ts';

/**
 * Rebuilds the final event of a job from its dead letter. Its offset is before the beginning of the event
 * log.
 */
export function deadJobEvent(
  { id, name = '', attempts, ageMs, lastError = '', record }: StoredJob,
  nowMs: number,
): JobEventOutput {
  const origin = readDeadLetterHeaders(record.headers);
  const reason = record.headers.findLast(({ key }) => key === `${DEAD_LETTER_HEADER_PREFIX}reason`)?.value;
  return {
    type: EVENT_TYPES.dead,
    offset: -1,
    id,
    name,
    topicId: origin.topicId,
    partition: origin.partition,
    jobOffset: origin.offset,
    attempt: attempts,
    timeMs: nowMs - ageMs,
    text: lastError,
    reason: reason ? decodeUtf8(reason) : 'rejected',
    addedMs: 0,
    worker: '',
    value: new Uint8Array(),
    stack: '',
    token: '',
    children: [],
    outcomes: [],
    hasSuccessor: false,
  };
}
