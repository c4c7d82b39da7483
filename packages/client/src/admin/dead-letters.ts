// Lists the dead letters of a share group that are still open, and resends or discards them.
import { DEAD_LETTER_TOPIC_CONFIG } from '@tidemark/config';
import type { TidemarkError } from '@tidemark/core';
import { errorFromDetail, logService } from '@tidemark/grpc';
import type { ListDeadLettersResponseOutput } from '@tidemark/messages';
import { newMemberId } from '../group/member-identity.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { LeaderCalls } from '../metadata/leader-calls.ts';
import type { ConfigCalls } from './configs.ts';

/** The dead letters of a group in one partition of its dead-letter topic. */
export interface DeadLetterPartition extends TopicPartition {
  readonly groupId: string;
  /** If set, the calls fail with OFFSET_OUT_OF_RANGE after the dead-letter topic was created again. */
  readonly topicId?: string | undefined;
  /** The topic of their records. An empty string selects those of all topics. */
  readonly sourceTopic: string;
}

export interface ListDeadLettersOptions {
  /** Default: 0. */
  readonly fromOffset?: number;
  /** Up to 1,000, which is the default. With 0, they are only counted. */
  readonly maxCount?: number;
  /** Default: false. */
  readonly includeContent?: boolean;
}

export interface ClosedDeadLetters {
  /** The offsets that this call has closed. */
  readonly closed: readonly number[];
  /** Set if the topic does not accept some of the records. Their dead letters stay open. */
  readonly rejection: TidemarkError | undefined;
}

export const MAX_LISTED_JOBS = 1_000;

export class DeadLetters {
  readonly #configs: ConfigCalls;
  readonly #calls: LeaderCalls;
  readonly #random: () => number;
  readonly #timeoutMs: number;

  constructor(configs: ConfigCalls, calls: LeaderCalls, random: () => number, timeoutMs: number) {
    this.#configs = configs;
    this.#calls = calls;
    this.#random = random;
    this.#timeoutMs = timeoutMs;
  }

  async topics(groupIds: readonly string[]): Promise<readonly (string | undefined)[]> {
    if (groupIds.length === 0) return [];
    const groups = groupIds.map((name) => ({ type: 'group', name }) as const);
    return (await this.#configs.describeMany(groups, [DEAD_LETTER_TOPIC_CONFIG])).map(
      ({ entries, error }) => {
        if (error !== undefined) throw error;
        return entries.find(({ name }) => name === DEAD_LETTER_TOPIC_CONFIG)?.value || undefined;
      },
    );
  }

  listOpen(
    { groupId, topic, topicId = '', partition, sourceTopic }: DeadLetterPartition,
    { fromOffset = 0, maxCount = MAX_LISTED_JOBS, includeContent = false }: ListDeadLettersOptions,
  ): Promise<Omit<ListDeadLettersResponseOutput, 'error'>> {
    const request = { groupId, topic, topicId, partition, sourceTopic, fromOffset, maxCount, includeContent };
    return this.#calls.callOne(
      request,
      (channel, timeoutMs) => channel.unary(logService.ListDeadLetters, request, { timeoutMs }),
      this.#timeoutMs,
    );
  }

  async close(
    { groupId, topic, topicId = '', partition, sourceTopic }: DeadLetterPartition,
    action: 'discard' | 'resend',
    offsets: readonly number[],
  ): Promise<ClosedDeadLetters> {
    const isQueue = sourceTopic === '';
    const closed: number[] = [];
    let rejection: TidemarkError | undefined;
    for (let left = offsets.toSorted((one, other) => one - other); left.length > 0;) {
      const [sent, resend, requestId] = [
        left.slice(0, MAX_LISTED_JOBS),
        action === 'resend',
        newMemberId(this.#random),
      ];
      const request = {
        groupId,
        topic,
        topicId,
        partition,
        sourceTopic,
        isQueue,
        offsets: sent,
        resend,
        requestId,
      };
      const response = await this.#calls.callOne(
        request,
        (channel, timeoutMs) => channel.unary(logService.CloseDeadLetters, request, { timeoutMs }),
        this.#timeoutMs,
      );
      closed.push(...response.closedOffsets);
      rejection ??= errorFromDetail(response.rejection);
      const { nextOffset = sent.at(-1)! + 1 } = response;
      left = left.filter((offset) => offset >= nextOffset);
    }
    return { closed, rejection };
  }
}
