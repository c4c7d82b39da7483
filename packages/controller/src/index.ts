export {
  commandSchemas,
  decodeCommand,
  decodeResponse,
  encodeCommand,
  encodeResponse,
  type CommandType,
  type ControllerCommand,
  type ControllerResponses,
  type DecodedCommand,
  type ResponseTo,
} from './controller-command.ts';
export type * from './commands/registry.ts';
export { type CommandContext, type CommandInput, type Handled } from './commands/command.ts';
export { Controller } from './controller.ts';
export { drawTopicId } from './commands/create-topics.ts';
export { fitsAclFilter } from './commands/delete-acls.ts';
export * from './brokers/broker-sessions.ts';
export { isWitness, MAX_WITNESSES } from './brokers/broker-witnesses.ts';
export * from './brokers/unreachable-brokers.ts';
export * from './duties.ts';
export {
  decodeRecord,
  encodeRecord,
  recordSchemas,
  type DecodedRecord,
  type MetadataRecord,
  type PartitionRecord,
  type PartitionChangeRecord,
} from './metadata-record.ts';
export { NO_LEADER, type Endpoint, type LeaderId, type LeaderRecoveryState } from './fields.ts';
export type { DamagedReplica, OfflineReplica } from './fields.ts';
export type { PartitionImage } from './image/partition-image.ts';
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
  indexOf,
  metricName,
  MetadataImage,
  type BrokerImage,
  type TopicImage,
} from './image/metadata-image.ts';
export { imageInvariants } from './image/image-invariants.ts';
export { formatLevels, levelTooLow, type Format } from './metadata-version.ts';
export { PersistentMap } from './image/persistent-map.ts';
export { changePartition, type PartitionRules, type WantedChange } from './partitions/partition-change.ts';
export { MAX_SETTLED_PARTITIONS } from './partitions/partition-settling.ts';
export {
  leaderCandidates,
  type Holdings,
  type ReplicaIndex,
  type TopicCounts,
} from './image/replica-index.ts';
export { placeReplicas } from './partitions/replica-placer.ts';
export * from './partitions/reassignment.ts';
export {
  acceptedScramCredentials,
  aclKey,
  CLUSTER_RESOURCE,
  IP_QUOTA,
  DECOY_KEY,
  NO_ACCESS,
  previousScramCredential,
  quotaEntity,
  quotaKey,
  quotaNames,
  scramCredential,
  scramKey,
  type AccessImage,
  type AclBinding,
  type ClientQuota,
  type PreviousScramCredential,
  type QuotaEntity,
  type QuotaName,
  type ScramCredential,
  type ScramName,
} from './access.ts';
