// Creates the share states that share groups wait for, and then notifies the groups. Contract: groups do not
// wait for each other, and partitions that fail are tried again until they are deleted or this broker stops
// coordinating the group.

import { retryUntilDone, type Sleeper } from '@tidemark/async';
import type { Failure, PartitionIndex } from '@tidemark/core';
import type { GroupId, ShareGroupTopic, UninitializedShare, UninitializedShares } from '@tidemark/group';
import type { SharePartitionRef } from './share-state-port.ts';

export type UninitializedPartition = Omit<UninitializedShare, 'partition'> &
  SharePartitionRef & { readonly stateEpoch: number };

export interface ShareInitializerOptions {
  readonly sleeper: Sleeper;
  /** Whether the partition is served and writable. */
  readonly isActive: () => boolean;
  /** Returns the uninitialized share partitions of one group, or of all groups. */
  readonly uninitialized: (groupId?: GroupId) => readonly UninitializedShares[];
  /** Creates the share state. Resolves with undefined when it is stored. */
  readonly initialize: (partition: UninitializedPartition) => Promise<Failure | undefined>;
  /** Resolves with `ok` when the group knows that these states exist. */
  readonly report: (
    groupId: GroupId,
    partitions: readonly ShareGroupTopic[],
  ) => Promise<{ readonly ok: boolean }>;
  /** Called with an unexpected exception, which indicates a bug. The process must end. */
  readonly onFatal: (cause: unknown) => void;
}

/** The backoff is long, because each attempt already retries its writes. */
const RETRY = { firstMs: 100, maxMs: 5_000 };

export class ShareInitializer {
  readonly #options: ShareInitializerOptions;
  readonly #running = new Set<GroupId>();

  constructor(options: ShareInitializerOptions) {
    this.#options = options;
  }

  /** Whether states of the group are being created. */
  isRunning(groupId: GroupId): boolean {
    return this.#running.has(groupId);
  }

  /** Call this when groups may have new partitions, after their records are committed. */
  start(): void {
    const { isActive, uninitialized, onFatal } = this.#options;
    if (!isActive()) return;
    for (const { groupId } of uninitialized()) {
      if (this.#running.has(groupId)) continue;
      this.#running.add(groupId);
      this.#initialize(groupId).catch(onFatal);
    }
  }

  async #initialize(groupId: GroupId): Promise<void> {
    const { sleeper, isActive, uninitialized } = this.#options;
    const isDone = await retryUntilDone(sleeper, RETRY, async () => {
      while (isActive()) {
        const [shares] = uninitialized(groupId);
        if (shares === undefined) break;
        if (!(await this.#create(shares))) return false;
      }
      // Reset in the same turn in which the loop ended, so that a later commit starts it again.
      this.#running.delete(groupId);
      return true;
    });
    if (!isDone) this.#running.delete(groupId);
  }

  /** Resolves with whether all states were created and reported. */
  async #create({ groupId, partitions, stateEpoch }: UninitializedShares): Promise<boolean> {
    const { initialize, report } = this.#options;
    const failures = await Promise.all(
      partitions.map((each) =>
        initialize({ ...each, groupId, stateEpoch, partition: each.partition as PartitionIndex }),
      ),
    );
    const ready = partitions.filter((_, at) => failures[at] === undefined);
    const topics = ready.map(({ topicId, topic, partition }) => ({
      topicId,
      topic,
      partitions: [partition],
    }));
    return ready.length > 0 && (await report(groupId, topics)).ok && ready.length === partitions.length;
  }
}
