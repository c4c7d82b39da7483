// The tokens and delivery IDs of QueueService. Callers pass the cluster ID together with whatever else a token is
// bound to, so that its checksum covers that without making it longer.

import { integer, optional, struct, text, uuid } from '@tidemark/codec';
import { tokenCodec } from './token-codec.ts';

const int32 = integer<number>(2 ** 31 - 1);
const int53 = integer<number>(Number.MAX_SAFE_INTEGER);

/** A queue that is created again has another ID. `memberId` is that of the stream that has issued the token. */
export const workerToken = tokenCodec('worker', struct({ queueId: uuid<string>(), memberId: text }));

export const jobDeliveryId = tokenCodec(
  'worker',
  struct({
    /** These two numbers order the deliveries to a worker. A released job comes back with the same delivery count. */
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

/** The token has a position in the event log of a queue. */
export const watcherToken = tokenCodec('watcher', text);
