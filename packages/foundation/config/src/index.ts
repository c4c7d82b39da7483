export * from './broker/broker-configs.ts';
export * from './broker/broker-listeners.ts';
export * from './broker/broker-rules.ts';
export { initialClusterId } from './kafka/kafka-compatibility.ts';
export * from './client/client-configs.ts';
export { parseOffsetReset, type OffsetReset } from './group/offset-reset.ts';
export type { ConfigOverrides } from './overrides.ts';
export { saslLogin } from './client/client-security-configs.ts';
export {
  Config,
  configDescriptors,
  type ConfigEntry,
  type ConfigKeys,
  type ConfigSetting,
  type ConfigTable,
  configTable,
  specOf,
} from './config.ts';
export * from './descriptor.ts';
export * from './environment.ts';
export * from './group/group-overrides.ts';
export * from './group/queue-fields.ts';
export * from './group/queue-options.ts';
export * from './group/queue-settings.ts';
export { hostDirectoryName, hostNodeId, nodeIdsWithDirectory } from './broker/host-layout.ts';
export { MAX_HOST_BROKERS } from './broker/host-configs.ts';
export * from './broker/listeners.ts';
export * from './no-limit.ts';
export { hasOtherNodes, nodeRole } from './broker/node-role.ts';
export * from './broker/quorum-voters.ts';
export * from './problem.ts';
export * from './security/principal-mapping.ts';
export * from './security/principals.ts';
export * from './properties.ts';
export { referencedNames } from './referenced-names.ts';
export * from './topic/replication-throttle.ts';
export { parseQuantity, suggestQuantity } from './quantity.ts';
export * from './resolve.ts';
export * from './security/security-configs.ts';
export * from './security/security-rules.ts';
export * from './security/security-protocol.ts';
export * from './group/share-backlog.ts';
export * from './group/share-filter.ts';
export * from './client/share-consumer-configs.ts';
export * from './group/share-retry.ts';
export { ACCESS_MODE_CONFIG, type AccessMode } from './topic/access-mode.ts';
export * from './topic/topic-configs.ts';
export * from './value.ts';
export {
  MAX_UNROUTABLE_HOPS,
  UNROUTABLE_ORIGIN_HEADER,
  UNROUTABLE_POLICY_CONFIG,
  UNROUTABLE_TOPIC_CONFIG,
} from './topic/unroutable-configs.ts';
export { SAME_AS_TOTAL } from './broker/tiering-configs.ts';
export { inheritedTopicDefaults } from './topic/inherited-defaults.ts';
export { REMOTE_STORAGE_CONFIG } from './topic/remote-storage-configs.ts';
