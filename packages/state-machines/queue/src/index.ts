export type { AcknowledgeType, Acknowledgement, JobTransaction } from './acknowledgement.ts';
export { countRecords } from './acquisition.ts';
export type { AcquiredRange, DeliverableBatch, OffsetRange, ReadRecords } from './acquisition.ts';
export type { DeadLetter } from './dead-letters.ts';
export type { InspectedRecords } from './record-inspection.ts';
export { JobStates, type JobDescription, type JobState } from './job-states.ts';
export { OpenDeadLetters, deadLetterSourceKey, type DeadLetterSource } from './open-dead-letters.ts';
export { DEFAULT_PRIORITY } from './prioritized-records.ts';
export { PERMIT_TTL_MS, RateWindow, type RateLimit } from './rate-window.ts';
export { SlotTable, type SlotRequestId } from './slot-table.ts';
export type { StoredSlots } from './state/slots-record.ts';
export type { DescribedRecordState, RecordDescription } from './record-description.ts';
export type { RecordPolicy, RecordsWithPolicies } from './record-policies.ts';
export type { MemberLeaveReason } from './record-transitions.ts';
export { SharePartition, type SharePartitionStatus } from './share-partition.ts';
export { allStateBatches, type PagedState } from './state/paged-state.ts';
export {
  includesOffset,
  mergeBatches,
  mergeChanges,
  splitStateChange,
  type DeadLetterReason,
  type ShareState,
  type ShareStateChange,
  type StateBatch,
} from './state/share-state.ts';
export {
  decodeShareStateRecord,
  encodeShareStateRecord,
  type SharePartitionId,
  type ShareSnapshot,
  type ShareStateRecord,
} from './state/share-state-record.ts';
export type * from './state/share-state-request.ts';
export {
  BATCHES_PER_PAGE,
  shareStateKey,
  ShareStateShard,
  type ShareStateOutput,
  type ShareStateShardTypes,
} from './state/share-state-shard.ts';
export { decodePage } from './state/state-page.ts';
export type { StoredRateWindow } from './state/rate-window-record.ts';
export type { SharePartitionSettings } from './share-partition-settings.ts';
export { RevokedLocks } from './revoked-locks.ts';
export { rewindStateChange, type ShareSeek } from './share-seek.ts';
export * from './backlog/backlog-limit.ts';
export * from './events/job-event.ts';
export type { JobOutcome } from './events/job-outcomes.ts';
export { FlowParents, type FlowParent } from './events/flow-parents.ts';
export * from './events/logged-change.ts';
export { applyStateChange, stateChangeOnLoad } from './state/loaded-state.ts';
export { StateRecovery } from './state/state-recovery.ts';
export * from './state/state-writes.ts';
export { WaitGraph, type QueueWait } from './backlog/wait-graph.ts';
