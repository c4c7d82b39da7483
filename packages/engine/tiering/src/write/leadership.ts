// The period in which this broker leads a tiered partition in one leader epoch and under one key prefix.
// Uploads, deletions and local retention use it to check that they may still act.

import { EMPTY_REMOTE_LOG, type RemoteLogState, type RemoteTopic } from '@tidemark/controller';
import { TidemarkError, type LeaderEpoch } from '@tidemark/core';
import type { Partition, TieringSettings } from '@tidemark/replica';
import type { WriterContext } from './writer-context.ts';

export class Leadership {
  readonly context: WriterContext;
  readonly partition: Partition;
  readonly prefix: string;
  readonly leaderEpoch: LeaderEpoch;

  /** The broker must lead the partition, and its topic must be tiered. */
  constructor(context: WriterContext, partition: Partition) {
    this.context = context;
    this.partition = partition;
    this.prefix = context.image().remoteTopic(partition.topicId)!.prefix;
    this.leaderEpoch = partition.leaderEpoch;
  }

  /** False for good after a leader change, a shutdown, a detach, or when tiering was switched off. */
  get isCurrent(): boolean {
    const { image, sleeper } = this.context;
    const { isLeader, leaderEpoch, topicId } = this.partition;
    return (
      isLeader &&
      leaderEpoch === this.leaderEpoch &&
      !sleeper.isClosed &&
      image().remoteTopic(topicId)?.prefix === this.prefix
    );
  }

  /** Throws TidemarkError if the leadership has ended, as do `topic` and `tiering`. */
  get state(): RemoteLogState {
    this.assertCurrent();
    return this.partition.log.remote?.state ?? EMPTY_REMOTE_LOG;
  }

  get topic(): RemoteTopic {
    this.assertCurrent();
    return this.context.image().remoteTopic(this.partition.topicId)!;
  }

  get tiering(): TieringSettings {
    this.assertCurrent();
    return this.partition.settings.tiering!;
  }

  assertCurrent(): void {
    if (!this.isCurrent)
      throw new TidemarkError('NOT_LEADER_OR_FOLLOWER', 'The remote log has another writer.');
  }

  /**
   * Throws TidemarkError if the leadership has ended or the broker has lost contact with the controller. Call
   * this before each PUT: an isolated leader could otherwise store objects after its successor's last sweep
   * for leftovers.
   */
  assertLeading(): void {
    this.assertCurrent();
    const { isolation } = this.partition;
    if (isolation !== undefined) throw TidemarkError.from(isolation);
  }
}
