// Manages the positions of partitions: looks them up, resets them if they are invalid or the topic was
// replaced, and validates them after a leader change (KIP-320). Results for an outdated position are ignored.
import { TidemarkError } from '@tidemark/core';
import { logService } from '@tidemark/grpc';
import type { OffsetForLeaderEpochResultOutput } from '@tidemark/messages';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { LeaderCalls, LeaderRequest } from '../metadata/leader-calls.ts';
import { mergeRequests } from '../metadata/merged-requests.ts';
import {
  offsetLookup,
  type LookupSpec,
  type OffsetLookup,
  type OffsetSpec,
} from '../metadata/offset-lookup.ts';
import type { ConsumerSettings } from '../settings/consumer-settings.ts';
import type { ConsumerPartition } from './consumer-partition.ts';
import type { UnreadDeletion } from './deleted-records.ts';
import { LogTruncationError, type LogTruncation, type ResumedTruncation } from './log-truncation.ts';

/** Looks up the group's committed offset; undefined if there is none. `leaderEpoch` is -1 if unknown. */
export type CommittedOffsetLookup = (
  at: TopicPartition,
) => Promise<{ readonly offset: number; readonly leaderEpoch: number } | undefined>;

export interface PositionManagerOptions {
  readonly settings: ConsumerSettings;
  readonly calls: LeaderCalls;
  /** Set for consumers with a group. */
  readonly committed: CommittedOffsetLookup | undefined;
  readonly wallMs: () => number;
  /** Current id of the topic with this name; undefined if unknown. */
  readonly topicId: (topic: string) => string | undefined;
  /** Called when the start position was found for a partition in which the group has no committed offset. */
  readonly onGroupStart: (partition: ConsumerPartition) => void;
  /** The partition is ready to be fetched. */
  readonly onFound: (partition: ConsumerPartition) => void;
  /** The lookup failed. The caller retries it if the error is retriable. */
  readonly onProblem: (partition: ConsumerPartition, error: unknown) => void;
  /** Stops the partition until the application decides how to continue. */
  readonly fail: (partition: ConsumerPartition, error: TidemarkError) => void;
  /** Records were truncated, and the application continues at another position. */
  readonly onTruncation: (truncation: ResumedTruncation) => void;
  /** Records were deleted before the application read them. */
  readonly onDeletion: (deletion: UnreadDeletion) => void;
  readonly moveTo: (partition: ConsumerPartition, spec: OffsetSpec) => void;
  /** Discards fetched batches. */
  readonly clear: (partition: ConsumerPartition) => void;
}

/** Asks where `leaderEpoch` ends. */
interface EpochQuery extends TopicPartition {
  readonly leaderEpoch: number;
  /** The epoch of the leader that was asked last. */
  currentLeaderEpoch: number;
}

export class PositionManager {
  readonly #options: PositionManagerOptions;
  readonly #lookUp: OffsetLookup;
  readonly #lookUpGroupStart: OffsetLookup;
  readonly #requestEpochEnds: LeaderRequest<EpochQuery, OffsetForLeaderEpochResultOutput>;

