// What the share groups of one `__consumer_offsets` partition need from other brokers: share states are
// created before members get partitions, and deleted with the group.

import { type Sleeper } from '@tidemark/async';
import type { MetadataImage } from '@tidemark/controller';
import { failure, isFailure, type Failure, type PartitionIndex, type TopicId } from '@tidemark/core';
import type { DeleteGroupRequest, GroupId, GroupShard, ShareGroupTopic } from '@tidemark/group';
import type { WithoutRequestId } from '../coordinator/coordinated-partition.ts';
import type { GroupResponse } from './offset-chunks.ts';
import { ShareInitializer, type UninitializedPartition } from './share-initializer.ts';
import type { ResolvedStartOffset } from './share-start-offset-resolver.ts';
import type { ShareOffsets, SharePartitionRef } from './share-state-port.ts';

/** How soon to try again to create a share state, in ms. Leaders of new topics need a moment. */
const POLL_MS = 100;

/** The progress of a share group in one partition, or the error of its lookup. */
export interface SharePartitionOffset {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly found: (ShareOffsets & { readonly lag: number }) | Failure;
}

export interface ShareReset extends Omit<SharePartitionOffset, 'found'> {
  readonly startOffset: number;
}

export interface SharePorts {
  /**
   * Creates the share state of a partition where the group starts. Resolves with undefined when it is stored.
   */
  initialize(partition: UninitializedPartition): Promise<Failure | undefined>;
  /** Resolves with undefined when there is no state. */
  delete(partition: SharePartitionRef): Promise<Failure | undefined>;
  /** Replaces the share state of a partition. */
  reset(
    partition: SharePartitionRef & { readonly stateEpoch: number; readonly startOffset: number },
  ): Promise<Failure | undefined>;
  describe(partition: SharePartitionRef): Promise<ShareOffsets | Failure>;
  /** Returns the offset up to which the group can read the partition, for computing its lag. */
  end(partition: SharePartitionRef): Promise<ResolvedStartOffset | Failure>;
}

export interface ShareGroupsOptions {
  readonly shard: GroupShard;
  readonly ports: SharePorts;
  readonly sleeper: Sleeper;
  readonly image: () => MetadataImage;
  readonly isActive: () => boolean;
  readonly submit: (
    request: WithoutRequestId<DeleteGroupRequest> | WithoutRequestId<ChangeShares>,
  ) => Promise<GroupResponse>;
  readonly onFatal: (cause: unknown) => void;
}

type ChangeShares = Extract<Parameters<GroupShard['handle']>[0], { readonly type: 'changeShares' }>;

export class ShareGroups {
  readonly #options: ShareGroupsOptions;
  readonly #initializer: ShareInitializer;

