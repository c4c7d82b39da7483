// All commands to the controller, with the types that callers need. A command that is not listed here cannot be sent.

export { registerCluster } from './register-cluster.ts';
export { raiseMetadataVersion } from './raise-metadata-version.ts';
export { registerBroker, type RegisterBrokerCommand } from './register-broker.ts';
export { fenceBroker, unfenceBroker } from './fence-broker.ts';
export { unregisterBroker } from './unregister-broker.ts';
export { heartbeat, type HeartbeatCommand, type HeartbeatResponse } from './heartbeat.ts';
export { settlePartitions } from './settle-partitions.ts';
export { alterPartition, type AlterPartition } from './alter-partition.ts';
export { type AlterPartitionCommand, type AlterPartitionResponse } from './alter-partition.ts';
export { reportOfflineReplicas } from './report-offline-replicas.ts';
export { type ReportedOfflineReplicas } from './report-offline-replicas.ts';
export { type ReportOfflineReplicasCommand } from './report-offline-replicas.ts';
export { electLeaders, type ElectLeadersCommand, type TopicPartitionResult } from './elect-leaders.ts';
export { balanceLeaders } from './balance-leaders.ts';
export { reassignPartitions, type PartitionReassignment } from './reassign-partitions.ts';
export { createTopics, type NewTopic } from './create-topics.ts';
export { type CreateTopicsCommand, type CreateTopicsResponse } from './create-topics.ts';
export { deleteTopics, type DeleteTopic } from './delete-topics.ts';
export { createPartitions } from './create-partitions.ts';
export { alterConfigs, type ConfigResource } from './alter-configs.ts';
export { allocateProducerIds } from './allocate-producer-ids.ts';
export { alterScramCredentials, type ScramResult } from './alter-scram-credentials.ts';
export { rotateScramCredentials, type ScramRotation } from './rotate-scram-credentials.ts';
export { createAcls } from './create-acls.ts';
export { deleteAcls, type AclFilter } from './delete-acls.ts';
export { alterClientQuotas, type QuotaAlteration } from './alter-client-quotas.ts';
