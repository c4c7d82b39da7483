// The states of share partitions that this broker coordinates, in its partitions of `__share_group_state`.

import { isFailure, SHARE_STATE_TOPIC, type BrokerId, type Failure, type TopicId } from '@tidemark/core';
import type { MetadataImage } from '@tidemark/controller';
import {
  shareStateKey,
  ShareStateShard,
  type ReadShareStateResponse,
  type SharePartitionId,
  type ShareSnapshot,
  type ShareStateRequest,
  type ShareStateTypes,
} from '@tidemark/queue';
import { CoordinatedPartition, type Unnumbered } from '../coordinator/coordinated-partition.ts';
import type { CoordinatedPartitionOptions, CoordinatorOptions } from '../coordinator/coordinator-options.ts';
import { Coordinator, type CoordinatorStatus } from '../coordinator/coordinator.ts';
import { DeletedTopicCleaner } from '../coordinator/deleted-topic-cleaner.ts';
import type { LeadershipListener } from '../partition.ts';

export interface ShareStateCoordinatorOptions extends CoordinatorOptions {
  readonly self: BrokerId;
  /** The metadata image that the local partitions have applied. */
  readonly image: () => MetadataImage;
}

const MAX_RECORDS_PER_WRITE = 1_000;

class CoordinatedShareStates extends CoordinatedPartition<ShareStateTypes> {
  readonly #shard: ShareStateShard;

  constructor(options: CoordinatedPartitionOptions) {
    const shard = new ShareStateShard();
    super(options, shard);
    this.#shard = shard;
  }

  describe(id: SharePartitionId): ShareSnapshot | undefined | Failure {
    return this.refusal() ?? this.#shard.describe(id);
  }

  states(): ReturnType<ShareStateShard['states']> | readonly [] {
    return this.refusal() === undefined ? this.#shard.states() : [];
  }

  async deleteMissing(exists: (topicId: TopicId) => boolean): Promise<void> {
    await this.writeAll((_time, max) => this.#shard.deleteMissing(exists, max), MAX_RECORDS_PER_WRITE);
  }
}

export class ShareStateCoordinator {
  readonly #options: ShareStateCoordinatorOptions;
  readonly #coordinator: Coordinator<ShareStateTypes, CoordinatedShareStates>;
  #cleaning: DeletedTopicCleaner | undefined;

  constructor(options: ShareStateCoordinatorOptions) {
    this.#options = options;
    this.#coordinator = new Coordinator({
      ...options,
      topic: SHARE_STATE_TOPIC,
      keyName: 'share partition',
      open: (partition) => new CoordinatedShareStates(partition),
    });
  }

  /** Call this before the replica manager opens its partitions. */
  follow(source: { followLeaderships(listener: LeadershipListener): () => void }): void {
    this.#coordinator.follow(source);
    this.#cleaning = new DeletedTopicCleaner(
      this.#options,
      'removing the share group states of deleted topics',
      async (exists) => {
        for (const served of this.#coordinator.partitions) await served.deleteMissing(exists);
      },
    );
  }

  /** Sends a request to the coordinator of the share partition, if it is this broker. */
  async ask(request: Unnumbered<ShareStateRequest>): Promise<{ readonly ok: true } | ReadShareStateResponse> {
    const found = this.#coordinator.find(shareStateKey(request.id));
    return isFailure(found) ? found : found.ask(request).answer;
  }

  /** The committed state. */
  describe(id: SharePartitionId): ShareSnapshot | undefined | Failure {
    const found = this.#coordinator.find(shareStateKey(id));
    return isFailure(found) ? found : found.describe(id);
  }

  /** The committed states of all partitions that this broker serves. */
  *states(): ReturnType<ShareStateShard['states']> {
    for (const served of this.#coordinator.partitions) yield* served.states();
  }

  get status(): CoordinatorStatus {
    return this.#coordinator.status;
  }

  /** Answers all waiting requests. */
  async close(): Promise<void> {
    this.#coordinator.close();
    await this.#cleaning?.close();
  }
}
