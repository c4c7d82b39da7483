// Asks the brokers whether requesters still read their replies.
import type { Clock } from '@tidemark/core';
import { logService } from '@tidemark/grpc';
import type { LeaderCalls } from '../metadata/leader-calls.ts';
import type { ReplyAddress } from './request-headers.ts';

interface Response {
  readonly requestedMs: number;
  readonly isGone: Promise<boolean>;
}

/** A response is used for this long, so that a requester with many requests costs one lookup per second. */
const FRESH_MS = 1_000;
const TIMEOUT_MS = 1_000;
/** The oldest responses are forgotten. */
const MAX_RESPONSES = 1_000;

export class RequesterLiveness {
  readonly #clock: Clock;
  readonly #calls: LeaderCalls;
  readonly #responses = new Map<string, Response>();

  constructor(clock: Clock, calls: LeaderCalls) {
    this.#clock = clock;
    this.#calls = calls;
  }

  /** Never rejects. False if no broker has responded, and for requesters of other clients. */
  isGone({
    topic,
    partition,
    requesterId,
  }: Pick<ReplyAddress, 'partition' | 'requesterId' | 'topic'>): Promise<boolean> {
    if (!requesterId || partition === undefined) return Promise.resolve(false);
    const known = this.#responses.get(requesterId);
    const nowMs = this.#clock.monotonicMs();
    if (known !== undefined && nowMs - known.requestedMs < FRESH_MS) return known.isGone;
    const isGone = this.#send({ topic, partition, readerIds: [requesterId] }).catch(() => false);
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
