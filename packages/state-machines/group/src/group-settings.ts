// Limits of a coordinator, with the names of Kafka's configs.

import { MAX_INT32 } from '@tidemark/core';
import type { GroupId } from './group-ids.ts';

export interface GroupSettings {
  /** `group.min.session.timeout.ms` */
  readonly minSessionTimeoutMs: number;
  /** `group.max.session.timeout.ms` */
  readonly maxSessionTimeoutMs: number;
  /** `group.initial.rebalance.delay.ms`: how long an empty group waits for more members. */
  readonly initialRebalanceDelayMs: number;
  /** `group.max.size` */
  readonly maxSize: number;
  /** `offset.metadata.max.bytes` */
  readonly offsetMetadataMaxBytes: number;
  /** `offsets.retention.minutes`, in milliseconds. */
  readonly offsetsRetentionMs: number;
  /**
   * `offsets.commit.timeout.ms`: when a member that waits for the assignment to be committed is told to
   * retry.
   */
  readonly commitTimeoutMs: number;
  /** Timeout of a member's first join. Clients cannot send heartbeats until they have the response. */
  readonly newMemberJoinTimeoutMs: number;
  /**
   * Maximum number of assigned but unused member ids per group. Beyond that, the oldest is dropped and its
   * client must request another.
   */
  readonly maxPendingMembers: number;
  /**
   * Maximum number of records in a write of `expireOffsets`, `topicDeleted` and `tick`. `tick` may exceed it
   * by the records of one group. The remaining records follow in the next write.
   */
  readonly maxRecordsPerWrite: number;
  /** Number of rebalances remembered per group. */
  readonly maxRememberedRebalances: number;
  /** The settings of groups with the consumer protocol (KIP-848). */
  readonly consumer: ConsumerGroupSettings;
  /** The settings of share groups (KIP-932). */
  readonly share: MemberSettings;
  /** Returns the settings that apply to this group only. Must be fast, because every heartbeat needs them. */
  readonly overrides?: (groupId: GroupId, isShare: boolean) => Partial<MemberSettings> | undefined;
}

export interface MemberSettings {
  /** `group.consumer.session.timeout.ms`, or the same of share groups. */
  readonly sessionTimeoutMs: number;
  /** `group.consumer.heartbeat.interval.ms` */
  readonly heartbeatIntervalMs: number;
  /** `group.consumer.max.size` */
  readonly maxSize: number;
}

interface ConsumerGroupSettings extends MemberSettings {
  /** `group.consumer.migration.policy` */
  readonly migrationPolicy: MigrationPolicy;
}

/**
 * Whether a group with members can change from the classic to the consumer protocol (upgrade) and back
 * (downgrade).
 */
type MigrationPolicy = 'bidirectional' | 'upgrade' | 'downgrade' | 'disabled';

/** Kafka's defaults where Kafka has the setting. */
export const defaultGroupSettings: GroupSettings = {
  minSessionTimeoutMs: 6_000,
  maxSessionTimeoutMs: 1_800_000,
  initialRebalanceDelayMs: 3_000,
  maxSize: MAX_INT32,
  offsetMetadataMaxBytes: 4_096,
  offsetsRetentionMs: 10_080 * 60_000,
  commitTimeoutMs: 5_000,
  newMemberJoinTimeoutMs: 300_000,
  maxPendingMembers: 1_000,
  maxRecordsPerWrite: 1_000,
  maxRememberedRebalances: 8,
  consumer: {
    sessionTimeoutMs: 45_000,
    heartbeatIntervalMs: 5_000,
    maxSize: MAX_INT32,
    migrationPolicy: 'bidirectional',
  },
  share: { sessionTimeoutMs: 45_000, heartbeatIntervalMs: 5_000, maxSize: 200 },
};
