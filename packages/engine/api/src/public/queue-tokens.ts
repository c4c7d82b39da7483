// The tokens and delivery IDs of QueueService. Callers pass the cluster ID together with whatever else a
// token is bound to, so that its checksum covers that without making it longer.

import { integer, optional, struct, text, uuid } from '@tidemark/codec';
import { MAX_INT32 } from '@tidemark/core';
import { tokenCodec } from './token-codec.ts';

const int32 = integer<number>(MAX_INT32);
const int53 = integer<number>(Number.MAX_SAFE_INTEGER);

/**
 * The token with which a worker resumes. `queueId` distinguishes the queue from a re-created one with the
 * same name. `memberId` identifies the stream that issued the token.
 */
export const workerToken = tokenCodec('worker', struct({ queueId: uuid<string>(), memberId: text }));

export const jobDeliveryId = tokenCodec(
  'worker',
  struct({
    /**
     * `streamNumber` and `sequence` order the deliveries to a worker. The delivery count cannot do that,
     * because a released job is redelivered with the same count.
     */
    streamNumber: int32,
    sequence: int53,
    topicId: uuid<string>(),
    partition: int32,
    offset: int53,
    deliveryCount: int32,
    recordEpoch: int32,
    startedAtMs: int53,
    timeoutMs: int32,
    request: optional(struct({ requesterId: text, expiresAtMs: int53 })),
  }),
);

/**
 * The token with which a client resumes watching a queue. It contains a position in the queue's event log.
 */
export const watcherToken = tokenCodec('watcher', text);
