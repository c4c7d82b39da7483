export { DeadLetterWriter, type DeadLetterWriterOptions } from './dead-letter-writer.ts';
export { ShareActivator, type ShareActivatorOptions } from './share-activator.ts';
export { ShareMembers, type ShareMembersOptions } from './share-members.ts';
export { sizeOf as sizeOfDeliveries, type ShareFetchAnswer, type ShareFetchRequest } from './share-fetch.ts';
export {
  SharePartitionLeader,
  type CancelOutcome,
  type Delivery,
  type RecordProgress,
} from './share-partition-leader.ts';
export { JOB_ID_STATE_GROUP, SharePartitions, type SharePartitionsOptions } from './share-partitions.ts';
export { shareGroupSettings, shareStateTopicSettings, type ShareGroupSettings } from './share-settings.ts';
export { ShareRates } from './share-rates.ts';
export { ShareStateCoordinator, type ShareStateCoordinatorOptions } from './share-state-coordinator.ts';
export { ShareStates, type ShareStatesOptions, type ShareStateSummary } from './share-states.ts';
export type { RecordRules } from './record-findings.ts';
export { RecordInspector, type RecordInspectorOptions } from './record-inspector.ts';
