// The states of share partitions that this broker coordinates, in its partitions of `__share_group_state`.

import type { MetadataImage } from '@tidemark/controller';
import {
  isFailure,
  SHARE_STATE_TOPIC,
  type BrokerId,
  type Failure,
  type TopicId,
  type StateGrowth,
} from '@tidemark/core';
import {
  shareStateKey,
  ShareStateShard,
  type RateLimit,
  type ReadShareStateResponse,
  type SharePartitionId,
  type ShareSnapshot,
  type ShareStateRequest,
  type ShareStateShardTypes,
  type StoredRateWindow,
  type StoredSlots,
} from '@tidemark/queue';
import type { LeadershipListener } from '@tidemark/replica';
import { CoordinatedPartition, type WithoutRequestId } from '../coordinator/coordinated-partition.ts';
import type { CoordinatedPartitionOptions, CoordinatorOptions } from '../coordinator/coordinator-options.ts';
import { Coordinator, type CoordinatorStatus } from '../coordinator/coordinator.ts';
import {
  DeletedTopicCleaner,
  type DeletedTopicCleanerOptions,
} from '../coordinator/deleted-topic-cleaner.ts';
import { ActiveLimiter } from './active-limiter.ts';
import { RateLimiter } from './rate-limiter.ts';

export interface ShareStateCoordinatorOptions extends CoordinatorOptions, DeletedTopicCleanerOptions {
  readonly self: BrokerId;
  /** The current rate limit of a group. */
  readonly rateLimit: (groupId: string) => RateLimit | undefined;
  /** The current `share.max.active.records` of a group. */
  readonly maxActive: (groupId: string) => number | undefined;
  /** The maximum number of batches in a page of a state. */
  readonly pageBatches: number;
}

const MAX_RECORDS_PER_WRITE = 1_000;

/**
 * False if the group can only get the records of one partition, whose leader then counts the active records
 * itself.
 */
export function needsSlotCoordinator(image: MetadataImage, groupId: string): boolean {
  const ownTopic = image.queue(groupId) && image.topicByName(groupId);
  return ownTopic?.partitions.length !== 1 || image.boundTopics(groupId).length > 0;
}

class CoordinatedShareStates extends CoordinatedPartition<ShareStateShardTypes> {
  /** Ticks move batches to pages, and writes wait for that. */
  protected override readonly tickGrowth = 'decided';
  readonly #shard: ShareStateShard;
  readonly #rateLimit: ShareStateCoordinatorOptions['rateLimit'];
  /**
   * Map from group ID to its rate limiter. A limiter is removed when the group has not started any records
   * recently.
   */
  readonly #limiters = new Map<string, RateLimiter>();
  readonly #activeLimiters = new Map<string, ActiveLimiter>();
  readonly #settings: Pick<ShareStateCoordinatorOptions, 'image' | 'maxActive'>;
  #grantCount = 0;

  constructor(
    options: CoordinatedPartitionOptions,
    { pageBatches, rateLimit, image, maxActive }: ShareStateCoordinatorOptions,
  ) {
    const shard = new ShareStateShard({ pageBatches });
    super(options, shard);
    this.#shard = shard;
    this.#rateLimit = rateLimit;
    this.#settings = { image, maxActive };
  }

