// The topics in the client's metadata, and the errors of topics that brokers do not describe. A partition
// never returns to an older leader epoch (KIP-320). Synchronous.
import { TidemarkError } from '@tidemark/core';
import { errorFromDetail, type clusterService, type ResponseOf } from '@tidemark/grpc';
import type { TopicInfo } from './cluster-info.ts';

export type TopicMetadataResponse = ResponseOf<typeof clusterService.GetMetadata>['topics'][number];

/** The partition that a response refers to. `topicId` is empty if the response lacks it. */
export interface ResponsePartition {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

export interface LeaderHint {
  readonly leaderId: number;
  readonly leaderEpoch: number;
}

export class TopicMetadataCache {
  readonly #topics = new Map<string, TopicInfo>();
  readonly #errors = new Map<string, TidemarkError>();
  /** The value of `leadersLearned` when the current leader was learned, by topic and partition. */
  readonly #learnedAt = new Map<string, number[]>();
  #leadersLearned = 0;

  get all(): Iterable<TopicInfo> {
    return this.#topics.values();
  }

  /**
   * A counter that increases whenever a new leader of any partition is learned. It serves as a logical clock
   * for `learnedAt`.
   */
  get leadersLearned(): number {
    return this.#leadersLearned;
  }

  get(name: string): TopicInfo | undefined {
    return this.#topics.get(name);
  }

  error(name: string): TidemarkError | undefined {
    return this.#errors.get(name);
  }

  learnedAt(topic: string, partition: number): number {
    return this.#learnedAt.get(topic)?.[partition] ?? 0;
  }

  learn({ name, topicId: id, internal, ...topic }: TopicMetadataResponse): void {
    const error = errorFromDetail(topic.error);
    if (error !== undefined) {
      if (error.error === 'UNKNOWN_TOPIC_OR_PARTITION' || error.error === 'UNKNOWN_TOPIC_ID') {
        this.forget(name);
      }
      this.#errors.set(name, error);
      return;
    }
    this.#errors.delete(name);
    const last = this.#topics.get(name);
    const known = last?.id === id ? last.partitions : [];
    // The partition count only grows. A response with fewer partitions comes from a broker that lags behind.
    const partitions = [...known];
    for (const heard of topic.partitions) {
      const before = known[heard.partition];
      const isOld = before !== undefined && before.leaderEpoch > heard.leaderEpoch;
      partitions[heard.partition] = isOld ? before : heard;
      if (before === undefined || before.leaderEpoch < heard.leaderEpoch) {
        this.#noteLeader(name, heard.partition, heard.leaderId);
      }
    }
    this.#topics.set(name, { name, id, internal, partitions });
  }

  /** Returns true if the hint is newer than the metadata. */
  learnLeader(
    { topic, topicId, partition }: ResponsePartition,
    { leaderId, leaderEpoch }: LeaderHint,
  ): boolean {
    const info = this.#topics.get(topic);
    const known = info?.partitions[partition];
    if (info === undefined || known === undefined || leaderEpoch <= known.leaderEpoch) return false;
    // Leader epochs of a deleted topic do not apply to a new topic with the same name. A higher epoch would
    // block all updates for the new topic.
    if (topicId !== '' && topicId !== info.id) return false;
    const partitions = [...info.partitions];
    partitions[partition] = { ...known, leaderId, leaderEpoch };
    this.#topics.set(topic, { ...info, partitions });
    this.#noteLeader(topic, partition, leaderId);
    return true;
  }

  markUnknown(name: string): void {
    this.#errors.set(name, new TidemarkError('UNKNOWN_TOPIC_OR_PARTITION'));
  }

  forgetError(name: string): void {
    this.#errors.delete(name);
  }

  forget(name: string): void {
    this.#errors.delete(name);
    this.#topics.delete(name);
    this.#learnedAt.delete(name);
  }

  /** Removes the metadata of all topics that are not in `names`. Their recorded errors are kept. */
  keepOnly(names: ReadonlySet<string>): void {
    for (const name of this.#topics.keys()) {
      if (names.has(name)) continue;
      this.#topics.delete(name);
      this.#learnedAt.delete(name);
    }
  }

  #noteLeader(topic: string, partition: number, leaderId: number): void {
    if (leaderId < 0) return;
    const learnedAt = this.#learnedAt.get(topic) ?? [];
    this.#leadersLearned += 1;
    learnedAt[partition] = this.#leadersLearned;
    this.#learnedAt.set(topic, learnedAt);
  }
}