  constructor(options: PositionManagerOptions) {
    const { calls, settings } = options;
    this.#options = options;
    this.#lookUp = offsetLookup(calls, settings.isolationLevel);
    this.#lookUpGroupStart = offsetLookup(calls, settings.isolationLevel, settings.group?.groupId);
    this.#requestEpochEnds = mergeRequests((channel, queries, timeoutMs) => {
      // Read the epoch for each attempt, because FENCED_LEADER_EPOCH means that there is a newer one.
      for (const query of queries) query.currentLeaderEpoch = calls.leaderEpoch(query);
      return channel.unary(logService.OffsetForLeaderEpoch, { partitions: [...queries] }, { timeoutMs });
    });
  }

  /** Applies `auto.offset.reset` if the position is missing or invalid. */
  reset(partition: ConsumerPartition): void {
    const cause = partition.rejection;
    const position = partition.position;
    if (cause?.error === 'CORRUPT_MESSAGE') {
      const text = `${partition.name}@${position}: ${cause.detail}; seek to a later offset to skip it`;
      this.#options.fail(partition, new TidemarkError('CORRUPT_MESSAGE', text, { cause }));
      return;
    }
    if (cause?.error === 'UNKNOWN_TOPIC_ID') {
      this.#changeTopic(partition);
      return;
    }
    const spec = this.#resetTo();
    if (spec !== undefined) {
      if (cause?.error === 'OFFSET_OUT_OF_RANGE') void this.#skipDeleted(partition, spec);
      else this.#options.moveTo(partition, spec);
      return;
    }
    const what =
      position < 0
        ? 'there is no committed offset, and auto.offset.reset is none'
        : `offset ${position} is outside the log, and auto.offset.reset is none`;
    const remedy = 'seek to a position, or set auto.offset.reset to earliest or latest';
    const text = `${partition.name}: ${what}; ${remedy}`;
    this.#options.fail(partition, new TidemarkError('OFFSET_OUT_OF_RANGE', text, { cause }));
  }

  /**
   * If the position is below the log start offset, resumes there, even with `latest`, because jumping to the
   * end would skip existing records. If it is beyond the end, applies `auto.offset.reset`.
   */
  async #skipDeleted(partition: ConsumerPartition, spec: OffsetSpec): Promise<void> {
    const { settings, moveTo, onDeletion, onProblem } = this.#options;
    const { generation, position: from, topic, partition: index } = partition;
    partition.busy = true;
    try {
      const target = { topic, partition: index, spec: 'start' as const };
      const [start] = await this.#lookUp([target], settings.requestTimeoutMs);
      if (partition.generation !== generation) return;
      const { offset: to, leaderEpoch } = start!;
      if (from >= to) {
        moveTo(partition, spec);
        return;
      }
      moveTo(partition, to);
      partition.epoch = leaderEpoch;
      onDeletion({ topic, partition: index, from, to, count: to - from });
    } catch (error) {
      if (partition.generation === generation) onProblem(partition, error);
    }
  }

  /**
   * The topic was deleted and recreated, so the old position is meaningless and none of its records were
   * read. Reads the new topic from its start, or fails with `auto.offset.reset=none`. If a lagging broker
   * reports the old topic again, the partition returns to its old position.
   */
  #changeTopic(partition: ConsumerPartition): void {
    const { topicId, onFound, onTruncation, fail, moveTo } = this.#options;
    const { topic, partition: index, position, epoch } = partition;
    const present = topicId(topic);
    if (present === undefined || present === partition.topicId) {
      partition.rejection = undefined;
      onFound(partition);
      return;
    }
    const before = partition.leaveTopicFor(present);
    if (before !== undefined) {
      moveTo(partition, before.position);
      partition.epoch = before.epoch;
      partition.takenEpoch = before.epoch;
      return;
    }
    if (position <= 0) {
      // No records of the old topic had been read.
      moveTo(partition, 'start');
      return;
    }
    const reported = {
      topic,
      partition: index,
      position,
      positionEpoch: epoch,
      divergentOffset: 0,
      divergentEpoch: undefined,
      isOtherTopic: true,
    };
    if (this.#resetTo() === undefined) {
      fail(partition, new LogTruncationError(reported));
      return;
    }
    moveTo(partition, 'start');
    onTruncation({ ...reported, resumedAt: 'start' });
  }

  /** The position according to `auto.offset.reset`; undefined for `none`. */
  #resetTo(): Exclude<OffsetSpec, number> | undefined {
    const { settings, wallMs } = this.#options;
    const { reset } = settings;
    // Clamp to 0, because the duration may reach back before 1970 and negative timestamps have special
    // meanings.
    if (reset.kind === 'by-duration') return { timestampMs: Math.max(0, wallMs() - reset.durationMs) };
    if (reset.kind === 'none') return undefined;
    return reset.kind === 'earliest' ? 'start' : 'end';
  }

  async find(partition: ConsumerPartition): Promise<void> {
    const { settings } = this.#options;
    if (partition.wanted === undefined && this.#options.committed !== undefined) {
      await this.#findCommitted(partition, this.#options.committed);
      return;
    }
    if (partition.wanted === undefined) {
      this.reset(partition);
      if (partition.needsSeek) return;
    }
    const { wanted, generation, topic } = partition;
    if (wanted === undefined || typeof wanted === 'number') return;
    partition.busy = true;
    try {
      const target = { topic, partition: partition.partition };
      const lookUpAll = partition.isGroupStart ? this.#lookUpGroupStart : this.#lookUp;
      const lookUp = (spec: LookupSpec) => lookUpAll([{ ...target, spec }], settings.requestTimeoutMs);
      let [found] = await lookUp(wanted);
      // There is no record after the timestamp yet. The next one will be at the end.
      if (found!.offset < 0) [found] = await lookUp('end');
      if (partition.generation !== generation) return;
      if (partition.isGroupStart && found!.isBound !== true && this.#resetTo() === undefined) {
        this.reset(partition);
        return;
      }
      partition.position = found!.offset;
      partition.epoch = found!.leaderEpoch;
      if (partition.isGroupStart) this.#options.onGroupStart(partition);
      partition.isGroupStart = false;
      this.#options.onFound(partition);
    } catch (error) {
      if (partition.generation === generation) this.#options.onProblem(partition, error);
    }
  }

  /**
   * Starts at the group's committed offset. If there is none, the first applicable rule decides:
   * 1. A group that is bound to the topic starts where its first binding took effect.
   * 2. A partition created after the group began to read is read from its start.
   * 3. Otherwise, `auto.offset.reset` applies.
   */
  async #findCommitted(partition: ConsumerPartition, committed: CommittedOffsetLookup): Promise<void> {
    const { generation } = partition;
    partition.busy = true;
    try {
      const found = await committed(partition);
      if (partition.generation !== generation) return;
      if (found === undefined) {
        partition.busy = false;
        const { topicId } = partition;
        // Ask the leader even with `auto.offset.reset=none`, because a group that is bound to the topic has a
        // start position anyway. `find` reports the error if the group is not bound.
        this.#options.moveTo(partition, partition.isNew ? 'start' : (this.#resetTo() ?? 'start'));
        partition.isGroupStart = true;
        // Restore the topic ID, which `moveTo` has cleared, to detect a topic that is recreated during the
        // lookup.
        partition.topicId = topicId;
        return;
      }
      partition.position = found.offset;
      // With this epoch, the position is validated against the leader's log (KIP-320).
      partition.epoch = found.leaderEpoch;
      partition.takenEpoch = found.leaderEpoch;
      this.#options.onFound(partition);
    } catch (error) {
      if (partition.generation === generation) this.#options.onProblem(partition, error);
    }
  }

  /**
   * Checks that the new leader's log contains all records read so far. If not, the truncation is reported.
   */
  async validate(partition: ConsumerPartition): Promise<void> {
    const { calls, settings } = this.#options;
    const { generation, topic, epoch } = partition;
    partition.busy = true;
    const query = { topic, partition: partition.partition, leaderEpoch: epoch, currentLeaderEpoch: -1 };
    try {
      const [response] = await calls.call([query], this.#requestEpochEnds, settings.requestTimeoutMs);
      if (partition.generation !== generation) return;
      const { topicId } = partition;
      if (response!.topicId !== '' && topicId !== '' && response!.topicId !== topicId) {
        // The leader already knows a new topic of this name. Its epochs say nothing about the records of the
        // old one.
        throw new TidemarkError('UNKNOWN_TOPIC_ID', 'the topic was deleted and created again');
      }
      partition.checkedEpoch = query.currentLeaderEpoch;
      this.#compare(partition, response!);
      if (partition.generation === generation) this.#options.onFound(partition);
    } catch (error) {
      if (partition.generation === generation) this.#options.onProblem(partition, error);
    }
  }

  #compare(partition: ConsumerPartition, response: OffsetForLeaderEpochResultOutput): void {
    const { topic, partition: index, position, epoch, fetchPosition } = partition;
    const { endOffset, leaderEpoch } = response;
    const location = { topic, partition: index, position, positionEpoch: epoch };
    if (endOffset < 0 || leaderEpoch < 0) {
      // Kafka's UNDEFINED_EPOCH_OFFSET. At position 0, there is nothing that could differ.
      if (fetchPosition <= 0) return;
      this.#truncated(partition, { ...location, divergentOffset: undefined, divergentEpoch: undefined });
      return;
    }
    if (endOffset >= fetchPosition) return;
    if (endOffset < position) {
      this.#truncated(partition, { ...location, divergentOffset: endOffset, divergentEpoch: leaderEpoch });
      return;
    }
    // Only prefetched records are affected, which the application has not seen.
    this.#options.clear(partition);
    partition.epoch = leaderEpoch;
  }

  #truncated(partition: ConsumerPartition, truncation: LogTruncation): void {
    const { clear, fail, moveTo, onTruncation } = this.#options;
    const { divergentOffset, divergentEpoch } = truncation;
    const spec = this.#resetTo();
    if (spec === undefined) {
      clear(partition);
      fail(partition, new LogTruncationError(truncation));
      return;
    }
    // Resume at the point of divergence, since the records from there on have not been read (KIP-320).
    const resumedAt = divergentOffset ?? spec;
    const { checkedEpoch } = partition;
    moveTo(partition, resumedAt);
    if (divergentEpoch !== undefined) {
      partition.epoch = divergentEpoch;
      partition.checkedEpoch = checkedEpoch;
    }
    onTruncation({ ...truncation, resumedAt });
  }
}
