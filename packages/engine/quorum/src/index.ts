export * from './broker/producer-id-manager.ts';
export { waitForBrokersToApply } from './broker/broker-barrier.ts';
export {
  decodeMetadataBatches,
  encodeMetadataBatch,
  METADATA_LOG_NAME,
  METADATA_TOPIC,
  METADATA_TOPIC_ID,
  metadataLogConfig,
} from './metadata-batch.ts';
export * from './peer/peer-requests.ts';
export * from './peer/peer-router.ts';
export * from './broker/broker-lifecycle.ts';
export type { BrokerMetadata } from './broker/broker-registration.ts';
export * from './controller/periodic-tasks.ts';
export * from './controller/active-controller.ts';
export * from './metadata-node.ts';
export { upgradeMetadata, type UpgradingNode } from './metadata-upgrade.ts';
export type { MetadataNodeOptions, QuorumStatus } from './metadata-node-options.ts';
export * from './peer/peer-directory.ts';
export * from './raft/recovery-plan.ts';
export { serveBrokerBarriers } from './broker/broker-barrier.ts';
export { requestKinds, decodeOrReject } from './peer/leader-requests.ts';
export { HardStateCopy } from './raft/hard-state-copy.ts';
