export { allowAuthenticated, checkedByHandler } from './access/access-rule.ts';
export { type Authorizer, allowAllAuthorizer } from './access/authorizer.ts';
export { nodeAuthorizer } from './access/node-authorizer.ts';
export { ANONYMOUS_CALLER, ownerOf, type Caller } from './access/caller.ts';
export { NamespaceAuthorizer, namespaceOfCaller } from './access/namespace-authorizer.ts';
export { QueueAuthorizer } from './access/queue-authorizer.ts';
export { requirePermission } from './access/required-permission.ts';
export { topicPermission } from './access/topic-permission.ts';
export { jobDeliveryId, watcherToken, workerToken } from './public/queue-tokens.ts';
export { ownerPolicy } from './access/owner-policy.ts';
export type { ClientConnection } from './connections/client-connection.ts';
export { ClientConnections } from './connections/client-connections.ts';
export * from './cost.ts';
export { CERTIFICATE_WARNING_MS } from './health/certificate-reasons.ts';
export { serveSurveys, surveyCluster } from './health/cluster-survey.ts';
export type { CertificateValidity, ListenerInspector, ProbeResult } from './health/node-report.ts';
export { DataMemory } from './memory/data-memory.ts';
export { MemoryShares, type ChargedCall, type StreamUse } from './memory/memory-shares.ts';
export { StreamHeap } from './memory/stream-heap.ts';
export {
  defineStream,
  type MessageStream,
  type StreamDefinition,
  type StreamHandler,
} from './message-stream.ts';
export * from './node-context.ts';
export type * from './ports.ts';
export { defineAdminCall, requireName } from './public/admin-call.ts';
export { callerError, inCallerTerms } from './public/caller-terms.ts';
export { queueConfigs, QueueGrowth } from './public/queue-configs.ts';
export { pageByName } from './public/name-page.ts';
export { timeLeftMs } from './public/call-deadline.ts';
export type { StoredPosition } from './public/consumer-streams.ts';
export { consumerToken, type ConsumerToken, type KnownTopic } from './public/consumer-token.ts';
export * from './public/delivery-id.ts';
export { tokenCodec } from './public/token-codec.ts';
export { fieldInRange } from './public/field-range.ts';
export { PublicCalls, shuttingDownError } from './public/public-calls.ts';
export { definePublicStream, type PublicStreamContext } from './public/public-stream.ts';
export { invalidTokenError, openToken, sealToken } from './public/token.ts';
export { ClientQuotas } from './quotas/client-quotas.ts';
export { ReadQuota } from './quotas/read-quota.ts';
export { RefusalDelays } from './quotas/refusal-delays.ts';
export { defineRequest, type ApiCall, type RequestDefinition } from './request.ts';
export * as requests from './generated/requests.ts';
export { EventReaders } from './requests/jobs/event-readers.ts';
export { peerAddress } from './requests/records/leader-router.ts';
export { TransactionWrites } from './requests/records/transaction-writes.ts';
export { syncMetadata } from './requests/linearizable-reads.ts';
export { WriteMemory } from './requests/records/write-memory.ts';
export { RecordWriters, type RecordsContext } from './requests/records/record-writers.ts';
export * as streams from './generated/streams.ts';
export { forwardedRequests, requestOfRpc } from './request-table.ts';
export { runRequest, type OnDenied } from './run-request.ts';
export { TrafficMeter, type TrafficTotals } from './traffic/traffic-meter.ts';
export { partitionHealth, type PartitionHealth } from './health/partition-health.ts';
export { clientEndpoint, IN_PROCESS_ENDPOINT } from './requests/cluster/metadata-responses.ts';
export { checkDuplicateIds } from './requests/duplicate-ids.ts';
export { mayRepeatPartition } from './requests/partition-validation.ts';
export {
  allowedOperations,
  groupsWithVisibleConfigs,
  mayJoinGroup,
  visibleTopicId,
} from './access/permission-queries.ts';
export { featuresOf, METADATA_FEATURE } from './requests/cluster/features.ts';
export { configuredHeartbeatMs } from './requests/groups/member-heartbeat.ts';
export type { AddedPartitions } from './requests/transactions/add-partitions-as-broker.ts';
export { packRecords } from './requests/records/new-records.ts';
export { RECORDS_PER_FLUSH } from './requests/records/leader-router.ts';
export { ImageFollowers } from './image-followers.ts';
export { flowOf, isUrgent, longWork } from './scheduling.ts';
/** @public The declarations that the compiler writes for other packages refer to this type. */
export type { TokenCodec } from './public/token-codec.ts';
