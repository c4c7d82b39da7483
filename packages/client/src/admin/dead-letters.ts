// Implements `Admin.deadLetters`: which dead letters of a share group are still open, and resending or discarding them.
import { DEAD_LETTER_TOPIC_CONFIG } from '@tidemark/config';
import type { TidemarkError } from '@tidemark/core';
import { errorFromDetail, logService } from '@tidemark/grpc';
import type { ListDeadLettersResponseOutput } from '@tidemark/messages';
import { newMemberId } from '../group/member-identity.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { LeaderCalls } from '../metadata/leader-calls.ts';
import type { ConfigDescription, ConfigResourceRef } from './admin-types.ts';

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

/** The part of `Admin` that these calls use. */
interface DeadLetterAdmin {
  describeConfigs(
    resources: readonly ConfigResourceRef[],
    keys: readonly string[],
  ): Promise<readonly ConfigDescription[]>;
}

/**
 * Lists, resends and discards the dead letters of share groups. See `Admin` for the errors of every call.
 *
 * @example
 * const letters = { groupId: 'mailers', sourceTopic: 'emails', topic: 'emails-dead', partition: 0 };
 * const { offsets } = await admin.deadLetters.listOpen(letters);
 * await admin.deadLetters.close(letters, 'resend', offsets);
 */
export class DeadLetterCalls {
  readonly #admin: DeadLetterAdmin;
  readonly #calls: LeaderCalls;
  readonly #random: () => number;
  readonly #timeoutMs: number;

  constructor(admin: DeadLetterAdmin, calls: LeaderCalls, random: () => number, timeoutMs: number) {
    this.#admin = admin;
    this.#calls = calls;
    this.#random = random;
    this.#timeoutMs = timeoutMs;
  }

  /** The dead-letter topic of each group. Undefined for groups without one. */
  async topics(groupIds: readonly string[]): Promise<readonly (string | undefined)[]> {
    if (groupIds.length === 0) return [];
    const groups = groupIds.map((name) => ({ type: 'group', name }) as const);
    return (await this.#admin.describeConfigs(groups, [DEAD_LETTER_TOPIC_CONFIG])).map(
      ({ entries, error }) => {
        if (error !== undefined) throw error;
        return entries.find(({ name }) => name === DEAD_LETTER_TOPIC_CONFIG)?.value || undefined;
      },
    );
  }

  /**
   * Counts the dead letters that were neither resent nor discarded, and lists them in the order of their offsets. Rejects with
   * UNKNOWN_TOPIC_OR_PARTITION if the partition does not exist.
   */
  listOpen(
    { groupId, topic, topicId = '', partition, sourceTopic }: DeadLetterPartition,
    { fromOffset = 0, maxCount = MAX_LISTED_JOBS, includeContent = false }: ListDeadLettersOptions = {},
  ): Promise<Omit<ListDeadLettersResponseOutput, 'error'>> {
    const request = { groupId, topic, topicId, partition, sourceTopic, fromOffset, maxCount, includeContent };
    return this.#calls.callOne(
      request,
      (channel, timeoutMs) => channel.unary(logService.ListDeadLetters, request, { timeoutMs }),
      this.#timeoutMs,
    );
  }

  /**
   * Closes those of the dead letters that are open. `resend` appends their records to `sourceTopic` again, exactly once, where all groups get them.
   * With an empty `sourceTopic`, it appends them to the topic with the name of the group.
   * After REQUEST_TIMED_OUT, some may be closed.
   */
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
