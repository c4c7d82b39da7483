// The port to the share states of `__share_group_state`, which leaders of data partitions keep for share
// groups (KIP-932). The group coordinator creates them before members get partitions, and deletes them with
// the group.

import type { Failure, PartitionIndex, TopicId } from '@tidemark/core';

export interface SharePartitionRef {
  readonly groupId: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
}

export interface ShareOffsets {
  readonly ok: true;
  readonly stateEpoch: number;
  readonly leaderEpoch: number;
  /** The group has finished all records below this offset. -1 if it is not known yet. */
  readonly startOffset: number;
  /** Finished records from `startOffset` on; -1 if unknown. */
  readonly completeCount: number;
}

/** Calls work on every broker. They retry transient errors. */
export interface ShareStatePort {
  /**
   * Resolves with undefined when the state is stored. A newer `stateEpoch` replaces the state, the same one
   * keeps it, and an older one is FENCED_STATE_EPOCH.
   */
  initialize(
    state: SharePartitionRef & { readonly stateEpoch: number; readonly startOffset: number },
  ): Promise<Failure | undefined>;
  /** Resolves with undefined when there is no state. */
  delete(id: SharePartitionRef): Promise<Failure | undefined>;
  summary(id: SharePartitionRef): Promise<ShareOffsets | Failure>;
  /**
   * The leader of a queue's partition contacts the stored state only every few seconds. This call makes it
   * write its changes, or notice that the state was replaced. It gives up quickly if the leader does not
   * respond.
   */
  refresh?(id: SharePartitionRef): Promise<void>;
}
