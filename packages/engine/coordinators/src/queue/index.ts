export { DeadLetterWriter, type DeadLetterWriterOptions } from './dead-letter-writer.ts';
export { ShareActivator, type ShareActivatorOptions } from './share-activator.ts';
export { ShareMemberVerifier, type ShareMemberVerifierOptions } from './share-member-verifier.ts';
export {
  shareFetchSizeBytes as sizeOfDeliveries,
  type ShareFetchResult,
  type ShareFetchRequest,
} from './share-fetch.ts';
export type {
  CancelOutcome,
  AcquiredBatches,
  ObservedRecords,
  RecordProgress,
} from './share-leader-types.ts';
export { SharePartitionLeader } from './share-partition-leader.ts';
export { JOB_ID_STATE_GROUP, SharePartitions, type SharePartitionsOptions } from './share-partitions.ts';
export {
  shareGroupSettings,
  shareStateTopicSettings,
  type BacklogLimit,
  type ShareGroupSettings,
} from './share-settings.ts';
export { RateLimiterClient } from './rate-limiter-client.ts';
export { ShareStateCoordinator, type ShareStateCoordinatorOptions } from './share-state-coordinator.ts';
export {
  ShareStateClient,
  type ShareStateClientOptions,
  type ShareStateSummary,
} from './share-state-client.ts';
export type { InspectionRules } from './inspection-results.ts';
export { RecordInspector, type RecordInspectorOptions } from './record-inspector.ts';