  constructor(options: ShareGroupsOptions) {
    const { shard, ports, submit } = options;
    this.#options = options;
    this.#initializer = new ShareInitializer({
      ...options,
      uninitialized: (groupId) => shard.uninitializedShares(groupId),
      initialize: (partition) => ports.initialize(partition),
      report: (groupId, partitions) =>
        submit({ type: 'changeShares', groupId, change: 'initialized', partitions }),
    });
  }

  /** Call this when share groups may have new partitions. */
  start(): void {
    this.#initializer.start();
  }

  /**
   * Deletes the share states of these topics, or of all topics of the group. The caller rejects other
   * requests of the group meanwhile. If the coordinator stops halfway, the states can be deleted again.
   */
  async deleteStates(groupId: GroupId, topicIds?: ReadonlySet<TopicId>): Promise<GroupResponse> {
    const { submit, ports, sleeper, isActive } = this.#options;
    const partitions = this.#partitionsOf(groupId).filter(({ topicId }) => topicIds?.has(topicId) ?? true);
    const change = { type: 'changeShares', groupId, partitions } as const;
    const marked = await submit({ ...change, change: 'deleting' });
    if (!marked.ok) return marked;
    // Wait for running initializations, which could otherwise create states after this deletion.
    while (this.#initializer.isRunning(groupId) && isActive()) await sleeper.sleep(POLL_MS);
    const results = await Promise.all(
      partitions.flatMap(({ topicId, partitions: indexes }) =>
        indexes.map((index) => ports.delete({ groupId, topicId, partition: index as PartitionIndex })),
      ),
    );
    const failed = results.find((result) => result !== undefined);
    if (failed === undefined) return submit({ ...change, change: 'deleted' });
    const message = `the share states of group ${groupId.slice(0, 64)} could not be deleted (${failed.message}): try again`;
    return failure('COORDINATOR_NOT_AVAILABLE', message);
  }

  /**
   * Returns the start offset and the lag of the group in each of its partitions. Both are -1 for a partition
   * without a share state.
   */
  async offsets(
    groupId: GroupId,
  ): Promise<{ readonly ok: true; readonly offsets: readonly SharePartitionOffset[] } | Failure> {
    const { shard, ports } = this.#options;
    const shared = shard.sharedPartitions(groupId);
    if (shared === undefined) {
      const described = shard.describe(groupId);
      return described.ok
        ? failure('GROUP_ID_NOT_FOUND', `Group ${groupId} is not a share group.`)
        : described;
    }
    const lists = shared.initialized.map(({ topic, topicId, partitions }) =>
      partitions.map(async (index): Promise<SharePartitionOffset> => {
        const topicPartition = { groupId, topicId, partition: index as PartitionIndex };
        const [found, end] = await Promise.all([ports.describe(topicPartition), ports.end(topicPartition)]);
        const at = { topic, topicId, partition: topicPartition.partition };
        return { ...at, found: isFailure(found) ? found : { ...found, lag: lagOf(found, end) } };
      }),
    );
    const missing = shared.initializing.flatMap(({ topic, topicId, partitions }) =>
      partitions.map((index) => ({ topic, topicId, partition: index as PartitionIndex, found: UNKNOWN })),
    );
    return { ok: true, offsets: [...(await Promise.all(lists.flat())), ...missing] };
  }

  /** The share states of the group in one topic. Unlike `offsets`, it needs no leader of that topic. */
  states(
    groupId: GroupId,
    topicId: TopicId,
  ): Promise<readonly { readonly partition: number; readonly state: ShareOffsets | Failure }[]> {
    const { shard, ports } = this.#options;
    const topic = shard.sharedPartitions(groupId)?.initialized.find((each) => each.topicId === topicId);
    return Promise.all(
      (topic?.partitions ?? []).map(async (partition) => ({
        partition,
        state: await ports.describe({ groupId, topicId, partition: partition as PartitionIndex }),
      })),
    );
  }

  /**
   * Lets the group continue at other offsets. Results are in order. The caller rejects other requests of the
   * group meanwhile.
   */
  async reset(
    groupId: GroupId,
    partitions: readonly ShareReset[],
  ): Promise<{ readonly ok: true; readonly failures: readonly (Failure | undefined)[] } | Failure> {
    const { shard, ports, submit } = this.#options;
    if (partitions.length === 0) return { ok: true, failures: [] };
    const change = { type: 'changeShares', groupId, change: 'reset' } as const;
    // Submit an empty reset first. Its success proves that this broker is still the coordinator and that the
    // group has no members, before any state is changed on another broker.
    const begun = await submit({ ...change, partitions: [] });
    if (!begun.ok) return begun;
    // Use the epoch that the group will have after the reset. A state replaces an existing one only if its
    // epoch is higher.
    const stateEpoch = shard.shareEpoch(groupId) + 1;
    const failures = await Promise.all(
      partitions.map(({ topicId, partition, startOffset }) =>
        ports.reset({ groupId, topicId, partition, stateEpoch, startOffset }),
      ),
    );
    const done = partitions.filter((_, at) => failures[at] === undefined);
    const topics = done.map(({ topicId, topic, partition }) => ({ topicId, topic, partitions: [partition] }));
    if (topics.length === 0) return { ok: true, failures };
    const stored = await submit({ ...change, partitions: topics });
    return stored.ok ? { ok: true, failures } : stored;
  }

  #partitionsOf(groupId: GroupId): readonly ShareGroupTopic[] {
    const { shard, image } = this.#options;
    const shared = shard.sharedPartitions(groupId);
    if (shared === undefined) return [];
    const deleting = shared.deleting.map((topic): ShareGroupTopic => {
      const count = image().topicById(topic.topicId)?.partitions.length ?? 0;
      return { ...topic, partitions: Array.from({ length: count }, (_, partition) => partition) };
    });
    return [...shared.initializing, ...shared.initialized, ...deleting].map(
      ({ topicId, topic, partitions }) => ({ topicId, topic, partitions }),
    );
  }
}

const UNKNOWN = {
  ok: true,
  stateEpoch: -1,
  leaderEpoch: -1,
  startOffset: -1,
  completeCount: -1,
  lag: -1,
} as const;

function lagOf({ startOffset, completeCount }: ShareOffsets, end: ResolvedStartOffset | Failure): number {
  if (isFailure(end) || startOffset < 0 || completeCount < 0) return -1;
  return Math.max(0, end.offset - startOffset - completeCount);
}
