// Lists, resends and discards the dead letters of a share group. A dead letter is "open" until it is resent
// or discarded, which "closes" it.
import { DEAD_LETTER_TOPIC_CONFIG } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import { errorFromDetail, logService } from '@tidemark/grpc';
import type { ListDeadLettersResponseOutput } from '@tidemark/messages';
import { newMemberId } from '../group/member-identity.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { LeaderCalls } from '../metadata/leader-calls.ts';
import type { ConfigCalls } from './configs.ts';
import type { RecordReference } from './share-records.ts';
import type { TopicCalls } from './topics.ts';

/** The dead letters of a group in one partition of its dead-letter topic. */
export interface DeadLetterPartition extends TopicPartition {
  readonly groupId: string;
  /** If set, the calls fail with OFFSET_OUT_OF_RANGE after the dead-letter topic was created again. */
  readonly topicId?: string | undefined;
}

export interface ListDeadLettersOptions {
  /** The offset in the dead-letter partition at which the list begins. Default: 0. */
  readonly fromOffset?: number;
  /** Maximum number of dead letters to list, up to 1,000 (the default). Pass 0 to get only their count. */
  readonly maxCount?: number;
  /** Also returns the records of the dead letters, not just their offsets. Default: false. */
  readonly includeContent?: boolean;
}

/**
 * What to do with dead letters. `discard` needs the permission `delete` on the dead-letter topic, and the
 * other modes need `read`.
 * - `discard` closes the dead letters without resending anything.
 * - `redeliver` delivers the original records again, only to this group. The records must still be in their
 *   topics, which the caller must be allowed to read. If a broker fails meanwhile, a record can be delivered
 *   twice.
 * - `copy` appends each record exactly once to `topic`, in the partition of its key, where all groups of that
 *   topic receive it. If `topic` is named like the group, it accepts dead letters that came from any topic.
 *   Otherwise it accepts only dead letters that came from `topic` itself.
 */
export type DeadLetterAction =
  | { readonly mode: 'discard' }
  | { readonly mode: 'redeliver' }
  | { readonly mode: 'copy'; readonly topic: string };

/**
 * Identifies a dead letter, either by its position in the dead-letter topic or by the position of the
 * original record. `topicId` and `leaderEpoch` apply only to a position in the dead-letter topic.
 */
export interface DeadLetterReference extends RecordReference {
  readonly topicId?: string | undefined;
  /**
   * The leader epoch of the dead letter. If it is omitted, the offset can refer to a different dead letter
   * after a restore or an unclean election.
   */
  readonly leaderEpoch?: number | undefined;
}

export interface ClosedDeadLetters {
  /** The number of dead letters that this call has closed. */
  readonly count: number;
  /**
   * The requested records that had no open dead letter, for example because another process closed it first.
   */
  readonly notOpen: readonly DeadLetterReference[];
}

export const MAX_LISTED_JOBS = 1_000;
const WIRE_MODES = {
  copy: 'DEAD_LETTER_CLOSE_MODE_COPY',
  discard: 'DEAD_LETTER_CLOSE_MODE_DISCARD',
  redeliver: 'DEAD_LETTER_CLOSE_MODE_REDELIVER',
} as const;

/** The state of one call of `DeadLetters.close`. */
interface Closing {
  readonly action: DeadLetterAction;
  /**
   * Whether to ignore DUPLICATE_RESOURCE, which means that a later revision has taken the ID of a dead job.
   * That job stays dead either way.
   */
  readonly skipsCorrected: boolean;
  count: number;
  rejection: TidemarkError | undefined;
}

export class DeadLetters {
  readonly #configs: ConfigCalls;
  readonly #topics: TopicCalls;
  readonly #calls: LeaderCalls;
  readonly #random: () => number;
  readonly #timeoutMs: number;

