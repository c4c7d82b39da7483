// The entry point `@tidemark/client/admin`. Export only what a caller needs to name. `make generate` lists
// the names in ../../exports.txt.
/** @module @tidemark/client/admin */
export { TidemarkError, type ErrorName } from '@tidemark/core';
export type {
  ClusterDescription,
  ConfigAlteration,
  ConfigItem,
  ConfigResourceRef,
  NewTopicSpec,
  PartitionDescription,
  PartitionProducers,
  ProducerInfo,
  RecordsToRedeliver,
  ReplicaInfo,
  ReplicasDescription,
  ReplicaRoleState,
  ReplicaTiers,
  RetentionGroupInfo,
  TopicDescription,
  UnreachableBroker,
} from './admin-types.ts';
export { Admin, type AdminOptions } from './admin.ts';
export type { ConnectionInfo } from './client-connections.ts';
export type { ClosedDeadLetters, DeadLetterAction, DeadLetterReference } from './dead-letters.ts';
export type { GroupSeekTarget } from './group-seeks.ts';
export type {
  GroupInfo,
  GroupList,
  GroupListing,
  GroupMemberInfo,
  RebalanceInfo,
  TopicGroupInfo,
} from './group-types.ts';
export type { JobDetails, JobLogLine, MinuteOfJobs } from './job-history.ts';
export type { JobWorker, StoredJob, StoredJobState } from './job-types.ts';
export type { ChildrenSummary } from './flow-types.ts';
export type { ListJobsOptions } from './jobs.ts';
export type {
  NamespaceChanges,
  NamespaceDescription,
  NamespaceLimits,
  NamespaceSettings,
  NewNamespace,
} from './namespaces.ts';
export type { PartitionOutcome } from './partition-outcome.ts';
export type { PartitionStatus, ReplicaResponse } from './partition-status.ts';
export type {
  ClusterHealth,
  ClusterSummary,
  MetadataUpgrade,
  NewVoter,
  NodeInfo,
  OngoingMove,
  PartitionMove,
  QuorumDescription,
  QuorumReplicaInfo,
  VoterReference,
} from './quorum-types.ts';
export type { NewQueueOptions, QueueChanges, QueueDescription } from './queue-options.ts';
export type { RecordCount, RecordsToCount } from './record-counts.ts';
export type { FoundRecord } from './record-search.ts';
export type {
  BackedUpTopic,
  BackupContents,
  ClusterRestoreOptions,
  RestoredCluster,
} from './restore-types.ts';
export type { BackupPart, BackupStatus, BackupVerification } from './backups.ts';
export type { DoubtfulFolder, RestoredPartition, RestoredTopic, RestoreOptions } from './restore-types.ts';
export type {
  NewRecurringRecord,
  RecurringRecord,
  ScheduledContent,
  ScheduledRecord,
  ScheduleList,
} from './schedules.ts';
export type {
  AccessExplanation,
  AclEntry,
  QuotaDescription,
  QuotaTarget,
  UserCredential,
} from './security.ts';
export type { ShareRecordInfo, ShareRecordState } from './share-records.ts';
export type { TransactionFilter, TransactionInfo, TransactionListing } from './transactions.ts';
export type {
  ActivityDescription,
  ActivitySample,
  BrokerActivity,
  LogDirInfo,
  LogDirsDescription,
  TrafficByGrouping,
  TrafficOrder,
  TrafficRates,
} from './usage-types.ts';
export type { TypedBinding } from '../binding.ts';
export { BrokersUnreachable } from '../connection/first-contact.ts';
export type { AdminConfigOptions } from '../generated/client-config.ts';
export type { BrokerInfo } from '../metadata/cluster-info.ts';
export type { FoundOffset } from '../metadata/offset-lookup.ts';
