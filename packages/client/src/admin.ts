// The entry point `@tidemark/client/admin`. Export only what a caller needs to name. `make generate` lists
// the names in ../exports.txt.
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
  RetiredLogInfo,
  TopicDescription,
  UnreachableBroker,
} from './admin/admin-types.ts';
export { Admin, type AdminOptions } from './admin-client.ts';
export type { ConnectionInfo } from './admin/client-connections.ts';
export type { ClosedDeadLetters, DeadLetterAction, DeadLetterReference } from './admin/dead-letters.ts';
export type { GroupSeekTarget } from './admin/group-seeks.ts';
export type {
  GroupInfo,
  GroupList,
  GroupListing,
  GroupMemberInfo,
  RebalanceInfo,
  TopicGroupInfo,
} from './admin/group-types.ts';
export type { JobDetails, JobLogLine, MinuteOfJobs } from './jobs/job-history.ts';
export type { JobWorker, StoredJob, StoredJobState } from './jobs/job-types.ts';
export type { ChildrenSummary } from './jobs/flow-types.ts';
export type { ListJobsOptions } from './jobs/jobs.ts';
export type {
  NamespaceChanges,
  NamespaceDescription,
  NamespaceLimits,
  NamespaceSettings,
  NewNamespace,
} from './admin/namespaces.ts';
export type { PartitionOutcome } from './admin/partition-outcome.ts';
export type { PartitionStatus, ReplicaResponse } from './admin/partition-status.ts';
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
} from './admin/quorum-types.ts';
export type { NewQueueOptions, QueueChanges, QueueDescription } from './jobs/queue-options.ts';
export type { RecordCount, RecordsToCount } from './admin/record-counts.ts';
export type { FoundRecord } from './admin/record-search.ts';
export type {
  BackedUpTopic,
  BackupContents,
  ClusterRestoreOptions,
  RestoredCluster,
} from './admin/restore-types.ts';
export type { BackupPart, BackupStatus, BackupVerification } from './admin/backups.ts';
export type {
  DoubtfulFolder,
  RestoredPartition,
  RestoredTopic,
  RestoreOptions,
} from './admin/restore-types.ts';
export type {
  NewRecurringRecord,
  RecurringRecord,
  ScheduledContent,
  ScheduledRecord,
  ScheduleList,
} from './admin/schedules.ts';
export type {
  AccessExplanation,
  AclEntry,
  QuotaDescription,
  QuotaTarget,
  UserCredential,
} from './admin/security.ts';
export type { ShareRecordInfo, ShareRecordState } from './admin/share-records.ts';
export type { TransactionFilter, TransactionInfo, TransactionListing } from './admin/transactions.ts';
export type {
  ActivityDescription,
  ActivitySample,
  BrokerActivity,
  LogDirInfo,
  LogDirsDescription,
  TrafficByGrouping,
  TrafficOrder,
  TrafficRates,
} from './admin/usage-types.ts';
export type { TypedBinding } from './binding.ts';
export { BrokersUnreachable } from './connection/first-contact.ts';
export type { AdminConfigOptions } from './generated/client-config.ts';
export type { BrokerInfo } from './metadata/cluster-info.ts';
export type { FoundOffset } from './metadata/offset-lookup.ts';
