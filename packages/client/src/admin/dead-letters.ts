// Lists the dead letters of a share group that are still open, and resends or discards them.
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
  /** Default: 0. */
  readonly fromOffset?: number;
  /** Up to 1,000, which is the default. With 0, they are only counted. */
  readonly maxCount?: number;
  /** Default: false. */
  readonly includeContent?: boolean;
}

/**
 * - `discard` only closes the dead letters. It needs the permission `delete` on the dead-letter topic, and the others need `read`.
 * - `redeliver` delivers the original records again, only to this group. They must still be in their topics, which the caller must be allowed to
 *   read. If a broker fails meanwhile, a record can be delivered twice.
 * - `copy` appends the records to `topic`, exactly once and to the partitions of their keys. All groups of that topic get them. The topic with the
 *   name of the group takes the dead letters of all topics. Any other topic takes only those of its own records.
 */
export type DeadLetterAction =
  | { readonly mode: 'discard' }
  | { readonly mode: 'redeliver' }
  | { readonly mode: 'copy'; readonly topic: string };

/** A record in the dead-letter topic, or the original record of one. `topicId` and `leaderEpoch` apply only to the former. */
export interface DeadLetterReference extends RecordReference {
  readonly topicId?: string | undefined;
  /** Without it, the offset can name another dead letter after a restore or an unclean election. */
  readonly leaderEpoch?: number | undefined;
}

export interface ClosedDeadLetters {
  /** The number of dead letters that this call has closed. */
  readonly count: number;
  /** The named records that had no open dead letter, for example because another process was first. */
  readonly notOpen: readonly DeadLetterReference[];
}

export const MAX_LISTED_JOBS = 1_000;
const WIRE_MODES = {
  copy: 'DEAD_LETTER_CLOSE_MODE_COPY',
  discard: 'DEAD_LETTER_CLOSE_MODE_DISCARD',
  redeliver: 'DEAD_LETTER_CLOSE_MODE_REDELIVER',
} as const;

/** The progress of one call. */
interface Closing {
  readonly action: DeadLetterAction;
  /** Whether a job whose ID a later revision has stays dead without an error. */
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

  /** Empty if the dead-letter topic does not exist. */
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

  /** Ends at the current end of each partition, because resent records can fail again at once. */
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

  /** Returns the records whose dead letters it has not closed. */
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
   * The dead letters of these records in one partition. They are then closed by their own offsets, so that a repeated request cannot close a later
   * dead letter of the same record.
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
