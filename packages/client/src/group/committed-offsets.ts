// Fetches the group's committed offsets from its coordinator. Lookups made in the same task share one
// request.
import { TidemarkError } from '@tidemark/core';
import { errorFromDetail, groupService } from '@tidemark/grpc';
import type { CommittedOffsetOutput } from '@tidemark/messages';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { topicPartitionKey } from './assignment.ts';
import type { CoordinatorCaller, CoordinatorCallOptions } from './coordinator-calls.ts';

export interface CommittedOffset extends TopicPartition {
  /** Offset of the next record to read. */
  readonly offset: number;
  /** Leader epoch of the preceding record; -1 if unknown. */
  readonly leaderEpoch: number;
  readonly metadata: string;
  readonly commitTimestampMs: number;
}

export function committedOffset(response: CommittedOffsetOutput): CommittedOffset | undefined {
  if (response.offset < 0) return undefined;
  const { topic, partition, offset, metadata, commitTimestampMs } = response;
  return { topic, partition, offset, leaderEpoch: response.leaderEpoch ?? -1, metadata, commitTimestampMs };
}

/**
 * A partition with its topic id, so that offsets of another topic with the same name are excluded. `topicId`
 * is empty if unknown.
 */
export interface OffsetPartition extends TopicPartition {
  readonly topicId: string;
}

export interface CommittedOffsetResult {
  readonly committed: CommittedOffset | undefined;
  /** The topic that the coordinator looked up. Empty if it does not know the topic. */
  readonly topicId: string;
  /**
   * All records of the partition are newer than the group's subscription, because the group has read a
   * deleted topic with the same name.
   */
  readonly startsAtBeginning: boolean;
}

/**
 * A variant of FetchOffsets that waits for open transactions which may change one of the offsets. It turns a
 * partition's UNSTABLE_OFFSET_COMMIT into an error of the whole response, so that the call is retried.
 */
const fetchStable = {
  ...groupService.FetchOffsets,
  responseDeserialize: (bytes: Buffer) => {
    const response = groupService.FetchOffsets.responseDeserialize(bytes);
    const unstable = response.offsets.find(({ error }) => error?.name === 'UNSTABLE_OFFSET_COMMIT');
    return unstable === undefined ? response : { ...response, error: unstable.error };
  },
};

export class CommittedOffsets {
  readonly #calls: CoordinatorCaller;
  readonly #groupId: string;
  readonly #callOptions: () => CoordinatorCallOptions;
  #next:
    | {
        readonly partitions: OffsetPartition[];
        readonly response: Promise<Map<string, CommittedOffsetOutput | TidemarkError>>;
      }
    | undefined;

  constructor(calls: CoordinatorCaller, groupId: string, callOptions: () => CoordinatorCallOptions) {
    this.#calls = calls;
    this.#groupId = groupId;
    this.#callOptions = callOptions;
  }

  /**
   * Returns the committed offset, if there is one, and its topic. Rejects with UNKNOWN_TOPIC_ID if the
   * coordinator does not know the topic.
   */
  async find(at: OffsetPartition): Promise<CommittedOffsetResult> {
    let next = this.#next;
    if (next === undefined) {
      const partitions: OffsetPartition[] = [];
      const response = Promise.resolve().then(() => {
        this.#next = undefined;
        return this.#queryEach(partitions);
      });
      next = { partitions, response };
      this.#next = next;
    }
    next.partitions.push({ topic: at.topic, partition: at.partition, topicId: at.topicId });
    const found = (await next.response).get(topicPartitionKey(at));
    if (found instanceof TidemarkError) throw found;
    const error = errorFromDetail(found?.error);
    if (error !== undefined) throw error;
    if (found === undefined) return { committed: undefined, topicId: '', startsAtBeginning: false };
    const { topicId, startsAtBeginning } = found;
    return { committed: committedOffset(found), topicId, startsAtBeginning };
  }

  /**
   * Returns offsets by partition name, without partitions that have no commit. Partitions of topics that the
   * client may not describe map to the error.
   */
  async fetchEach(
    partitions: readonly TopicPartition[],
  ): Promise<Map<string, CommittedOffset | TidemarkError>> {
    const requested = await this.#queryEach(
      partitions.map(({ topic, partition }) => ({ topic, partition, topicId: '' })),
    );
    const found = new Map<string, CommittedOffset | TidemarkError>();
    for (const [name, response] of requested) {
      const offset = response instanceof TidemarkError ? response : committedOffset(response);
      if (offset !== undefined) found.set(name, offset);
    }
    return found;
  }

  /**
   * Brokers reject the whole request if the client may not describe one of the topics. Query each topic
   * separately in that case.
   */
  async #queryEach(
    partitions: readonly OffsetPartition[],
  ): Promise<Map<string, CommittedOffsetOutput | TidemarkError>> {
    try {
      return await this.#send(partitions);
    } catch (error) {
      if (!(error instanceof TidemarkError) || error.error !== 'TOPIC_AUTHORIZATION_FAILED') throw error;
      const topics = [...new Set(partitions.map(({ topic }) => topic))];
      if (topics.length === 1) return new Map(partitions.map((each) => [topicPartitionKey(each), error]));
      const found = new Map<string, CommittedOffsetOutput | TidemarkError>();
      for (const topic of topics) {
        const ofTopic = await this.#queryEach(partitions.filter((each) => each.topic === topic));
        for (const [name, offset] of ofTopic) found.set(name, offset);
      }
      return found;
    }
  }

  /** Returns offsets by partition name, without partitions that have no commit. */
  async fetch(partitions: readonly TopicPartition[]): Promise<Map<string, CommittedOffset>> {
    const requested = await this.#send(
      partitions.map(({ topic, partition }) => ({ topic, partition, topicId: '' })),
    );
    const found = [...requested.values()].map(committedOffset).filter((each) => each !== undefined);
    return new Map(found.map((each) => [topicPartitionKey(each), each]));
  }

  async #send(partitions: readonly OffsetPartition[]): Promise<Map<string, CommittedOffsetOutput>> {
    const request = { groupId: this.#groupId, partitions: [...partitions], requireStable: true };
    const response = await this.#calls.call(fetchStable, () => request, this.#callOptions());
    const error = errorFromDetail(response.error);
    if (error !== undefined) throw error;
    return new Map(response.offsets.map((each) => [topicPartitionKey(each), each]));
  }
}
