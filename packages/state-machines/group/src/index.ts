export { CONSUMER_PROTOCOL_TYPE, type ClassicGroupStateName } from './classic-group.ts';
export { type ConsumerGroupState } from './consumer/consumer-group.ts';
export * from './consumer/consumer-group-record.ts';
export { type ConsumerHeartbeatResponse } from './consumer/consumer-request.ts';
export * from './consumer/partition-key.ts';
export { serverAssignors } from './consumer/group-reconciliation.ts';
export * from './consumer/server-assignor.ts';
export * from './consumer/topic-directory.ts';
export * from './consumer-protocol.ts';
export * from './group-description.ts';
export * from './group-ids.ts';
export type { GroupOutput, GroupShardTypes } from './group-output.ts';
export * from './group-record.ts';
export * from './group-request.ts';
export * from './group-settings.ts';
export { GroupShard } from './group-shard.ts';
export { offsetMatchesTopicId } from './handlers/offsets.ts';
export { refreshIntervalMs } from './handlers/refresh-offsets.ts';
export { type RebalanceCause, type RebalanceHistoryEntry } from './rebalance-history.ts';
export { type DeletedTopic } from './recreated-topics.ts';
export { decodeGroupRecord, encodeGroupRecord } from './record-codec.ts';
export { simpleAssignor } from './share/simple-assignor.ts';
export type { UninitializedShare, UninitializedShares } from './share/share-group-partitions.ts';
export {
  assignorMembers,
  type AssignedPartitions,
  type Assignor,
  type AssignorMember,
  type PartitionCounts,
} from './assignors/assignor.ts';
export { rangeAssignor } from './assignors/range.ts';
export { roundRobinAssignor } from './assignors/round-robin.ts';
export { cooperativeStickyAssignor, stickyAssignor } from './assignors/sticky.ts';
export { decodeStickyUserData, encodeStickyUserData } from './assignors/sticky-user-data.ts';
export type { FetchedOffsets } from './handlers/fetch-offsets.ts';
export { blockedByMembers } from './handlers/seek.ts';
export { restoredGroupRecord } from './restored-groups.ts';
export { SettledOffsets } from './settled-offsets.ts';
export { MAX_DECLINED_PARTITIONS } from './consumer/declined-partitions.ts';
