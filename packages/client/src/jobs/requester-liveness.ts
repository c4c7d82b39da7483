// Asks the brokers whether the caller of `Queue.request` is still connected. If it is not, a worker keeps the
// failed request as a dead job, because the error would otherwise go unnoticed.
import { jobEventsTopicName, type Clock } from '@tidemark/core';
import { logService } from '@tidemark/grpc';
import type { LeaderCalls } from '../metadata/leader-calls.ts';

interface Response {
  readonly requestedMs: number;
  readonly isGone: Promise<boolean>;
}

/** A response is used for this long, so that a requester with many requests costs one lookup per second. */
const FRESH_MS = 1_000;
const TIMEOUT_MS = 1_000;
/** Maximum number of cached responses. Beyond this limit, the oldest response is evicted. */
const MAX_RESPONSES = 1_000;

export class RequesterLiveness {
  readonly #clock: Clock;
  readonly #calls: LeaderCalls;
  readonly #responses = new Map<string, Response>();

  constructor(clock: Clock, calls: LeaderCalls) {
    this.#clock = clock;
    this.#calls = calls;
  }

  /**
   * Resolves with true if the requester has disconnected. Never rejects: if no broker responds in time, the
   * requester counts as connected.
   */
  isGone(queue: string, requesterId: string): Promise<boolean> {
    if (requesterId === '') return Promise.resolve(false);
    const known = this.#responses.get(requesterId);
    const nowMs = this.#clock.monotonicMs();
    if (known !== undefined && nowMs - known.requestedMs < FRESH_MS) return known.isGone;
    const isGone = this.#send({
      topic: jobEventsTopicName(queue),
      partition: 0,
      readerIds: [requesterId],
    }).catch(() => false);
    this.#responses.delete(requesterId);
    this.#responses.set(requesterId, { requestedMs: nowMs, isGone });
    if (this.#responses.size > MAX_RESPONSES) {
      const [oldest] = this.#responses.keys();
      this.#responses.delete(oldest!);
    }
    return isGone;
  }

  async #send(question: { topic: string; partition: number; readerIds: string[] }): Promise<boolean> {
    const [response] = await this.#calls.call(
      [question],
      (channel, partitions, timeoutMs) =>
        channel.unary(logService.DescribeReaders, { partitions: [...partitions] }, { timeoutMs }),
      TIMEOUT_MS,
    );
    return response!.goneReaderIds.length > 0;
  }
}
