export * from './byte-budget.ts';
export * from './fetch-purgatory.ts';
export * from './full-disk.ts';
export { sizeOf } from './fetch.ts';
export * from './fetch-session.ts';
export * from './internal-producer.ts';
export * from './partition.ts';
export { sizeOfBatchesAt } from './partition-read.ts';
export * from './periodic-task.ts';
export * from './producer-ids.ts';
export * from './replica-manager.ts';
export * from './replica-observer.ts';
export * from './requests.ts';
export * from './retention-floors.ts';
export { awaitBrokers } from './broker-barrier.ts';
export * from './topic-settings.ts';
export * from './transactions.ts';
export {
  decodeMetadataBatches,
  encodeMetadataBatch,
  METADATA_LOG_NAME,
  METADATA_TOPIC,
  METADATA_TOPIC_ID,
  metadataLogConfig,
} from './metadata-batch.ts';
export * from './peer-requests.ts';
export * from './peer-router.ts';
export * from './broker-lifecycle.ts';
export type { BrokerIdentity, BrokerMetadata, Registration } from './broker-registration.ts';
export * from './controller-duties.ts';
export * from './active-controller.ts';
export * from './metadata-node.ts';
export { upgradeMetadata, type UpgradingNode } from './metadata-upgrade.ts';
export type { MetadataNodeOptions, QuorumStatus } from './metadata-node-options.ts';
export * from './peer-directory.ts';
export { type ImageListener as MetadataImageListener } from './quorum/metadata-state.ts';
export * from './quorum/recovery-plan.ts';
export { findTopicIn } from './hosted-partitions.ts';
export type { ReplicationSettings } from './replica/replication-settings.ts';
export * from './coordinator/index.ts';
export * from './group/index.ts';
export * from './transaction/index.ts';
export * from './jobs/index.ts';
export type { JobParts } from './node/job-parts.ts';
export * from './queue/index.ts';
export * from './schedule/index.ts';
export * from './job-ids/index.ts';
export { RecordSearch, type RecordSearchOptions, type RecordSearchRequest } from './search/record-search.ts';
export type { FoundRecord, SearchPage } from './search/search-page.ts';
export * from './node/index.ts';
