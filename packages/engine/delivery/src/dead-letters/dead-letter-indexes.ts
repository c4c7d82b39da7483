// The open dead letters in the partitions that this broker leads. A partition is read when its leadership
// begins, or else when a request or the metrics first need it.

import { DEAD_LETTER_TOPIC_CONFIG } from '@tidemark/config';
import type { MetadataImage } from '@tidemark/controller';
import { failure, isFailure, type Failure, type ProducerId } from '@tidemark/core';
import type { LeadershipListener, Partition, ReplicaManager, PartitionAddress } from '@tidemark/replica';
import { DeadLetterIndex, type DeadLetterIndexOptions } from './dead-letter-index.ts';
import { OriginCalls, type OriginCallsOptions } from './origin-calls.ts';
import { ResendProducers } from './resend-producers.ts';

export interface DeadLetterIndexesOptions
  extends Omit<DeadLetterIndexOptions, 'image' | 'origins' | 'producers'>, OriginCallsOptions {
  readonly replicas: Pick<ReplicaManager, 'findPartition'>;
  readonly newProducerId: () => Promise<ProducerId | Failure>;
}

export class DeadLetterIndexes implements LeadershipListener {
  readonly #options: DeadLetterIndexesOptions & DeadLetterIndexOptions;
  /** Map from each led partition of a dead-letter topic to a map from group ID to the group's index. */
  readonly #indexes = new Map<Partition, Map<string, DeadLetterIndex>>();
  /**
   * Cache of the map from dead-letter topic to group IDs. It is kept per metadata image, because many
   * leaderships begin with the same image.
   */
  readonly #groups = new WeakMap<MetadataImage, Map<string, string[]>>();
  #isClosed = false;

  constructor(options: DeadLetterIndexesOptions) {
    this.#options = {
      ...options,
      origins: new OriginCalls(options),
      producers: new ResendProducers(options.newProducerId),
    };
  }

  began(partition: Partition): void {
    const { log, topic } = partition;
    if (this.#isClosed || log.nextOffset === log.logStartOffset) return;
    for (const groupId of this.groupsWritingTo(topic))
      this.#getOrCreateIndex(partition, groupId).resume().catch(this.#options.onFatal);
  }

  ended(partition: Partition): void {
    for (const index of this.#indexes.get(partition)?.values() ?? []) index.end();
    this.#indexes.delete(partition);
  }

  /**
   * Returns the group's index for a partition that this broker leads. Fails with INVALID_REQUEST if the
   * partition is not in the group's dead-letter topic.
   */
  find(groupId: string, address: PartitionAddress): DeadLetterIndex | Failure {
    if (this.#isClosed) return failure('NOT_LEADER_OR_FOLLOWER', 'this broker is shutting down');
    const partition = this.#options.replicas.findPartition(address);
    if (isFailure(partition)) return partition;
    const error = partition.checkLeader(undefined);
    if (error !== undefined) return error;
    if (this.deadLetterTopic(groupId) !== partition.topic) {
      const message = `${partition.topic} is not the dead-letter topic of group ${groupId.slice(0, 64)}: see its ${DEAD_LETTER_TOPIC_CONFIG}`;
      return failure('INVALID_REQUEST', message);
    }
    return this.#getOrCreateIndex(partition, groupId);
  }

  /** The dead-letter topic of a group, or an empty string. */
  deadLetterTopic(groupId: string): string {
    return this.#options.image().groupConfigs(groupId).get(DEAD_LETTER_TOPIC_CONFIG) ?? '';
  }

  close(): void {
    this.#isClosed = true;
    for (const partition of this.#indexes.keys()) this.ended(partition);
  }

  /** The groups with this dead-letter topic. */
  groupsWritingTo(topic: string): readonly string[] {
    const image = this.#options.image();
    const owner = image.queueOwning(topic);
    let groups = this.#groups.get(image);
    if (groups === undefined) {
      this.#groups.set(image, (groups = new Map<string, string[]>()));
      for (const groupId of image.configuredGroups()) {
        const name = this.deadLetterTopic(groupId);
        if (groups.get(name)?.push(groupId) === undefined) groups.set(name, [groupId]);
      }
    }
    const others = groups.get(topic) ?? [];
    return owner?.role === 'dead-letters' ? [owner.queue.name, ...others] : others;
  }

  #getOrCreateIndex(partition: Partition, groupId: string): DeadLetterIndex {
    const groups = this.#indexes.get(partition) ?? new Map<string, DeadLetterIndex>();
    this.#indexes.set(partition, groups);
    const known = groups.get(groupId);
    if (known !== undefined) return known;
    for (const [other, index] of groups) {
      if (this.deadLetterTopic(other) === partition.topic) continue;
      index.end();
      groups.delete(other);
    }
    const index = new DeadLetterIndex(partition, groupId, this.#options);
    groups.set(groupId, index);
    return index;
  }
}
