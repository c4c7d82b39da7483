export type { AcknowledgeType, Acknowledgement } from './acknowledgement.ts';
export type { AcquiredRange, DeliverableBatch, OffsetRange, ReadRecords, StartRule } from './acquisition.ts';
export type { DeadLetter } from './dead-letters.ts';
export type { ExpiringRecords } from './expirations.ts';
export type { InspectedRecords } from './inspection.ts';
export { JobStates, type JobDescription, type JobState } from './job-states.ts';
export { OpenDeadLetters, sourceKey } from './open-dead-letters.ts';
export type { KeyedRecords } from './key-order.ts';
export { DEFAULT_LEVEL, type PrioritizedRecords } from './prioritized-records.ts';
export { GRANT_MS, RateWindow, type RateLimit } from './rate-window.ts';
export type { DescribedState, RecordDescription } from './record-description.ts';
export { SharePartition, type Departure, type SharePartitionStatus } from './share-partition.ts';
export { allBatches, type PagedState } from './state/paged-state.ts';
export {
  deathCauses,
  includesOffset,
  mergeBatches,
  partsOf,
  type DeathCause,
  type ShareState,
  type ShareStateChange,
  type StateBatch,
  type StoredRecordState,
} from './state/share-state.ts';
export {
  decodeShareStateRecord,
  encodeShareStateRecord,
  type SharePartitionId,
  type ShareSnapshot,
  type ShareStateRecord,
  type ShareUpdate,
} from './state/share-state-record.ts';
export type * from './state/share-state-request.ts';
export {
  PAGE_BATCHES,
  shareStateKey,
  ShareStateShard,
  type ShareStateOutput,
  type ShareStateTypes,
} from './state/share-state-shard.ts';
export { decodePage, type StatePage } from './state/state-page.ts';
export type { StoredStarts } from './state/stored-starts.ts';
export type { SharePartitionSettings } from './share-partition-settings.ts';
