// Calls from the leaders of partitions to the `ActiveLimiter` of a share group, which runs on the coordinator
// of the group's ID in `__share_group_state`.

import { integer, struct, text } from '@tidemark/codec';
import { needsSlotCoordinator, type ShareStateCoordinator, type SlotRequest } from '@tidemark/coordinators';
import { failure, isFailure, MAX_INT32, SHARE_STATE_TOPIC, type Failure } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, type BrokerCalls, type CallContext } from '@tidemark/replica';
import type { SlotSource } from './active-slots.ts';

const TIMEOUT_MS = 4_000;
/**
 * Maximum number of this broker's requests that wait for slots at the same time. The limit leaves capacity
 * for other calls between brokers.
 */
const MAX_WAITING = 256;
const NO_LIMIT = failure('NOT_COORDINATOR', 'the coordinator does not know the limit of the group yet');

const whole = integer<number>(Number.MAX_SAFE_INTEGER);
const requestCodec = struct<SlotRequest>({
  groupId: text,
  topicId: text,
  partition: whole,
  leaderEpoch: whole,
  sequence: whole,
  keptCount: whole,
  wantedCount: integer<number>(MAX_INT32, -1),
  waitedMs: whole,
});

export class ActiveLimiterClient implements SlotSource {
  readonly #context: CallContext;
  readonly #calls: BrokerCalls<SlotRequest, number>;
  #waitingCount = 0;
  #sequence = 0;

  constructor(context: CallContext, coordinator: Pick<ShareStateCoordinator, 'activeLimiter'>) {
    this.#context = context;
    this.#calls = brokerCalls(context, {
      kind: requestKinds.shareSlots,
      timeoutMs: TIMEOUT_MS,
      request: requestCodec,
      response: () => whole,
      handle: async (request) => {
        const limiter = coordinator.activeLimiter(request.groupId) ?? NO_LIMIT;
        return isFailure(limiter) ? limiter : limiter.request(request);
      },
    });
  }

  isNeeded(groupId: string): boolean {
    return needsSlotCoordinator(this.#context.image(), groupId);
  }

  nextSequence(): number {
    return ++this.#sequence;
  }

  async request(request: SlotRequest): Promise<number | Failure> {
    const call = (sent: SlotRequest) => this.#calls.callCoordinator(SHARE_STATE_TOPIC, sent.groupId, sent);
    if (request.wantedCount <= 0) return call(request);
    if (this.#waitingCount >= MAX_WAITING) return failure('THROTTLING_QUOTA_EXCEEDED');
    this.#waitingCount += 1;
    const response = await call(request);
    this.#waitingCount -= 1;
    return response;
  }
}
