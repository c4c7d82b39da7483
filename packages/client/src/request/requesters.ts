// Asks the brokers whether requesters still read their replies.
import type { Clock } from '@tidemark/core';
import { logService } from '@tidemark/grpc';
import type { LeaderCalls } from '../metadata/leader-calls.ts';
import type { ReplyAddress } from './request-headers.ts';

interface Answer {
  readonly askedMs: number;
  readonly isGone: Promise<boolean>;
}

/** An answer is used for this long, so that a requester with many requests costs one question per second. */
const FRESH_MS = 1_000;
const TIMEOUT_MS = 1_000;
/** The oldest answers are forgotten. */
const MAX_ANSWERS = 1_000;

export class Requesters {
  readonly #clock: Clock;
  readonly #calls: LeaderCalls;
  readonly #answers = new Map<string, Answer>();

  constructor(clock: Clock, calls: LeaderCalls) {
    this.#clock = clock;
    this.#calls = calls;
  }

  /** Never rejects. False if no broker has answered, and for requesters of other clients. */
  isGone({ topic, partition, requesterId }: ReplyAddress): Promise<boolean> {
    if (!requesterId || partition === undefined) return Promise.resolve(false);
    const known = this.#answers.get(requesterId);
    const nowMs = this.#clock.monotonicMs();
    if (known !== undefined && nowMs - known.askedMs < FRESH_MS) return known.isGone;
    const isGone = this.#ask({ topic, partition, readerIds: [requesterId] }).catch(() => false);
    this.#answers.delete(requesterId);
    this.#answers.set(requesterId, { askedMs: nowMs, isGone });
    if (this.#answers.size > MAX_ANSWERS) {
      const [oldest] = this.#answers.keys();
      this.#answers.delete(oldest!);
    }
    return isGone;
  }

  async #ask(question: { topic: string; partition: number; readerIds: string[] }): Promise<boolean> {
    const [answer] = await this.#calls.call(
      [question],
      (channel, partitions, timeoutMs) =>
        channel.unary(logService.DescribeReaders, { partitions: [...partitions] }, { timeoutMs }),
      TIMEOUT_MS,
    );
    return answer!.goneReaderIds.length > 0;
  }
}