  constructor(
    configs: ConfigCalls,
    topics: TopicCalls,
    calls: LeaderCalls,
    random: () => number,
    timeoutMs: number,
  ) {
    this.#configs = configs;
    this.#topics = topics;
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

  /** Returns the partitions of a dead-letter topic, or an empty list if the topic does not exist. */
  async partitions(groupId: string, topic: string): Promise<readonly DeadLetterPartition[]> {
    const [described] = await this.#topics.describeMany([topic]);
    const { error, partitions } = described!;
    if (error !== undefined && error.error !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
    return partitions.map(({ partition }) => ({ groupId, topic, partition }));
  }

  listOpen(
    { groupId, topic, topicId = '', partition }: DeadLetterPartition,
    { fromOffset = 0, maxCount = MAX_LISTED_JOBS, includeContent = false }: ListDeadLettersOptions,
    origins: readonly RecordReference[] = [],
  ): Promise<Omit<ListDeadLettersResponseOutput, 'error'>> {
    const request = {
      groupId,
      topic,
      topicId,
      partition,
      fromOffset,
      maxCount,
      includeContent,
      origins: [...origins],
    };
    return this.#calls.callOne(
      request,
      (channel, timeoutMs) => channel.unary(logService.ListDeadLetters, request, { timeoutMs }),
      this.#timeoutMs,
    );
  }

  async close(
    groupId: string,
    action: DeadLetterAction,
    records: 'all' | readonly DeadLetterReference[],
    deadLetterTopic: string | undefined,
  ): Promise<ClosedDeadLetters> {
    const topic = deadLetterTopic ?? (await this.topics([groupId]))[0];
    const partitions = topic === undefined ? [] : await this.partitions(groupId, topic);
    const closing: Closing = { action, skipsCorrected: records === 'all', count: 0, rejection: undefined };
    if (records === 'all') await this.#closeAll(closing, partitions);
    const notOpen = records === 'all' ? [] : await this.#closeNamed(closing, partitions, records);
    const { count, rejection } = closing;
    if (rejection === undefined) return { count, notOpen };
    if (records !== 'all' && records.length === 1) throw rejection;
    const noun = action.mode === 'copy' && action.topic === groupId ? 'jobs' : 'letters';
    const verb = action.mode === 'discard' ? 'discarded' : 'resent';
    const text = `${count} dead ${noun} of ${groupId} were ${verb}, but not all: ${rejection.detail}`;
    throw new TidemarkError(rejection.error, text, { cause: rejection });
  }

  /**
   * Closes the dead letters that exist when the call begins. Resent records can fail again at once, so the
   * loop might never finish without fixed end offsets.
   */
  async #closeAll(closing: Closing, partitions: readonly DeadLetterPartition[]): Promise<void> {
    const ends = await Promise.all(partitions.map((each) => this.listOpen(each, { maxCount: 0 })));
    for (const [at, { topicId, endOffset }] of ends.entries()) {
      const partition = { ...partitions[at]!, topicId };
      for (let fromOffset = 0; fromOffset < endOffset;) {
        const { offsets: open } = await this.listOpen(partition, { fromOffset });
        const offsets = open.filter((offset) => offset < endOffset);
        await this.#closeOffsets(closing, partition, offsets);
        fromOffset = (offsets.at(-1) ?? endOffset) + 1;
      }
    }
  }

  /**
   * Closes the dead letters of the given records, and returns the records for which no dead letter was
   * closed.
   */
  async #closeNamed(
    closing: Closing,
    partitions: readonly DeadLetterPartition[],
    records: readonly DeadLetterReference[],
  ): Promise<readonly DeadLetterReference[]> {
    const left = new Set(records);
    for (const partition of partitions) {
      const letters = await this.#locate(partition, [...left]);
      const history = ({ topicId, leaderEpoch }: (typeof letters)[number]): string =>
        `${topicId} ${leaderEpoch}`;
      for (const key of new Set(letters.map(history))) {
        const own = letters.filter((each) => history(each) === key);
        const { topicId, leaderEpoch } = own[0]!;
        const offsets = own.map(({ offset }) => offset);
        const closed = await this.#closeOffsets(closing, { ...partition, topicId }, offsets, leaderEpoch);
        for (const { record, offset } of own) if (closed.has(offset)) left.delete(record);
      }
    }
    return [...left];
  }

  /**
   * Finds the offsets of the records' dead letters in one partition of the dead-letter topic. The caller
   * closes the dead letters by these offsets, so that a retried request cannot close a later dead letter of
   * the same record.
   */
  async #locate(letters: DeadLetterPartition, records: readonly DeadLetterReference[]) {
    const located = records
      .filter(({ topic, partition }) => topic === letters.topic && partition === letters.partition)
      .map((record) => ({
        record,
        topicId: record.topicId,
        leaderEpoch: record.leaderEpoch,
        offset: record.offset,
      }));
    for (const originals = records.filter(({ topic }) => topic !== letters.topic); originals.length > 0;) {
      const some = originals.splice(0, MAX_LISTED_JOBS);
      const origins = some.map(({ topic, partition, offset }) => ({ topic, partition, offset }));
      const { topicId, originOffsets } = await this.listOpen(letters, { maxCount: 0 }, origins);
      for (const [at, offset] of originOffsets.entries()) {
        if (offset >= 0) located.push({ record: some[at]!, topicId, leaderEpoch: undefined, offset });
      }
    }
    return located;
  }

  async #closeOffsets(
    closing: Closing,
    { groupId, topic, topicId = '', partition }: DeadLetterPartition,
    offsets: readonly number[],
    leaderEpoch?: number,
  ): Promise<ReadonlySet<number>> {
    const { action } = closing;
    const [mode, targetTopic] = [WIRE_MODES[action.mode], action.mode === 'copy' ? action.topic : ''];
    const closed = new Set<number>();
    for (let left = offsets.toSorted((one, other) => one - other); left.length > 0;) {
      const [sent, requestId] = [left.slice(0, MAX_LISTED_JOBS), newMemberId(this.#random)];
      const request = {
        groupId,
        topic,
        topicId,
        partition,
        mode,
        targetTopic,
        offsets: sent,
        requestId,
        ...(leaderEpoch !== undefined && { leaderEpoch }),
      };
      const response = await this.#calls.callOne(
        request,
        (channel, timeoutMs) => channel.unary(logService.CloseDeadLetters, request, { timeoutMs }),
        this.#timeoutMs,
      );
      for (const offset of response.closedOffsets) closed.add(offset);
      const rejection = errorFromDetail(response.rejection);
      if (!closing.skipsCorrected || rejection?.error !== 'DUPLICATE_RESOURCE')
        closing.rejection ??= rejection;
      const { nextOffset = sent.at(-1)! + 1 } = response;
      left = left.filter((offset) => offset >= nextOffset);
    }
    closing.count += closed.size;
    return closed;
  }
}
