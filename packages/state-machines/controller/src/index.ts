export {
  commandSchemas,
  decodeCommand,
  decodeResponse,
  encodeCommand,
  encodeResponse,
  type CommandType,
  type ControllerCommand,
  type ControllerResponses,
  type ResponseTo,
} from './controller-command.ts';
export type * from './commands/registry.ts';
export { type CommandResult } from './commands/command.ts';
export { Controller } from './controller.ts';
export { generateTopicId } from './commands/create-topics.ts';
export { partitionsToElect } from './commands/elect-leaders.ts';
export { AclFilterIndex, matchesAclFilter } from './commands/delete-acls.ts';
export * from './brokers/broker-sessions.ts';
export {
  brokerSettings,
  COMPARED_SETTINGS,
  isClientListener,
  NOT_REPORTED,
  protocolSetting,
  settingText,
  type BrokerSettings,
  type DataDefault,
} from './brokers/broker-settings.ts';
export * from './brokers/clock-comparison.ts';
export * from './brokers/clock-jumps.ts';
export { stableMs } from './brokers/crash-loops.ts';
export { accessRules } from './brokers/access-rules.ts';
export { admittedBrokers, differsIn, bucketKeeper, obstacleOf, replicaObstacles } from './brokers/fitness.ts';
export {
  effectiveConfig,
  hasEffectiveConfigChanged,
  isDisputedDefault,
  safestDefaults,
} from './brokers/safest-defaults.ts';
export { isWitness, MAX_WITNESSES } from './brokers/broker-witnesses.ts';
export { hasCutLink, type LinkSurvey } from './brokers/cut-links.ts';
export * from './brokers/unreachable-brokers.ts';
export * from './periodic-tasks.ts';
export {
  decodeMetadataRecord,
  encodeMetadataRecord,
  recordSchemas,
  type MetadataRecord,
} from './metadata-record.ts';
export { NO_LEADER, type Endpoint, type LeaderId } from './field-codecs.ts';
export type { DamagedReplica, DiskSpace, OfflineReplica } from './field-codecs.ts';
export {
  establishedReplicaCount,
  hasLostLastCopy,
  lostCandidates,
  originalReplicas,
  targetReplicas,
  type PartitionImage,
} from './image/partition-image.ts';
export type { ImpairmentKind } from './image/impairment.ts';
export { awaitedReplicas, mayDropCopies } from './partitions/durable-copies.ts';
export { recoveredImage } from './image/recovered-image.ts';
export * from './image/image-builder.ts';
export { applyPartitionChange } from './records/partition.ts';
export * from './image/image-changes.ts';
export { ImageDigester, imageDigest } from './image/image-digest.ts';
export {
  imageEntries,
  imageFromEntries,
  imageKeyRange,
  ImageLoader,
  imageWrites,
} from './image/stored-image.ts';
export {
  buildReplicaIndex,
  topicCollisionKey,
  MetadataImage,
  type BrokerImage,
  type TopicImage,
} from './image/metadata-image.ts';
export { checkImageInvariants } from './image/image-invariants.ts';
export { formatLevels, type VersionedFormat } from './metadata-version.ts';
export { namespaceNotFound, partitionCountOf, topicsInNamespace } from './namespaces/namespace-rules.ts';
export { namespaceLimitNames, type NamespaceLimits } from './namespaces/namespace-tables.ts';
export { PersistentMap } from './image/persistent-map.ts';
export { changePartition, preferredLeader } from './partitions/partition-change.ts';
export { MAX_RECONCILED_PARTITIONS } from './partitions/partition-reconciliation.ts';
export { type ReplicaIndex } from './image/replica-index.ts';
export { placeReplicas } from './partitions/replica-placer.ts';
export * from './partitions/reassignment.ts';
export * from './placement/leader-planner.ts';
export * from './placement/queue-pairs.ts';
export * from './placement/replica-planner.ts';
export type { RepairCause } from './field-codecs.ts';
export { internalReplication, MIN_REDUNDANT_HOSTS, SCHEDULES_MIN_IN_SYNC } from './repair/internal-topics.ts';
export { MAX_REPAIR_MOVES } from './repair/repair-round.ts';
export type { RepairStatus } from './repair/replica-repair.ts';
export {
  acceptedScramCredentials,
  CLUSTER_RESOURCE,
  havePermissionsChanged,
  IP_QUOTA,
  DECOY_CREDENTIAL_KEY,
  EMPTY_ACCESS_IMAGE,
  previousScramCredential,
  quotaEntity,
  quotaKey,
  quotaNames,
  scramCredential,
  scramKey,
  type AccessImage,
  type AclBinding,
  type QuotaEntity,
  type QuotaName,
  type ScramCredential,
} from './access.ts';
export { checkGroupFilter, parseGroupFilter } from './group-filter.ts';
export {
  bindingSizeBytes,
  checkBindingLimits,
  hasOnlyPlaceholder,
  missingBindings,
} from './bindings/binding-rules.ts';
export {
  activeBindings,
  type BoundGroup,
  type GroupBindings,
  type StoredBinding,
  type TopicBindings,
  type TopicPosition,
} from './bindings/binding-table.ts';
export { topicsToAdopt } from './commands/declare-queue.ts';
export { newlyDeclared, type ConfigChange } from './queues/queue-changes.ts';
export { adoptionRequired, queueNotFound } from './queues/queue-parts.ts';
export type { QueueImage } from './queues/queue-table.ts';
export { textMap } from './field-codecs.ts';
export {
  borrowedPrefixesOf,
  EMPTY_REMOTE_LOG,
  ownedPrefixesOf,
  type RemoteCommit,
  type RemoteLogState,
  type RemotePartition,
  type RemoteTopic,
  type RestoreSource,
  type RetiredTopic,
} from './tiering/remote-tables.ts';
export { clusterFolderOf } from './tiering/tiering-rules.ts';
export { checkNotOwned } from './commands/restore-topic.ts';
export { checkEmpty, imageEntriesCodec } from './commands/restore-cluster.ts';
export { backedUpImage } from './backups/backed-up-records.ts';
export {
  HISTORY_FOLDER_PREFIX,
  historyOf,
  internalBatchCodec,
  logCopyCodec,
  openTransactionCodec,
  restoredEndOffset,
  type Backup,
  type InternalBatch,
  type LogCopy,
  type RestoredCopy,
  type RestoredPartition,
  type RestoredTail,
} from './backups/backup-tables.ts';
export { ImageSize, REPLICA_BYTES, replicaBytes } from './image/image-size.ts';
