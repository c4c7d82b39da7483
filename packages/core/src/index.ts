export * from './config/broker-configs.ts';
export * from './config/broker-listeners.ts';
export * from './config/broker-rules.ts';
export { initialClusterId } from './config/kafka-compatibility.ts';
export * from './config/client-configs.ts';
export { parseOffsetReset, type OffsetReset } from './config/offset-reset.ts';
export type { ConfigOverrides } from './config/overrides.ts';
export { saslLogin } from './config/client-security-configs.ts';
export {
  Config,
  descriptors,
  type ConfigEntry,
  type ConfigKeys,
  type ConfigRule,
  type ConfigSetting,
  type ConfigTable,
  configTable,
  specOf,
  type IgnoredSetting,
} from './config/config.ts';
export * from './config/descriptor.ts';
export * from './config/environment.ts';
export * from './config/group-overrides.ts';
export {
  hostDirectoryName,
  hostNodeId,
  MAX_HOST_BROKERS,
  nodeIdsWithDirectory,
} from './config/host-configs.ts';
export * from './config/listeners.ts';
export * from './config/no-limit.ts';
export { nodeRole, type NodeRole, type QuorumMembership } from './config/node-role.ts';
export * from './config/quorum-voters.ts';
export * from './config/problem.ts';
export * from './config/principal-mapping.ts';
export * from './config/principals.ts';
export * from './config/properties.ts';
export * from './config/replication-throttle.ts';
export { parseQuantity, similarQuantity } from './config/quantity.ts';
export * from './config/resolve.ts';
export * from './config/security-configs.ts';
export * from './config/security-rules.ts';
export * from './config/security-protocol.ts';
export * from './config/share-filter.ts';
export * from './config/queue-consumer-configs.ts';
export * from './config/share-retry.ts';
export * from './config/topic-configs.ts';
export * from './config/value.ts';
export * from './acl-words.ts';
export * from './backoff.ts';
export * from './big-endian.ts';
export * from './coordinator/deadline-queue.ts';
export * from './coordinator/partition-for.ts';
export * from './coordinator/shard.ts';
export * from './coordinator/timeline.ts';
export * from './coordinator/write-errors.ts';
export * from './buffer-pool.ts';
export * from './errors.ts';
export { uuidCache } from './uuid-cache.ts';
export * from './expiration-header.ts';
export * from './field-codec.ts';
export * from './hosts.ts';
export * from './owner.ts';
export * from './ids.ts';
export * from './internal-topics.ts';
export * from './invariant.ts';
export * from './metadata-version.ts';
export * from './isolation-level.ts';
export * from './join-bytes.ts';
export * from './kafka-fields.ts';
export * from './ports/clock.ts';
export * from './ports/deadline-timer.ts';
export * from './ports/disk.ts';
export * from './ports/key-value.ts';
export * from './ports/network.ts';
export * from './ports/prng.ts';
export * from './reply-topic-header.ts';
export * from './scram.ts';
export * from './trace-parent.ts';
export * from './utf8.ts';
export { VERSION } from './version.ts';