  override end(): void {
    super.end();
    for (const limiter of [...this.#limiters.values(), ...this.#activeLimiters.values()]) limiter.close();
  }

  /** Undefined if the group has no rate limit. */
  limiter(groupId: string): RateLimiter | Failure | undefined {
    return this.rejection() ?? this.#limiters.get(groupId) ?? this.#openLimiter(groupId, undefined);
  }

  /** Undefined if the group needs no slots from a coordinator. */
  activeLimiter(groupId: string): ActiveLimiter | Failure | undefined {
    return (
      this.rejection() ?? this.#activeLimiters.get(groupId) ?? this.#openActiveLimiter(groupId, undefined)
    );
  }

  settingsChanged(groupIds?: readonly string[]): void {
    for (const limiters of [this.#limiters, this.#activeLimiters])
      for (const groupId of groupIds ?? [...limiters.keys()]) limiters.get(groupId)?.update();
  }

  describe(id: SharePartitionId): ShareSnapshot | undefined | Failure {
    return this.rejection() ?? this.#shard.describe(id);
  }

  states(): ReturnType<ShareStateShard['states']> | readonly [] {
    return this.rejection() === undefined ? this.#shard.states() : [];
  }

  async deleteMissing(exists: (topicId: TopicId) => boolean): Promise<void> {
    await this.writeAll((_time, max) => this.#shard.deleteMissing(exists, max), MAX_RECORDS_PER_WRITE);
  }

  /**
   * The group of a new share partition has been accepted before. Existing ones must be able to finish jobs.
   */
  protected override growthOf({ type }: WithoutRequestId<ShareStateShardTypes['request']>): StateGrowth {
    return type === 'initialize' ? 'existing' : 'decided';
  }

  protected override onActive(): void {
    for (const [groupId, stored] of [...this.#shard.starts()]) {
      const limiter = this.#openLimiter(groupId, stored);
      if (limiter === undefined) void this.#storeStarts(groupId, undefined);
      else limiter.update();
    }
    for (const [groupId, stored] of [...this.#shard.slots()])
      if (this.#openActiveLimiter(groupId, stored) === undefined) void this.#storeSlots(groupId, undefined);
  }

  #openActiveLimiter(groupId: string, stored: StoredSlots | undefined): ActiveLimiter | undefined {
    const { image, maxActive } = this.#settings;
    const options = {
      clock: this.options.clock,
      limit: () => (needsSlotCoordinator(image(), groupId) ? maxActive(groupId) : undefined),
      topicExists: (topicId: string) => image().topicById(topicId as TopicId) !== undefined,
      store: (slots: StoredSlots | undefined) => this.#storeSlots(groupId, slots),
      onEnd: () => void this.#activeLimiters.delete(groupId),
    };
    if (options.limit() === undefined) return undefined;
    const limiter = new ActiveLimiter(options, stored);
    this.#activeLimiters.set(groupId, limiter);
    return limiter;
  }

  async #storeSlots(groupId: string, value: StoredSlots | undefined): Promise<Failure | undefined> {
    const response = await this.send({ type: 'writeSlots', groupId, value }).response;
    return response.ok ? undefined : response;
  }

  #openLimiter(groupId: string, stored: StoredRateWindow | undefined): RateLimiter | undefined {
    const { clock, leading } = this.options;
    const limit = this.#rateLimit(groupId);
    if (limit === undefined) return undefined;
    const options = {
      clock,
      limit: () => this.#rateLimit(groupId),
      newGrantId: () => `${leading.leaderEpoch}-${++this.#grantCount}`,
      store: (starts: StoredRateWindow | undefined) => this.#storeStarts(groupId, starts),
      onEnd: () => void this.#limiters.delete(groupId),
    };
    const limiter = new RateLimiter(options, limit, stored);
    this.#limiters.set(groupId, limiter);
    return limiter;
  }

  async #storeStarts(groupId: string, value: StoredRateWindow | undefined): Promise<Failure | undefined> {
    const response = await this.send({ type: 'writeStarts', groupId, value }).response;
    return response.ok ? undefined : response;
  }
}

export class ShareStateCoordinator {
  readonly #options: ShareStateCoordinatorOptions;
  readonly #coordinator: Coordinator<ShareStateShardTypes, CoordinatedShareStates>;
  #cleaning: DeletedTopicCleaner | undefined;

  constructor(options: ShareStateCoordinatorOptions) {
    this.#options = options;
    this.#coordinator = new Coordinator({
      ...options,
      topic: SHARE_STATE_TOPIC,
      keyName: 'share partition',
      open: (partition) => new CoordinatedShareStates(partition, options),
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
  async send(
    request: WithoutRequestId<ShareStateRequest>,
  ): Promise<{ readonly ok: true } | ReadShareStateResponse> {
    const found = this.#coordinator.find(shareStateKey(request.id));
    return isFailure(found) ? found : found.send(request).response;
  }

  /** The committed state without its pages. */
  describe(id: SharePartitionId): ShareSnapshot | undefined | Failure {
    const found = this.#coordinator.find(shareStateKey(id));
    return isFailure(found) ? found : found.describe(id);
  }

  /** The rate limiter of a group, if this broker coordinates it. Undefined if the group has no limit. */
  limiter(groupId: string): RateLimiter | Failure | undefined {
    const found = this.#coordinator.find(groupId);
    return isFailure(found) ? found : found.limiter(groupId);
  }

  /**
   * The limiter of a group's active records, if this broker coordinates it. Undefined if the group needs
   * none.
   */
  activeLimiter(groupId: string): ActiveLimiter | Failure | undefined {
    const found = this.#coordinator.find(groupId);
    return isFailure(found) ? found : found.activeLimiter(groupId);
  }

  /** Call this when the settings of these groups may have changed. Default: of all groups. */
  settingsChanged(groupIds?: readonly string[]): void {
    for (const served of this.#coordinator.partitions) served.settingsChanged(groupIds);
  }

  /** The committed states of all partitions that this broker serves. */
  *states(): ReturnType<ShareStateShard['states']> {
    for (const served of this.#coordinator.partitions) yield* served.states();
  }

  get status(): CoordinatorStatus {
    return this.#coordinator.status;
  }

  /** Responds to all waiting requests. */
  async close(): Promise<void> {
    this.#coordinator.close();
    await this.#cleaning?.close();
  }
}
