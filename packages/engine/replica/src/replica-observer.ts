// Callbacks for metrics. Called once per request and partition or once per change, never per record.

import type { BrokerId } from '@tidemark/core';

/**
 * - `append`: until the leader has written the batches.
 * - `replicate`: from then until they are committed, i.e. on every in-sync replica as required by
 *   `flush.policy`.
 * - `high_watermark`: the sum of both.
 *
 * Failed writes are not reported. The last two stages are reported only for committed batches.
 */
export type ProduceStage = 'append' | 'replicate' | 'high_watermark';
/** A shrink is planned if the broker shuts down, or if a reassignment has removed the replica. */
export type IsrChange = 'shrunk' | 'shrunk-as-planned' | 'expanded';

export interface ReplicaObserver {
  staged(stage: ProduceStage, durationMs: number): void;
  /**
   * The ISR of a partition led by this broker changed. Called once the controller has committed the change.
   */
  isrChanged(change: IsrChange): void;
  /** A replica on this broker has a damaged batch. Called once per replica until it is repaired. */
  damageFound(): void;
  /** A consumer with `client.rack` was sent to another replica of one partition. */
  redirected(to: 'leader' | 'follower'): void;
  /**
   * Batches were returned to a consumer with `client.rack`, which is in the rack of this broker or in another
   * one.
   */
  fetchedWithRack(rack: 'same' | 'other', bytes: number): void;
  /** This follower has written data of a partition (`topic-index`) that it received from the leader. */
  followed(partition: string, leader: BrokerId, bytes: number, durationMs: number): void;
}
