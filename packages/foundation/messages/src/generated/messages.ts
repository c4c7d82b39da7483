// Generated from proto/tidemark by packages/transport/grpc/generate.js; do not edit.

export interface AbortedTransaction {
  'producerId'?: (number);
  'firstOffset'?: (number);
}

export interface AbortedTransactionOutput {
  'producerId': (number);
  'firstOffset': (number);
}

export interface AcceptClusterTimeRequest {
  'timeoutMs'?: (number);
}

export interface AcceptClusterTimeRequestOutput {
  'timeoutMs': (number);
}

export interface AcceptClusterTimeResponse {
  'error'?: (ErrorDetail | null);
  'skippedMs'?: (number);
  'clusterTimeMs'?: (number);
}

export interface AcceptClusterTimeResponseOutput {
  'error': (ErrorDetailOutput | null);
  'skippedMs': (number);
  'clusterTimeMs': (number);
}

export interface Acl {
  'resourceType'?: (string);
  'resourceName'?: (string);
  'patternType'?: (string);
  'principal'?: (string);
  'host'?: (string);
  'operation'?: (string);
  'permission'?: (string);
}

export interface AclOutput {
  'resourceType': (string);
  'resourceName': (string);
  'patternType': (string);
  'principal': (string);
  'host': (string);
  'operation': (string);
  'permission': (string);
}

export interface AcquiredRecords {
  'firstOffset'?: (number);
  'lastOffset'?: (number);
  'deliveryCount'?: (number);
  'start'?: (ShareStartRule);
}

export interface AcquiredRecordsOutput {
  'firstOffset': (number);
  'lastOffset': (number);
  'deliveryCount': (number);
  'start': (ShareStartRuleOutput);
}

export interface ActivitySample {
  'timestampMs'?: (number);
  'bytesInPerSecond'?: (number | string);
  'bytesOutPerSecond'?: (number | string);
  'recordsInPerSecond'?: (number | string);
  'recordsOutPerSecond'?: (number | string);
  'produceLatencyCounts'?: (number)[];
  'consumerLag'?: (number);
  'waitingJobs'?: (number);
}

export interface ActivitySampleOutput {
  'timestampMs': (number);
  'bytesInPerSecond': (number);
  'bytesOutPerSecond': (number);
  'recordsInPerSecond': (number);
  'recordsOutPerSecond': (number);
  'produceLatencyCounts': (number)[];
  'consumerLag': (number);
  'waitingJobs': (number);
}

export interface AddOffsetsToTxnRequest {
  'transactionalId'?: (string);
  'producerId'?: (number);
  'producerEpoch'?: (number);
  'groupId'?: (string);
}

export interface AddOffsetsToTxnRequestOutput {
  'transactionalId': (string);
  'producerId': (number);
  'producerEpoch': (number);
  'groupId': (string);
}

export interface AddOffsetsToTxnResponse {
  'error'?: (ErrorDetail | null);
}

export interface AddOffsetsToTxnResponseOutput {
  'error': (ErrorDetailOutput | null);
}

export interface AddParentsRequest {
  'queue'?: (string);
  'topicId'?: (string);
  'parents'?: (NewParent)[];
  'transaction'?: (ShareTransaction | null);
  'completesOwnJob'?: (boolean);
}

export interface AddParentsRequestOutput {
  'queue': (string);
  'topicId': (string);
  'parents': (NewParentOutput)[];
  'transaction': (ShareTransactionOutput | null);
  'completesOwnJob': (boolean);
}

export interface AddParentsResponse {
  'error'?: (ErrorDetail | null);
}

export interface AddParentsResponseOutput {
  'error': (ErrorDetailOutput | null);
}

export interface AddPartitionsToTxnRequest {
  'transactionalId'?: (string);
  'producerId'?: (number);
  'producerEpoch'?: (number);
  'partitions'?: (TransactionPartition)[];
}

export interface AddPartitionsToTxnRequestOutput {
  'transactionalId': (string);
  'producerId': (number);
  'producerEpoch': (number);
  'partitions': (TransactionPartitionOutput)[];
}

export interface AddPartitionsToTxnResponse {
  'error'?: (ErrorDetail | null);
  'results'?: (TransactionPartitionResult)[];
}

export interface AddPartitionsToTxnResponseOutput {
  'error': (ErrorDetailOutput | null);
  'results': (TransactionPartitionResultOutput)[];
}

export interface AddVoterRequest {
  'nodeId'?: (number);
  'directoryId'?: (string);
  'host'?: (string);
  'port'?: (number);
  'timeoutMs'?: (number);
}

export interface AddVoterRequestOutput {
  'nodeId': (number);
  'directoryId': (string);
  'host': (string);
  'port': (number);
  'timeoutMs': (number);
}

export interface AddVoterResponse {
  'error'?: (ErrorDetail | null);
}

export interface AddVoterResponseOutput {
  'error': (ErrorDetailOutput | null);
}

export interface AlterBindingsRequest {
  'groupId'?: (string);
  'topic'?: (string);
  'bindings'?: (Binding)[];
  'remove'?: (boolean);
  'requestId'?: (string);
}

export interface AlterBindingsRequestOutput {
  'groupId': (string);
  'topic': (string);
  'bindings': (BindingOutput)[];
  'remove': (boolean);
  'requestId': (string);
}

export interface AlterBindingsResponse {
  'error'?: (ErrorDetail | null);
  'isChanged'?: (boolean);
}

export interface AlterBindingsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'isChanged': (boolean);
}

export interface AlterClientQuotaResult {
  'entity'?: (QuotaEntity | null);
  'error'?: (ErrorDetail | null);
}

export interface AlterClientQuotaResultOutput {
  'entity': (QuotaEntityOutput | null);
  'error': (ErrorDetailOutput | null);
}

export interface AlterClientQuotasRequest {
  'alterations'?: (QuotaAlteration)[];
  'validateOnly'?: (boolean);
}

export interface AlterClientQuotasRequestOutput {
  'alterations': (QuotaAlterationOutput)[];
  'validateOnly': (boolean);
}

export interface AlterClientQuotasResponse {
  'results'?: (AlterClientQuotaResult)[];
}

export interface AlterClientQuotasResponseOutput {
  'results': (AlterClientQuotaResultOutput)[];
}

export interface AlterConfigsRequest {
  'resources'?: (AlterConfigsResource)[];
  'validateOnly'?: (boolean);
}

export interface AlterConfigsRequestOutput {
  'resources': (AlterConfigsResourceOutput)[];
  'validateOnly': (boolean);
}

export interface AlterConfigsResource {
  'resource'?: (ConfigResource | null);
  'changes'?: (ConfigChange)[];
  'replace'?: (boolean);
}

export interface AlterConfigsResourceOutput {
  'resource': (ConfigResourceOutput | null);
  'changes': (ConfigChangeOutput)[];
  'replace': (boolean);
}

export interface AlterConfigsResponse {
  'results'?: (AlterConfigsResult)[];
}

export interface AlterConfigsResponseOutput {
  'results': (AlterConfigsResultOutput)[];
}

export interface AlterConfigsResult {
  'resource'?: (ConfigResource | null);
  'error'?: (ErrorDetail | null);
}

export interface AlterConfigsResultOutput {
  'resource': (ConfigResourceOutput | null);
  'error': (ErrorDetailOutput | null);
}

export interface AlterNamespaceRequest {
  'namespace'?: (string);
  'create'?: (boolean);
  'addUsers'?: (string)[];
  'removeUsers'?: (string)[];
  'limits'?: (NamespaceLimits | null);
  'topicDefaults'?: (NamespaceDefault)[];
  'groupDefaults'?: (NamespaceDefault)[];
  'adopt'?: (boolean);
  'allowAnonymous'?: (boolean);
}

export interface AlterNamespaceRequestOutput {
  'namespace': (string);
  'create': (boolean);
  'addUsers': (string)[];
  'removeUsers': (string)[];
  'limits': (NamespaceLimitsOutput | null);
  'topicDefaults': (NamespaceDefaultOutput)[];
  'groupDefaults': (NamespaceDefaultOutput)[];
  'adopt': (boolean);
  'allowAnonymous': (boolean);
}

export interface AlterNamespaceResponse {
  'error'?: (ErrorDetail | null);
}

export interface AlterNamespaceResponseOutput {
  'error': (ErrorDetailOutput | null);
}

export interface AlterScramCredentialResult {
  'user'?: (string);
  'mechanism'?: (string);
  'error'?: (ErrorDetail | null);
}

export interface AlterScramCredentialResultOutput {
  'user': (string);
  'mechanism': (string);
  'error': (ErrorDetailOutput | null);
}

export interface AlterScramCredentialsRequest {
  'upsertions'?: (ScramCredential)[];
  'deletions'?: (ScramCredentialName)[];
  'rotations'?: (ScramRotation)[];
  'discardPrevious'?: (ScramCredentialName)[];
}

export interface AlterScramCredentialsRequestOutput {
  'upsertions': (ScramCredentialOutput)[];
  'deletions': (ScramCredentialNameOutput)[];
  'rotations': (ScramRotationOutput)[];
  'discardPrevious': (ScramCredentialNameOutput)[];
}

export interface AlterScramCredentialsResponse {
  'results'?: (AlterScramCredentialResult)[];
}

export interface AlterScramCredentialsResponseOutput {
  'results': (AlterScramCredentialResultOutput)[];
}

export interface AlterShareGroupOffsetsRequest {
  'groupId'?: (string);
  'partitions'?: (ShareGroupStart)[];
}

export interface AlterShareGroupOffsetsRequestOutput {
  'groupId': (string);
  'partitions': (ShareGroupStartOutput)[];
}

export interface AlterShareGroupOffsetsResponse {
  'error'?: (ErrorDetail | null);
  'results'?: (GroupPartitionResult)[];
}

export interface AlterShareGroupOffsetsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'results': (GroupPartitionResultOutput)[];
}

export interface BackedUpTopic {
  'topic'?: (string);
  'queue'?: (string);
  'hasRecords'?: (boolean);
  'lostOffsets'?: (number);
  'partitions'?: (RestoredPartition)[];
}

export interface BackedUpTopicOutput {
  'topic': (string);
  'queue': (string);
  'hasRecords': (boolean);
  'lostOffsets': (number);
  'partitions': (RestoredPartitionOutput)[];
}

export interface BackupContents {
  'users'?: (number);
  'acls'?: (number);
  'quotas'?: (number);
  'namespaces'?: (number);
  'bindings'?: (number);
  'queues'?: (number);
  'groupOffsets'?: (number);
  'scheduledRecords'?: (number);
  'recurringRecords'?: (number);
}

export interface BackupContentsOutput {
  'users': (number);
  'acls': (number);
  'quotas': (number);
  'namespaces': (number);
  'bindings': (number);
  'queues': (number);
  'groupOffsets': (number);
  'scheduledRecords': (number);
  'recurringRecords': (number);
}

export interface BackupPart {
  'type'?: (string);
  'name'?: (string);
  'state'?: (string);
  'ageMs'?: (number);
  'detail'?: (string);
}

export interface BackupPartOutput {
  'type': (string);
  'name': (string);
  'state': (string);
  'ageMs': (number);
  'detail': (string);
}

export interface BackupStatus {
  'backup'?: (string);
  'wholeBackup'?: (string);
  'intervalMs'?: (number);
  'goalMs'?: (number);
  'parts'?: (BackupPart)[];
}

export interface BackupStatusOutput {
  'backup': (string);
  'wholeBackup': (string);
  'intervalMs': (number);
  'goalMs': (number);
  'parts': (BackupPartOutput)[];
}

export interface BackupVerification {
  'backup'?: (string);
  'sizeBytes'?: (number);
  'problemCount'?: (number);
  'problems'?: (string)[];
  'warnings'?: (string)[];
}

export interface BackupVerificationOutput {
  'backup': (string);
  'sizeBytes': (number);
  'problemCount': (number);
  'problems': (string)[];
  'warnings': (string)[];
}

export interface Binding {
  'type'?: (string);
  'expression'?: (string);
}

export interface BindingOutput {
  'type': (string);
  'expression': (string);
}

export interface BoundTopic {
  'topic'?: (string);
  'topicId'?: (string);
}

export interface BoundTopicOutput {
  'topic': (string);
  'topicId': (string);
}

export interface BoundTopics {
  'topics'?: (BoundTopic)[];
  'unauthorizedCount'?: (number);
}

export interface BoundTopicsOutput {
  'topics': (BoundTopicOutput)[];
  'unauthorizedCount': (number);
}

export interface Broker {
  'id'?: (number);
  'host'?: (string);
  'port'?: (number);
  'rack'?: (string);
  'fenced'?: (boolean);
}

export interface BrokerOutput {
  'id': (number);
  'host': (string);
  'port': (number);
  'rack': (string);
  'fenced': (boolean);
}

export const CancelJobOutcome = {
  CANCEL_JOB_OUTCOME_UNSPECIFIED: 'CANCEL_JOB_OUTCOME_UNSPECIFIED',
  CANCEL_JOB_OUTCOME_CANCELLED: 'CANCEL_JOB_OUTCOME_CANCELLED',
  CANCEL_JOB_OUTCOME_FINISHED: 'CANCEL_JOB_OUTCOME_FINISHED',
  CANCEL_JOB_OUTCOME_NOT_FOUND: 'CANCEL_JOB_OUTCOME_NOT_FOUND',
  CANCEL_JOB_OUTCOME_CANCELLED_EARLIER: 'CANCEL_JOB_OUTCOME_CANCELLED_EARLIER',
} as const;

export type CancelJobOutcome =
  | 'CANCEL_JOB_OUTCOME_UNSPECIFIED'
  | 0
  | 'CANCEL_JOB_OUTCOME_CANCELLED'
  | 1
  | 'CANCEL_JOB_OUTCOME_FINISHED'
  | 3
  | 'CANCEL_JOB_OUTCOME_NOT_FOUND'
  | 4
  | 'CANCEL_JOB_OUTCOME_CANCELLED_EARLIER'
  | 5

export type CancelJobOutcomeOutput = typeof CancelJobOutcome[keyof typeof CancelJobOutcome]

export interface CancelJobResult {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'outcome'?: (CancelJobOutcome);
}

export interface CancelJobResultOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'outcome': (CancelJobOutcomeOutput);
}

export interface CancelJobsRequest {
  'jobs'?: (JobToCancel)[];
}

export interface CancelJobsRequestOutput {
  'jobs': (JobToCancelOutput)[];
}

export interface CancelJobsResponse {
  'results'?: (CancelJobResult)[];
}

export interface CancelJobsResponseOutput {
  'results': (CancelJobResultOutput)[];
}

export interface CancelRecurringRecordsRequest {
  'records'?: (RecurringRecordId)[];
}

export interface CancelRecurringRecordsRequestOutput {
  'records': (RecurringRecordIdOutput)[];
}

export interface CancelRecurringRecordsResponse {
  'results'?: (ScheduleChange)[];
}

export interface CancelRecurringRecordsResponseOutput {
  'results': (ScheduleChangeOutput)[];
}

export interface CancelScheduledRecordsRequest {
  'records'?: (ScheduledRecordId)[];
}

export interface CancelScheduledRecordsRequestOutput {
  'records': (ScheduledRecordIdOutput)[];
}

export interface CancelScheduledRecordsResponse {
  'results'?: (ScheduleChange)[];
}

export interface CancelScheduledRecordsResponseOutput {
  'results': (ScheduleChangeOutput)[];
}

export interface CancelledRecords {
  'topicId'?: (string);
  'partition'?: (number);
  'offsets'?: (number)[];
}

export interface CancelledRecordsOutput {
  'topicId': (string);
  'partition': (number);
  'offsets': (number)[];
}

export interface ChildOutcome {
  'index'?: (number);
  'type'?: (JobEventType);
  'reason'?: (string);
  'result'?: (Uint8Array);
}

export interface ChildOutcomeOutput {
  'index': (number);
  'type': (JobEventTypeOutput);
  'reason': (string);
  'result': (Uint8Array);
}

export interface CloseConnectionRequest {
  'id'?: (string);
}

export interface CloseConnectionRequestOutput {
  'id': (string);
}

export interface CloseConnectionResponse {
  'error'?: (ErrorDetail | null);
}

export interface CloseConnectionResponseOutput {
  'error': (ErrorDetailOutput | null);
}

export interface CloseDeadLettersRequest {
  'groupId'?: (string);
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'targetTopic'?: (string);
  'offsets'?: (number)[];
  'mode'?: (DeadLetterCloseMode);
  'requestId'?: (string);
  'leaderEpoch'?: (number);
  '_leaderEpoch'?: "leaderEpoch";
}

export interface CloseDeadLettersRequestOutput {
  'groupId': (string);
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'targetTopic': (string);
  'offsets': (number)[];
  'mode': (DeadLetterCloseModeOutput);
  'requestId': (string);
  'leaderEpoch'?: (number);
  '_leaderEpoch'?: "leaderEpoch";
}

export interface CloseDeadLettersResponse {
  'error'?: (ErrorDetail | null);
  'closedOffsets'?: (number)[];
  'rejection'?: (ErrorDetail | null);
  'nextOffset'?: (number);
  '_nextOffset'?: "nextOffset";
}

export interface CloseDeadLettersResponseOutput {
  'error': (ErrorDetailOutput | null);
  'closedOffsets': (number)[];
  'rejection': (ErrorDetailOutput | null);
  'nextOffset'?: (number);
  '_nextOffset'?: "nextOffset";
}

export interface ClusterNode {
  'id'?: (number);
  'roles'?: (NodeRole)[];
  'rack'?: (string);
  'brokerEpoch'?: (number);
  'fenced'?: (boolean);
  'inControlledShutdown'?: (boolean);
  'endpoints'?: (NodeEndpoint)[];
  'membership'?: (QuorumMembership);
  'drained'?: (boolean);
  'hostId'?: (string);
  'impairments'?: (string)[];
  'leaderRank'?: (number);
}

export interface ClusterNodeOutput {
  'id': (number);
  'roles': (NodeRoleOutput)[];
  'rack': (string);
  'brokerEpoch': (number);
  'fenced': (boolean);
  'inControlledShutdown': (boolean);
  'endpoints': (NodeEndpointOutput)[];
  'membership': (QuorumMembershipOutput);
  'drained': (boolean);
  'hostId': (string);
  'impairments': (string)[];
  'leaderRank': (number);
}

export interface ClusterSummary {
  'brokerCount'?: (number);
  'unavailableBrokerIds'?: (number)[];
  'movingPartitionCount'?: (number);
  'sourceBrokerIds'?: (number)[];
  'targetBrokerIds'?: (number)[];
  'hasBucket'?: (boolean);
  'backupTimestampMs'?: (number);
}

export interface ClusterSummaryOutput {
  'brokerCount': (number);
  'unavailableBrokerIds': (number)[];
  'movingPartitionCount': (number);
  'sourceBrokerIds': (number)[];
  'targetBrokerIds': (number)[];
  'hasBucket': (boolean);
  'backupTimestampMs': (number);
}

export interface CommitOffsetsRequest {
  'groupId'?: (string);
  'generationId'?: (number);
  'memberId'?: (string);
  'groupInstanceId'?: (string);
  'offsets'?: (OffsetToCommit)[];
  'retentionMs'?: (number);
  'forwardOnly'?: (boolean);
  'ifAbsent'?: (boolean);
  '_retentionMs'?: "retentionMs";
  '_forwardOnly'?: "forwardOnly";
  '_ifAbsent'?: "ifAbsent";
}

export interface CommitOffsetsRequestOutput {
  'groupId': (string);
  'generationId': (number);
  'memberId': (string);
  'groupInstanceId': (string);
  'offsets': (OffsetToCommitOutput)[];
  'retentionMs'?: (number);
  'forwardOnly'?: (boolean);
  'ifAbsent'?: (boolean);
  '_retentionMs'?: "retentionMs";
  '_forwardOnly'?: "forwardOnly";
  '_ifAbsent'?: "ifAbsent";
}

export interface CommitOffsetsResponse {
  'error'?: (ErrorDetail | null);
  'results'?: (GroupPartitionResult)[];
}

export interface CommitOffsetsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'results': (GroupPartitionResultOutput)[];
}

export interface CommittedOffset {
  'topic'?: (string);
  'partition'?: (number);
  'offset'?: (number);
  'leaderEpoch'?: (number);
  'metadata'?: (string);
  'commitTimestampMs'?: (number);
  'topicId'?: (string);
  'error'?: (ErrorDetail | null);
  'startsAtBeginning'?: (boolean);
  '_leaderEpoch'?: "leaderEpoch";
}

export interface CommittedOffsetOutput {
  'topic': (string);
  'partition': (number);
  'offset': (number);
  'leaderEpoch'?: (number);
  'metadata': (string);
  'commitTimestampMs': (number);
  'topicId': (string);
  'error': (ErrorDetailOutput | null);
  'startsAtBeginning': (boolean);
  '_leaderEpoch'?: "leaderEpoch";
}

export interface ConfigChange {
  'name'?: (string);
  'value'?: (string);
  'operation'?: (ConfigOperation);
  '_value'?: "value";
}

export interface ConfigChangeOutput {
  'name': (string);
  'value'?: (string);
  'operation': (ConfigOperationOutput);
  '_value'?: "value";
}

export interface ConfigEntry {
  'name'?: (string);
  'value'?: (string);
  'source'?: (ConfigSource);
  'readOnly'?: (boolean);
  'sensitive'?: (boolean);
  'type'?: (string);
  'documentation'?: (string);
  'dynamicDefault'?: (boolean);
  'synonyms'?: (ConfigSynonym)[];
}

export interface ConfigEntryOutput {
  'name': (string);
  'value': (string);
  'source': (ConfigSourceOutput);
  'readOnly': (boolean);
  'sensitive': (boolean);
  'type': (string);
  'documentation': (string);
  'dynamicDefault': (boolean);
  'synonyms': (ConfigSynonymOutput)[];
}

export const ConfigOperation = {
  CONFIG_OPERATION_UNSPECIFIED: 'CONFIG_OPERATION_UNSPECIFIED',
  CONFIG_OPERATION_APPEND: 'CONFIG_OPERATION_APPEND',
  CONFIG_OPERATION_SUBTRACT: 'CONFIG_OPERATION_SUBTRACT',
} as const;

export type ConfigOperation =
  | 'CONFIG_OPERATION_UNSPECIFIED'
  | 0
  | 'CONFIG_OPERATION_APPEND'
  | 1
  | 'CONFIG_OPERATION_SUBTRACT'
  | 2

export type ConfigOperationOutput = typeof ConfigOperation[keyof typeof ConfigOperation]

export interface ConfigResource {
  'type'?: (ConfigResourceType);
  'name'?: (string);
}

export interface ConfigResourceOutput {
  'type': (ConfigResourceTypeOutput);
  'name': (string);
}

export const ConfigResourceType = {
  CONFIG_RESOURCE_TYPE_UNSPECIFIED: 'CONFIG_RESOURCE_TYPE_UNSPECIFIED',
  CONFIG_RESOURCE_TYPE_TOPIC: 'CONFIG_RESOURCE_TYPE_TOPIC',
  CONFIG_RESOURCE_TYPE_BROKER: 'CONFIG_RESOURCE_TYPE_BROKER',
  CONFIG_RESOURCE_TYPE_GROUP: 'CONFIG_RESOURCE_TYPE_GROUP',
} as const;

export type ConfigResourceType =
  | 'CONFIG_RESOURCE_TYPE_UNSPECIFIED'
  | 0
  | 'CONFIG_RESOURCE_TYPE_TOPIC'
  | 1
  | 'CONFIG_RESOURCE_TYPE_BROKER'
  | 2
  | 'CONFIG_RESOURCE_TYPE_GROUP'
  | 3

export type ConfigResourceTypeOutput = typeof ConfigResourceType[keyof typeof ConfigResourceType]

export const ConfigSource = {
  CONFIG_SOURCE_UNSPECIFIED: 'CONFIG_SOURCE_UNSPECIFIED',
  CONFIG_SOURCE_DEFAULT: 'CONFIG_SOURCE_DEFAULT',
  CONFIG_SOURCE_STATIC_BROKER: 'CONFIG_SOURCE_STATIC_BROKER',
  CONFIG_SOURCE_DYNAMIC_BROKER: 'CONFIG_SOURCE_DYNAMIC_BROKER',
  CONFIG_SOURCE_DYNAMIC_TOPIC: 'CONFIG_SOURCE_DYNAMIC_TOPIC',
  CONFIG_SOURCE_DYNAMIC_GROUP: 'CONFIG_SOURCE_DYNAMIC_GROUP',
} as const;

export type ConfigSource =
  | 'CONFIG_SOURCE_UNSPECIFIED'
  | 0
  | 'CONFIG_SOURCE_DEFAULT'
  | 1
  | 'CONFIG_SOURCE_STATIC_BROKER'
  | 2
  | 'CONFIG_SOURCE_DYNAMIC_BROKER'
  | 3
  | 'CONFIG_SOURCE_DYNAMIC_TOPIC'
  | 4
  | 'CONFIG_SOURCE_DYNAMIC_GROUP'
  | 5

export type ConfigSourceOutput = typeof ConfigSource[keyof typeof ConfigSource]

export interface ConfigSynonym {
  'name'?: (string);
  'value'?: (string);
  'source'?: (ConfigSource);
  'dynamicDefault'?: (boolean);
}

export interface ConfigSynonymOutput {
  'name': (string);
  'value': (string);
  'source': (ConfigSourceOutput);
  'dynamicDefault': (boolean);
}

export interface ConnectionDescription {
  'id'?: (string);
  'principal'?: (string);
  'clientId'?: (string);
  'protocol'?: (string);
  'listenerName'?: (string);
  'host'?: (string);
  'port'?: (number);
  'softwareName'?: (string);
  'softwareVersion'?: (string);
  'connectTimestampMs'?: (number);
  'groupIds'?: (string)[];
  'topics'?: (ConnectionTopic)[];
}

export interface ConnectionDescriptionOutput {
  'id': (string);
  'principal': (string);
  'clientId': (string);
  'protocol': (string);
  'listenerName': (string);
  'host': (string);
  'port': (number);
  'softwareName': (string);
  'softwareVersion': (string);
  'connectTimestampMs': (number);
  'groupIds': (string)[];
  'topics': (ConnectionTopicOutput)[];
}

export interface ConnectionTopic {
  'topic'?: (string);
  'writtenBytes'?: (number);
  'readBytes'?: (number);
}

export interface ConnectionTopicOutput {
  'topic': (string);
  'writtenBytes': (number);
  'readBytes': (number);
}

export interface ConsumerGroupHeartbeatRequest {
  'groupId'?: (string);
  'memberId'?: (string);
  'memberEpoch'?: (number);
  'groupInstanceId'?: (string);
  'clientId'?: (string);
  'rackId'?: (string);
  'rebalanceTimeoutMs'?: (number);
  'subscribedTopics'?: (TopicNames | null);
  'subscribedPattern'?: (string);
  'serverAssignor'?: (string);
  'ownedPartitions'?: (GroupPartitions | null);
  'maxWaitMs'?: (number);
  'takesOver'?: (boolean);
  'supportsFilters'?: (boolean);
  'sessionTimeoutMs'?: (number);
  'resumes'?: (boolean);
  'declinedPartitions'?: (GroupPartitions | null);
  '_rackId'?: "rackId";
  '_rebalanceTimeoutMs'?: "rebalanceTimeoutMs";
  '_subscribedPattern'?: "subscribedPattern";
  '_serverAssignor'?: "serverAssignor";
  '_supportsFilters'?: "supportsFilters";
  '_sessionTimeoutMs'?: "sessionTimeoutMs";
  '_resumes'?: "resumes";
}

export interface ConsumerGroupHeartbeatRequestOutput {
  'groupId': (string);
  'memberId': (string);
  'memberEpoch': (number);
  'groupInstanceId': (string);
  'clientId': (string);
  'rackId'?: (string);
  'rebalanceTimeoutMs'?: (number);
  'subscribedTopics': (TopicNamesOutput | null);
  'subscribedPattern'?: (string);
  'serverAssignor'?: (string);
  'ownedPartitions': (GroupPartitionsOutput | null);
  'maxWaitMs': (number);
  'takesOver': (boolean);
  'supportsFilters'?: (boolean);
  'sessionTimeoutMs'?: (number);
  'resumes'?: (boolean);
  'declinedPartitions': (GroupPartitionsOutput | null);
  '_rackId'?: "rackId";
  '_rebalanceTimeoutMs'?: "rebalanceTimeoutMs";
  '_subscribedPattern'?: "subscribedPattern";
  '_serverAssignor'?: "serverAssignor";
  '_supportsFilters'?: "supportsFilters";
  '_sessionTimeoutMs'?: "sessionTimeoutMs";
  '_resumes'?: "resumes";
}

export interface ConsumerGroupHeartbeatResponse {
  'error'?: (ErrorDetail | null);
  'memberEpoch'?: (number);
  'heartbeatIntervalMs'?: (number);
  'assignment'?: (GroupPartitions | null);
}

export interface ConsumerGroupHeartbeatResponseOutput {
  'error': (ErrorDetailOutput | null);
  'memberEpoch': (number);
  'heartbeatIntervalMs': (number);
  'assignment': (GroupPartitionsOutput | null);
}

export interface ControllerHint {
  'leaderId'?: (number);
  'host'?: (string);
  'port'?: (number);
}

export interface ControllerHintOutput {
  'leaderId': (number);
  'host': (string);
  'port': (number);
}

export interface Coordinator {
  'groupId'?: (string);
  'error'?: (ErrorDetail | null);
  'nodeId'?: (number);
  'host'?: (string);
  'port'?: (number);
}

export interface CoordinatorOutput {
  'groupId': (string);
  'error': (ErrorDetailOutput | null);
  'nodeId': (number);
  'host': (string);
  'port': (number);
}

export interface CountJobsRequest {
  'groupId'?: (string);
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
}

export interface CountJobsRequestOutput {
  'groupId': (string);
  'topic': (string);
  'topicId': (string);
  'partition': (number);
}

export interface CountJobsResponse {
  'error'?: (ErrorDetail | null);
  'waiting'?: (number);
  'delayed'?: (number);
  'active'?: (number);
  'retrying'?: (number);
  'dead'?: (number);
  'isUpperBound'?: (boolean);
  'oldestWaitingTimestampMs'?: (number);
  'waitingChildren'?: (number);
  'postponed'?: (number);
  '_oldestWaitingTimestampMs'?: "oldestWaitingTimestampMs";
}

export interface CountJobsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'waiting': (number);
  'delayed': (number);
  'active': (number);
  'retrying': (number);
  'dead': (number);
  'isUpperBound': (boolean);
  'oldestWaitingTimestampMs'?: (number);
  'waitingChildren': (number);
  'postponed': (number);
  '_oldestWaitingTimestampMs'?: "oldestWaitingTimestampMs";
}

export interface CountRecordsPartition {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'fromOffset'?: (number);
}

export interface CountRecordsPartitionOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'fromOffset': (number);
}

export interface CountRecordsRequest {
  'partitions'?: (CountRecordsPartition)[];
}

export interface CountRecordsRequestOutput {
  'partitions': (CountRecordsPartitionOutput)[];
}

export interface CountRecordsResponse {
  'results'?: (CountRecordsResult)[];
}

export interface CountRecordsResponseOutput {
  'results': (CountRecordsResultOutput)[];
}

export interface CountRecordsResult {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'count'?: (number);
  'isUpperBound'?: (boolean);
  'firstOffset'?: (number);
  'firstTimestampMs'?: (number);
  'lastStableOffset'?: (number);
  'highWatermark'?: (number);
  '_firstOffset'?: "firstOffset";
  '_firstTimestampMs'?: "firstTimestampMs";
}

export interface CountRecordsResultOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'count': (number);
  'isUpperBound': (boolean);
  'firstOffset'?: (number);
  'firstTimestampMs'?: (number);
  'lastStableOffset': (number);
  'highWatermark': (number);
  '_firstOffset'?: "firstOffset";
  '_firstTimestampMs'?: "firstTimestampMs";
}

export interface CreateAclResult {
  'error'?: (ErrorDetail | null);
}

export interface CreateAclResultOutput {
  'error': (ErrorDetailOutput | null);
}

export interface CreateAclsRequest {
  'acls'?: (Acl)[];
}

export interface CreateAclsRequestOutput {
  'acls': (AclOutput)[];
}

export interface CreateAclsResponse {
  'results'?: (CreateAclResult)[];
  'unenforced'?: (boolean);
}

export interface CreateAclsResponseOutput {
  'results': (CreateAclResultOutput)[];
  'unenforced': (boolean);
}

export interface CreateBackupRequest {
  'requestId'?: (string);
  'maxWaitMs'?: (number);
}

export interface CreateBackupRequestOutput {
  'requestId': (string);
  'maxWaitMs': (number);
}

export interface CreateBackupResponse {
  'error'?: (ErrorDetail | null);
  'brokerId'?: (number);
  'isRunning'?: (boolean);
  'detail'?: (string);
  'status'?: (BackupStatus | null);
}

export interface CreateBackupResponseOutput {
  'error': (ErrorDetailOutput | null);
  'brokerId': (number);
  'isRunning': (boolean);
  'detail': (string);
  'status': (BackupStatusOutput | null);
}

export interface CreatePartitionsRequest {
  'topics'?: (NewPartitions)[];
  'timeoutMs'?: (number);
  'validateOnly'?: (boolean);
}

export interface CreatePartitionsRequestOutput {
  'topics': (NewPartitionsOutput)[];
  'timeoutMs': (number);
  'validateOnly': (boolean);
}

export interface CreatePartitionsResponse {
  'results'?: (CreatePartitionsResult)[];
}

export interface CreatePartitionsResponseOutput {
  'results': (CreatePartitionsResultOutput)[];
}

export interface CreatePartitionsResult {
  'name'?: (string);
  'error'?: (ErrorDetail | null);
}

export interface CreatePartitionsResultOutput {
  'name': (string);
  'error': (ErrorDetailOutput | null);
}

export interface CreateTopicResult {
  'name'?: (string);
  'error'?: (ErrorDetail | null);
  'topicId'?: (string);
  'partitionCount'?: (number);
  'replicationFactor'?: (number);
}

export interface CreateTopicResultOutput {
  'name': (string);
  'error': (ErrorDetailOutput | null);
  'topicId': (string);
  'partitionCount': (number);
  'replicationFactor': (number);
}

export interface CreateTopicsRequest {
  'topics'?: (NewTopic)[];
  'timeoutMs'?: (number);
  'validateOnly'?: (boolean);
}

export interface CreateTopicsRequestOutput {
  'topics': (NewTopicOutput)[];
  'timeoutMs': (number);
  'validateOnly': (boolean);
}

export interface CreateTopicsResponse {
  'results'?: (CreateTopicResult)[];
}

export interface CreateTopicsResponseOutput {
  'results': (CreateTopicResultOutput)[];
}

export const DeadLetterCloseMode = {
  DEAD_LETTER_CLOSE_MODE_UNSPECIFIED: 'DEAD_LETTER_CLOSE_MODE_UNSPECIFIED',
  DEAD_LETTER_CLOSE_MODE_COPY: 'DEAD_LETTER_CLOSE_MODE_COPY',
  DEAD_LETTER_CLOSE_MODE_REDELIVER: 'DEAD_LETTER_CLOSE_MODE_REDELIVER',
  DEAD_LETTER_CLOSE_MODE_DISCARD: 'DEAD_LETTER_CLOSE_MODE_DISCARD',
} as const;

export type DeadLetterCloseMode =
  | 'DEAD_LETTER_CLOSE_MODE_UNSPECIFIED'
  | 0
  | 'DEAD_LETTER_CLOSE_MODE_COPY'
  | 1
  | 'DEAD_LETTER_CLOSE_MODE_REDELIVER'
  | 2
  | 'DEAD_LETTER_CLOSE_MODE_DISCARD'
  | 3

export type DeadLetterCloseModeOutput = typeof DeadLetterCloseMode[keyof typeof DeadLetterCloseMode]

export interface DeadLetterOrigin {
  'topic'?: (string);
  'partition'?: (number);
  'offset'?: (number);
}

export interface DeadLetterOriginOutput {
  'topic': (string);
  'partition': (number);
  'offset': (number);
}

export interface DeleteAclsRequest {
  'filters'?: (Acl)[];
}

export interface DeleteAclsRequestOutput {
  'filters': (AclOutput)[];
}

export interface DeleteAclsResponse {
  'results'?: (DeleteAclsResult)[];
}

export interface DeleteAclsResponseOutput {
  'results': (DeleteAclsResultOutput)[];
}

export interface DeleteAclsResult {
  'error'?: (ErrorDetail | null);
  'deleted'?: (Acl)[];
}

export interface DeleteAclsResultOutput {
  'error': (ErrorDetailOutput | null);
  'deleted': (AclOutput)[];
}

export interface DeleteGroupResult {
  'groupId'?: (string);
  'error'?: (ErrorDetail | null);
}

export interface DeleteGroupResultOutput {
  'groupId': (string);
  'error': (ErrorDetailOutput | null);
}

export interface DeleteGroupsRequest {
  'groupIds'?: (string)[];
}

export interface DeleteGroupsRequestOutput {
  'groupIds': (string)[];
}

export interface DeleteGroupsResponse {
  'results'?: (DeleteGroupResult)[];
}

export interface DeleteGroupsResponseOutput {
  'results': (DeleteGroupResultOutput)[];
}

export interface DeleteNamespaceRequest {
  'namespace'?: (string);
}

export interface DeleteNamespaceRequestOutput {
  'namespace': (string);
}

export interface DeleteNamespaceResponse {
  'error'?: (ErrorDetail | null);
}

export interface DeleteNamespaceResponseOutput {
  'error': (ErrorDetailOutput | null);
}

export interface DeleteOffsetsRequest {
  'groupId'?: (string);
  'partitions'?: (GroupPartition)[];
}

export interface DeleteOffsetsRequestOutput {
  'groupId': (string);
  'partitions': (GroupPartitionOutput)[];
}

export interface DeleteOffsetsResponse {
  'error'?: (ErrorDetail | null);
  'results'?: (GroupPartitionResult)[];
}

export interface DeleteOffsetsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'results': (GroupPartitionResultOutput)[];
}

export interface DeleteRecordsPartition {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'beforeOffset'?: (number);
}

export interface DeleteRecordsPartitionOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'beforeOffset': (number);
}

export interface DeleteRecordsRequest {
  'partitions'?: (DeleteRecordsPartition)[];
  'timeoutMs'?: (number);
}

export interface DeleteRecordsRequestOutput {
  'partitions': (DeleteRecordsPartitionOutput)[];
  'timeoutMs': (number);
}

export interface DeleteRecordsResponse {
  'results'?: (DeleteRecordsResult)[];
}

export interface DeleteRecordsResponseOutput {
  'results': (DeleteRecordsResultOutput)[];
}

export interface DeleteRecordsResult {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'logStartOffset'?: (number);
}

export interface DeleteRecordsResultOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'logStartOffset': (number);
}

export interface DeleteShareGroupOffsetsRequest {
  'groupId'?: (string);
  'topics'?: (ShareGroupTopic)[];
}

export interface DeleteShareGroupOffsetsRequestOutput {
  'groupId': (string);
  'topics': (ShareGroupTopicOutput)[];
}

export interface DeleteShareGroupOffsetsResponse {
  'error'?: (ErrorDetail | null);
  'results'?: (ShareGroupTopicResult)[];
}

export interface DeleteShareGroupOffsetsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'results': (ShareGroupTopicResultOutput)[];
}

export interface DeleteTopic {
  'name'?: (string);
  'topicId'?: (string);
}

export interface DeleteTopicOutput {
  'name': (string);
  'topicId': (string);
}

export interface DeleteTopicResult {
  'name'?: (string);
  'topicId'?: (string);
  'error'?: (ErrorDetail | null);
}

export interface DeleteTopicResultOutput {
  'name': (string);
  'topicId': (string);
  'error': (ErrorDetailOutput | null);
}

export interface DeleteTopicsRequest {
  'topics'?: (DeleteTopic)[];
  'timeoutMs'?: (number);
}

export interface DeleteTopicsRequestOutput {
  'topics': (DeleteTopicOutput)[];
  'timeoutMs': (number);
}

export interface DeleteTopicsResponse {
  'results'?: (DeleteTopicResult)[];
}

export interface DeleteTopicsResponseOutput {
  'results': (DeleteTopicResultOutput)[];
}

export interface DescribeAclsRequest {
  'filter'?: (Acl | null);
}

export interface DescribeAclsRequestOutput {
  'filter': (AclOutput | null);
}

export interface DescribeAclsResponse {
  'error'?: (ErrorDetail | null);
  'acls'?: (Acl)[];
}

export interface DescribeAclsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'acls': (AclOutput)[];
}

export interface DescribeActivityRequest {
  'limit'?: (number);
  'includeSize'?: (boolean);
}

export interface DescribeActivityRequestOutput {
  'limit': (number);
  'includeSize': (boolean);
}

export interface DescribeActivityResponse {
  'leaderCount'?: (number);
  'replicaCount'?: (number);
  'sizeBytes'?: (number);
  'intervalMs'?: (number);
  'latencyBoundsMs'?: (number | string)[];
  'samples'?: (ActivitySample)[];
}

export interface DescribeActivityResponseOutput {
  'leaderCount': (number);
  'replicaCount': (number);
  'sizeBytes': (number);
  'intervalMs': (number);
  'latencyBoundsMs': (number)[];
  'samples': (ActivitySampleOutput)[];
}

export interface DescribeBackupRequest {
}

export interface DescribeBackupRequestOutput {
}

export interface DescribeBackupResponse {
  'error'?: (ErrorDetail | null);
  'brokerId'?: (number);
  'status'?: (BackupStatus | null);
}

export interface DescribeBackupResponseOutput {
  'error': (ErrorDetailOutput | null);
  'brokerId': (number);
  'status': (BackupStatusOutput | null);
}

export interface DescribeBindingsRequest {
  'groupId'?: (string);
  'topic'?: (string);
}

export interface DescribeBindingsRequestOutput {
  'groupId': (string);
  'topic': (string);
}

export interface DescribeBindingsResponse {
  'error'?: (ErrorDetail | null);
  'groups'?: (GroupBindings)[];
}

export interface DescribeBindingsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'groups': (GroupBindingsOutput)[];
}

export interface DescribeClientQuotasRequest {
}

export interface DescribeClientQuotasRequestOutput {
}

export interface DescribeClientQuotasResponse {
  'error'?: (ErrorDetail | null);
  'quotas'?: (DescribedClientQuota)[];
}

export interface DescribeClientQuotasResponseOutput {
  'error': (ErrorDetailOutput | null);
  'quotas': (DescribedClientQuotaOutput)[];
}

export interface DescribeClusterHealthRequest {
  'allowStale'?: (boolean);
  'timeoutMs'?: (number);
}

export interface DescribeClusterHealthRequestOutput {
  'allowStale': (boolean);
  'timeoutMs': (number);
}

export interface DescribeClusterHealthResponse {
  'error'?: (ErrorDetail | null);
  'healthy'?: (boolean);
  'reasons'?: (HealthReason)[];
  'complete'?: (boolean);
  'nodeId'?: (number);
  'controllerId'?: (number);
  'metadataOffset'?: (number);
  'notes'?: (string)[];
  'reachableBrokerIds'?: (number)[];
  'summary'?: (ClusterSummary | null);
}

export interface DescribeClusterHealthResponseOutput {
  'error': (ErrorDetailOutput | null);
  'healthy': (boolean);
  'reasons': (HealthReasonOutput)[];
  'complete': (boolean);
  'nodeId': (number);
  'controllerId': (number);
  'metadataOffset': (number);
  'notes': (string)[];
  'reachableBrokerIds': (number)[];
  'summary': (ClusterSummaryOutput | null);
}

export interface DescribeClusterRequest {
  'allowStale'?: (boolean);
  'timeoutMs'?: (number);
}

export interface DescribeClusterRequestOutput {
  'allowStale': (boolean);
  'timeoutMs': (number);
}

export interface DescribeClusterResponse {
  'clusterId'?: (string);
  'controllerId'?: (number);
  'brokers'?: (Broker)[];
  'metadataOffset'?: (number);
  'version'?: (string);
  'topicCount'?: (number);
  'partitionCount'?: (number);
  'error'?: (ErrorDetail | null);
  'nodes'?: (ClusterNode)[];
  'features'?: (FeatureLevel)[];
  'offlinePartitionCount'?: (number);
  'underReplicatedPartitionCount'?: (number);
  'underMinIsrPartitionCount'?: (number);
}

export interface DescribeClusterResponseOutput {
  'clusterId': (string);
  'controllerId': (number);
  'brokers': (BrokerOutput)[];
  'metadataOffset': (number);
  'version': (string);
  'topicCount': (number);
  'partitionCount': (number);
  'error': (ErrorDetailOutput | null);
  'nodes': (ClusterNodeOutput)[];
  'features': (FeatureLevelOutput)[];
  'offlinePartitionCount': (number);
  'underReplicatedPartitionCount': (number);
  'underMinIsrPartitionCount': (number);
}

export interface DescribeConfigsRequest {
  'resources'?: (ConfigResource)[];
  'keys'?: (string)[];
  'allowStale'?: (boolean);
  'includeSynonyms'?: (boolean);
}

export interface DescribeConfigsRequestOutput {
  'resources': (ConfigResourceOutput)[];
  'keys': (string)[];
  'allowStale': (boolean);
  'includeSynonyms': (boolean);
}

export interface DescribeConfigsResponse {
  'results'?: (DescribeConfigsResult)[];
}

export interface DescribeConfigsResponseOutput {
  'results': (DescribeConfigsResultOutput)[];
}

export interface DescribeConfigsResult {
  'resource'?: (ConfigResource | null);
  'error'?: (ErrorDetail | null);
  'entries'?: (ConfigEntry)[];
}

export interface DescribeConfigsResultOutput {
  'resource': (ConfigResourceOutput | null);
  'error': (ErrorDetailOutput | null);
  'entries': (ConfigEntryOutput)[];
}

export interface DescribeGroupsRequest {
  'groupIds'?: (string)[];
}

export interface DescribeGroupsRequestOutput {
  'groupIds': (string)[];
}

export interface DescribeGroupsResponse {
  'groups'?: (GroupDescription)[];
}

export interface DescribeGroupsResponseOutput {
  'groups': (GroupDescriptionOutput)[];
}

export interface DescribeLogDirsRequest {
}

export interface DescribeLogDirsRequestOutput {
}

export interface DescribeLogDirsResponse {
  'logDirs'?: (LogDirDescription)[];
}

export interface DescribeLogDirsResponseOutput {
  'logDirs': (LogDirDescriptionOutput)[];
}

export interface DescribeNamespacesRequest {
  'namespace'?: (string);
}

export interface DescribeNamespacesRequestOutput {
  'namespace': (string);
}

export interface DescribeNamespacesResponse {
  'error'?: (ErrorDetail | null);
  'namespaces'?: (DescribedNamespace)[];
  'lockedUsers'?: (string)[];
}

export interface DescribeNamespacesResponseOutput {
  'error': (ErrorDetailOutput | null);
  'namespaces': (DescribedNamespaceOutput)[];
  'lockedUsers': (string)[];
}

export interface DescribeProducersRequest {
  'partitions'?: (PartitionName)[];
}

export interface DescribeProducersRequestOutput {
  'partitions': (PartitionNameOutput)[];
}

export interface DescribeProducersResponse {
  'results'?: (DescribeProducersResult)[];
}

export interface DescribeProducersResponseOutput {
  'results': (DescribeProducersResultOutput)[];
}

export interface DescribeProducersResult {
  'topic'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'producers'?: (ProducerDescription)[];
}

export interface DescribeProducersResultOutput {
  'topic': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'producers': (ProducerDescriptionOutput)[];
}

export interface DescribeQueuesRequest {
  'queue'?: (string);
  'allowStale'?: (boolean);
}

export interface DescribeQueuesRequestOutput {
  'queue': (string);
  'allowStale': (boolean);
}

export interface DescribeQueuesResponse {
  'error'?: (ErrorDetail | null);
  'results'?: (DescribedQueue)[];
}

export interface DescribeQueuesResponseOutput {
  'error': (ErrorDetailOutput | null);
  'results': (DescribedQueueOutput)[];
}

export interface DescribeQuorumRequest {
  'allowStale'?: (boolean);
  'timeoutMs'?: (number);
}

export interface DescribeQuorumRequestOutput {
  'allowStale': (boolean);
  'timeoutMs': (number);
}

export interface DescribeQuorumResponse {
  'error'?: (ErrorDetail | null);
  'nodeId'?: (number);
  'role'?: (QuorumRole);
  'leaderId'?: (number);
  'leaderDirectoryId'?: (string);
  'term'?: (number);
  'commitOffset'?: (number);
  'logStartOffset'?: (number);
  'logEndOffset'?: (number);
  'appliedOffset'?: (number);
  'snapshotOffset'?: (number);
  'voters'?: (QuorumReplica)[];
  'observers'?: (QuorumReplica)[];
}

export interface DescribeQuorumResponseOutput {
  'error': (ErrorDetailOutput | null);
  'nodeId': (number);
  'role': (QuorumRoleOutput);
  'leaderId': (number);
  'leaderDirectoryId': (string);
  'term': (number);
  'commitOffset': (number);
  'logStartOffset': (number);
  'logEndOffset': (number);
  'appliedOffset': (number);
  'snapshotOffset': (number);
  'voters': (QuorumReplicaOutput)[];
  'observers': (QuorumReplicaOutput)[];
}

export interface DescribeReadersPartition {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'readerIds'?: (string)[];
}

export interface DescribeReadersPartitionOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'readerIds': (string)[];
}

export interface DescribeReadersRequest {
  'partitions'?: (DescribeReadersPartition)[];
}

export interface DescribeReadersRequestOutput {
  'partitions': (DescribeReadersPartitionOutput)[];
}

export interface DescribeReadersResponse {
  'results'?: (DescribeReadersResult)[];
}

export interface DescribeReadersResponseOutput {
  'results': (DescribeReadersResultOutput)[];
}

export interface DescribeReadersResult {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'goneReaderIds'?: (string)[];
}

export interface DescribeReadersResultOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'goneReaderIds': (string)[];
}

export interface DescribeReplicasRequest {
  'topics'?: (string)[];
  'retired'?: (boolean);
}

export interface DescribeReplicasRequestOutput {
  'topics': (string)[];
  'retired': (boolean);
}

export interface DescribeReplicasResponse {
  'replicas'?: (ReplicaDescription)[];
}

export interface DescribeReplicasResponseOutput {
  'replicas': (ReplicaDescriptionOutput)[];
}

export interface DescribeScramCredentialsRequest {
  'users'?: (string)[];
  'includeSalts'?: (boolean);
}

export interface DescribeScramCredentialsRequestOutput {
  'users': (string)[];
  'includeSalts': (boolean);
}

export interface DescribeScramCredentialsResponse {
  'error'?: (ErrorDetail | null);
  'credentials'?: (DescribedScramCredential)[];
}

export interface DescribeScramCredentialsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'credentials': (DescribedScramCredentialOutput)[];
}

export interface DescribeShareGroupOffsetsRequest {
  'groupId'?: (string);
}

export interface DescribeShareGroupOffsetsRequestOutput {
  'groupId': (string);
}

export interface DescribeShareGroupOffsetsResponse {
  'error'?: (ErrorDetail | null);
  'offsets'?: (ShareGroupOffset)[];
}

export interface DescribeShareGroupOffsetsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'offsets': (ShareGroupOffsetOutput)[];
}

export interface DescribeTrafficRequest {
  'grouping'?: (TrafficGrouping);
  'order'?: (TrafficOrder);
  'limit'?: (number);
}

export interface DescribeTrafficRequestOutput {
  'grouping': (TrafficGroupingOutput);
  'order': (TrafficOrderOutput);
  'limit': (number);
}

export interface DescribeTrafficResponse {
  'entries'?: (TrafficEntry)[];
}

export interface DescribeTrafficResponseOutput {
  'entries': (TrafficEntryOutput)[];
}

export interface DescribeTransactionsRequest {
  'transactionalIds'?: (string)[];
}

export interface DescribeTransactionsRequestOutput {
  'transactionalIds': (string)[];
}

export interface DescribeTransactionsResponse {
  'transactions'?: (TransactionDescription)[];
}

export interface DescribeTransactionsResponseOutput {
  'transactions': (TransactionDescriptionOutput)[];
}

export interface DescribedClientQuota {
  'entity'?: (QuotaEntity | null);
  'values'?: (QuotaValue)[];
}

export interface DescribedClientQuotaOutput {
  'entity': (QuotaEntityOutput | null);
  'values': (QuotaValueOutput)[];
}

export interface DescribedConsumer {
  'memberEpoch'?: (number);
  'rackId'?: (string);
  'subscribedTopics'?: (string)[];
  'subscribedPattern'?: (string);
  'assigned'?: (GroupPartition)[];
  'target'?: (GroupPartition)[];
  'classic'?: (boolean);
}

export interface DescribedConsumerOutput {
  'memberEpoch': (number);
  'rackId': (string);
  'subscribedTopics': (string)[];
  'subscribedPattern': (string);
  'assigned': (GroupPartitionOutput)[];
  'target': (GroupPartitionOutput)[];
  'classic': (boolean);
}

export interface DescribedMember {
  'memberId'?: (string);
  'groupInstanceId'?: (string);
  'clientId'?: (string);
  'clientHost'?: (string);
  'metadata'?: (Uint8Array);
  'assignment'?: (Uint8Array);
  'awaited'?: (boolean);
  'consumer'?: (DescribedConsumer | null);
  'sessionRemainingMs'?: (number);
}

export interface DescribedMemberOutput {
  'memberId': (string);
  'groupInstanceId': (string);
  'clientId': (string);
  'clientHost': (string);
  'metadata': (Uint8Array);
  'assignment': (Uint8Array);
  'awaited': (boolean);
  'consumer': (DescribedConsumerOutput | null);
  'sessionRemainingMs': (number);
}

export interface DescribedNamespace {
  'namespace'?: (string);
  'users'?: (string)[];
  'limits'?: (NamespaceLimits | null);
  'topicDefaults'?: (NamespaceDefault)[];
  'groupDefaults'?: (NamespaceDefault)[];
  'deleting'?: (boolean);
  'topicCount'?: (number);
  'partitionCount'?: (number);
  'storageBytes'?: (number);
  'anonymousListeners'?: (string)[];
}

export interface DescribedNamespaceOutput {
  'namespace': (string);
  'users': (string)[];
  'limits': (NamespaceLimitsOutput | null);
  'topicDefaults': (NamespaceDefaultOutput)[];
  'groupDefaults': (NamespaceDefaultOutput)[];
  'deleting': (boolean);
  'topicCount': (number);
  'partitionCount': (number);
  'storageBytes': (number);
  'anonymousListeners': (string)[];
}

export interface DescribedScramCredential {
  'user'?: (string);
  'mechanism'?: (string);
  'iterations'?: (number);
  'salt'?: (Uint8Array);
  'previousExpiresAtMs'?: (number);
}

export interface DescribedScramCredentialOutput {
  'user': (string);
  'mechanism': (string);
  'iterations': (number);
  'salt': (Uint8Array);
  'previousExpiresAtMs': (number);
}

export interface DoubtfulFolder {
  'id'?: (string);
  'prefix'?: (string);
  'partition'?: (number);
  'reason'?: (string);
  'objectCount'?: (number);
  'sizeBytes'?: (number);
  'offsets'?: (StoredOffsets)[];
  'keepReason'?: (string);
  'isDeleted'?: (boolean);
}

export interface DoubtfulFolderOutput {
  'id': (string);
  'prefix': (string);
  'partition': (number);
  'reason': (string);
  'objectCount': (number);
  'sizeBytes': (number);
  'offsets': (StoredOffsetsOutput)[];
  'keepReason': (string);
  'isDeleted': (boolean);
}

export interface ElectLeadersRequest {
  'type'?: (ElectionType);
  'partitions'?: (PartitionName)[];
  'timeoutMs'?: (number);
}

export interface ElectLeadersRequestOutput {
  'type': (ElectionTypeOutput);
  'partitions': (PartitionNameOutput)[];
  'timeoutMs': (number);
}

export interface ElectLeadersResponse {
  'results'?: (ElectLeadersResult)[];
  'error'?: (ErrorDetail | null);
}

export interface ElectLeadersResponseOutput {
  'results': (ElectLeadersResultOutput)[];
  'error': (ErrorDetailOutput | null);
}

export interface ElectLeadersResult {
  'topic'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
}

export interface ElectLeadersResultOutput {
  'topic': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
}

export const ElectionType = {
  ELECTION_TYPE_UNSPECIFIED: 'ELECTION_TYPE_UNSPECIFIED',
  ELECTION_TYPE_PREFERRED: 'ELECTION_TYPE_PREFERRED',
  ELECTION_TYPE_UNCLEAN: 'ELECTION_TYPE_UNCLEAN',
} as const;

export type ElectionType =
  | 'ELECTION_TYPE_UNSPECIFIED'
  | 0
  | 'ELECTION_TYPE_PREFERRED'
  | 1
  | 'ELECTION_TYPE_UNCLEAN'
  | 2

export type ElectionTypeOutput = typeof ElectionType[keyof typeof ElectionType]

export interface EndTxnRequest {
  'transactionalId'?: (string);
  'producerId'?: (number);
  'producerEpoch'?: (number);
  'commit'?: (boolean);
  'transactionVersion'?: (number);
  'commitMetadata'?: (Uint8Array);
  '_commitMetadata'?: "commitMetadata";
}

export interface EndTxnRequestOutput {
  'transactionalId': (string);
  'producerId': (number);
  'producerEpoch': (number);
  'commit': (boolean);
  'transactionVersion': (number);
  'commitMetadata'?: (Uint8Array);
  '_commitMetadata'?: "commitMetadata";
}

export interface EndTxnResponse {
  'error'?: (ErrorDetail | null);
  'producerId'?: (number);
  'producerEpoch'?: (number);
}

export interface EndTxnResponseOutput {
  'error': (ErrorDetailOutput | null);
  'producerId': (number);
  'producerEpoch': (number);
}

export interface EnsureQueueRequest {
  'queue'?: (string);
  'options'?: (QueueOptions | null);
  'processAgeMs'?: (number);
  'partitionCount'?: (number);
  'replicationFactor'?: (number);
  'createOnly'?: (boolean);
  'validateOnly'?: (boolean);
  'adopt'?: (boolean);
}

export interface EnsureQueueRequestOutput {
  'queue': (string);
  'options': (QueueOptionsOutput | null);
  'processAgeMs': (number);
  'partitionCount': (number);
  'replicationFactor': (number);
  'createOnly': (boolean);
  'validateOnly': (boolean);
  'adopt': (boolean);
}

export interface EnsureQueueResponse {
  'error'?: (ErrorDetail | null);
  'isCreated'?: (boolean);
  'optionsError'?: (ErrorDetail | null);
  'topicId'?: (string);
}

export interface EnsureQueueResponseOutput {
  'error': (ErrorDetailOutput | null);
  'isCreated': (boolean);
  'optionsError': (ErrorDetailOutput | null);
  'topicId': (string);
}

export interface ErrorDetail {
  'code'?: (number);
  'name'?: (string);
  'message'?: (string);
  'retriable'?: (boolean);
  'controller'?: (ControllerHint | null);
}

export interface ErrorDetailOutput {
  'code': (number);
  'name': (string);
  'message': (string);
  'retriable': (boolean);
  'controller': (ControllerHintOutput | null);
}

export interface ExpectedOffset {
  'min'?: (number);
  'max'?: (number);
}

export interface ExpectedOffsetOutput {
  'min': (number);
  'max': (number);
}

export interface ExplainAccessRequest {
  'principal'?: (string);
  'host'?: (string);
  'operation'?: (string);
  'resourceType'?: (string);
  'resourceName'?: (string);
}

export interface ExplainAccessRequestOutput {
  'principal': (string);
  'host': (string);
  'operation': (string);
  'resourceType': (string);
  'resourceName': (string);
}

export interface ExplainAccessResponse {
  'error'?: (ErrorDetail | null);
  'allowed'?: (boolean);
  'reason'?: (string);
  'acl'?: (Acl | null);
  'aclsWouldAllow'?: (boolean);
  'aclsReason'?: (string);
}

export interface ExplainAccessResponseOutput {
  'error': (ErrorDetailOutput | null);
  'allowed': (boolean);
  'reason': (string);
  'acl': (AclOutput | null);
  'aclsWouldAllow': (boolean);
  'aclsReason': (string);
}

export interface FeatureLevel {
  'name'?: (string);
  'level'?: (number);
}

export interface FeatureLevelOutput {
  'name': (string);
  'level': (number);
}

export interface FetchOffsetsRequest {
  'groupId'?: (string);
  'partitions'?: (GroupPartition)[];
  'allPartitions'?: (boolean);
  'requireStable'?: (boolean);
  'memberId'?: (string);
  'memberEpoch'?: (number);
}

export interface FetchOffsetsRequestOutput {
  'groupId': (string);
  'partitions': (GroupPartitionOutput)[];
  'allPartitions': (boolean);
  'requireStable': (boolean);
  'memberId': (string);
  'memberEpoch': (number);
}

export interface FetchOffsetsResponse {
  'error'?: (ErrorDetail | null);
  'offsets'?: (CommittedOffset)[];
}

export interface FetchOffsetsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'offsets': (CommittedOffsetOutput)[];
}

export interface FetchPartition {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'fetchOffset'?: (number);
  'partitionMaxBytes'?: (number);
  'currentLeaderEpoch'?: (number);
  'positionId'?: (number);
  'lastFetchedEpoch'?: (number);
  '_currentLeaderEpoch'?: "currentLeaderEpoch";
  '_lastFetchedEpoch'?: "lastFetchedEpoch";
}

export interface FetchPartitionOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'fetchOffset': (number);
  'partitionMaxBytes': (number);
  'currentLeaderEpoch'?: (number);
  'positionId': (number);
  'lastFetchedEpoch'?: (number);
  '_currentLeaderEpoch'?: "currentLeaderEpoch";
  '_lastFetchedEpoch'?: "lastFetchedEpoch";
}

export interface FetchPartitionResult {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'highWatermark'?: (number);
  'lastStableOffset'?: (number);
  'logStartOffset'?: (number);
  'leaderEpoch'?: (number);
  'batches'?: (Uint8Array);
  'currentLeader'?: (LeaderHint | null);
  'positionId'?: (number);
  'abortedTransactions'?: (AbortedTransaction)[];
  'filtered'?: (boolean);
  'preferredReadReplica'?: (number);
  '_preferredReadReplica'?: "preferredReadReplica";
}

export interface FetchPartitionResultOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'highWatermark': (number);
  'lastStableOffset': (number);
  'logStartOffset': (number);
  'leaderEpoch': (number);
  'batches': (Uint8Array);
  'currentLeader': (LeaderHintOutput | null);
  'positionId': (number);
  'abortedTransactions': (AbortedTransactionOutput)[];
  'filtered': (boolean);
  'preferredReadReplica'?: (number);
  '_preferredReadReplica'?: "preferredReadReplica";
}

export interface FetchRequest {
  'maxWaitMs'?: (number);
  'minBytes'?: (number);
  'maxBytes'?: (number);
  'partitions'?: (FetchPartition)[];
  'isolationLevel'?: (IsolationLevel);
  'groupId'?: (string);
  'inlineBindings'?: (InlineBindings | null);
  'rackId'?: (string);
  '_groupId'?: "groupId";
  '_rackId'?: "rackId";
}

export interface FetchRequestOutput {
  'maxWaitMs': (number);
  'minBytes': (number);
  'maxBytes': (number);
  'partitions': (FetchPartitionOutput)[];
  'isolationLevel': (IsolationLevelOutput);
  'groupId'?: (string);
  'inlineBindings': (InlineBindingsOutput | null);
  'rackId'?: (string);
  '_groupId'?: "groupId";
  '_rackId'?: "rackId";
}

export interface FetchResponse {
  'results'?: (FetchPartitionResult)[];
  'throttleMs'?: (number);
}

export interface FetchResponseOutput {
  'results': (FetchPartitionResultOutput)[];
  'throttleMs': (number);
}

export interface FetchStreamRequest {
  'add'?: (FetchPartition)[];
  'remove'?: (PartitionRef)[];
  'creditBytes'?: (number);
  'maxBytes'?: (number);
  'minBytes'?: (number);
  'maxWaitMs'?: (number);
  'probe'?: (boolean);
  'isolationLevel'?: (IsolationLevel);
  'groupId'?: (string);
  'inlineBindings'?: (InlineBindings | null);
  'rackId'?: (string);
  '_groupId'?: "groupId";
  '_rackId'?: "rackId";
}

export interface FetchStreamRequestOutput {
  'add': (FetchPartitionOutput)[];
  'remove': (PartitionRefOutput)[];
  'creditBytes': (number);
  'maxBytes': (number);
  'minBytes': (number);
  'maxWaitMs': (number);
  'probe': (boolean);
  'isolationLevel': (IsolationLevelOutput);
  'groupId'?: (string);
  'inlineBindings': (InlineBindingsOutput | null);
  'rackId'?: (string);
  '_groupId'?: "groupId";
  '_rackId'?: "rackId";
}

export interface FetchStreamResponse {
  'results'?: (FetchPartitionResult)[];
}

export interface FetchStreamResponseOutput {
  'results': (FetchPartitionResultOutput)[];
}

export interface FetchedRecord {
  'offset'?: (number);
  'timestampMs'?: (number);
  'key'?: (Uint8Array);
  'value'?: (Uint8Array);
  'headers'?: (Header)[];
  'leaderEpoch'?: (number);
  '_key'?: "key";
  '_value'?: "value";
}

export interface FetchedRecordOutput {
  'offset': (number);
  'timestampMs': (number);
  'key'?: (Uint8Array);
  'value'?: (Uint8Array);
  'headers': (HeaderOutput)[];
  'leaderEpoch': (number);
  '_key'?: "key";
  '_value'?: "value";
}

export interface FindCoordinatorRequest {
  'groupIds'?: (string)[];
}

export interface FindCoordinatorRequestOutput {
  'groupIds': (string)[];
}

export interface FindCoordinatorResponse {
  'coordinators'?: (Coordinator)[];
}

export interface FindCoordinatorResponseOutput {
  'coordinators': (CoordinatorOutput)[];
}

export interface FindJobResult {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'job'?: (JobLocation | null);
}

export interface FindJobResultOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'job': (JobLocationOutput | null);
}

export interface FindJobsRequest {
  'jobs'?: (JobToFind)[];
}

export interface FindJobsRequestOutput {
  'jobs': (JobToFindOutput)[];
}

export interface FindJobsResponse {
  'results'?: (FindJobResult)[];
}

export interface FindJobsResponseOutput {
  'results': (FindJobResultOutput)[];
}

export interface FindTransactionCoordinatorsRequest {
  'transactionalIds'?: (string)[];
}

export interface FindTransactionCoordinatorsRequestOutput {
  'transactionalIds': (string)[];
}

export interface FindTransactionCoordinatorsResponse {
  'coordinators'?: (TransactionCoordinator)[];
}

export interface FindTransactionCoordinatorsResponseOutput {
  'coordinators': (TransactionCoordinatorOutput)[];
}

export interface FinishAuthenticationRequest {
  'exchangeId'?: (string);
  'clientFinal'?: (Uint8Array);
}

export interface FinishAuthenticationRequestOutput {
  'exchangeId': (string);
  'clientFinal': (Uint8Array);
}

export interface FinishAuthenticationResponse {
  'error'?: (ErrorDetail | null);
  'serverFinal'?: (Uint8Array);
  'token'?: (string);
  'sessionLifetimeMs'?: (number);
}

export interface FinishAuthenticationResponseOutput {
  'error': (ErrorDetailOutput | null);
  'serverFinal': (Uint8Array);
  'token': (string);
  'sessionLifetimeMs': (number);
}

export interface FollowerProgress {
  'brokerId'?: (number);
  'logEndOffset'?: (number);
  'acknowledgedOffset'?: (number);
  'inSync'?: (boolean);
  'lagMs'?: (number);
}

export interface FollowerProgressOutput {
  'brokerId': (number);
  'logEndOffset': (number);
  'acknowledgedOffset': (number);
  'inSync': (boolean);
  'lagMs': (number);
}

export interface FollowerRoleState {
  'leaderId'?: (number);
  'state'?: (FollowingState);
  'rejection'?: (ErrorDetail | null);
}

export interface FollowerRoleStateOutput {
  'leaderId': (number);
  'state': (FollowingStateOutput);
  'rejection': (ErrorDetailOutput | null);
}

export const FollowingState = {
  FOLLOWING_STATE_UNSPECIFIED: 'FOLLOWING_STATE_UNSPECIFIED',
  FOLLOWING_STATE_IDLE: 'FOLLOWING_STATE_IDLE',
  FOLLOWING_STATE_FETCHING: 'FOLLOWING_STATE_FETCHING',
  FOLLOWING_STATE_TRUNCATING: 'FOLLOWING_STATE_TRUNCATING',
  FOLLOWING_STATE_WAITING: 'FOLLOWING_STATE_WAITING',
} as const;

export type FollowingState =
  | 'FOLLOWING_STATE_UNSPECIFIED'
  | 0
  | 'FOLLOWING_STATE_IDLE'
  | 1
  | 'FOLLOWING_STATE_FETCHING'
  | 2
  | 'FOLLOWING_STATE_TRUNCATING'
  | 3
  | 'FOLLOWING_STATE_WAITING'
  | 4

export type FollowingStateOutput = typeof FollowingState[keyof typeof FollowingState]

export interface ForwardBulkCallsRequest {
  'calls'?: (ForwardedCall)[];
}

export interface ForwardBulkCallsRequestOutput {
  'calls': (ForwardedCallOutput)[];
}

export interface ForwardBulkCallsResponse {
  'outcomes'?: (ForwardedOutcome)[];
}

export interface ForwardBulkCallsResponseOutput {
  'outcomes': (ForwardedOutcomeOutput)[];
}

export interface ForwardCallsRequest {
  'calls'?: (ForwardedCall)[];
}

export interface ForwardCallsRequestOutput {
  'calls': (ForwardedCallOutput)[];
}

export interface ForwardCallsResponse {
  'outcomes'?: (ForwardedOutcome)[];
}

export interface ForwardCallsResponseOutput {
  'outcomes': (ForwardedOutcomeOutput)[];
}

export interface ForwardFetchRequest {
  'topicId'?: (string);
  'partition'?: (number);
  'currentLeaderEpoch'?: (number);
  'fetchOffset'?: (number);
  'lastFetchedEpoch'?: (number);
  'groupId'?: (string);
  'maxBytes'?: (number);
  'atLeastOne'?: (boolean);
  'maxWaitMs'?: (number);
  'earlierDownloads'?: (number);
}

export interface ForwardFetchRequestOutput {
  'topicId': (string);
  'partition': (number);
  'currentLeaderEpoch': (number);
  'fetchOffset': (number);
  'lastFetchedEpoch': (number);
  'groupId': (string);
  'maxBytes': (number);
  'atLeastOne': (boolean);
  'maxWaitMs': (number);
  'earlierDownloads': (number);
}

export interface ForwardFetchResponse {
  'error'?: (ErrorDetail | null);
  'lastStableOffset'?: (number);
  'batches'?: (Uint8Array);
  'nextOffset'?: (number);
  'abortedTransactions'?: (AbortedTransaction)[];
  'movedOffset'?: (number);
  'movedLeaderEpoch'?: (number);
  'isDownloading'?: (boolean);
  'isPostponed'?: (boolean);
  'removedBytes'?: (number);
  'filterMs'?: (number | string);
  '_movedOffset'?: "movedOffset";
}

export interface ForwardFetchResponseOutput {
  'error': (ErrorDetailOutput | null);
  'lastStableOffset': (number);
  'batches': (Uint8Array);
  'nextOffset': (number);
  'abortedTransactions': (AbortedTransactionOutput)[];
  'movedOffset'?: (number);
  'movedLeaderEpoch': (number);
  'isDownloading': (boolean);
  'isPostponed': (boolean);
  'removedBytes': (number);
  'filterMs': (number);
  '_movedOffset'?: "movedOffset";
}

export interface ForwardProduceRequest {
  'batches'?: (ForwardedBatch)[];
}

export interface ForwardProduceRequestOutput {
  'batches': (ForwardedBatchOutput)[];
}

export interface ForwardProduceResponse {
  'results'?: (ForwardedResult)[];
}

export interface ForwardProduceResponseOutput {
  'results': (ForwardedResultOutput)[];
}

export interface ForwardedBatch {
  'correlationId'?: (number);
  'principal'?: (string);
  'host'?: (string);
  'clientId'?: (string);
  'traceparent'?: (string);
  'acks'?: (Acks);
  'topicId'?: (string);
  'partition'?: (number);
  'leaderEpoch'?: (number);
  'batch'?: (Uint8Array);
  'resendAgeMs'?: (number);
  'transactionalId'?: (string);
  '_resendAgeMs'?: "resendAgeMs";
}

export interface ForwardedBatchOutput {
  'correlationId': (number);
  'principal': (string);
  'host': (string);
  'clientId': (string);
  'traceparent': (string);
  'acks': (AcksOutput);
  'topicId': (string);
  'partition': (number);
  'leaderEpoch': (number);
  'batch': (Uint8Array);
  'resendAgeMs'?: (number);
  'transactionalId': (string);
  '_resendAgeMs'?: "resendAgeMs";
}

export interface ForwardedCall {
  'id'?: (number);
  'cancel'?: (boolean);
  'path'?: (string);
  'principal'?: (string);
  'host'?: (string);
  'clientId'?: (string);
  'timeoutMs'?: (number);
  'request'?: (Uint8Array);
}

export interface ForwardedCallOutput {
  'id': (number);
  'cancel': (boolean);
  'path': (string);
  'principal': (string);
  'host': (string);
  'clientId': (string);
  'timeoutMs': (number);
  'request': (Uint8Array);
}

export interface ForwardedOutcome {
  'id'?: (number);
  'errorCode'?: (number);
  'errorMessage'?: (string);
  'response'?: (Uint8Array);
}

export interface ForwardedOutcomeOutput {
  'id': (number);
  'errorCode': (number);
  'errorMessage': (string);
  'response': (Uint8Array);
}

export interface ForwardedResult {
  'correlationId'?: (number);
  'throttleMs'?: (number);
  'error'?: (ErrorDetail | null);
  'baseOffset'?: (number);
  'duplicate'?: (boolean);
  'droppedRecords'?: (number)[];
  'storedRecords'?: (number);
  'acceptableRecords'?: (number);
}

export interface ForwardedResultOutput {
  'correlationId': (number);
  'throttleMs': (number);
  'error': (ErrorDetailOutput | null);
  'baseOffset': (number);
  'duplicate': (boolean);
  'droppedRecords': (number)[];
  'storedRecords': (number);
  'acceptableRecords': (number);
}

export interface GetMetadataRequest {
  'topics'?: (TopicRef)[];
  'allTopics'?: (boolean);
  'skipTopicCreation'?: (boolean);
}

export interface GetMetadataRequestOutput {
  'topics': (TopicRefOutput)[];
  'allTopics': (boolean);
  'skipTopicCreation': (boolean);
}

export interface GetMetadataResponse {
  'clusterId'?: (string);
  'controllerId'?: (number);
  'brokers'?: (Broker)[];
  'topics'?: (TopicMetadata)[];
  'metadataOffset'?: (number);
  'nodeId'?: (number);
}

export interface GetMetadataResponseOutput {
  'clusterId': (string);
  'controllerId': (number);
  'brokers': (BrokerOutput)[];
  'topics': (TopicMetadataOutput)[];
  'metadataOffset': (number);
  'nodeId': (number);
}

export interface GroupBindings {
  'groupId'?: (string);
  'topic'?: (string);
  'bindings'?: (Binding)[];
}

export interface GroupBindingsOutput {
  'groupId': (string);
  'topic': (string);
  'bindings': (BindingOutput)[];
}

export interface GroupDescription {
  'groupId'?: (string);
  'error'?: (ErrorDetail | null);
  'state'?: (string);
  'stateTimestampMs'?: (number);
  'protocolType'?: (string);
  'protocolName'?: (string);
  'generationId'?: (number);
  'leader'?: (string);
  'members'?: (DescribedMember)[];
  'rebalances'?: (RememberedRebalance)[];
  'type'?: (string);
  'assignmentEpoch'?: (number);
  'filtered'?: (boolean);
}

export interface GroupDescriptionOutput {
  'groupId': (string);
  'error': (ErrorDetailOutput | null);
  'state': (string);
  'stateTimestampMs': (number);
  'protocolType': (string);
  'protocolName': (string);
  'generationId': (number);
  'leader': (string);
  'members': (DescribedMemberOutput)[];
  'rebalances': (RememberedRebalanceOutput)[];
  'type': (string);
  'assignmentEpoch': (number);
  'filtered': (boolean);
}

export interface GroupPartition {
  'topic'?: (string);
  'partition'?: (number);
  'topicId'?: (string);
}

export interface GroupPartitionOutput {
  'topic': (string);
  'partition': (number);
  'topicId': (string);
}

export interface GroupPartitionResult {
  'topic'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
}

export interface GroupPartitionResultOutput {
  'topic': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
}

export interface GroupPartitions {
  'partitions'?: (GroupPartition)[];
}

export interface GroupPartitionsOutput {
  'partitions': (GroupPartitionOutput)[];
}

export interface GroupPosition {
  'partition'?: (number);
  'offset'?: (number);
  'finishedCount'?: (number);
}

export interface GroupPositionOutput {
  'partition': (number);
  'offset': (number);
  'finishedCount': (number);
}

export interface GroupProtocol {
  'name'?: (string);
  'metadata'?: (Uint8Array);
}

export interface GroupProtocolOutput {
  'name': (string);
  'metadata': (Uint8Array);
}

export interface HealthReason {
  'severity'?: (HealthSeverity);
  'what'?: (string);
  'detail'?: (string);
  'remedy'?: (string);
  'command'?: (string);
}

export interface HealthReasonOutput {
  'severity': (HealthSeverityOutput);
  'what': (string);
  'detail': (string);
  'remedy': (string);
  'command': (string);
}

export const HealthSeverity = {
  HEALTH_SEVERITY_UNSPECIFIED: 'HEALTH_SEVERITY_UNSPECIFIED',
  HEALTH_SEVERITY_WARNING: 'HEALTH_SEVERITY_WARNING',
  HEALTH_SEVERITY_CRITICAL: 'HEALTH_SEVERITY_CRITICAL',
} as const;

export type HealthSeverity =
  | 'HEALTH_SEVERITY_UNSPECIFIED'
  | 0
  | 'HEALTH_SEVERITY_WARNING'
  | 1
  | 'HEALTH_SEVERITY_CRITICAL'
  | 2

export type HealthSeverityOutput = typeof HealthSeverity[keyof typeof HealthSeverity]

export interface HeartbeatRequest {
  'groupId'?: (string);
  'generationId'?: (number);
  'memberId'?: (string);
  'groupInstanceId'?: (string);
  'supportsFilters'?: (boolean);
  '_supportsFilters'?: "supportsFilters";
}

export interface HeartbeatRequestOutput {
  'groupId': (string);
  'generationId': (number);
  'memberId': (string);
  'groupInstanceId': (string);
  'supportsFilters'?: (boolean);
  '_supportsFilters'?: "supportsFilters";
}

export interface HeartbeatResponse {
  'error'?: (ErrorDetail | null);
}

export interface HeartbeatResponseOutput {
  'error': (ErrorDetailOutput | null);
}

export interface InitProducerIdRequest {
  'transactionalId'?: (string);
  'transactionTimeoutMs'?: (number);
  'producerId'?: (number);
  'producerEpoch'?: (number);
  'keepPreparedTxn'?: (boolean);
  'sessionTimeoutMs'?: (number);
  '_producerId'?: "producerId";
  '_producerEpoch'?: "producerEpoch";
  '_sessionTimeoutMs'?: "sessionTimeoutMs";
}

export interface InitProducerIdRequestOutput {
  'transactionalId': (string);
  'transactionTimeoutMs': (number);
  'producerId'?: (number);
  'producerEpoch'?: (number);
  'keepPreparedTxn': (boolean);
  'sessionTimeoutMs'?: (number);
  '_producerId'?: "producerId";
  '_producerEpoch'?: "producerEpoch";
  '_sessionTimeoutMs'?: "sessionTimeoutMs";
}

export interface InitProducerIdResponse {
  'error'?: (ErrorDetail | null);
  'producerId'?: (number);
  'producerEpoch'?: (number);
  'commitMetadata'?: (Uint8Array);
  '_commitMetadata'?: "commitMetadata";
}

export interface InitProducerIdResponseOutput {
  'error': (ErrorDetailOutput | null);
  'producerId': (number);
  'producerEpoch': (number);
  'commitMetadata'?: (Uint8Array);
  '_commitMetadata'?: "commitMetadata";
}

export interface InlineBindings {
  'bindings'?: (Binding)[];
}

export interface InlineBindingsOutput {
  'bindings': (BindingOutput)[];
}

export const IsolationLevel = {
  ISOLATION_LEVEL_UNSPECIFIED: 'ISOLATION_LEVEL_UNSPECIFIED',
  ISOLATION_LEVEL_READ_UNCOMMITTED: 'ISOLATION_LEVEL_READ_UNCOMMITTED',
  ISOLATION_LEVEL_READ_COMMITTED: 'ISOLATION_LEVEL_READ_COMMITTED',
} as const;

export type IsolationLevel =
  | 'ISOLATION_LEVEL_UNSPECIFIED'
  | 0
  | 'ISOLATION_LEVEL_READ_UNCOMMITTED'
  | 1
  | 'ISOLATION_LEVEL_READ_COMMITTED'
  | 2

export type IsolationLevelOutput = typeof IsolationLevel[keyof typeof IsolationLevel]

export interface JobEvent {
  'offset'?: (number);
  'type'?: (JobEventType);
  'id'?: (string);
  'name'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'jobOffset'?: (number);
  'attempt'?: (number);
  'timeMs'?: (number);
  'addedMs'?: (number);
  'startedMs'?: (number);
  'retryAtMs'?: (number);
  'worker'?: (string);
  'value'?: (Uint8Array);
  'text'?: (string);
  'stack'?: (string);
  'reason'?: (string);
  'token'?: (string);
  'children'?: (ListedChild)[];
  'outcomes'?: (ChildOutcome)[];
  'leaderEpoch'?: (number);
  'hasSuccessor'?: (boolean);
  '_startedMs'?: "startedMs";
  '_retryAtMs'?: "retryAtMs";
  '_leaderEpoch'?: "leaderEpoch";
}

export interface JobEventOutput {
  'offset': (number);
  'type': (JobEventTypeOutput);
  'id': (string);
  'name': (string);
  'topicId': (string);
  'partition': (number);
  'jobOffset': (number);
  'attempt': (number);
  'timeMs': (number);
  'addedMs': (number);
  'startedMs'?: (number);
  'retryAtMs'?: (number);
  'worker': (string);
  'value': (Uint8Array);
  'text': (string);
  'stack': (string);
  'reason': (string);
  'token': (string);
  'children': (ListedChildOutput)[];
  'outcomes': (ChildOutcomeOutput)[];
  'leaderEpoch'?: (number);
  'hasSuccessor': (boolean);
  '_startedMs'?: "startedMs";
  '_retryAtMs'?: "retryAtMs";
  '_leaderEpoch'?: "leaderEpoch";
}

export interface JobEventQuery {
  'correlationId'?: (number);
  'id'?: (string);
  'types'?: (JobEventType)[];
  'fromOffset'?: (number);
  'maxCount'?: (number);
  'wait'?: (boolean);
  'last'?: (boolean);
  'lastEpoch'?: (number);
  'linearizable'?: (boolean);
  'activity'?: (boolean);
  '_fromOffset'?: "fromOffset";
  '_lastEpoch'?: "lastEpoch";
}

export interface JobEventQueryOutput {
  'correlationId': (number);
  'id': (string);
  'types': (JobEventTypeOutput)[];
  'fromOffset'?: (number);
  'maxCount': (number);
  'wait': (boolean);
  'last': (boolean);
  'lastEpoch'?: (number);
  'linearizable': (boolean);
  'activity': (boolean);
  '_fromOffset'?: "fromOffset";
  '_lastEpoch'?: "lastEpoch";
}

export interface JobEventResult {
  'correlationId'?: (number);
  'error'?: (ErrorDetail | null);
  'events'?: (JobEvent)[];
  'nextOffset'?: (number);
  'gap'?: (boolean);
  'atEnd'?: (boolean);
  'lastEpoch'?: (number);
  'minutes'?: (MinuteOfJobs)[];
  '_lastEpoch'?: "lastEpoch";
}

export interface JobEventResultOutput {
  'correlationId': (number);
  'error': (ErrorDetailOutput | null);
  'events': (JobEventOutput)[];
  'nextOffset': (number);
  'gap': (boolean);
  'atEnd': (boolean);
  'lastEpoch'?: (number);
  'minutes': (MinuteOfJobsOutput)[];
  '_lastEpoch'?: "lastEpoch";
}

export interface JobEventStreamRequest {
  'queue'?: (string);
  'topicId'?: (string);
  'readerId'?: (string);
  'queries'?: (JobEventQuery)[];
  'cancelled'?: (number)[];
}

export interface JobEventStreamRequestOutput {
  'queue': (string);
  'topicId': (string);
  'readerId': (string);
  'queries': (JobEventQueryOutput)[];
  'cancelled': (number)[];
}

export interface JobEventStreamResponse {
  'error'?: (ErrorDetail | null);
  'topicId'?: (string);
  'results'?: (JobEventResult)[];
}

export interface JobEventStreamResponseOutput {
  'error': (ErrorDetailOutput | null);
  'topicId': (string);
  'results': (JobEventResultOutput)[];
}

export const JobEventType = {
  JOB_EVENT_TYPE_UNSPECIFIED: 'JOB_EVENT_TYPE_UNSPECIFIED',
  JOB_EVENT_TYPE_COMPLETED: 'JOB_EVENT_TYPE_COMPLETED',
  JOB_EVENT_TYPE_FAILED: 'JOB_EVENT_TYPE_FAILED',
  JOB_EVENT_TYPE_PROGRESS: 'JOB_EVENT_TYPE_PROGRESS',
  JOB_EVENT_TYPE_LOG: 'JOB_EVENT_TYPE_LOG',
  JOB_EVENT_TYPE_DEAD: 'JOB_EVENT_TYPE_DEAD',
  JOB_EVENT_TYPE_CANCELLED: 'JOB_EVENT_TYPE_CANCELLED',
  JOB_EVENT_TYPE_PARENT: 'JOB_EVENT_TYPE_PARENT',
  JOB_EVENT_TYPE_CHILDREN: 'JOB_EVENT_TYPE_CHILDREN',
} as const;

export type JobEventType =
  | 'JOB_EVENT_TYPE_UNSPECIFIED'
  | 0
  | 'JOB_EVENT_TYPE_COMPLETED'
  | 1
  | 'JOB_EVENT_TYPE_FAILED'
  | 2
  | 'JOB_EVENT_TYPE_PROGRESS'
  | 3
  | 'JOB_EVENT_TYPE_LOG'
  | 4
  | 'JOB_EVENT_TYPE_DEAD'
  | 5
  | 'JOB_EVENT_TYPE_CANCELLED'
  | 6
  | 'JOB_EVENT_TYPE_PARENT'
  | 20
  | 'JOB_EVENT_TYPE_CHILDREN'
  | 21

export type JobEventTypeOutput = typeof JobEventType[keyof typeof JobEventType]

export interface JobLocation {
  'partition'?: (number);
  'offset'?: (number);
  'delayed'?: (boolean);
  'finished'?: (boolean);
}

export interface JobLocationOutput {
  'partition': (number);
  'offset': (number);
  'delayed': (boolean);
  'finished': (boolean);
}

export const JobState = {
  JOB_STATE_UNSPECIFIED: 'JOB_STATE_UNSPECIFIED',
  JOB_STATE_WAITING: 'JOB_STATE_WAITING',
  JOB_STATE_ACTIVE: 'JOB_STATE_ACTIVE',
  JOB_STATE_RETRYING: 'JOB_STATE_RETRYING',
  JOB_STATE_DEAD: 'JOB_STATE_DEAD',
  JOB_STATE_POSTPONED: 'JOB_STATE_POSTPONED',
} as const;

export type JobState =
  | 'JOB_STATE_UNSPECIFIED'
  | 0
  | 'JOB_STATE_WAITING'
  | 1
  | 'JOB_STATE_ACTIVE'
  | 2
  | 'JOB_STATE_RETRYING'
  | 3
  | 'JOB_STATE_DEAD'
  | 4
  | 'JOB_STATE_POSTPONED'
  | 5

export type JobStateOutput = typeof JobState[keyof typeof JobState]

export interface JobToCancel {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'id'?: (string);
  'offset'?: (number);
}

export interface JobToCancelOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'id': (string);
  'offset': (number);
}

export interface JobToFind {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'id'?: (string);
  'queue'?: (string);
}

export interface JobToFindOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'id': (string);
  'queue': (string);
}

export interface JoinGroupRequest {
  'groupId'?: (string);
  'memberId'?: (string);
  'groupInstanceId'?: (string);
  'clientId'?: (string);
  'sessionTimeoutMs'?: (number);
  'rebalanceTimeoutMs'?: (number);
  'protocolType'?: (string);
  'protocols'?: (GroupProtocol)[];
  'reason'?: (string);
  'supportsFilters'?: (boolean);
  '_supportsFilters'?: "supportsFilters";
}

export interface JoinGroupRequestOutput {
  'groupId': (string);
  'memberId': (string);
  'groupInstanceId': (string);
  'clientId': (string);
  'sessionTimeoutMs': (number);
  'rebalanceTimeoutMs': (number);
  'protocolType': (string);
  'protocols': (GroupProtocolOutput)[];
  'reason': (string);
  'supportsFilters'?: (boolean);
  '_supportsFilters'?: "supportsFilters";
}

export interface JoinGroupResponse {
  'error'?: (ErrorDetail | null);
  'memberId'?: (string);
  'generationId'?: (number);
  'protocolType'?: (string);
  'protocolName'?: (string);
  'leader'?: (string);
  'members'?: (JoinedMember)[];
  'skipAssignment'?: (boolean);
}

export interface JoinGroupResponseOutput {
  'error': (ErrorDetailOutput | null);
  'memberId': (string);
  'generationId': (number);
  'protocolType': (string);
  'protocolName': (string);
  'leader': (string);
  'members': (JoinedMemberOutput)[];
  'skipAssignment': (boolean);
}

export interface JoinedMember {
  'memberId'?: (string);
  'groupInstanceId'?: (string);
  'metadata'?: (Uint8Array);
}

export interface JoinedMemberOutput {
  'memberId': (string);
  'groupInstanceId': (string);
  'metadata': (Uint8Array);
}

export interface LeaderEpochStart {
  'leaderEpoch'?: (number);
  'startOffset'?: (number);
}

export interface LeaderEpochStartOutput {
  'leaderEpoch': (number);
  'startOffset': (number);
}

export interface LeaderHint {
  'leaderId'?: (number);
  'leaderEpoch'?: (number);
}

export interface LeaderHintOutput {
  'leaderId': (number);
  'leaderEpoch': (number);
}

export interface LeaderRoleState {
  'epochStartOffset'?: (number);
  'isolated'?: (boolean);
  'followers'?: (FollowerProgress)[];
  'acksAllRejection'?: (ErrorDetail | null);
}

export interface LeaderRoleStateOutput {
  'epochStartOffset': (number);
  'isolated': (boolean);
  'followers': (FollowerProgressOutput)[];
  'acksAllRejection': (ErrorDetailOutput | null);
}

export interface LeaveGroupRequest {
  'groupId'?: (string);
  'members'?: (LeavingMember)[];
}

export interface LeaveGroupRequestOutput {
  'groupId': (string);
  'members': (LeavingMemberOutput)[];
}

export interface LeaveGroupResponse {
  'error'?: (ErrorDetail | null);
  'members'?: (LeftMember)[];
}

export interface LeaveGroupResponseOutput {
  'error': (ErrorDetailOutput | null);
  'members': (LeftMemberOutput)[];
}

export interface LeavingMember {
  'memberId'?: (string);
  'groupInstanceId'?: (string);
  'reason'?: (string);
}

export interface LeavingMemberOutput {
  'memberId': (string);
  'groupInstanceId': (string);
  'reason': (string);
}

export interface LeftMember {
  'memberId'?: (string);
  'groupInstanceId'?: (string);
  'error'?: (ErrorDetail | null);
}

export interface LeftMemberOutput {
  'memberId': (string);
  'groupInstanceId': (string);
  'error': (ErrorDetailOutput | null);
}

export interface ListConfiguredGroupsRequest {
}

export interface ListConfiguredGroupsRequestOutput {
}

export interface ListConfiguredGroupsResponse {
  'error'?: (ErrorDetail | null);
  'groupIds'?: (string)[];
}

export interface ListConfiguredGroupsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'groupIds': (string)[];
}

export interface ListConnectionsRequest {
  'cursor'?: (number);
}

export interface ListConnectionsRequestOutput {
  'cursor': (number);
}

export interface ListConnectionsResponse {
  'connections'?: (ConnectionDescription)[];
  'nextCursor'?: (number);
}

export interface ListConnectionsResponseOutput {
  'connections': (ConnectionDescriptionOutput)[];
  'nextCursor': (number);
}

export interface ListDeadLettersRequest {
  'groupId'?: (string);
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'origins'?: (DeadLetterOrigin)[];
  'fromOffset'?: (number);
  'maxCount'?: (number);
  'includeContent'?: (boolean);
}

export interface ListDeadLettersRequestOutput {
  'groupId': (string);
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'origins': (DeadLetterOriginOutput)[];
  'fromOffset': (number);
  'maxCount': (number);
  'includeContent': (boolean);
}

export interface ListDeadLettersResponse {
  'error'?: (ErrorDetail | null);
  'topicId'?: (string);
  'openCount'?: (number);
  'isUpperBound'?: (boolean);
  'endOffset'?: (number);
  'offsets'?: (number)[];
  'records'?: (FetchedRecord)[];
  'originOffsets'?: (number)[];
}

export interface ListDeadLettersResponseOutput {
  'error': (ErrorDetailOutput | null);
  'topicId': (string);
  'openCount': (number);
  'isUpperBound': (boolean);
  'endOffset': (number);
  'offsets': (number)[];
  'records': (FetchedRecordOutput)[];
  'originOffsets': (number)[];
}

export interface ListGroupsRequest {
  'states'?: (string)[];
}

export interface ListGroupsRequestOutput {
  'states': (string)[];
}

export interface ListGroupsResponse {
  'error'?: (ErrorDetail | null);
  'groups'?: (ListedGroup)[];
}

export interface ListGroupsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'groups': (ListedGroupOutput)[];
}

export interface ListJobsRequest {
  'groupId'?: (string);
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'state'?: (JobState);
  'fromOffset'?: (number);
  'endOffset'?: (number);
  'maxCount'?: (number);
  '_endOffset'?: "endOffset";
}

export interface ListJobsRequestOutput {
  'groupId': (string);
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'state': (JobStateOutput);
  'fromOffset': (number);
  'endOffset'?: (number);
  'maxCount': (number);
  '_endOffset'?: "endOffset";
}

export interface ListJobsResponse {
  'error'?: (ErrorDetail | null);
  'topicId'?: (string);
  'jobs'?: (ListedJob)[];
  'nextOffset'?: (number);
  '_nextOffset'?: "nextOffset";
}

export interface ListJobsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'topicId': (string);
  'jobs': (ListedJobOutput)[];
  'nextOffset'?: (number);
  '_nextOffset'?: "nextOffset";
}

export interface ListOffsetsPartition {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'timestampMs'?: (number);
  'currentLeaderEpoch'?: (number);
  '_currentLeaderEpoch'?: "currentLeaderEpoch";
}

export interface ListOffsetsPartitionOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'timestampMs': (number);
  'currentLeaderEpoch'?: (number);
  '_currentLeaderEpoch'?: "currentLeaderEpoch";
}

export interface ListOffsetsRequest {
  'partitions'?: (ListOffsetsPartition)[];
  'isolationLevel'?: (IsolationLevel);
  'groupId'?: (string);
  '_groupId'?: "groupId";
}

export interface ListOffsetsRequestOutput {
  'partitions': (ListOffsetsPartitionOutput)[];
  'isolationLevel': (IsolationLevelOutput);
  'groupId'?: (string);
  '_groupId'?: "groupId";
}

export interface ListOffsetsResponse {
  'results'?: (ListOffsetsResult)[];
}

export interface ListOffsetsResponseOutput {
  'results': (ListOffsetsResultOutput)[];
}

export interface ListOffsetsResult {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'offset'?: (number);
  'timestampMs'?: (number);
  'leaderEpoch'?: (number);
  'bound'?: (boolean);
}

export interface ListOffsetsResultOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'offset': (number);
  'timestampMs': (number);
  'leaderEpoch': (number);
  'bound': (boolean);
}

export interface ListPartitionReassignmentsRequest {
  'partitions'?: (PartitionName)[];
  'allowStale'?: (boolean);
  'timeoutMs'?: (number);
}

export interface ListPartitionReassignmentsRequestOutput {
  'partitions': (PartitionNameOutput)[];
  'allowStale': (boolean);
  'timeoutMs': (number);
}

export interface ListPartitionReassignmentsResponse {
  'reassignments'?: (OngoingReassignment)[];
  'error'?: (ErrorDetail | null);
}

export interface ListPartitionReassignmentsResponseOutput {
  'reassignments': (OngoingReassignmentOutput)[];
  'error': (ErrorDetailOutput | null);
}

export interface ListRecurringRecordsRequest {
  'partitions'?: (SchedulePartition)[];
  'name'?: (string);
}

export interface ListRecurringRecordsRequestOutput {
  'partitions': (SchedulePartitionOutput)[];
  'name': (string);
}

export interface ListRecurringRecordsResponse {
  'results'?: (RecurringPartition)[];
}

export interface ListRecurringRecordsResponseOutput {
  'results': (RecurringPartitionOutput)[];
}

export interface ListScheduledRecordsRequest {
  'partitions'?: (SchedulePartition)[];
  'maxCount'?: (number);
  'includeContent'?: (boolean);
}

export interface ListScheduledRecordsRequestOutput {
  'partitions': (SchedulePartitionOutput)[];
  'maxCount': (number);
  'includeContent': (boolean);
}

export interface ListScheduledRecordsResponse {
  'results'?: (ScheduledPartition)[];
}

export interface ListScheduledRecordsResponseOutput {
  'results': (ScheduledPartitionOutput)[];
}

export interface ListSchedulesRequest {
  'filter'?: (string);
  'namespace'?: (string);
  'maxRecurring'?: (number);
  'maxWaiting'?: (number);
}

export interface ListSchedulesRequestOutput {
  'filter': (string);
  'namespace': (string);
  'maxRecurring': (number);
  'maxWaiting': (number);
}

export interface ListSchedulesResponse {
  'error'?: (ErrorDetail | null);
  'recurring'?: (ListedRecurringRecord)[];
  'waiting'?: (ListedWaitingRecord)[];
  'recurringCount'?: (number);
  'waitingCount'?: (number);
}

export interface ListSchedulesResponseOutput {
  'error': (ErrorDetailOutput | null);
  'recurring': (ListedRecurringRecordOutput)[];
  'waiting': (ListedWaitingRecordOutput)[];
  'recurringCount': (number);
  'waitingCount': (number);
}

export interface ListStoredTopicsRequest {
  'sourceCluster'?: (string);
  'token'?: (string);
}

export interface ListStoredTopicsRequestOutput {
  'sourceCluster': (string);
  'token': (string);
}

export interface ListStoredTopicsResponse {
  'error'?: (ErrorDetail | null);
  'sourceCluster'?: (string);
  'storedTopics'?: (string)[];
  'token'?: (string);
  'backedUpTopics'?: (string)[];
}

export interface ListStoredTopicsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'sourceCluster': (string);
  'storedTopics': (string)[];
  'token': (string);
  'backedUpTopics': (string)[];
}

export interface ListTopicGroupsRequest {
  'topics'?: (string)[];
}

export interface ListTopicGroupsRequestOutput {
  'topics': (string)[];
}

export interface ListTopicGroupsResponse {
  'error'?: (ErrorDetail | null);
  'groups'?: (TopicGroup)[];
}

export interface ListTopicGroupsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'groups': (TopicGroupOutput)[];
}

export interface ListTopicNamesRequest {
}

export interface ListTopicNamesRequestOutput {
}

export interface ListTopicNamesResponse {
  'topics'?: (string)[];
}

export interface ListTopicNamesResponseOutput {
  'topics': (string)[];
}

export interface ListTransactionsRequest {
  'states'?: (string)[];
  'producerIds'?: (number)[];
  'minDurationMs'?: (number);
}

export interface ListTransactionsRequestOutput {
  'states': (string)[];
  'producerIds': (number)[];
  'minDurationMs': (number);
}

export interface ListTransactionsResponse {
  'error'?: (ErrorDetail | null);
  'transactions'?: (ListedTransaction)[];
}

export interface ListTransactionsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'transactions': (ListedTransactionOutput)[];
}

export interface ListedChild {
  'queue'?: (string);
  'id'?: (string);
  'optional'?: (boolean);
  'failParentOnFailure'?: (boolean);
}

export interface ListedChildOutput {
  'queue': (string);
  'id': (string);
  'optional': (boolean);
  'failParentOnFailure': (boolean);
}

export interface ListedGroup {
  'groupId'?: (string);
  'protocolType'?: (string);
  'state'?: (string);
  'type'?: (string);
}

export interface ListedGroupOutput {
  'groupId': (string);
  'protocolType': (string);
  'state': (string);
  'type': (string);
}

export interface ListedJob {
  'record'?: (FetchedRecord | null);
  'state'?: (JobState);
  'deliveryCount'?: (number);
  'memberId'?: (string);
  'remainingMs'?: (number);
  'lastError'?: (string);
  'blockedBy'?: (string);
  '_remainingMs'?: "remainingMs";
}

export interface ListedJobOutput {
  'record': (FetchedRecordOutput | null);
  'state': (JobStateOutput);
  'deliveryCount': (number);
  'memberId': (string);
  'remainingMs'?: (number);
  'lastError': (string);
  'blockedBy': (string);
  '_remainingMs'?: "remainingMs";
}

export interface ListedRecurringRecord {
  'topic'?: (string);
  'partition'?: (number);
  'record'?: (RecurringRecord | null);
}

export interface ListedRecurringRecordOutput {
  'topic': (string);
  'partition': (number);
  'record': (RecurringRecordOutput | null);
}

export interface ListedTransaction {
  'transactionalId'?: (string);
  'producerId'?: (number);
  'state'?: (string);
  'preparedTimestampMs'?: (number);
  'startTimestampMs'?: (number);
  '_preparedTimestampMs'?: "preparedTimestampMs";
  '_startTimestampMs'?: "startTimestampMs";
}

export interface ListedTransactionOutput {
  'transactionalId': (string);
  'producerId': (number);
  'state': (string);
  'preparedTimestampMs'?: (number);
  'startTimestampMs'?: (number);
  '_preparedTimestampMs'?: "preparedTimestampMs";
  '_startTimestampMs'?: "startTimestampMs";
}

export interface ListedWaitingRecord {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'record'?: (WaitingRecord | null);
}

export interface ListedWaitingRecordOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'record': (WaitingRecordOutput | null);
}

export interface LogDirDescription {
  'path'?: (string);
  'error'?: (ErrorDetail | null);
  'totalBytes'?: (number);
  'usableBytes'?: (number);
}

export interface LogDirDescriptionOutput {
  'path': (string);
  'error': (ErrorDetailOutput | null);
  'totalBytes': (number);
  'usableBytes': (number);
}

export interface MemberAssignment {
  'memberId'?: (string);
  'assignment'?: (Uint8Array);
}

export interface MemberAssignmentOutput {
  'memberId': (string);
  'assignment': (Uint8Array);
}

export interface MinuteOfJobs {
  'startMs'?: (number);
  'completed'?: (number);
  'failed'?: (number);
  'isPartial'?: (boolean);
}

export interface MinuteOfJobsOutput {
  'startMs': (number);
  'completed': (number);
  'failed': (number);
  'isPartial': (boolean);
}

export interface NamespaceDefault {
  'name'?: (string);
  'value'?: (string);
  '_value'?: "value";
}

export interface NamespaceDefaultOutput {
  'name': (string);
  'value'?: (string);
  '_value'?: "value";
}

export interface NamespaceLimits {
  'maxPartitions'?: (number);
  'maxStorageBytes'?: (number);
  'producerByteRate'?: (number);
  'consumerByteRate'?: (number);
  'maxConnections'?: (number);
  'maxGroups'?: (number);
  'maxTransactionalIds'?: (number);
  '_maxPartitions'?: "maxPartitions";
  '_maxStorageBytes'?: "maxStorageBytes";
  '_producerByteRate'?: "producerByteRate";
  '_consumerByteRate'?: "consumerByteRate";
  '_maxConnections'?: "maxConnections";
  '_maxGroups'?: "maxGroups";
  '_maxTransactionalIds'?: "maxTransactionalIds";
}

export interface NamespaceLimitsOutput {
  'maxPartitions'?: (number);
  'maxStorageBytes'?: (number);
  'producerByteRate'?: (number);
  'consumerByteRate'?: (number);
  'maxConnections'?: (number);
  'maxGroups'?: (number);
  'maxTransactionalIds'?: (number);
  '_maxPartitions'?: "maxPartitions";
  '_maxStorageBytes'?: "maxStorageBytes";
  '_producerByteRate'?: "producerByteRate";
  '_consumerByteRate'?: "consumerByteRate";
  '_maxConnections'?: "maxConnections";
  '_maxGroups'?: "maxGroups";
  '_maxTransactionalIds'?: "maxTransactionalIds";
}

export interface NewParent {
  'id'?: (string);
  'token'?: (string);
  'partition'?: (number);
  'offset'?: (number);
  'children'?: (ListedChild)[];
}

export interface NewParentOutput {
  'id': (string);
  'token': (string);
  'partition': (number);
  'offset': (number);
  'children': (ListedChildOutput)[];
}

export interface NewPartitions {
  'name'?: (string);
  'totalCount'?: (number);
  'assignments'?: (ReplicaAssignment)[];
}

export interface NewPartitionsOutput {
  'name': (string);
  'totalCount': (number);
  'assignments': (ReplicaAssignmentOutput)[];
}

export interface NewRecurringRecord {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'name'?: (string);
  'cron'?: (string);
  'timeZone'?: (string);
  'content'?: (ScheduleContent | null);
}

export interface NewRecurringRecordOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'name': (string);
  'cron': (string);
  'timeZone': (string);
  'content': (ScheduleContentOutput | null);
}

export interface NewTopic {
  'name'?: (string);
  'partitionCount'?: (number);
  'replicationFactor'?: (number);
  'assignments'?: (ReplicaAssignment)[];
  'configs'?: ({[key: string]: string});
}

export interface NewTopicOutput {
  'name': (string);
  'partitionCount': (number);
  'replicationFactor': (number);
  'assignments': (ReplicaAssignmentOutput)[];
  'configs': ({[key: string]: string});
}

export interface NodeEndpoint {
  'name'?: (string);
  'host'?: (string);
  'port'?: (number);
}

export interface NodeEndpointOutput {
  'name': (string);
  'host': (string);
  'port': (number);
}

export const NodeRole = {
  NODE_ROLE_UNSPECIFIED: 'NODE_ROLE_UNSPECIFIED',
  NODE_ROLE_BROKER: 'NODE_ROLE_BROKER',
  NODE_ROLE_CONTROLLER: 'NODE_ROLE_CONTROLLER',
} as const;

export type NodeRole =
  | 'NODE_ROLE_UNSPECIFIED'
  | 0
  | 'NODE_ROLE_BROKER'
  | 1
  | 'NODE_ROLE_CONTROLLER'
  | 2

export type NodeRoleOutput = typeof NodeRole[keyof typeof NodeRole]

export interface NotifyConsumerRequest {
  'groupId'?: (string);
  'memberId'?: (string);
  'offsets'?: (OffsetToCommit)[];
}

export interface NotifyConsumerRequestOutput {
  'groupId': (string);
  'memberId': (string);
  'offsets': (OffsetToCommitOutput)[];
}

export interface NotifyConsumerResponse {
  'error'?: (ErrorDetail | null);
}

export interface NotifyConsumerResponseOutput {
  'error': (ErrorDetailOutput | null);
}

export interface OffsetForLeaderEpochPartition {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'leaderEpoch'?: (number);
  'currentLeaderEpoch'?: (number);
  '_currentLeaderEpoch'?: "currentLeaderEpoch";
}

export interface OffsetForLeaderEpochPartitionOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'leaderEpoch': (number);
  'currentLeaderEpoch'?: (number);
  '_currentLeaderEpoch'?: "currentLeaderEpoch";
}

export interface OffsetForLeaderEpochRequest {
  'partitions'?: (OffsetForLeaderEpochPartition)[];
}

export interface OffsetForLeaderEpochRequestOutput {
  'partitions': (OffsetForLeaderEpochPartitionOutput)[];
}

export interface OffsetForLeaderEpochResponse {
  'results'?: (OffsetForLeaderEpochResult)[];
}

export interface OffsetForLeaderEpochResponseOutput {
  'results': (OffsetForLeaderEpochResultOutput)[];
}

export interface OffsetForLeaderEpochResult {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'leaderEpoch'?: (number);
  'endOffset'?: (number);
}

export interface OffsetForLeaderEpochResultOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'leaderEpoch': (number);
  'endOffset': (number);
}

export interface OffsetToCommit {
  'topic'?: (string);
  'partition'?: (number);
  'offset'?: (number);
  'leaderEpoch'?: (number);
  'metadata'?: (string);
  'topicId'?: (string);
  '_leaderEpoch'?: "leaderEpoch";
}

export interface OffsetToCommitOutput {
  'topic': (string);
  'partition': (number);
  'offset': (number);
  'leaderEpoch'?: (number);
  'metadata': (string);
  'topicId': (string);
  '_leaderEpoch'?: "leaderEpoch";
}

export interface OngoingReassignment {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'replicas'?: (number)[];
  'addingReplicas'?: (number)[];
  'removingReplicas'?: (number)[];
  'repairCause'?: (string);
}

export interface OngoingReassignmentOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'replicas': (number)[];
  'addingReplicas': (number)[];
  'removingReplicas': (number)[];
  'repairCause': (string);
}

export interface OriginalRecord {
  'index'?: (number);
  'offset'?: (number);
  'leaderEpoch'?: (number);
}

export interface OriginalRecordOutput {
  'index': (number);
  'offset': (number);
  'leaderEpoch': (number);
}

export interface PartitionMetadata {
  'partition'?: (number);
  'leaderId'?: (number);
  'leaderEpoch'?: (number);
  'partitionEpoch'?: (number);
  'replicas'?: (number)[];
  'inSyncReplicas'?: (number)[];
  'offlineReplicas'?: (number)[];
  'eligibleLeaderReplicas'?: (number)[];
  'lastKnownLeaderReplicas'?: (number)[];
  'addingReplicas'?: (number)[];
  'removingReplicas'?: (number)[];
  'recovering'?: (boolean);
  'lostReplicas'?: (number)[];
}

export interface PartitionMetadataOutput {
  'partition': (number);
  'leaderId': (number);
  'leaderEpoch': (number);
  'partitionEpoch': (number);
  'replicas': (number)[];
  'inSyncReplicas': (number)[];
  'offlineReplicas': (number)[];
  'eligibleLeaderReplicas': (number)[];
  'lastKnownLeaderReplicas': (number)[];
  'addingReplicas': (number)[];
  'removingReplicas': (number)[];
  'recovering': (boolean);
  'lostReplicas': (number)[];
}

export interface PartitionName {
  'topic'?: (string);
  'partition'?: (number);
}

export interface PartitionNameOutput {
  'topic': (string);
  'partition': (number);
}

export interface PartitionReassignment {
  'topic'?: (string);
  'partition'?: (number);
  'brokerIds'?: (number)[];
}

export interface PartitionReassignmentOutput {
  'topic': (string);
  'partition': (number);
  'brokerIds': (number)[];
}

export interface PartitionRef {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
}

export interface PartitionRefOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
}

export interface PollPreparedTransactionsRequest {
  'transactionalIdPrefix'?: (string);
}

export interface PollPreparedTransactionsRequestOutput {
  'transactionalIdPrefix': (string);
}

export interface PollPreparedTransactionsResponse {
  'error'?: (ErrorDetail | null);
  'transactions'?: (PreparedTransaction)[];
}

export interface PollPreparedTransactionsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'transactions': (PreparedTransactionOutput)[];
}

export interface PrepareTxnRequest {
  'transactionalId'?: (string);
  'producerId'?: (number);
  'producerEpoch'?: (number);
}

export interface PrepareTxnRequestOutput {
  'transactionalId': (string);
  'producerId': (number);
  'producerEpoch': (number);
}

export interface PrepareTxnResponse {
  'error'?: (ErrorDetail | null);
  'preparedTimestampMs'?: (number);
}

export interface PrepareTxnResponseOutput {
  'error': (ErrorDetailOutput | null);
  'preparedTimestampMs': (number);
}

export interface PreparedTransaction {
  'transactionalId'?: (string);
  'producerId'?: (number);
  'producerEpoch'?: (number);
  'preparedTimestampMs'?: (number);
}

export interface PreparedTransactionOutput {
  'transactionalId': (string);
  'producerId': (number);
  'producerEpoch': (number);
  'preparedTimestampMs': (number);
}

export interface ProducePartition {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'currentLeaderEpoch'?: (number);
  'batches'?: (Uint8Array);
  'canSplit'?: (boolean);
  '_currentLeaderEpoch'?: "currentLeaderEpoch";
  '_canSplit'?: "canSplit";
}

export interface ProducePartitionOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'currentLeaderEpoch'?: (number);
  'batches': (Uint8Array);
  'canSplit'?: (boolean);
  '_currentLeaderEpoch'?: "currentLeaderEpoch";
  '_canSplit'?: "canSplit";
}

export interface ProducePartitionResult {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'baseOffset'?: (number);
  'logAppendTimeMs'?: (number);
  'logStartOffset'?: (number);
  'leaderEpoch'?: (number);
  'inSyncReplicas'?: (number)[];
  'onDisk'?: (boolean);
  'duplicate'?: (boolean);
  'currentLeader'?: (LeaderHint | null);
  'duplicateJobs'?: (number)[];
  'invalidRecords'?: (number)[];
  'fittingRecords'?: (number);
  'replacingJobs'?: (number)[];
  'originals'?: (OriginalRecord)[];
}

export interface ProducePartitionResultOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'baseOffset': (number);
  'logAppendTimeMs': (number);
  'logStartOffset': (number);
  'leaderEpoch': (number);
  'inSyncReplicas': (number)[];
  'onDisk': (boolean);
  'duplicate': (boolean);
  'currentLeader': (LeaderHintOutput | null);
  'duplicateJobs': (number)[];
  'invalidRecords': (number)[];
  'fittingRecords': (number);
  'replacingJobs': (number)[];
  'originals': (OriginalRecordOutput)[];
}

export interface ProduceRequest {
  'acks'?: (Acks);
  'timeoutMs'?: (number);
  'partitions'?: (ProducePartition)[];
  'transactionalId'?: (string);
  'partitionsAdded'?: (boolean);
  'queue'?: (string);
  '_queue'?: "queue";
}

export interface ProduceRequestOutput {
  'acks': (AcksOutput);
  'timeoutMs': (number);
  'partitions': (ProducePartitionOutput)[];
  'transactionalId': (string);
  'partitionsAdded': (boolean);
  'queue'?: (string);
  '_queue'?: "queue";
}

export interface ProduceResponse {
  'results'?: (ProducePartitionResult)[];
  'throttleMs'?: (number);
}

export interface ProduceResponseOutput {
  'results': (ProducePartitionResultOutput)[];
  'throttleMs': (number);
}

export interface ProduceStreamRequest {
  'correlationId'?: (number);
  'request'?: (ProduceRequest | null);
  'traceparent'?: (string);
}

export interface ProduceStreamRequestOutput {
  'correlationId': (number);
  'request': (ProduceRequestOutput | null);
  'traceparent': (string);
}

export interface ProduceStreamResponse {
  'correlationId'?: (number);
  'response'?: (ProduceResponse | null);
}

export interface ProduceStreamResponseOutput {
  'correlationId': (number);
  'response': (ProduceResponseOutput | null);
}

export interface ProducerDescription {
  'producerId'?: (number);
  'producerEpoch'?: (number);
  'lastSequence'?: (number);
  'lastTimestampMs'?: (number);
  'coordinatorEpoch'?: (number);
  'transactionStartOffset'?: (number);
}

export interface ProducerDescriptionOutput {
  'producerId': (number);
  'producerEpoch': (number);
  'lastSequence': (number);
  'lastTimestampMs': (number);
  'coordinatorEpoch': (number);
  'transactionStartOffset': (number);
}

export interface PruneBackupsRequest {
  'requestId'?: (string);
  'maxWaitMs'?: (number);
  'sourceCluster'?: (string);
  'acceptedLosses'?: (string)[];
}

export interface PruneBackupsRequestOutput {
  'requestId': (string);
  'maxWaitMs': (number);
  'sourceCluster': (string);
  'acceptedLosses': (string)[];
}

export interface PruneBackupsResponse {
  'error'?: (ErrorDetail | null);
  'brokerId'?: (number);
  'isRunning'?: (boolean);
  'detail'?: (string);
  'deletedFolders'?: (string)[];
}

export interface PruneBackupsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'brokerId': (number);
  'isRunning': (boolean);
  'detail': (string);
  'deletedFolders': (string)[];
}

export interface PutRecurringRecordsRequest {
  'records'?: (NewRecurringRecord)[];
}

export interface PutRecurringRecordsRequestOutput {
  'records': (NewRecurringRecordOutput)[];
}

export interface PutRecurringRecordsResponse {
  'results'?: (RecurringChange)[];
}

export interface PutRecurringRecordsResponseOutput {
  'results': (RecurringChangeOutput)[];
}

export const QuorumMembership = {
  QUORUM_MEMBERSHIP_UNSPECIFIED: 'QUORUM_MEMBERSHIP_UNSPECIFIED',
  QUORUM_MEMBERSHIP_VOTER: 'QUORUM_MEMBERSHIP_VOTER',
  QUORUM_MEMBERSHIP_OBSERVER: 'QUORUM_MEMBERSHIP_OBSERVER',
} as const;

export type QuorumMembership =
  | 'QUORUM_MEMBERSHIP_UNSPECIFIED'
  | 0
  | 'QUORUM_MEMBERSHIP_VOTER'
  | 1
  | 'QUORUM_MEMBERSHIP_OBSERVER'
  | 2

export type QuorumMembershipOutput = typeof QuorumMembership[keyof typeof QuorumMembership]

export interface QuorumReplica {
  'nodeId'?: (number);
  'directoryId'?: (string);
  'host'?: (string);
  'port'?: (number);
  'matchOffset'?: (number);
  'lag'?: (number);
  'lastContactMs'?: (number);
  'state'?: (QuorumReplicaState);
}

export interface QuorumReplicaOutput {
  'nodeId': (number);
  'directoryId': (string);
  'host': (string);
  'port': (number);
  'matchOffset': (number);
  'lag': (number);
  'lastContactMs': (number);
  'state': (QuorumReplicaStateOutput);
}

export const QuorumReplicaState = {
  QUORUM_REPLICA_STATE_UNSPECIFIED: 'QUORUM_REPLICA_STATE_UNSPECIFIED',
  QUORUM_REPLICA_STATE_LEADER: 'QUORUM_REPLICA_STATE_LEADER',
  QUORUM_REPLICA_STATE_PROBING: 'QUORUM_REPLICA_STATE_PROBING',
  QUORUM_REPLICA_STATE_REPLICATING: 'QUORUM_REPLICA_STATE_REPLICATING',
  QUORUM_REPLICA_STATE_SNAPSHOT: 'QUORUM_REPLICA_STATE_SNAPSHOT',
} as const;

export type QuorumReplicaState =
  | 'QUORUM_REPLICA_STATE_UNSPECIFIED'
  | 0
  | 'QUORUM_REPLICA_STATE_LEADER'
  | 1
  | 'QUORUM_REPLICA_STATE_PROBING'
  | 2
  | 'QUORUM_REPLICA_STATE_REPLICATING'
  | 3
  | 'QUORUM_REPLICA_STATE_SNAPSHOT'
  | 4

export type QuorumReplicaStateOutput = typeof QuorumReplicaState[keyof typeof QuorumReplicaState]

export const QuorumRole = {
  QUORUM_ROLE_UNSPECIFIED: 'QUORUM_ROLE_UNSPECIFIED',
  QUORUM_ROLE_OBSERVER: 'QUORUM_ROLE_OBSERVER',
  QUORUM_ROLE_FOLLOWER: 'QUORUM_ROLE_FOLLOWER',
  QUORUM_ROLE_PROSPECTIVE: 'QUORUM_ROLE_PROSPECTIVE',
  QUORUM_ROLE_CANDIDATE: 'QUORUM_ROLE_CANDIDATE',
  QUORUM_ROLE_LEADER: 'QUORUM_ROLE_LEADER',
} as const;

export type QuorumRole =
  | 'QUORUM_ROLE_UNSPECIFIED'
  | 0
  | 'QUORUM_ROLE_OBSERVER'
  | 1
  | 'QUORUM_ROLE_FOLLOWER'
  | 2
  | 'QUORUM_ROLE_PROSPECTIVE'
  | 3
  | 'QUORUM_ROLE_CANDIDATE'
  | 4
  | 'QUORUM_ROLE_LEADER'
  | 5

export type QuorumRoleOutput = typeof QuorumRole[keyof typeof QuorumRole]

export interface QuotaAlteration {
  'entity'?: (QuotaEntity | null);
  'changes'?: (QuotaValue)[];
}

export interface QuotaAlterationOutput {
  'entity': (QuotaEntityOutput | null);
  'changes': (QuotaValueOutput)[];
}

export interface QuotaEntity {
  'user'?: (string);
  'clientId'?: (string);
  'ip'?: (string);
  '_user'?: "user";
  '_clientId'?: "clientId";
  '_ip'?: "ip";
}

export interface QuotaEntityOutput {
  'user'?: (string);
  'clientId'?: (string);
  'ip'?: (string);
  '_user'?: "user";
  '_clientId'?: "clientId";
  '_ip'?: "ip";
}

export interface QuotaValue {
  'name'?: (string);
  'value'?: (number | string);
  '_value'?: "value";
}

export interface QuotaValueOutput {
  'name': (string);
  'value'?: (number);
  '_value'?: "value";
}

export interface ReassignPartitionsRequest {
  'partitions'?: (PartitionReassignment)[];
  'timeoutMs'?: (number);
  'keepReplicationFactor'?: (boolean);
  'allowUnfit'?: (boolean);
}

export interface ReassignPartitionsRequestOutput {
  'partitions': (PartitionReassignmentOutput)[];
  'timeoutMs': (number);
  'keepReplicationFactor': (boolean);
  'allowUnfit': (boolean);
}

export interface ReassignPartitionsResponse {
  'results'?: (ReassignPartitionsResult)[];
  'error'?: (ErrorDetail | null);
}

export interface ReassignPartitionsResponseOutput {
  'results': (ReassignPartitionsResultOutput)[];
  'error': (ErrorDetailOutput | null);
}

export interface ReassignPartitionsResult {
  'topic'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
}

export interface ReassignPartitionsResultOutput {
  'topic': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
}

export const RebalanceCause = {
  REBALANCE_CAUSE_UNSPECIFIED: 'REBALANCE_CAUSE_UNSPECIFIED',
  REBALANCE_CAUSE_MEMBER_JOINED: 'REBALANCE_CAUSE_MEMBER_JOINED',
  REBALANCE_CAUSE_MEMBER_REJOINED: 'REBALANCE_CAUSE_MEMBER_REJOINED',
  REBALANCE_CAUSE_LEADER_REJOINED: 'REBALANCE_CAUSE_LEADER_REJOINED',
  REBALANCE_CAUSE_MEMBER_LEFT: 'REBALANCE_CAUSE_MEMBER_LEFT',
  REBALANCE_CAUSE_SESSION_EXPIRED: 'REBALANCE_CAUSE_SESSION_EXPIRED',
  REBALANCE_CAUSE_STATIC_MEMBER_REPLACED: 'REBALANCE_CAUSE_STATIC_MEMBER_REPLACED',
  REBALANCE_CAUSE_SYNC_TIMED_OUT: 'REBALANCE_CAUSE_SYNC_TIMED_OUT',
  REBALANCE_CAUSE_ASSIGNMENT_NOT_STORED: 'REBALANCE_CAUSE_ASSIGNMENT_NOT_STORED',
  REBALANCE_CAUSE_GROUP_DOWNGRADED: 'REBALANCE_CAUSE_GROUP_DOWNGRADED',
  REBALANCE_CAUSE_SUBSCRIPTION_CHANGED: 'REBALANCE_CAUSE_SUBSCRIPTION_CHANGED',
  REBALANCE_CAUSE_REVOCATION_TIMED_OUT: 'REBALANCE_CAUSE_REVOCATION_TIMED_OUT',
  REBALANCE_CAUSE_TOPICS_CHANGED: 'REBALANCE_CAUSE_TOPICS_CHANGED',
  REBALANCE_CAUSE_PARTITIONS_INITIALIZED: 'REBALANCE_CAUSE_PARTITIONS_INITIALIZED',
  REBALANCE_CAUSE_OFFSETS_MOVED: 'REBALANCE_CAUSE_OFFSETS_MOVED',
  REBALANCE_CAUSE_PARTITIONS_DECLINED: 'REBALANCE_CAUSE_PARTITIONS_DECLINED',
} as const;

export type RebalanceCause =
  | 'REBALANCE_CAUSE_UNSPECIFIED'
  | 0
  | 'REBALANCE_CAUSE_MEMBER_JOINED'
  | 1
  | 'REBALANCE_CAUSE_MEMBER_REJOINED'
  | 2
  | 'REBALANCE_CAUSE_LEADER_REJOINED'
  | 3
  | 'REBALANCE_CAUSE_MEMBER_LEFT'
  | 4
  | 'REBALANCE_CAUSE_SESSION_EXPIRED'
  | 5
  | 'REBALANCE_CAUSE_STATIC_MEMBER_REPLACED'
  | 6
  | 'REBALANCE_CAUSE_SYNC_TIMED_OUT'
  | 7
  | 'REBALANCE_CAUSE_ASSIGNMENT_NOT_STORED'
  | 8
  | 'REBALANCE_CAUSE_GROUP_DOWNGRADED'
  | 9
  | 'REBALANCE_CAUSE_SUBSCRIPTION_CHANGED'
  | 10
  | 'REBALANCE_CAUSE_REVOCATION_TIMED_OUT'
  | 11
  | 'REBALANCE_CAUSE_TOPICS_CHANGED'
  | 12
  | 'REBALANCE_CAUSE_PARTITIONS_INITIALIZED'
  | 13
  | 'REBALANCE_CAUSE_OFFSETS_MOVED'
  | 14
  | 'REBALANCE_CAUSE_PARTITIONS_DECLINED'
  | 15

export type RebalanceCauseOutput = typeof RebalanceCause[keyof typeof RebalanceCause]

export interface RecurringChange {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'nextAtMs'?: (number);
}

export interface RecurringChangeOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'nextAtMs': (number);
}

export interface RecurringPartition {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'records'?: (RecurringRecord)[];
}

export interface RecurringPartitionOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'records': (RecurringRecordOutput)[];
}

export interface RecurringRecord {
  'name'?: (string);
  'cron'?: (string);
  'timeZone'?: (string);
  'nextAtMs'?: (number);
  'owner'?: (string);
  'pauseReason'?: (string);
  'content'?: (ScheduleContent | null);
  'lastAtMs'?: (number);
}

export interface RecurringRecordOutput {
  'name': (string);
  'cron': (string);
  'timeZone': (string);
  'nextAtMs': (number);
  'owner': (string);
  'pauseReason': (string);
  'content': (ScheduleContentOutput | null);
  'lastAtMs': (number);
}

export interface RecurringRecordId {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'name'?: (string);
}

export interface RecurringRecordIdOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'name': (string);
}

export interface RefreshOffsetsRequest {
  'groupId'?: (string);
  'partitions'?: (GroupPartition)[];
}

export interface RefreshOffsetsRequestOutput {
  'groupId': (string);
  'partitions': (GroupPartitionOutput)[];
}

export interface RefreshOffsetsResponse {
  'error'?: (ErrorDetail | null);
  'results'?: (GroupPartitionResult)[];
  'refreshAfterMs'?: (number);
}

export interface RefreshOffsetsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'results': (GroupPartitionResultOutput)[];
  'refreshAfterMs': (number);
}

export interface RememberedRebalance {
  'timestampMs'?: (number);
  'generationId'?: (number);
  'cause'?: (RebalanceCause);
  'memberIds'?: (string)[];
  'detail'?: (string);
}

export interface RememberedRebalanceOutput {
  'timestampMs': (number);
  'generationId': (number);
  'cause': (RebalanceCauseOutput);
  'memberIds': (string)[];
  'detail': (string);
}

export interface RemoveQueueRequest {
  'queue'?: (string);
  'queueId'?: (string);
}

export interface RemoveQueueRequestOutput {
  'queue': (string);
  'queueId': (string);
}

export interface RemoveQueueResponse {
  'error'?: (ErrorDetail | null);
}

export interface RemoveQueueResponseOutput {
  'error': (ErrorDetailOutput | null);
}

export interface RemoveVoterRequest {
  'nodeId'?: (number);
  'directoryId'?: (string);
  'timeoutMs'?: (number);
}

export interface RemoveVoterRequestOutput {
  'nodeId': (number);
  'directoryId': (string);
  'timeoutMs': (number);
}

export interface RemoveVoterResponse {
  'error'?: (ErrorDetail | null);
}

export interface RemoveVoterResponseOutput {
  'error': (ErrorDetailOutput | null);
}

export interface ReplicaAssignment {
  'partition'?: (number);
  'brokerIds'?: (number)[];
}

export interface ReplicaAssignmentOutput {
  'partition': (number);
  'brokerIds': (number)[];
}

export interface ReplicaDescription {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'brokerId'?: (number);
  'error'?: (ErrorDetail | null);
  'isLeader'?: (boolean);
  'inSync'?: (boolean);
  'logStartOffset'?: (number);
  'highWatermark'?: (number);
  'logEndOffset'?: (number);
  'sizeBytes'?: (number);
  'segmentCount'?: (number);
  'flushedOffset'?: (number);
  'leaderEpoch'?: (number);
  'leaderEpochs'?: (LeaderEpochStart)[];
  'leader'?: (LeaderRoleState | null);
  'follower'?: (FollowerRoleState | null);
  'damage'?: (string);
  'retentionGroups'?: (RetentionGroup)[];
  'tiers'?: (ReplicaTiers | null);
  'retired'?: (boolean);
}

export interface ReplicaDescriptionOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'brokerId': (number);
  'error': (ErrorDetailOutput | null);
  'isLeader': (boolean);
  'inSync': (boolean);
  'logStartOffset': (number);
  'highWatermark': (number);
  'logEndOffset': (number);
  'sizeBytes': (number);
  'segmentCount': (number);
  'flushedOffset': (number);
  'leaderEpoch': (number);
  'leaderEpochs': (LeaderEpochStartOutput)[];
  'leader': (LeaderRoleStateOutput | null);
  'follower': (FollowerRoleStateOutput | null);
  'damage': (string);
  'retentionGroups': (RetentionGroupOutput)[];
  'tiers': (ReplicaTiersOutput | null);
  'retired': (boolean);
}

export interface ReplicaTiers {
  'localStartOffset'?: (number);
  'remoteEndOffset'?: (number);
  'remoteBytes'?: (number);
  'uploadLagBytes'?: (number);
  'uploadLagMs'?: (number);
  'uploadOverdue'?: (boolean);
}

export interface ReplicaTiersOutput {
  'localStartOffset': (number);
  'remoteEndOffset': (number);
  'remoteBytes': (number);
  'uploadLagBytes': (number);
  'uploadLagMs': (number);
  'uploadOverdue': (boolean);
}

export interface RescheduleRecordsRequest {
  'records'?: (RescheduledRecord)[];
}

export interface RescheduleRecordsRequestOutput {
  'records': (RescheduledRecordOutput)[];
}

export interface RescheduleRecordsResponse {
  'results'?: (ScheduleChange)[];
}

export interface RescheduleRecordsResponseOutput {
  'results': (ScheduleChangeOutput)[];
}

export interface RescheduledRecord {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'offset'?: (number);
  'deliverAtMs'?: (number);
  'leaderEpoch'?: (number);
  '_leaderEpoch'?: "leaderEpoch";
}

export interface RescheduledRecordOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'offset': (number);
  'deliverAtMs': (number);
  'leaderEpoch'?: (number);
  '_leaderEpoch'?: "leaderEpoch";
}

export interface ResolveDoubtfulObjectsRequest {
  'requestId'?: (string);
  'storedTopic'?: (string);
  'deleteIds'?: (string)[];
  'maxWaitMs'?: (number);
}

export interface ResolveDoubtfulObjectsRequestOutput {
  'requestId': (string);
  'storedTopic': (string);
  'deleteIds': (string)[];
  'maxWaitMs': (number);
}

export interface ResolveDoubtfulObjectsResponse {
  'error'?: (ErrorDetail | null);
  'isRunning'?: (boolean);
  'folders'?: (DoubtfulFolder)[];
  'isTruncated'?: (boolean);
}

export interface ResolveDoubtfulObjectsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'isRunning': (boolean);
  'folders': (DoubtfulFolderOutput)[];
  'isTruncated': (boolean);
}

export interface RestoreClusterRequest {
  'requestId'?: (string);
  'sourceCluster'?: (string);
  'backup'?: (string);
  'replicationFactor'?: (number);
  'configs'?: ({[key: string]: string});
  'allowIncomplete'?: (boolean);
  'finishUploads'?: (boolean);
  'validateOnly'?: (boolean);
  'maxWaitMs'?: (number);
}

export interface RestoreClusterRequestOutput {
  'requestId': (string);
  'sourceCluster': (string);
  'backup': (string);
  'replicationFactor': (number);
  'configs': ({[key: string]: string});
  'allowIncomplete': (boolean);
  'finishUploads': (boolean);
  'validateOnly': (boolean);
  'maxWaitMs': (number);
}

export interface RestoreClusterResponse {
  'error'?: (ErrorDetail | null);
  'result'?: (string);
  'backup'?: (string);
  'takenMs'?: (number);
  'contents'?: (BackupContents | null);
  'topics'?: (BackedUpTopic)[];
  'warnings'?: (string)[];
  'deletedTopics'?: (string)[];
}

export interface RestoreClusterResponseOutput {
  'error': (ErrorDetailOutput | null);
  'result': (string);
  'backup': (string);
  'takenMs': (number);
  'contents': (BackupContentsOutput | null);
  'topics': (BackedUpTopicOutput)[];
  'warnings': (string)[];
  'deletedTopics': (string)[];
}

export interface RestoreTopicRequest {
  'requestId'?: (string);
  'sourceCluster'?: (string);
  'storedTopic'?: (string);
  'generation'?: (string);
  'topic'?: (string);
  'replicationFactor'?: (number);
  'configs'?: ({[key: string]: string});
  'takeOver'?: (boolean);
  'allowIncomplete'?: (boolean);
  'detach'?: (boolean);
  'validateOnly'?: (boolean);
  'maxWaitMs'?: (number);
  'acceptedLosses'?: (string)[];
  'finishUploads'?: (boolean);
  'allowRepeatedJobs'?: (boolean);
}

export interface RestoreTopicRequestOutput {
  'requestId': (string);
  'sourceCluster': (string);
  'storedTopic': (string);
  'generation': (string);
  'topic': (string);
  'replicationFactor': (number);
  'configs': ({[key: string]: string});
  'takeOver': (boolean);
  'allowIncomplete': (boolean);
  'detach': (boolean);
  'validateOnly': (boolean);
  'maxWaitMs': (number);
  'acceptedLosses': (string)[];
  'finishUploads': (boolean);
  'allowRepeatedJobs': (boolean);
}

export interface RestoreTopicResponse {
  'error'?: (ErrorDetail | null);
  'result'?: (string);
  'prefix'?: (string);
  'ownsObjects'?: (boolean);
  'warnings'?: (string)[];
  'partitions'?: (RestoredPartition)[];
  'awaitedTopics'?: (string)[];
}

export interface RestoreTopicResponseOutput {
  'error': (ErrorDetailOutput | null);
  'result': (string);
  'prefix': (string);
  'ownsObjects': (boolean);
  'warnings': (string)[];
  'partitions': (RestoredPartitionOutput)[];
  'awaitedTopics': (string)[];
}

export interface RestoredPartition {
  'partition'?: (number);
  'startOffset'?: (number);
  'endOffset'?: (number);
  'sizeBytes'?: (number);
  'maxTimestampMs'?: (number);
  'writtenMs'?: (number);
  'notUploadedOffsets'?: (number);
  'unreadableOffsets'?: (number);
  'expiredOffsets'?: (number);
  'damage'?: (string);
}

export interface RestoredPartitionOutput {
  'partition': (number);
  'startOffset': (number);
  'endOffset': (number);
  'sizeBytes': (number);
  'maxTimestampMs': (number);
  'writtenMs': (number);
  'notUploadedOffsets': (number);
  'unreadableOffsets': (number);
  'expiredOffsets': (number);
  'damage': (string);
}

export interface RetentionGroup {
  'groupId'?: (string);
  'heldBytes'?: (number);
  'offset'?: (number);
  'reason'?: (string);
}

export interface RetentionGroupOutput {
  'groupId': (string);
  'heldBytes': (number);
  'offset': (number);
  'reason': (string);
}

export interface ScheduleChange {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'result'?: (string);
}

export interface ScheduleChangeOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'result': (string);
}

export interface ScheduleContent {
  'key'?: (Uint8Array);
  'value'?: (Uint8Array);
  'headers'?: (ScheduleHeader)[];
  '_key'?: "key";
  '_value'?: "value";
}

export interface ScheduleContentOutput {
  'key'?: (Uint8Array);
  'value'?: (Uint8Array);
  'headers': (ScheduleHeaderOutput)[];
  '_key'?: "key";
  '_value'?: "value";
}

export interface ScheduleHeader {
  'key'?: (string);
  'value'?: (Uint8Array);
  '_value'?: "value";
}

export interface ScheduleHeaderOutput {
  'key': (string);
  'value'?: (Uint8Array);
  '_value'?: "value";
}

export interface SchedulePartition {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'fromOffset'?: (number);
}

export interface SchedulePartitionOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'fromOffset': (number);
}

export interface ScheduledPartition {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'records'?: (WaitingRecord)[];
}

export interface ScheduledPartitionOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'records': (WaitingRecordOutput)[];
}

export interface ScheduledRecordId {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'offset'?: (number);
  'leaderEpoch'?: (number);
  '_leaderEpoch'?: "leaderEpoch";
}

export interface ScheduledRecordIdOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'offset': (number);
  'leaderEpoch'?: (number);
  '_leaderEpoch'?: "leaderEpoch";
}

export interface ScramCredential {
  'user'?: (string);
  'mechanism'?: (string);
  'salt'?: (Uint8Array);
  'storedKey'?: (Uint8Array);
  'serverKey'?: (Uint8Array);
  'iterations'?: (number);
}

export interface ScramCredentialOutput {
  'user': (string);
  'mechanism': (string);
  'salt': (Uint8Array);
  'storedKey': (Uint8Array);
  'serverKey': (Uint8Array);
  'iterations': (number);
}

export interface ScramCredentialName {
  'user'?: (string);
  'mechanism'?: (string);
}

export interface ScramCredentialNameOutput {
  'user': (string);
  'mechanism': (string);
}

export interface ScramRotation {
  'credential'?: (ScramCredential | null);
  'overlapMs'?: (number);
}

export interface ScramRotationOutput {
  'credential': (ScramCredentialOutput | null);
  'overlapMs': (number);
}

export interface SearchRecordsRequest {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'fromOffset'?: (number);
  'endOffset'?: (number);
  'selectors'?: (string)[];
  'maxRecords'?: (number);
  'isolationLevel'?: (IsolationLevel);
}

export interface SearchRecordsRequestOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'fromOffset': (number);
  'endOffset': (number);
  'selectors': (string)[];
  'maxRecords': (number);
  'isolationLevel': (IsolationLevelOutput);
}

export interface SearchRecordsResponse {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'records'?: (FetchedRecord)[];
  'nextOffset'?: (number);
  'searchedRecords'?: (number);
  'searchedBytes'?: (number);
  'skippedBytes'?: (number);
}

export interface SearchRecordsResponseOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'records': (FetchedRecordOutput)[];
  'nextOffset': (number);
  'searchedRecords': (number);
  'searchedBytes': (number);
  'skippedBytes': (number);
}

export interface SeekGroupPartition {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'offset'?: (number);
  'skipFrom'?: (number);
  '_skipFrom'?: "skipFrom";
}

export interface SeekGroupPartitionOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'offset': (number);
  'skipFrom'?: (number);
  '_skipFrom'?: "skipFrom";
}

export interface SeekGroupRequest {
  'groupId'?: (string);
  'partitions'?: (SeekGroupPartition)[];
}

export interface SeekGroupRequestOutput {
  'groupId': (string);
  'partitions': (SeekGroupPartitionOutput)[];
}

export interface SeekGroupResponse {
  'error'?: (ErrorDetail | null);
  'results'?: (GroupPartitionResult)[];
}

export interface SeekGroupResponseOutput {
  'error': (ErrorDetailOutput | null);
  'results': (GroupPartitionResultOutput)[];
}

export interface ShareAcknowledgePartition {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'acknowledgements'?: (ShareAcknowledgement)[];
  'transfer'?: (ShareLockTransfer | null);
  'inventory'?: (ShareLockInventory | null);
}

export interface ShareAcknowledgePartitionOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'acknowledgements': (ShareAcknowledgementOutput)[];
  'transfer': (ShareLockTransferOutput | null);
  'inventory': (ShareLockInventoryOutput | null);
}

export interface ShareAcknowledgeRequest {
  'groupId'?: (string);
  'memberId'?: (string);
  'partitions'?: (ShareAcknowledgePartition)[];
  'leaving'?: (boolean);
  'mayLinger'?: (boolean);
  'transaction'?: (ShareTransaction | null);
}

export interface ShareAcknowledgeRequestOutput {
  'groupId': (string);
  'memberId': (string);
  'partitions': (ShareAcknowledgePartitionOutput)[];
  'leaving': (boolean);
  'mayLinger': (boolean);
  'transaction': (ShareTransactionOutput | null);
}

export interface ShareAcknowledgeResponse {
  'error'?: (ErrorDetail | null);
  'results'?: (ShareAcknowledgeResult)[];
  'lockDurationMs'?: (number);
  'throttleMs'?: (number);
}

export interface ShareAcknowledgeResponseOutput {
  'error': (ErrorDetailOutput | null);
  'results': (ShareAcknowledgeResultOutput)[];
  'lockDurationMs': (number);
  'throttleMs': (number);
}

export interface ShareAcknowledgeResult {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'currentLeader'?: (LeaderHint | null);
  'keptOffsets'?: (number)[];
  'cancelledOffsets'?: (number)[];
}

export interface ShareAcknowledgeResultOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'currentLeader': (LeaderHintOutput | null);
  'keptOffsets': (number)[];
  'cancelledOffsets': (number)[];
}

export const ShareAcknowledgeType = {
  SHARE_ACKNOWLEDGE_TYPE_UNSPECIFIED: 'SHARE_ACKNOWLEDGE_TYPE_UNSPECIFIED',
  SHARE_ACKNOWLEDGE_TYPE_ACCEPT: 'SHARE_ACKNOWLEDGE_TYPE_ACCEPT',
  SHARE_ACKNOWLEDGE_TYPE_FAIL: 'SHARE_ACKNOWLEDGE_TYPE_FAIL',
  SHARE_ACKNOWLEDGE_TYPE_RELEASE: 'SHARE_ACKNOWLEDGE_TYPE_RELEASE',
  SHARE_ACKNOWLEDGE_TYPE_REJECT: 'SHARE_ACKNOWLEDGE_TYPE_REJECT',
  SHARE_ACKNOWLEDGE_TYPE_RENEW: 'SHARE_ACKNOWLEDGE_TYPE_RENEW',
  SHARE_ACKNOWLEDGE_TYPE_GAP: 'SHARE_ACKNOWLEDGE_TYPE_GAP',
  SHARE_ACKNOWLEDGE_TYPE_START: 'SHARE_ACKNOWLEDGE_TYPE_START',
  SHARE_ACKNOWLEDGE_TYPE_REPORT: 'SHARE_ACKNOWLEDGE_TYPE_REPORT',
} as const;

export type ShareAcknowledgeType =
  | 'SHARE_ACKNOWLEDGE_TYPE_UNSPECIFIED'
  | 0
  | 'SHARE_ACKNOWLEDGE_TYPE_ACCEPT'
  | 1
  | 'SHARE_ACKNOWLEDGE_TYPE_FAIL'
  | 2
  | 'SHARE_ACKNOWLEDGE_TYPE_RELEASE'
  | 3
  | 'SHARE_ACKNOWLEDGE_TYPE_REJECT'
  | 4
  | 'SHARE_ACKNOWLEDGE_TYPE_RENEW'
  | 5
  | 'SHARE_ACKNOWLEDGE_TYPE_GAP'
  | 6
  | 'SHARE_ACKNOWLEDGE_TYPE_START'
  | 7
  | 'SHARE_ACKNOWLEDGE_TYPE_REPORT'
  | 10

export type ShareAcknowledgeTypeOutput = typeof ShareAcknowledgeType[keyof typeof ShareAcknowledgeType]

export interface ShareAcknowledgement {
  'firstOffset'?: (number);
  'lastOffset'?: (number);
  'types'?: (ShareAcknowledgeType)[];
  'retryDelayMs'?: (number);
  'deliveryCount'?: (number);
  'reason'?: (string);
  'lockDurationMs'?: (number);
  'recordEpoch'?: (number);
  'result'?: (Uint8Array);
  'stack'?: (string);
  'progress'?: (Uint8Array);
  'logs'?: (string)[];
  'successorIds'?: (string)[];
  'hasSucceeded'?: (boolean);
  '_retryDelayMs'?: "retryDelayMs";
  '_recordEpoch'?: "recordEpoch";
}

export interface ShareAcknowledgementOutput {
  'firstOffset': (number);
  'lastOffset': (number);
  'types': (ShareAcknowledgeTypeOutput)[];
  'retryDelayMs'?: (number);
  'deliveryCount': (number);
  'reason': (string);
  'lockDurationMs': (number);
  'recordEpoch'?: (number);
  'result': (Uint8Array);
  'stack': (string);
  'progress': (Uint8Array);
  'logs': (string)[];
  'successorIds': (string)[];
  'hasSucceeded': (boolean);
  '_retryDelayMs'?: "retryDelayMs";
  '_recordEpoch'?: "recordEpoch";
}

export interface ShareCall {
  'correlationId'?: (number);
  'fetch'?: (ShareFetchRequest | null);
  'acknowledge'?: (ShareAcknowledgeRequest | null);
}

export interface ShareCallOutput {
  'correlationId': (number);
  'fetch': (ShareFetchRequestOutput | null);
  'acknowledge': (ShareAcknowledgeRequestOutput | null);
}

export interface ShareCallResult {
  'correlationId'?: (number);
  'fetch'?: (ShareFetchResponse | null);
  'acknowledge'?: (ShareAcknowledgeResponse | null);
}

export interface ShareCallResultOutput {
  'correlationId': (number);
  'fetch': (ShareFetchResponseOutput | null);
  'acknowledge': (ShareAcknowledgeResponseOutput | null);
}

export interface ShareDescribeRecordsPartition {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'offset'?: (number);
}

export interface ShareDescribeRecordsPartitionOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'offset': (number);
}

export interface ShareDescribeRecordsRequest {
  'groupId'?: (string);
  'partitions'?: (ShareDescribeRecordsPartition)[];
}

export interface ShareDescribeRecordsRequestOutput {
  'groupId': (string);
  'partitions': (ShareDescribeRecordsPartitionOutput)[];
}

export interface ShareDescribeRecordsResponse {
  'error'?: (ErrorDetail | null);
  'results'?: (ShareDescribeRecordsResult)[];
}

export interface ShareDescribeRecordsResponseOutput {
  'error': (ErrorDetailOutput | null);
  'results': (ShareDescribeRecordsResultOutput)[];
}

export interface ShareDescribeRecordsResult {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'currentLeader'?: (LeaderHint | null);
  'state'?: (ShareRecordState);
  'deliveryCount'?: (number);
  'memberId'?: (string);
  'remainingMs'?: (number);
  'deadLetterError'?: (ErrorDetail | null);
  'pausedDeadLetters'?: (number);
}

export interface ShareDescribeRecordsResultOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'currentLeader': (LeaderHintOutput | null);
  'state': (ShareRecordStateOutput);
  'deliveryCount': (number);
  'memberId': (string);
  'remainingMs': (number);
  'deadLetterError': (ErrorDetailOutput | null);
  'pausedDeadLetters': (number);
}

export interface ShareFetchRequest {
  'groupId'?: (string);
  'memberId'?: (string);
  'partitions'?: (PartitionRef)[];
  'maxWaitMs'?: (number);
  'maxBytes'?: (number);
  'maxRecords'?: (number);
  'exact'?: (boolean);
  'endsFormerLocks'?: (boolean);
  'withMarkers'?: (boolean);
  'minBytes'?: (number);
  'reportsStarts'?: (boolean);
}

export interface ShareFetchRequestOutput {
  'groupId': (string);
  'memberId': (string);
  'partitions': (PartitionRefOutput)[];
  'maxWaitMs': (number);
  'maxBytes': (number);
  'maxRecords': (number);
  'exact': (boolean);
  'endsFormerLocks': (boolean);
  'withMarkers': (boolean);
  'minBytes': (number);
  'reportsStarts': (boolean);
}

export interface ShareFetchResponse {
  'error'?: (ErrorDetail | null);
  'results'?: (ShareFetchResult)[];
  'throttleMs'?: (number);
  'lockDurationMs'?: (number);
  'waitedMs'?: (number);
  'rateLimited'?: (boolean);
  'deliveryLimit'?: (number);
  'prefetchLimited'?: (boolean);
}

export interface ShareFetchResponseOutput {
  'error': (ErrorDetailOutput | null);
  'results': (ShareFetchResultOutput)[];
  'throttleMs': (number);
  'lockDurationMs': (number);
  'waitedMs': (number);
  'rateLimited': (boolean);
  'deliveryLimit': (number);
  'prefetchLimited': (boolean);
}

export interface ShareFetchResult {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'currentLeader'?: (LeaderHint | null);
  'acquired'?: (AcquiredRecords)[];
  'batches'?: (Uint8Array);
}

export interface ShareFetchResultOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'currentLeader': (LeaderHintOutput | null);
  'acquired': (AcquiredRecordsOutput)[];
  'batches': (Uint8Array);
}

export interface ShareGroupHeartbeatRequest {
  'groupId'?: (string);
  'memberId'?: (string);
  'memberEpoch'?: (number);
  'clientId'?: (string);
  'rackId'?: (string);
  'subscribedTopics'?: (TopicNames | null);
  'maxWaitMs'?: (number);
  'knownBoundTopics'?: (BoundTopics | null);
  '_rackId'?: "rackId";
}

export interface ShareGroupHeartbeatRequestOutput {
  'groupId': (string);
  'memberId': (string);
  'memberEpoch': (number);
  'clientId': (string);
  'rackId'?: (string);
  'subscribedTopics': (TopicNamesOutput | null);
  'maxWaitMs': (number);
  'knownBoundTopics': (BoundTopicsOutput | null);
  '_rackId'?: "rackId";
}

export interface ShareGroupHeartbeatResponse {
  'error'?: (ErrorDetail | null);
  'memberEpoch'?: (number);
  'heartbeatIntervalMs'?: (number);
  'assignment'?: (GroupPartitions | null);
  'boundTopics'?: (BoundTopics | null);
}

export interface ShareGroupHeartbeatResponseOutput {
  'error': (ErrorDetailOutput | null);
  'memberEpoch': (number);
  'heartbeatIntervalMs': (number);
  'assignment': (GroupPartitionsOutput | null);
  'boundTopics': (BoundTopicsOutput | null);
}

export interface ShareGroupHeartbeatStreamRequest {
  'heartbeats'?: (StreamedHeartbeat)[];
}

export interface ShareGroupHeartbeatStreamRequestOutput {
  'heartbeats': (StreamedHeartbeatOutput)[];
}

export interface ShareGroupHeartbeatStreamResponse {
  'results'?: (StreamedHeartbeatResult)[];
}

export interface ShareGroupHeartbeatStreamResponseOutput {
  'results': (StreamedHeartbeatResultOutput)[];
}

export interface ShareGroupOffset {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
  'startOffset'?: (number);
  'leaderEpoch'?: (number);
  'lag'?: (number);
  'lagIsUpperBound'?: (boolean);
}

export interface ShareGroupOffsetOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
  'startOffset': (number);
  'leaderEpoch': (number);
  'lag': (number);
  'lagIsUpperBound': (boolean);
}

export interface ShareGroupStart {
  'topic'?: (string);
  'partition'?: (number);
  'startOffset'?: (number);
}

export interface ShareGroupStartOutput {
  'topic': (string);
  'partition': (number);
  'startOffset': (number);
}

export interface ShareGroupTopic {
  'topic'?: (string);
}

export interface ShareGroupTopicOutput {
  'topic': (string);
}

export interface ShareGroupTopicResult {
  'topic'?: (string);
  'error'?: (ErrorDetail | null);
}

export interface ShareGroupTopicResultOutput {
  'topic': (string);
  'error': (ErrorDetailOutput | null);
}

export interface ShareHeldRange {
  'firstOffset'?: (number);
  'lastOffset'?: (number);
}

export interface ShareHeldRangeOutput {
  'firstOffset': (number);
  'lastOffset': (number);
}

export interface ShareKeptRecord {
  'offset'?: (number);
  'deliveryCount'?: (number);
  'recordEpoch'?: (number);
}

export interface ShareKeptRecordOutput {
  'offset': (number);
  'deliveryCount': (number);
  'recordEpoch': (number);
}

export interface ShareLockInventory {
  'leaderEpoch'?: (number);
  'held'?: (ShareHeldRange)[];
}

export interface ShareLockInventoryOutput {
  'leaderEpoch': (number);
  'held': (ShareHeldRangeOutput)[];
}

export interface ShareLockTransfer {
  'records'?: (ShareKeptRecord)[];
}

export interface ShareLockTransferOutput {
  'records': (ShareKeptRecordOutput)[];
}

export const ShareRecordState = {
  SHARE_RECORD_STATE_UNSPECIFIED: 'SHARE_RECORD_STATE_UNSPECIFIED',
  SHARE_RECORD_STATE_AVAILABLE: 'SHARE_RECORD_STATE_AVAILABLE',
  SHARE_RECORD_STATE_ACQUIRED: 'SHARE_RECORD_STATE_ACQUIRED',
  SHARE_RECORD_STATE_WAITING: 'SHARE_RECORD_STATE_WAITING',
  SHARE_RECORD_STATE_BLOCKED: 'SHARE_RECORD_STATE_BLOCKED',
  SHARE_RECORD_STATE_ACKNOWLEDGED: 'SHARE_RECORD_STATE_ACKNOWLEDGED',
  SHARE_RECORD_STATE_ARCHIVED: 'SHARE_RECORD_STATE_ARCHIVED',
  SHARE_RECORD_STATE_PASSED: 'SHARE_RECORD_STATE_PASSED',
} as const;

export type ShareRecordState =
  | 'SHARE_RECORD_STATE_UNSPECIFIED'
  | 0
  | 'SHARE_RECORD_STATE_AVAILABLE'
  | 1
  | 'SHARE_RECORD_STATE_ACQUIRED'
  | 2
  | 'SHARE_RECORD_STATE_WAITING'
  | 3
  | 'SHARE_RECORD_STATE_BLOCKED'
  | 4
  | 'SHARE_RECORD_STATE_ACKNOWLEDGED'
  | 5
  | 'SHARE_RECORD_STATE_ARCHIVED'
  | 6
  | 'SHARE_RECORD_STATE_PASSED'
  | 7

export type ShareRecordStateOutput = typeof ShareRecordState[keyof typeof ShareRecordState]

export interface ShareRedeliverPartition {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'offsets'?: (number)[];
}

export interface ShareRedeliverPartitionOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'offsets': (number)[];
}

export interface ShareRedeliverRequest {
  'groupId'?: (string);
  'partitions'?: (ShareRedeliverPartition)[];
  'endsDelays'?: (boolean);
}

export interface ShareRedeliverRequestOutput {
  'groupId': (string);
  'partitions': (ShareRedeliverPartitionOutput)[];
  'endsDelays': (boolean);
}

export interface ShareRedeliverResponse {
  'error'?: (ErrorDetail | null);
  'results'?: (ShareAcknowledgeResult)[];
}

export interface ShareRedeliverResponseOutput {
  'error': (ErrorDetailOutput | null);
  'results': (ShareAcknowledgeResultOutput)[];
}

export interface ShareSeekPartition {
  'topic'?: (string);
  'topicId'?: (string);
  'partition'?: (number);
  'offset'?: (number);
  'skipFrom'?: (number);
  'deadLetter'?: (boolean);
  '_skipFrom'?: "skipFrom";
}

export interface ShareSeekPartitionOutput {
  'topic': (string);
  'topicId': (string);
  'partition': (number);
  'offset': (number);
  'skipFrom'?: (number);
  'deadLetter': (boolean);
  '_skipFrom'?: "skipFrom";
}

export interface ShareSeekRequest {
  'groupId'?: (string);
  'partitions'?: (ShareSeekPartition)[];
  'keepsLocked'?: (boolean);
  'keepsPostponed'?: (boolean);
}

export interface ShareSeekRequestOutput {
  'groupId': (string);
  'partitions': (ShareSeekPartitionOutput)[];
  'keepsLocked': (boolean);
  'keepsPostponed': (boolean);
}

export interface ShareSeekResponse {
  'error'?: (ErrorDetail | null);
  'results'?: (ShareAcknowledgeResult)[];
}

export interface ShareSeekResponseOutput {
  'error': (ErrorDetailOutput | null);
  'results': (ShareAcknowledgeResultOutput)[];
}

export const ShareStartRule = {
  SHARE_START_RULE_UNSPECIFIED: 'SHARE_START_RULE_UNSPECIFIED',
  SHARE_START_RULE_REPORT: 'SHARE_START_RULE_REPORT',
  SHARE_START_RULE_CONFIRM: 'SHARE_START_RULE_CONFIRM',
  SHARE_START_RULE_ALONE: 'SHARE_START_RULE_ALONE',
} as const;

export type ShareStartRule =
  | 'SHARE_START_RULE_UNSPECIFIED'
  | 0
  | 'SHARE_START_RULE_REPORT'
  | 1
  | 'SHARE_START_RULE_CONFIRM'
  | 2
  | 'SHARE_START_RULE_ALONE'
  | 3

export type ShareStartRuleOutput = typeof ShareStartRule[keyof typeof ShareStartRule]

export interface ShareStreamRequest {
  'calls'?: (ShareCall)[];
  'endsWaits'?: (boolean);
}

export interface ShareStreamRequestOutput {
  'calls': (ShareCallOutput)[];
  'endsWaits': (boolean);
}

export interface ShareStreamResponse {
  'results'?: (ShareCallResult)[];
  'cancelled'?: (CancelledRecords | null);
  'fenced'?: (boolean);
  'paused'?: (boolean);
}

export interface ShareStreamResponseOutput {
  'results': (ShareCallResultOutput)[];
  'cancelled': (CancelledRecordsOutput | null);
  'fenced': (boolean);
  'paused': (boolean);
}

export interface ShareTransaction {
  'transactionalId'?: (string);
  'producerId'?: (number);
  'producerEpoch'?: (number);
}

export interface ShareTransactionOutput {
  'transactionalId': (string);
  'producerId': (number);
  'producerEpoch': (number);
}

export interface StartAuthenticationRequest {
  'mechanism'?: (string);
  'clientFirst'?: (Uint8Array);
}

export interface StartAuthenticationRequestOutput {
  'mechanism': (string);
  'clientFirst': (Uint8Array);
}

export interface StartAuthenticationResponse {
  'error'?: (ErrorDetail | null);
  'exchangeId'?: (string);
  'serverFirst'?: (Uint8Array);
}

export interface StartAuthenticationResponseOutput {
  'error': (ErrorDetailOutput | null);
  'exchangeId': (string);
  'serverFirst': (Uint8Array);
}

export interface StoredOffsets {
  'baseOffset'?: (number);
  'endOffset'?: (number);
}

export interface StoredOffsetsOutput {
  'baseOffset': (number);
  'endOffset': (number);
}

export interface StreamedHeartbeat {
  'correlationId'?: (number);
  'request'?: (ShareGroupHeartbeatRequest | null);
}

export interface StreamedHeartbeatOutput {
  'correlationId': (number);
  'request': (ShareGroupHeartbeatRequestOutput | null);
}

export interface StreamedHeartbeatResult {
  'correlationId'?: (number);
  'response'?: (ShareGroupHeartbeatResponse | null);
}

export interface StreamedHeartbeatResultOutput {
  'correlationId': (number);
  'response': (ShareGroupHeartbeatResponseOutput | null);
}

export interface SyncGroupRequest {
  'groupId'?: (string);
  'generationId'?: (number);
  'memberId'?: (string);
  'groupInstanceId'?: (string);
  'protocolType'?: (string);
  'protocolName'?: (string);
  'assignments'?: (MemberAssignment)[];
}

export interface SyncGroupRequestOutput {
  'groupId': (string);
  'generationId': (number);
  'memberId': (string);
  'groupInstanceId': (string);
  'protocolType': (string);
  'protocolName': (string);
  'assignments': (MemberAssignmentOutput)[];
}

export interface SyncGroupResponse {
  'error'?: (ErrorDetail | null);
  'protocolType'?: (string);
  'protocolName'?: (string);
  'assignment'?: (Uint8Array);
}

export interface SyncGroupResponseOutput {
  'error': (ErrorDetailOutput | null);
  'protocolType': (string);
  'protocolName': (string);
  'assignment': (Uint8Array);
}

export interface TopicGroup {
  'groupId'?: (string);
  'topic'?: (string);
  'type'?: (string);
  'protocolType'?: (string);
  'memberCount'?: (number);
  'isFiltered'?: (boolean);
  'positions'?: (GroupPosition)[];
  'arePositionsKnown'?: (boolean);
}

export interface TopicGroupOutput {
  'groupId': (string);
  'topic': (string);
  'type': (string);
  'protocolType': (string);
  'memberCount': (number);
  'isFiltered': (boolean);
  'positions': (GroupPositionOutput)[];
  'arePositionsKnown': (boolean);
}

export interface TopicMetadata {
  'error'?: (ErrorDetail | null);
  'name'?: (string);
  'topicId'?: (string);
  'internal'?: (boolean);
  'partitions'?: (PartitionMetadata)[];
}

export interface TopicMetadataOutput {
  'error': (ErrorDetailOutput | null);
  'name': (string);
  'topicId': (string);
  'internal': (boolean);
  'partitions': (PartitionMetadataOutput)[];
}

export interface TopicNames {
  'names'?: (string)[];
}

export interface TopicNamesOutput {
  'names': (string)[];
}

export interface TopicRef {
  'name'?: (string);
  'topicId'?: (string);
}

export interface TopicRefOutput {
  'name': (string);
  'topicId': (string);
}

export interface TrafficEntry {
  'topic'?: (string);
  'partition'?: (number);
  'principal'?: (string);
  'clientId'?: (string);
  'bytesInPerSecond'?: (number | string);
  'recordsInPerSecond'?: (number | string);
  'bytesOutPerSecond'?: (number | string);
  'recordsOutPerSecond'?: (number | string);
}

export interface TrafficEntryOutput {
  'topic': (string);
  'partition': (number);
  'principal': (string);
  'clientId': (string);
  'bytesInPerSecond': (number);
  'recordsInPerSecond': (number);
  'bytesOutPerSecond': (number);
  'recordsOutPerSecond': (number);
}

export const TrafficGrouping = {
  TRAFFIC_GROUPING_UNSPECIFIED: 'TRAFFIC_GROUPING_UNSPECIFIED',
  TRAFFIC_GROUPING_TOPIC: 'TRAFFIC_GROUPING_TOPIC',
  TRAFFIC_GROUPING_PARTITION: 'TRAFFIC_GROUPING_PARTITION',
  TRAFFIC_GROUPING_CLIENT: 'TRAFFIC_GROUPING_CLIENT',
} as const;

export type TrafficGrouping =
  | 'TRAFFIC_GROUPING_UNSPECIFIED'
  | 0
  | 'TRAFFIC_GROUPING_TOPIC'
  | 1
  | 'TRAFFIC_GROUPING_PARTITION'
  | 2
  | 'TRAFFIC_GROUPING_CLIENT'
  | 3

export type TrafficGroupingOutput = typeof TrafficGrouping[keyof typeof TrafficGrouping]

export const TrafficOrder = {
  TRAFFIC_ORDER_UNSPECIFIED: 'TRAFFIC_ORDER_UNSPECIFIED',
  TRAFFIC_ORDER_BYTES: 'TRAFFIC_ORDER_BYTES',
  TRAFFIC_ORDER_BYTES_IN: 'TRAFFIC_ORDER_BYTES_IN',
  TRAFFIC_ORDER_BYTES_OUT: 'TRAFFIC_ORDER_BYTES_OUT',
  TRAFFIC_ORDER_RECORDS_IN: 'TRAFFIC_ORDER_RECORDS_IN',
  TRAFFIC_ORDER_RECORDS_OUT: 'TRAFFIC_ORDER_RECORDS_OUT',
} as const;

export type TrafficOrder =
  | 'TRAFFIC_ORDER_UNSPECIFIED'
  | 0
  | 'TRAFFIC_ORDER_BYTES'
  | 1
  | 'TRAFFIC_ORDER_BYTES_IN'
  | 2
  | 'TRAFFIC_ORDER_BYTES_OUT'
  | 3
  | 'TRAFFIC_ORDER_RECORDS_IN'
  | 4
  | 'TRAFFIC_ORDER_RECORDS_OUT'
  | 5

export type TrafficOrderOutput = typeof TrafficOrder[keyof typeof TrafficOrder]

export interface TransactionCoordinator {
  'transactionalId'?: (string);
  'error'?: (ErrorDetail | null);
  'nodeId'?: (number);
  'host'?: (string);
  'port'?: (number);
}

export interface TransactionCoordinatorOutput {
  'transactionalId': (string);
  'error': (ErrorDetailOutput | null);
  'nodeId': (number);
  'host': (string);
  'port': (number);
}

export interface TransactionDescription {
  'transactionalId'?: (string);
  'error'?: (ErrorDetail | null);
  'state'?: (string);
  'producerId'?: (number);
  'producerEpoch'?: (number);
  'timeoutMs'?: (number);
  'startTimestampMs'?: (number);
  'partitions'?: (TransactionPartition)[];
  'preparedTimestampMs'?: (number);
  '_preparedTimestampMs'?: "preparedTimestampMs";
}

export interface TransactionDescriptionOutput {
  'transactionalId': (string);
  'error': (ErrorDetailOutput | null);
  'state': (string);
  'producerId': (number);
  'producerEpoch': (number);
  'timeoutMs': (number);
  'startTimestampMs': (number);
  'partitions': (TransactionPartitionOutput)[];
  'preparedTimestampMs'?: (number);
  '_preparedTimestampMs'?: "preparedTimestampMs";
}

export interface TransactionPartition {
  'topic'?: (string);
  'partition'?: (number);
}

export interface TransactionPartitionOutput {
  'topic': (string);
  'partition': (number);
}

export interface TransactionPartitionResult {
  'topic'?: (string);
  'partition'?: (number);
  'error'?: (ErrorDetail | null);
}

export interface TransactionPartitionResultOutput {
  'topic': (string);
  'partition': (number);
  'error': (ErrorDetailOutput | null);
}

export interface TransferLeadershipRequest {
  'nodeId'?: (number);
  'timeoutMs'?: (number);
  '_nodeId'?: "nodeId";
}

export interface TransferLeadershipRequestOutput {
  'nodeId'?: (number);
  'timeoutMs': (number);
  '_nodeId'?: "nodeId";
}

export interface TransferLeadershipResponse {
  'error'?: (ErrorDetail | null);
  'leaderId'?: (number);
}

export interface TransferLeadershipResponseOutput {
  'error': (ErrorDetailOutput | null);
  'leaderId': (number);
}

export interface TxnHeartbeatRequest {
  'transactionalId'?: (string);
  'producerId'?: (number);
  'producerEpoch'?: (number);
  'leaving'?: (boolean);
}

export interface TxnHeartbeatRequestOutput {
  'transactionalId': (string);
  'producerId': (number);
  'producerEpoch': (number);
  'leaving': (boolean);
}

export interface TxnHeartbeatResponse {
  'error'?: (ErrorDetail | null);
}

export interface TxnHeartbeatResponseOutput {
  'error': (ErrorDetailOutput | null);
}

export interface TxnOffsetCommitRequest {
  'transactionalId'?: (string);
  'producerId'?: (number);
  'producerEpoch'?: (number);
  'groupId'?: (string);
  'generationId'?: (number);
  'memberId'?: (string);
  'groupInstanceId'?: (string);
  'offsets'?: (OffsetToCommit)[];
  'transactionVersion'?: (number);
  'expected'?: (ExpectedOffset)[];
}

export interface TxnOffsetCommitRequestOutput {
  'transactionalId': (string);
  'producerId': (number);
  'producerEpoch': (number);
  'groupId': (string);
  'generationId': (number);
  'memberId': (string);
  'groupInstanceId': (string);
  'offsets': (OffsetToCommitOutput)[];
  'transactionVersion': (number);
  'expected': (ExpectedOffsetOutput)[];
}

export interface TxnOffsetCommitResponse {
  'error'?: (ErrorDetail | null);
  'results'?: (GroupPartitionResult)[];
}

export interface TxnOffsetCommitResponseOutput {
  'error': (ErrorDetailOutput | null);
  'results': (GroupPartitionResultOutput)[];
}

export interface UnlockUserRequest {
  'user'?: (string);
}

export interface UnlockUserRequestOutput {
  'user': (string);
}

export interface UnlockUserResponse {
  'error'?: (ErrorDetail | null);
}

export interface UnlockUserResponseOutput {
  'error': (ErrorDetailOutput | null);
}

export interface UnregisterBrokerRequest {
  'brokerId'?: (number);
  'timeoutMs'?: (number);
}

export interface UnregisterBrokerRequestOutput {
  'brokerId': (number);
  'timeoutMs': (number);
}

export interface UnregisterBrokerResponse {
  'error'?: (ErrorDetail | null);
}

export interface UnregisterBrokerResponseOutput {
  'error': (ErrorDetailOutput | null);
}

export interface UpdateQueueRequest {
  'queue'?: (string);
  'options'?: (QueueOptions | null);
  'validateOnly'?: (boolean);
}

export interface UpdateQueueRequestOutput {
  'queue': (string);
  'options': (QueueOptionsOutput | null);
  'validateOnly': (boolean);
}

export interface UpdateQueueResponse {
  'error'?: (ErrorDetail | null);
}

export interface UpdateQueueResponseOutput {
  'error': (ErrorDetailOutput | null);
}

export interface UpgradeMetadataVersionRequest {
  'level'?: (number);
  'validateOnly'?: (boolean);
  'timeoutMs'?: (number);
}

export interface UpgradeMetadataVersionRequestOutput {
  'level': (number);
  'validateOnly': (boolean);
  'timeoutMs': (number);
}

export interface UpgradeMetadataVersionResponse {
  'error'?: (ErrorDetail | null);
  'level'?: (number);
  'previousLevel'?: (number);
}

export interface UpgradeMetadataVersionResponseOutput {
  'error': (ErrorDetailOutput | null);
  'level': (number);
  'previousLevel': (number);
}

export interface VerifyBackupRequest {
  'requestId'?: (string);
  'maxWaitMs'?: (number);
  'backup'?: (string);
  'sourceCluster'?: (string);
}

export interface VerifyBackupRequestOutput {
  'requestId': (string);
  'maxWaitMs': (number);
  'backup': (string);
  'sourceCluster': (string);
}

export interface VerifyBackupResponse {
  'error'?: (ErrorDetail | null);
  'brokerId'?: (number);
  'isRunning'?: (boolean);
  'verification'?: (BackupVerification | null);
}

export interface VerifyBackupResponseOutput {
  'error': (ErrorDetailOutput | null);
  'brokerId': (number);
  'isRunning': (boolean);
  'verification': (BackupVerificationOutput | null);
}

export interface WaitingRecord {
  'offset'?: (number);
  'deliverAtMs'?: (number);
  'sizeBytes'?: (number);
  'content'?: (ScheduleContent | null);
  'owner'?: (string);
  'leaderEpoch'?: (number);
}

export interface WaitingRecordOutput {
  'offset': (number);
  'deliverAtMs': (number);
  'sizeBytes': (number);
  'content': (ScheduleContentOutput | null);
  'owner': (string);
  'leaderEpoch': (number);
}

export interface WatchMetadataRequest {
  'topics'?: (TopicRef)[];
  'allTopics'?: (boolean);
}

export interface WatchMetadataRequestOutput {
  'topics': (TopicRefOutput)[];
  'allTopics': (boolean);
}

export interface WatchMetadataResponse {
  'metadata'?: (GetMetadataResponse | null);
  'onlyChanges'?: (boolean);
}

export interface WatchMetadataResponseOutput {
  'metadata': (GetMetadataResponseOutput | null);
  'onlyChanges': (boolean);
}

export const Acks = {
  ACKS_UNSPECIFIED: 'ACKS_UNSPECIFIED',
  ACKS_NONE: 'ACKS_NONE',
  ACKS_LEADER: 'ACKS_LEADER',
  ACKS_ALL: 'ACKS_ALL',
} as const;

export type Acks =
  | 'ACKS_UNSPECIFIED'
  | 0
  | 'ACKS_NONE'
  | 1
  | 'ACKS_LEADER'
  | 2
  | 'ACKS_ALL'
  | 3

export type AcksOutput = typeof Acks[keyof typeof Acks]

export interface AddFlowRequest {
  'jobs'?: (FlowJob)[];
  'retryAgeMs'?: (number);
}

export interface AddFlowRequestOutput {
  'jobs': (FlowJobOutput)[];
  'retryAgeMs': (number);
}

export interface AddFlowResponse {
  'id'?: (string);
  'duplicate'?: (boolean);
  'error'?: (ItemError | null);
}

export interface AddFlowResponseOutput {
  'id': (string);
  'duplicate': (boolean);
  'error': (ItemErrorOutput | null);
}

export interface AddJobResult {
  'error'?: (ItemError | null);
  'id'?: (string);
  'duplicate'?: (boolean);
  'replaced'?: (boolean);
}

export interface AddJobResultOutput {
  'error': (ItemErrorOutput | null);
  'id': (string);
  'duplicate': (boolean);
  'replaced': (boolean);
}

export interface AddJobsRequest {
  'queue'?: (string);
  'jobs'?: (NewJob)[];
  'retryAgeMs'?: (number);
}

export interface AddJobsRequestOutput {
  'queue': (string);
  'jobs': (NewJobOutput)[];
  'retryAgeMs': (number);
}

export interface AddJobsResponse {
  'results'?: (AddJobResult)[];
}

export interface AddJobsResponseOutput {
  'results': (AddJobResultOutput)[];
}

export interface AddPartitionsRequest {
  'topic'?: (string);
  'totalCount'?: (number);
}

export interface AddPartitionsRequestOutput {
  'topic': (string);
  'totalCount': (number);
}

export interface AddPartitionsResponse {
}

export interface AddPartitionsResponseOutput {
}

export interface AlterConfigRequest {
  'topic'?: (string);
  'group'?: (string);
  'configs'?: ({[key: string]: string});
  'removeConfigs'?: (string)[];
  'resource'?: "topic"|"group";
}

export interface AlterConfigRequestOutput {
  'topic'?: (string);
  'group'?: (string);
  'configs': ({[key: string]: string});
  'removeConfigs': (string)[];
  'resource'?: "topic"|"group";
}

export interface AlterConfigResponse {
}

export interface AlterConfigResponseOutput {
}

export interface AlterQueueRequest {
  'queue'?: (string);
  'options'?: (QueueOptions | null);
}

export interface AlterQueueRequestOutput {
  'queue': (string);
  'options': (QueueOptionsOutput | null);
}

export interface AlterQueueResponse {
}

export interface AlterQueueResponseOutput {
}

export interface AssignedPartitions {
  'positions'?: (RecordPosition)[];
}

export interface AssignedPartitionsOutput {
  'positions': (RecordPositionOutput)[];
}

export interface AttemptBegun {
}

export interface AttemptBegunOutput {
}

export interface AttemptDelay {
  'delayMs'?: (number);
}

export interface AttemptDelayOutput {
  'delayMs': (number);
}

export interface AttemptReport {
  'deliveryId'?: (Uint8Array);
  'attempt'?: (number);
  'begun'?: (AttemptBegun | null);
  'failed'?: (AttemptDelay | null);
  'postponed'?: (AttemptDelay | null);
  'timedOut'?: (AttemptDelay | null);
  'event'?: "begun"|"failed"|"postponed"|"timedOut";
}

export interface AttemptReportOutput {
  'deliveryId': (Uint8Array);
  'attempt': (number);
  'begun'?: (AttemptBegunOutput | null);
  'failed'?: (AttemptDelayOutput | null);
  'postponed'?: (AttemptDelayOutput | null);
  'timedOut'?: (AttemptDelayOutput | null);
  'event'?: "begun"|"failed"|"postponed"|"timedOut";
}

export interface AwaitedChild {
  'queue'?: (string);
  'id'?: (string);
  'state'?: (QueueJobState);
  'lastError'?: (string);
  'progress'?: (Uint8Array);
}

export interface AwaitedChildOutput {
  'queue': (string);
  'id': (string);
  'state': (QueueJobStateOutput);
  'lastError': (string);
  'progress': (Uint8Array);
}

export interface CancelJobRequest {
  'queue'?: (string);
  'id'?: (string);
}

export interface CancelJobRequestOutput {
  'queue': (string);
  'id': (string);
}

export interface CancelJobResponse {
  'outcome'?: (CancelOutcome);
}

export interface CancelJobResponseOutput {
  'outcome': (CancelOutcomeOutput);
}

export const CancelOutcome = {
  CANCEL_OUTCOME_UNSPECIFIED: 'CANCEL_OUTCOME_UNSPECIFIED',
  CANCEL_OUTCOME_CANCELLED: 'CANCEL_OUTCOME_CANCELLED',
  CANCEL_OUTCOME_FINISHED: 'CANCEL_OUTCOME_FINISHED',
  CANCEL_OUTCOME_NOT_FOUND: 'CANCEL_OUTCOME_NOT_FOUND',
} as const;

export type CancelOutcome =
  | 'CANCEL_OUTCOME_UNSPECIFIED'
  | 0
  | 'CANCEL_OUTCOME_CANCELLED'
  | 1
  | 'CANCEL_OUTCOME_FINISHED'
  | 2
  | 'CANCEL_OUTCOME_NOT_FOUND'
  | 3

export type CancelOutcomeOutput = typeof CancelOutcome[keyof typeof CancelOutcome]

export interface CaughtUp {
}

export interface CaughtUpOutput {
}

export interface ChildInfo {
  'queue'?: (string);
  'id'?: (string);
  'optional'?: (boolean);
  'state'?: (ChildState);
  'result'?: (Uint8Array);
  'reason'?: (string);
}

export interface ChildInfoOutput {
  'queue': (string);
  'id': (string);
  'optional': (boolean);
  'state': (ChildStateOutput);
  'result': (Uint8Array);
  'reason': (string);
}

export const ChildState = {
  CHILD_STATE_UNSPECIFIED: 'CHILD_STATE_UNSPECIFIED',
  CHILD_STATE_COMPLETED: 'CHILD_STATE_COMPLETED',
  CHILD_STATE_CANCELLED: 'CHILD_STATE_CANCELLED',
  CHILD_STATE_DEAD: 'CHILD_STATE_DEAD',
  CHILD_STATE_PENDING: 'CHILD_STATE_PENDING',
} as const;

export type ChildState =
  | 'CHILD_STATE_UNSPECIFIED'
  | 0
  | 'CHILD_STATE_COMPLETED'
  | 1
  | 'CHILD_STATE_CANCELLED'
  | 2
  | 'CHILD_STATE_DEAD'
  | 3
  | 'CHILD_STATE_PENDING'
  | 4

export type ChildStateOutput = typeof ChildState[keyof typeof ChildState]

export interface CommitTransactionRequest {
  'writes'?: (TopicRecords)[];
  'consumed'?: (ConsumedRecords | null);
  'sequence'?: (TransactionSequence | null);
  'identity'?: "consumed"|"sequence";
}

export interface CommitTransactionRequestOutput {
  'writes': (TopicRecordsOutput)[];
  'consumed'?: (ConsumedRecordsOutput | null);
  'sequence'?: (TransactionSequenceOutput | null);
  'identity'?: "consumed"|"sequence";
}

export interface CommitTransactionResponse {
  'duplicate'?: (boolean);
  'receipts'?: (RecordReceipt)[];
}

export interface CommitTransactionResponseOutput {
  'duplicate': (boolean);
  'receipts': (RecordReceiptOutput)[];
}

export interface CompleteJob {
  'value'?: (Uint8Array);
  'jobs'?: (FollowUpJob)[];
  'records'?: (FollowUpRecord)[];
}

export interface CompleteJobOutput {
  'value': (Uint8Array);
  'jobs': (FollowUpJobOutput)[];
  'records': (FollowUpRecordOutput)[];
}

export interface ConfirmedResult {
  'deliveryId'?: (Uint8Array);
  'alreadyEnded'?: (boolean);
  'error'?: (ItemError | null);
  'duplicateJobs'?: (number)[];
}

export interface ConfirmedResultOutput {
  'deliveryId': (Uint8Array);
  'alreadyEnded': (boolean);
  'error': (ItemErrorOutput | null);
  'duplicateJobs': (number)[];
}

export interface ConfirmedResults {
  'results'?: (ConfirmedResult)[];
}

export interface ConfirmedResultsOutput {
  'results': (ConfirmedResultOutput)[];
}

export interface ConsumeJoin {
  'group'?: (string);
  'topics'?: (string)[];
  'start'?: (StartPosition | null);
  'resumeToken'?: (Uint8Array);
  'processedDeliveryIds'?: (Uint8Array)[];
  'maxUnacknowledged'?: (number);
  'maxUnacknowledgedBytes'?: (number);
  'processingTimeoutMs'?: (number);
  'member'?: (string);
  'maxMessageBytes'?: (number);
  'liveness'?: (Liveness | null);
  'heldDeliveryIds'?: (Uint8Array)[];
  'minUnacknowledged'?: (number);
  'resumeTimeoutMs'?: (number);
  'streamNumber'?: (number);
  'paused'?: (ConsumerPartition)[];
  'countAttempts'?: (boolean);
  'partitionTimeoutMs'?: (number);
}

export interface ConsumeJoinOutput {
  'group': (string);
  'topics': (string)[];
  'start': (StartPositionOutput | null);
  'resumeToken': (Uint8Array);
  'processedDeliveryIds': (Uint8Array)[];
  'maxUnacknowledged': (number);
  'maxUnacknowledgedBytes': (number);
  'processingTimeoutMs': (number);
  'member': (string);
  'maxMessageBytes': (number);
  'liveness': (LivenessOutput | null);
  'heldDeliveryIds': (Uint8Array)[];
  'minUnacknowledged': (number);
  'resumeTimeoutMs': (number);
  'streamNumber': (number);
  'paused': (ConsumerPartitionOutput)[];
  'countAttempts': (boolean);
  'partitionTimeoutMs': (number);
}

export interface ConsumeRecordsRequest {
  'join'?: (ConsumeJoin | null);
  'acknowledge'?: (DeliveryIds | null);
  'heartbeat'?: (Heartbeat | null);
  'release'?: (DeliveryIds | null);
  'pause'?: (ConsumerPartitions | null);
  'attempt'?: (AttemptReport | null);
  'kind'?: "join"|"acknowledge"|"heartbeat"|"release"|"pause"|"attempt";
}

export interface ConsumeRecordsRequestOutput {
  'join'?: (ConsumeJoinOutput | null);
  'acknowledge'?: (DeliveryIdsOutput | null);
  'heartbeat'?: (HeartbeatOutput | null);
  'release'?: (DeliveryIdsOutput | null);
  'pause'?: (ConsumerPartitionsOutput | null);
  'attempt'?: (AttemptReportOutput | null);
  'kind'?: "join"|"acknowledge"|"heartbeat"|"release"|"pause"|"attempt";
}

export interface ConsumeRecordsResponse {
  'joined'?: (ConsumerJoined | null);
  'records'?: (ReceivedRecords | null);
  'assigned'?: (AssignedPartitions | null);
  'revoked'?: (RevokedPartitions | null);
  'acknowledged'?: (DeliveryIds | null);
  'lost'?: (LostDeliveries | null);
  'caughtUp'?: (CaughtUp | null);
  'gap'?: (RecordGap | null);
  'topicDeleted'?: (TopicDeleted | null);
  'warning'?: (ItemError | null);
  'heartbeat'?: (Heartbeat | null);
  'recalled'?: (ConsumerPartitions | null);
  'attemptStored'?: (AttemptReport | null);
  'kind'?: "joined"|"records"|"assigned"|"revoked"|"acknowledged"|"lost"|"caughtUp"|"gap"|"topicDeleted"|"warning"|"heartbeat"|"recalled"|"attemptStored";
}

export interface ConsumeRecordsResponseOutput {
  'joined'?: (ConsumerJoinedOutput | null);
  'records'?: (ReceivedRecordsOutput | null);
  'assigned'?: (AssignedPartitionsOutput | null);
  'revoked'?: (RevokedPartitionsOutput | null);
  'acknowledged'?: (DeliveryIdsOutput | null);
  'lost'?: (LostDeliveriesOutput | null);
  'caughtUp'?: (CaughtUpOutput | null);
  'gap'?: (RecordGapOutput | null);
  'topicDeleted'?: (TopicDeletedOutput | null);
  'warning'?: (ItemErrorOutput | null);
  'heartbeat'?: (HeartbeatOutput | null);
  'recalled'?: (ConsumerPartitionsOutput | null);
  'attemptStored'?: (AttemptReportOutput | null);
  'kind'?: "joined"|"records"|"assigned"|"revoked"|"acknowledged"|"lost"|"caughtUp"|"gap"|"topicDeleted"|"warning"|"heartbeat"|"recalled"|"attemptStored";
}

export interface ConsumedRecords {
  'resumeToken'?: (Uint8Array);
  'deliveryIds'?: (Uint8Array)[];
}

export interface ConsumedRecordsOutput {
  'resumeToken': (Uint8Array);
  'deliveryIds': (Uint8Array)[];
}

export interface ConsumerGroupMember {
  'memberId'?: (string);
  'instanceId'?: (string);
  'clientId'?: (string);
  'host'?: (string);
}

export interface ConsumerGroupMemberOutput {
  'memberId': (string);
  'instanceId': (string);
  'clientId': (string);
  'host': (string);
}

export const ConsumerGroupState = {
  CONSUMER_GROUP_STATE_UNSPECIFIED: 'CONSUMER_GROUP_STATE_UNSPECIFIED',
  CONSUMER_GROUP_STATE_EMPTY: 'CONSUMER_GROUP_STATE_EMPTY',
  CONSUMER_GROUP_STATE_REBALANCING: 'CONSUMER_GROUP_STATE_REBALANCING',
  CONSUMER_GROUP_STATE_STABLE: 'CONSUMER_GROUP_STATE_STABLE',
} as const;

export type ConsumerGroupState =
  | 'CONSUMER_GROUP_STATE_UNSPECIFIED'
  | 0
  | 'CONSUMER_GROUP_STATE_EMPTY'
  | 1
  | 'CONSUMER_GROUP_STATE_REBALANCING'
  | 2
  | 'CONSUMER_GROUP_STATE_STABLE'
  | 3

export type ConsumerGroupStateOutput = typeof ConsumerGroupState[keyof typeof ConsumerGroupState]

export interface ConsumerJoined {
  'resumeToken'?: (Uint8Array);
  'countsAttempts'?: (boolean);
}

export interface ConsumerJoinedOutput {
  'resumeToken': (Uint8Array);
  'countsAttempts': (boolean);
}

export interface ConsumerPartition {
  'topic'?: (string);
  'partition'?: (number);
}

export interface ConsumerPartitionOutput {
  'topic': (string);
  'partition': (number);
}

export interface ConsumerPartitions {
  'partitions'?: (ConsumerPartition)[];
}

export interface ConsumerPartitionsOutput {
  'partitions': (ConsumerPartitionOutput)[];
}

export interface CreateTopicRequest {
  'topic'?: (string);
  'partitionCount'?: (number);
  'replicationFactor'?: (number);
  'configs'?: ({[key: string]: string});
}

export interface CreateTopicRequestOutput {
  'topic': (string);
  'partitionCount': (number);
  'replicationFactor': (number);
  'configs': ({[key: string]: string});
}

export interface CreateTopicResponse {
  'topicId'?: (string);
  'partitionCount'?: (number);
  'replicationFactor'?: (number);
}

export interface CreateTopicResponseOutput {
  'topicId': (string);
  'partitionCount': (number);
  'replicationFactor': (number);
}

export interface DeclareQueueRequest {
  'queue'?: (string);
  'options'?: (QueueOptions | null);
  'partitionCount'?: (number);
  'replicationFactor'?: (number);
  'processAgeMs'?: (number);
  'adopt'?: (boolean);
}

export interface DeclareQueueRequestOutput {
  'queue': (string);
  'options': (QueueOptionsOutput | null);
  'partitionCount': (number);
  'replicationFactor': (number);
  'processAgeMs': (number);
  'adopt': (boolean);
}

export interface DeclareQueueResponse {
  'created'?: (boolean);
}

export interface DeclareQueueResponseOutput {
  'created': (boolean);
}

export interface DeleteConsumerGroupRequest {
  'group'?: (string);
}

export interface DeleteConsumerGroupRequestOutput {
  'group': (string);
}

export interface DeleteConsumerGroupResponse {
}

export interface DeleteConsumerGroupResponseOutput {
}

export interface DeleteQueueRequest {
  'queue'?: (string);
  'queueId'?: (string);
}

export interface DeleteQueueRequestOutput {
  'queue': (string);
  'queueId': (string);
}

export interface DeleteQueueResponse {
}

export interface DeleteQueueResponseOutput {
}

export interface DeleteRecurringJobRequest {
  'queue'?: (string);
  'name'?: (string);
}

export interface DeleteRecurringJobRequestOutput {
  'queue': (string);
  'name': (string);
}

export interface DeleteRecurringJobResponse {
  'found'?: (boolean);
}

export interface DeleteRecurringJobResponseOutput {
  'found': (boolean);
}

export interface DeleteTopicRequest {
  'topic'?: (string);
  'topicId'?: (string);
}

export interface DeleteTopicRequestOutput {
  'topic': (string);
  'topicId': (string);
}

export interface DeleteTopicResponse {
}

export interface DeleteTopicResponseOutput {
}

export interface DeliveredJob {
  'deliveryId'?: (Uint8Array);
  'data'?: (Uint8Array);
  'id'?: (string);
  'key'?: (string);
  'attempt'?: (number);
  'headers'?: (Header)[];
  'topic'?: (string);
  'name'?: (string);
  'lastAttempt'?: (boolean);
  'revision'?: (number);
  'timeoutMs'?: (number);
}

export interface DeliveredJobOutput {
  'deliveryId': (Uint8Array);
  'data': (Uint8Array);
  'id': (string);
  'key': (string);
  'attempt': (number);
  'headers': (HeaderOutput)[];
  'topic': (string);
  'name': (string);
  'lastAttempt': (boolean);
  'revision': (number);
  'timeoutMs': (number);
}

export interface DeliveryIds {
  'deliveryIds'?: (Uint8Array)[];
}

export interface DeliveryIdsOutput {
  'deliveryIds': (Uint8Array)[];
}

export interface DescribeConfigRequest {
  'topic'?: (string);
  'group'?: (string);
  'names'?: (string)[];
  'resource'?: "topic"|"group";
}

export interface DescribeConfigRequestOutput {
  'topic'?: (string);
  'group'?: (string);
  'names': (string)[];
  'resource'?: "topic"|"group";
}

export interface DescribeConfigResponse {
  'configs'?: ({[key: string]: DescribedConfig});
}

export interface DescribeConfigResponseOutput {
  'configs': ({[key: string]: DescribedConfigOutput});
}

export interface DescribeConsumerGroupRequest {
  'group'?: (string);
}

export interface DescribeConsumerGroupRequestOutput {
  'group': (string);
}

export interface DescribeConsumerGroupResponse {
  'state'?: (ConsumerGroupState);
  'members'?: (ConsumerGroupMember)[];
  'partitions'?: (PartitionProgress)[];
}

export interface DescribeConsumerGroupResponseOutput {
  'state': (ConsumerGroupStateOutput);
  'members': (ConsumerGroupMemberOutput)[];
  'partitions': (PartitionProgressOutput)[];
}

export interface DescribeQueueRequest {
  'queue'?: (string);
}

export interface DescribeQueueRequestOutput {
  'queue': (string);
}

export interface DescribeQueueResponse {
  'queue'?: (DescribedQueue | null);
}

export interface DescribeQueueResponseOutput {
  'queue': (DescribedQueueOutput | null);
}

export interface DescribeTopicRequest {
  'topic'?: (string);
}

export interface DescribeTopicRequestOutput {
  'topic': (string);
}

export interface DescribeTopicResponse {
  'topicId'?: (string);
  'partitions'?: (DescribedPartition)[];
}

export interface DescribeTopicResponseOutput {
  'topicId': (string);
  'partitions': (DescribedPartitionOutput)[];
}

export interface DescribedConfig {
  'value'?: (string);
  'overridden'?: (boolean);
}

export interface DescribedConfigOutput {
  'value': (string);
  'overridden': (boolean);
}

export interface DescribedPartition {
  'partition'?: (number);
  'leader'?: (number);
  'replicas'?: (number)[];
  'inSyncReplicas'?: (number)[];
  'startOffset'?: (number);
  'endOffset'?: (number);
  'error'?: (ItemError | null);
  '_leader'?: "leader";
  '_startOffset'?: "startOffset";
  '_endOffset'?: "endOffset";
}

export interface DescribedPartitionOutput {
  'partition': (number);
  'leader'?: (number);
  'replicas': (number)[];
  'inSyncReplicas': (number)[];
  'startOffset'?: (number);
  'endOffset'?: (number);
  'error': (ItemErrorOutput | null);
  '_leader'?: "leader";
  '_startOffset'?: "startOffset";
  '_endOffset'?: "endOffset";
}

export interface DescribedQueue {
  'queue'?: (string);
  'queueId'?: (string);
  'partitionCount'?: (number);
  'replicationFactor'?: (number);
  'options'?: (QueueOptions | null);
}

export interface DescribedQueueOutput {
  'queue': (string);
  'queueId': (string);
  'partitionCount': (number);
  'replicationFactor': (number);
  'options': (QueueOptionsOutput | null);
}

export interface DiscardJobsRequest {
  'queue'?: (string);
  'references'?: (string)[];
  'all'?: (boolean);
}

export interface DiscardJobsRequestOutput {
  'queue': (string);
  'references': (string)[];
  'all': (boolean);
}

export interface DiscardJobsResponse {
  'count'?: (number);
}

export interface DiscardJobsResponseOutput {
  'count': (number);
}

export interface Earliest {
}

export interface EarliestOutput {
}

export interface FailJob {
  'error'?: (string);
  'stack'?: (string);
  'delayMs'?: (number);
  'unrecoverable'?: (boolean);
  'retry'?: "delayMs"|"unrecoverable";
}

export interface FailJobOutput {
  'error': (string);
  'stack': (string);
  'delayMs'?: (number);
  'unrecoverable'?: (boolean);
  'retry'?: "delayMs"|"unrecoverable";
}

export interface FindJobRequest {
  'queue'?: (string);
  'id'?: (string);
  'maxMessageBytes'?: (number);
}

export interface FindJobRequestOutput {
  'queue': (string);
  'id': (string);
  'maxMessageBytes': (number);
}

export interface FindJobResponse {
  'job'?: (JobInfo | null);
}

export interface FindJobResponseOutput {
  'job': (JobInfoOutput | null);
}

export interface FlowJob {
  'queue'?: (string);
  'job'?: (NewJob | null);
  'parent'?: (number);
  'optional'?: (boolean);
  'failParentOnFailure'?: (boolean);
}

export interface FlowJobOutput {
  'queue': (string);
  'job': (NewJobOutput | null);
  'parent': (number);
  'optional': (boolean);
  'failParentOnFailure': (boolean);
}

export interface FollowUpJob {
  'queue'?: (string);
  'job'?: (NewJob | null);
}

export interface FollowUpJobOutput {
  'queue': (string);
  'job': (NewJobOutput | null);
}

export interface FollowUpRecord {
  'topic'?: (string);
  'key'?: (string);
  'value'?: (Uint8Array);
  'headers'?: (Header)[];
  '_value'?: "value";
}

export interface FollowUpRecordOutput {
  'topic': (string);
  'key': (string);
  'value'?: (Uint8Array);
  'headers': (HeaderOutput)[];
  '_value'?: "value";
}

export const GapReason = {
  GAP_REASON_UNSPECIFIED: 'GAP_REASON_UNSPECIFIED',
  GAP_REASON_DELETED: 'GAP_REASON_DELETED',
  GAP_REASON_TRUNCATED: 'GAP_REASON_TRUNCATED',
} as const;

export type GapReason =
  | 'GAP_REASON_UNSPECIFIED'
  | 0
  | 'GAP_REASON_DELETED'
  | 1
  | 'GAP_REASON_TRUNCATED'
  | 2

export type GapReasonOutput = typeof GapReason[keyof typeof GapReason]

export interface GetChildrenRequest {
  'queue'?: (string);
  'id'?: (string);
  'fromIndex'?: (number);
}

export interface GetChildrenRequestOutput {
  'queue': (string);
  'id': (string);
  'fromIndex': (number);
}

export interface GetChildrenResponse {
  'children'?: (ChildInfo)[];
  'total'?: (number);
}

export interface GetChildrenResponseOutput {
  'children': (ChildInfoOutput)[];
  'total': (number);
}

export interface GetJobCountsRequest {
  'queue'?: (string);
}

export interface GetJobCountsRequestOutput {
  'queue': (string);
}

export interface GetJobCountsResponse {
  'waiting'?: (number);
  'delayed'?: (number);
  'active'?: (number);
  'retrying'?: (number);
  'dead'?: (number);
  'upperBound'?: (boolean);
  'waitingChildren'?: (number);
}

export interface GetJobCountsResponseOutput {
  'waiting': (number);
  'delayed': (number);
  'active': (number);
  'retrying': (number);
  'dead': (number);
  'upperBound': (boolean);
  'waitingChildren': (number);
}

export interface Header {
  'key'?: (string);
  'value'?: (Uint8Array);
  '_value'?: "value";
}

export interface HeaderOutput {
  'key': (string);
  'value'?: (Uint8Array);
  '_value'?: "value";
}

export interface Heartbeat {
}

export interface HeartbeatOutput {
}

export interface ItemError {
  'code'?: (number);
  'name'?: (string);
  'message'?: (string);
  'retriable'?: (boolean);
}

export interface ItemErrorOutput {
  'code': (number);
  'name': (string);
  'message': (string);
  'retriable': (boolean);
}

export interface JobChildren {
  'total'?: (number);
  'ended'?: (number);
  'waitingFor'?: (AwaitedChild)[];
}

export interface JobChildrenOutput {
  'total': (number);
  'ended': (number);
  'waitingFor': (AwaitedChildOutput)[];
}

export interface JobEventGap {
}

export interface JobEventGapOutput {
}

export interface JobFailure {
  'attempt'?: (number);
  'error'?: (string);
  'stack'?: (string);
  'worker'?: (string);
  'failedAtMs'?: (number);
  'retryAtMs'?: (number);
  '_retryAtMs'?: "retryAtMs";
}

export interface JobFailureOutput {
  'attempt': (number);
  'error': (string);
  'stack': (string);
  'worker': (string);
  'failedAtMs': (number);
  'retryAtMs'?: (number);
  '_retryAtMs'?: "retryAtMs";
}

export interface JobInfo {
  'reference'?: (string);
  'state'?: (QueueJobState);
  'data'?: (Uint8Array);
  'id'?: (string);
  'key'?: (string);
  'attempts'?: (number);
  'headers'?: (Header)[];
  'topic'?: (string);
  'lastError'?: (string);
  'ageMs'?: (number);
  'dueAtMs'?: (number);
  'result'?: (Uint8Array);
  'addedAtMs'?: (number);
  'startedAtMs'?: (number);
  'finishedAtMs'?: (number);
  'progress'?: (Uint8Array);
  'failures'?: (JobFailure)[];
  'logs'?: (string)[];
  'name'?: (string);
  'parent'?: (JobParent | null);
  'children'?: (JobChildren | null);
  'blockedBy'?: (string);
  'revision'?: (number);
  'omittedBytes'?: (number);
  '_dueAtMs'?: "dueAtMs";
  '_addedAtMs'?: "addedAtMs";
  '_startedAtMs'?: "startedAtMs";
  '_finishedAtMs'?: "finishedAtMs";
}

export interface JobInfoOutput {
  'reference': (string);
  'state': (QueueJobStateOutput);
  'data': (Uint8Array);
  'id': (string);
  'key': (string);
  'attempts': (number);
  'headers': (HeaderOutput)[];
  'topic': (string);
  'lastError': (string);
  'ageMs': (number);
  'dueAtMs'?: (number);
  'result': (Uint8Array);
  'addedAtMs'?: (number);
  'startedAtMs'?: (number);
  'finishedAtMs'?: (number);
  'progress': (Uint8Array);
  'failures': (JobFailureOutput)[];
  'logs': (string)[];
  'name': (string);
  'parent': (JobParentOutput | null);
  'children': (JobChildrenOutput | null);
  'blockedBy': (string);
  'revision': (number);
  'omittedBytes': (number);
  '_dueAtMs'?: "dueAtMs";
  '_addedAtMs'?: "addedAtMs";
  '_startedAtMs'?: "startedAtMs";
  '_finishedAtMs'?: "finishedAtMs";
}

export interface JobParent {
  'queue'?: (string);
  'id'?: (string);
}

export interface JobParentOutput {
  'queue': (string);
  'id': (string);
}

export interface JobReport {
  'deliveryId'?: (Uint8Array);
  'progress'?: (Uint8Array);
  'logs'?: (string)[];
}

export interface JobReportOutput {
  'deliveryId': (Uint8Array);
  'progress': (Uint8Array);
  'logs': (string)[];
}

export interface JobResult {
  'deliveryId'?: (Uint8Array);
  'completed'?: (CompleteJob | null);
  'failed'?: (FailJob | null);
  'released'?: (ReleaseJob | null);
  'outcome'?: "completed"|"failed"|"released";
}

export interface JobResultOutput {
  'deliveryId': (Uint8Array);
  'completed'?: (CompleteJobOutput | null);
  'failed'?: (FailJobOutput | null);
  'released'?: (ReleaseJobOutput | null);
  'outcome'?: "completed"|"failed"|"released";
}

export interface Latest {
}

export interface LatestOutput {
}

export interface ListConsumerGroupsRequest {
  'prefix'?: (string);
  'pageSize'?: (number);
  'pageToken'?: (string);
}

export interface ListConsumerGroupsRequestOutput {
  'prefix': (string);
  'pageSize': (number);
  'pageToken': (string);
}

export interface ListConsumerGroupsResponse {
  'groups'?: (ListedConsumerGroup)[];
  'nextPageToken'?: (string);
}

export interface ListConsumerGroupsResponseOutput {
  'groups': (ListedConsumerGroupOutput)[];
  'nextPageToken': (string);
}

export interface ListQueueJobsRequest {
  'queue'?: (string);
  'state'?: (QueueJobState);
  'limit'?: (number);
  'after'?: (string);
  'maxMessageBytes'?: (number);
}

export interface ListQueueJobsRequestOutput {
  'queue': (string);
  'state': (QueueJobStateOutput);
  'limit': (number);
  'after': (string);
  'maxMessageBytes': (number);
}

export interface ListQueueJobsResponse {
  'jobs'?: (JobInfo)[];
}

export interface ListQueueJobsResponseOutput {
  'jobs': (JobInfoOutput)[];
}

export interface ListQueuesRequest {
  'prefix'?: (string);
  'pageSize'?: (number);
  'pageToken'?: (string);
}

export interface ListQueuesRequestOutput {
  'prefix': (string);
  'pageSize': (number);
  'pageToken': (string);
}

export interface ListQueuesResponse {
  'queues'?: (DescribedQueue)[];
  'nextPageToken'?: (string);
}

export interface ListQueuesResponseOutput {
  'queues': (DescribedQueueOutput)[];
  'nextPageToken': (string);
}

export interface ListRecurringJobsRequest {
  'queue'?: (string);
  'after'?: (string);
}

export interface ListRecurringJobsRequestOutput {
  'queue': (string);
  'after': (string);
}

export interface ListRecurringJobsResponse {
  'schedules'?: (RecurringJob)[];
}

export interface ListRecurringJobsResponseOutput {
  'schedules': (RecurringJobOutput)[];
}

export interface ListTopicsRequest {
  'prefix'?: (string);
  'pageSize'?: (number);
  'pageToken'?: (string);
}

export interface ListTopicsRequestOutput {
  'prefix': (string);
  'pageSize': (number);
  'pageToken': (string);
}

export interface ListTopicsResponse {
  'topics'?: (ListedTopic)[];
  'nextPageToken'?: (string);
}

export interface ListTopicsResponseOutput {
  'topics': (ListedTopicOutput)[];
  'nextPageToken': (string);
}

export interface ListedConsumerGroup {
  'group'?: (string);
  'state'?: (ConsumerGroupState);
}

export interface ListedConsumerGroupOutput {
  'group': (string);
  'state': (ConsumerGroupStateOutput);
}

export interface ListedTopic {
  'topic'?: (string);
  'topicId'?: (string);
  'partitionCount'?: (number);
}

export interface ListedTopicOutput {
  'topic': (string);
  'topicId': (string);
  'partitionCount': (number);
}

export interface Liveness {
  'heartbeatIntervalMs'?: (number);
  'clientTimeoutMs'?: (number);
}

export interface LivenessOutput {
  'heartbeatIntervalMs': (number);
  'clientTimeoutMs': (number);
}

export interface LostDeliveries {
  'deliveryIds'?: (Uint8Array)[];
  'error'?: (ItemError | null);
}

export interface LostDeliveriesOutput {
  'deliveryIds': (Uint8Array)[];
  'error': (ItemErrorOutput | null);
}

export interface LostJob {
  'deliveryId'?: (Uint8Array);
  'reason'?: (string);
}

export interface LostJobOutput {
  'deliveryId': (Uint8Array);
  'reason': (string);
}

export interface NewJob {
  'data'?: (Uint8Array);
  'id'?: (string);
  'key'?: (string);
  'name'?: (string);
  'headers'?: (Header)[];
  'priority'?: (number);
  'delayMs'?: (number);
  'deliverAtMs'?: (number);
  'debounceMs'?: (number);
  'attempts'?: (number);
  'backoffMs'?: (number);
  'backoffDelaysMs'?: (number)[];
  'jitter'?: (number | string);
  'timeoutMs'?: (number);
  'revision'?: (number);
  'retryId'?: (string);
  '_priority'?: "priority";
  'due'?: "delayMs"|"deliverAtMs"|"debounceMs";
  '_attempts'?: "attempts";
  '_backoffMs'?: "backoffMs";
  '_jitter'?: "jitter";
}

export interface NewJobOutput {
  'data': (Uint8Array);
  'id': (string);
  'key': (string);
  'name': (string);
  'headers': (HeaderOutput)[];
  'priority'?: (number);
  'delayMs'?: (number);
  'deliverAtMs'?: (number);
  'debounceMs'?: (number);
  'attempts'?: (number);
  'backoffMs'?: (number);
  'backoffDelaysMs': (number)[];
  'jitter'?: (number);
  'timeoutMs': (number);
  'revision': (number);
  'retryId': (string);
  '_priority'?: "priority";
  'due'?: "delayMs"|"deliverAtMs"|"debounceMs";
  '_attempts'?: "attempts";
  '_backoffMs'?: "backoffMs";
  '_jitter'?: "jitter";
}

export interface NewRecord {
  'key'?: (Uint8Array);
  'value'?: (Uint8Array);
  'headers'?: (Header)[];
  'timestampMs'?: (number);
  'deliverAtMs'?: (number);
  'delayMs'?: (number);
  'id'?: (string);
  '_key'?: "key";
  '_value'?: "value";
  '_timestampMs'?: "timestampMs";
  'schedule'?: "deliverAtMs"|"delayMs";
}

export interface NewRecordOutput {
  'key'?: (Uint8Array);
  'value'?: (Uint8Array);
  'headers': (HeaderOutput)[];
  'timestampMs'?: (number);
  'deliverAtMs'?: (number);
  'delayMs'?: (number);
  'id': (string);
  '_key'?: "key";
  '_value'?: "value";
  '_timestampMs'?: "timestampMs";
  'schedule'?: "deliverAtMs"|"delayMs";
}

export interface PartitionProgress {
  'topic'?: (string);
  'partition'?: (number);
  'memberId'?: (string);
  'committedOffset'?: (number);
  'endOffset'?: (number);
  'lag'?: (number);
  'error'?: (ItemError | null);
  '_committedOffset'?: "committedOffset";
  '_endOffset'?: "endOffset";
  '_lag'?: "lag";
}

export interface PartitionProgressOutput {
  'topic': (string);
  'partition': (number);
  'memberId': (string);
  'committedOffset'?: (number);
  'endOffset'?: (number);
  'lag'?: (number);
  'error': (ItemErrorOutput | null);
  '_committedOffset'?: "committedOffset";
  '_endOffset'?: "endOffset";
  '_lag'?: "lag";
}

export interface ProcessJobsRequest {
  'start'?: (WorkerStart | null);
  'update'?: (WorkerUpdate | null);
  'heartbeat'?: (Heartbeat | null);
  'kind'?: "start"|"update"|"heartbeat";
}

export interface ProcessJobsRequestOutput {
  'start'?: (WorkerStartOutput | null);
  'update'?: (WorkerUpdateOutput | null);
  'heartbeat'?: (HeartbeatOutput | null);
  'kind'?: "start"|"update"|"heartbeat";
}

export interface ProcessJobsResponse {
  'started'?: (WorkerStarted | null);
  'job'?: (DeliveredJob | null);
  'confirmed'?: (ConfirmedResults | null);
  'lost'?: (LostJob | null);
  'warning'?: (ItemError | null);
  'heartbeat'?: (Heartbeat | null);
  'kind'?: "started"|"job"|"confirmed"|"lost"|"warning"|"heartbeat";
}

export interface ProcessJobsResponseOutput {
  'started'?: (WorkerStartedOutput | null);
  'job'?: (DeliveredJobOutput | null);
  'confirmed'?: (ConfirmedResultsOutput | null);
  'lost'?: (LostJobOutput | null);
  'warning'?: (ItemErrorOutput | null);
  'heartbeat'?: (HeartbeatOutput | null);
  'kind'?: "started"|"job"|"confirmed"|"lost"|"warning"|"heartbeat";
}

export interface ProduceRecordStreamRequest {
  'start'?: (ProducerStart | null);
  'write'?: (TopicRecords | null);
  'heartbeat'?: (Heartbeat | null);
  'kind'?: "start"|"write"|"heartbeat";
}

export interface ProduceRecordStreamRequestOutput {
  'start'?: (ProducerStartOutput | null);
  'write'?: (TopicRecordsOutput | null);
  'heartbeat'?: (HeartbeatOutput | null);
  'kind'?: "start"|"write"|"heartbeat";
}

export interface ProduceRecordStreamResponse {
  'started'?: (ProducerStarted | null);
  'result'?: (WriteResult | null);
  'heartbeat'?: (Heartbeat | null);
  'kind'?: "started"|"result"|"heartbeat";
}

export interface ProduceRecordStreamResponseOutput {
  'started'?: (ProducerStartedOutput | null);
  'result'?: (WriteResultOutput | null);
  'heartbeat'?: (HeartbeatOutput | null);
  'kind'?: "started"|"result"|"heartbeat";
}

export interface ProduceRecordsRequest {
  'topic'?: (string);
  'partition'?: (number);
  'records'?: (NewRecord)[];
  'acks'?: (Acks);
  '_partition'?: "partition";
}

export interface ProduceRecordsRequestOutput {
  'topic': (string);
  'partition'?: (number);
  'records': (NewRecordOutput)[];
  'acks': (AcksOutput);
  '_partition'?: "partition";
}

export interface ProduceRecordsResponse {
  'receipts'?: (RecordReceipt)[];
}

export interface ProduceRecordsResponseOutput {
  'receipts': (RecordReceiptOutput)[];
}

export interface ProducerStart {
  'topics'?: (string)[];
  'acks'?: (Acks);
  'resumeToken'?: (Uint8Array);
  'resendCount'?: (number);
  'liveness'?: (Liveness | null);
}

export interface ProducerStartOutput {
  'topics': (string)[];
  'acks': (AcksOutput);
  'resumeToken': (Uint8Array);
  'resendCount': (number);
  'liveness': (LivenessOutput | null);
}

export interface ProducerStarted {
  'resumeToken'?: (Uint8Array);
}

export interface ProducerStartedOutput {
  'resumeToken': (Uint8Array);
}

export interface PutRecurringJobRequest {
  'queue'?: (string);
  'name'?: (string);
  'cron'?: (string);
  'timeZone'?: (string);
  'job'?: (NewJob | null);
}

export interface PutRecurringJobRequestOutput {
  'queue': (string);
  'name': (string);
  'cron': (string);
  'timeZone': (string);
  'job': (NewJobOutput | null);
}

export interface PutRecurringJobResponse {
  'nextAtMs'?: (number);
}

export interface PutRecurringJobResponseOutput {
  'nextAtMs': (number);
}

export interface QueueBacklogLimit {
  'jobs'?: (number);
  'bytes'?: (number);
  'overflow'?: (QueueOverflow);
}

export interface QueueBacklogLimitOutput {
  'jobs': (number);
  'bytes': (number);
  'overflow': (QueueOverflowOutput);
}

export interface QueueBackoff {
  'initialMs'?: (number);
  'delaysMs'?: (number)[];
}

export interface QueueBackoffOutput {
  'initialMs': (number);
  'delaysMs': (number)[];
}

export interface QueueFinishedRetention {
  'ageMs'?: (number);
  'bytes'?: (number);
}

export interface QueueFinishedRetentionOutput {
  'ageMs': (number);
  'bytes': (number);
}

export interface QueueJobEvent {
  'type'?: (QueueJobEventType);
  'id'?: (string);
  'name'?: (string);
  'attempt'?: (number);
  'timeMs'?: (number);
  'result'?: (Uint8Array);
  'progress'?: (Uint8Array);
  'line'?: (string);
  'failure'?: (JobFailure | null);
  'reason'?: (string);
  'error'?: (string);
  'hasSuccessor'?: (boolean);
}

export interface QueueJobEventOutput {
  'type': (QueueJobEventTypeOutput);
  'id': (string);
  'name': (string);
  'attempt': (number);
  'timeMs': (number);
  'result': (Uint8Array);
  'progress': (Uint8Array);
  'line': (string);
  'failure': (JobFailureOutput | null);
  'reason': (string);
  'error': (string);
  'hasSuccessor': (boolean);
}

export const QueueJobEventType = {
  QUEUE_JOB_EVENT_TYPE_UNSPECIFIED: 'QUEUE_JOB_EVENT_TYPE_UNSPECIFIED',
  QUEUE_JOB_EVENT_TYPE_COMPLETED: 'QUEUE_JOB_EVENT_TYPE_COMPLETED',
  QUEUE_JOB_EVENT_TYPE_FAILED: 'QUEUE_JOB_EVENT_TYPE_FAILED',
  QUEUE_JOB_EVENT_TYPE_PROGRESS: 'QUEUE_JOB_EVENT_TYPE_PROGRESS',
  QUEUE_JOB_EVENT_TYPE_LOG: 'QUEUE_JOB_EVENT_TYPE_LOG',
  QUEUE_JOB_EVENT_TYPE_DEAD: 'QUEUE_JOB_EVENT_TYPE_DEAD',
  QUEUE_JOB_EVENT_TYPE_CANCELLED: 'QUEUE_JOB_EVENT_TYPE_CANCELLED',
} as const;

export type QueueJobEventType =
  | 'QUEUE_JOB_EVENT_TYPE_UNSPECIFIED'
  | 0
  | 'QUEUE_JOB_EVENT_TYPE_COMPLETED'
  | 1
  | 'QUEUE_JOB_EVENT_TYPE_FAILED'
  | 2
  | 'QUEUE_JOB_EVENT_TYPE_PROGRESS'
  | 3
  | 'QUEUE_JOB_EVENT_TYPE_LOG'
  | 4
  | 'QUEUE_JOB_EVENT_TYPE_DEAD'
  | 5
  | 'QUEUE_JOB_EVENT_TYPE_CANCELLED'
  | 6

export type QueueJobEventTypeOutput = typeof QueueJobEventType[keyof typeof QueueJobEventType]

export const QueueJobState = {
  QUEUE_JOB_STATE_UNSPECIFIED: 'QUEUE_JOB_STATE_UNSPECIFIED',
  QUEUE_JOB_STATE_WAITING: 'QUEUE_JOB_STATE_WAITING',
  QUEUE_JOB_STATE_DELAYED: 'QUEUE_JOB_STATE_DELAYED',
  QUEUE_JOB_STATE_ACTIVE: 'QUEUE_JOB_STATE_ACTIVE',
  QUEUE_JOB_STATE_RETRYING: 'QUEUE_JOB_STATE_RETRYING',
  QUEUE_JOB_STATE_DEAD: 'QUEUE_JOB_STATE_DEAD',
  QUEUE_JOB_STATE_COMPLETED: 'QUEUE_JOB_STATE_COMPLETED',
  QUEUE_JOB_STATE_CANCELLED: 'QUEUE_JOB_STATE_CANCELLED',
  QUEUE_JOB_STATE_WAITING_CHILDREN: 'QUEUE_JOB_STATE_WAITING_CHILDREN',
} as const;

export type QueueJobState =
  | 'QUEUE_JOB_STATE_UNSPECIFIED'
  | 0
  | 'QUEUE_JOB_STATE_WAITING'
  | 1
  | 'QUEUE_JOB_STATE_DELAYED'
  | 2
  | 'QUEUE_JOB_STATE_ACTIVE'
  | 3
  | 'QUEUE_JOB_STATE_RETRYING'
  | 4
  | 'QUEUE_JOB_STATE_DEAD'
  | 5
  | 'QUEUE_JOB_STATE_COMPLETED'
  | 6
  | 'QUEUE_JOB_STATE_CANCELLED'
  | 7
  | 'QUEUE_JOB_STATE_WAITING_CHILDREN'
  | 8

export type QueueJobStateOutput = typeof QueueJobState[keyof typeof QueueJobState]

export interface QueueOptions {
  'attempts'?: (number);
  'backoff'?: (QueueBackoff | null);
  'rateLimit'?: (QueueRateLimit | null);
  'maxBacklog'?: (QueueBacklogLimit | null);
  'deduplicationWindowMs'?: (number);
  'paused'?: (boolean);
  'maxActive'?: (number);
  'jitter'?: (number | string);
  'keepFinished'?: (QueueFinishedRetention | null);
  '_attempts'?: "attempts";
  '_maxActive'?: "maxActive";
  '_deduplicationWindowMs'?: "deduplicationWindowMs";
  '_paused'?: "paused";
  '_jitter'?: "jitter";
}

export interface QueueOptionsOutput {
  'attempts'?: (number);
  'backoff': (QueueBackoffOutput | null);
  'rateLimit': (QueueRateLimitOutput | null);
  'maxBacklog': (QueueBacklogLimitOutput | null);
  'deduplicationWindowMs'?: (number);
  'paused'?: (boolean);
  'maxActive'?: (number);
  'jitter'?: (number);
  'keepFinished': (QueueFinishedRetentionOutput | null);
  '_attempts'?: "attempts";
  '_maxActive'?: "maxActive";
  '_deduplicationWindowMs'?: "deduplicationWindowMs";
  '_paused'?: "paused";
  '_jitter'?: "jitter";
}

export const QueueOverflow = {
  QUEUE_OVERFLOW_UNSPECIFIED: 'QUEUE_OVERFLOW_UNSPECIFIED',
  QUEUE_OVERFLOW_REJECT: 'QUEUE_OVERFLOW_REJECT',
  QUEUE_OVERFLOW_DEAD_LETTER: 'QUEUE_OVERFLOW_DEAD_LETTER',
} as const;

export type QueueOverflow =
  | 'QUEUE_OVERFLOW_UNSPECIFIED'
  | 0
  | 'QUEUE_OVERFLOW_REJECT'
  | 1
  | 'QUEUE_OVERFLOW_DEAD_LETTER'
  | 2

export type QueueOverflowOutput = typeof QueueOverflow[keyof typeof QueueOverflow]

export interface QueueRateLimit {
  'max'?: (number);
  'perMs'?: (number);
}

export interface QueueRateLimitOutput {
  'max': (number);
  'perMs': (number);
}

export interface ReadRecordsRequest {
  'topic'?: (string);
  'partitions'?: (number)[];
  'start'?: (StartPosition | null);
  'limit'?: (number);
  'follow'?: (boolean);
  'resumeToken'?: (Uint8Array);
  'maxMessageBytes'?: (number);
  'liveness'?: (Liveness | null);
}

export interface ReadRecordsRequestOutput {
  'topic': (string);
  'partitions': (number)[];
  'start': (StartPositionOutput | null);
  'limit': (number);
  'follow': (boolean);
  'resumeToken': (Uint8Array);
  'maxMessageBytes': (number);
  'liveness': (LivenessOutput | null);
}

export interface ReadRecordsResponse {
  'started'?: (ReadStarted | null);
  'records'?: (ReceivedRecords | null);
  'caughtUp'?: (CaughtUp | null);
  'gap'?: (RecordGap | null);
  'heartbeat'?: (Heartbeat | null);
  'warning'?: (ItemError | null);
  'resumeToken'?: (Uint8Array);
  'kind'?: "started"|"records"|"caughtUp"|"gap"|"heartbeat"|"warning";
}

export interface ReadRecordsResponseOutput {
  'started'?: (ReadStartedOutput | null);
  'records'?: (ReceivedRecordsOutput | null);
  'caughtUp'?: (CaughtUpOutput | null);
  'gap'?: (RecordGapOutput | null);
  'heartbeat'?: (HeartbeatOutput | null);
  'warning'?: (ItemErrorOutput | null);
  'resumeToken': (Uint8Array);
  'kind'?: "started"|"records"|"caughtUp"|"gap"|"heartbeat"|"warning";
}

export interface ReadStarted {
  'positions'?: (RecordPosition)[];
}

export interface ReadStartedOutput {
  'positions': (RecordPositionOutput)[];
}

export interface ReceivedRecord {
  'deliveryId'?: (Uint8Array);
  'topic'?: (string);
  'partition'?: (number);
  'offset'?: (number);
  'timestampMs'?: (number);
  'key'?: (Uint8Array);
  'value'?: (Uint8Array);
  'headers'?: (Header)[];
  'omittedBytes'?: (number);
  'usedAttempts'?: (number);
  'suspect'?: (boolean);
  '_key'?: "key";
  '_value'?: "value";
}

export interface ReceivedRecordOutput {
  'deliveryId': (Uint8Array);
  'topic': (string);
  'partition': (number);
  'offset': (number);
  'timestampMs': (number);
  'key'?: (Uint8Array);
  'value'?: (Uint8Array);
  'headers': (HeaderOutput)[];
  'omittedBytes': (number);
  'usedAttempts': (number);
  'suspect': (boolean);
  '_key'?: "key";
  '_value'?: "value";
}

export interface ReceivedRecords {
  'records'?: (ReceivedRecord)[];
  'deliveryId'?: (Uint8Array);
}

export interface ReceivedRecordsOutput {
  'records': (ReceivedRecordOutput)[];
  'deliveryId': (Uint8Array);
}

export interface RecordGap {
  'topic'?: (string);
  'partition'?: (number);
  'fromOffset'?: (number);
  'toOffset'?: (number);
  'reason'?: (GapReason);
}

export interface RecordGapOutput {
  'topic': (string);
  'partition': (number);
  'fromOffset': (number);
  'toOffset': (number);
  'reason': (GapReasonOutput);
}

export interface RecordPosition {
  'topic'?: (string);
  'partition'?: (number);
  'offset'?: (number);
}

export interface RecordPositionOutput {
  'topic': (string);
  'partition': (number);
  'offset': (number);
}

export interface RecordReceipt {
  'error'?: (ItemError | null);
  'partition'?: (number);
  'offset'?: (number);
  'duplicate'?: (boolean);
}

export interface RecordReceiptOutput {
  'error': (ItemErrorOutput | null);
  'partition': (number);
  'offset': (number);
  'duplicate': (boolean);
}

export interface RecurringJob {
  'name'?: (string);
  'cron'?: (string);
  'timeZone'?: (string);
  'nextAtMs'?: (number);
}

export interface RecurringJobOutput {
  'name': (string);
  'cron': (string);
  'timeZone': (string);
  'nextAtMs': (number);
}

export interface ReleaseJob {
  'delayMs'?: (number);
}

export interface ReleaseJobOutput {
  'delayMs': (number);
}

export interface ResendJobsRequest {
  'queue'?: (string);
  'references'?: (string)[];
  'all'?: (boolean);
}

export interface ResendJobsRequestOutput {
  'queue': (string);
  'references': (string)[];
  'all': (boolean);
}

export interface ResendJobsResponse {
  'count'?: (number);
}

export interface ResendJobsResponseOutput {
  'count': (number);
}

export interface ResetConsumerGroupRequest {
  'group'?: (string);
  'topic'?: (string);
  'edge'?: (TopicEdge);
  'timestampMs'?: (number);
  'offsets'?: (ResetOffsets | null);
  'target'?: "edge"|"timestampMs"|"offsets";
}

export interface ResetConsumerGroupRequestOutput {
  'group': (string);
  'topic': (string);
  'edge'?: (TopicEdgeOutput);
  'timestampMs'?: (number);
  'offsets'?: (ResetOffsetsOutput | null);
  'target'?: "edge"|"timestampMs"|"offsets";
}

export interface ResetConsumerGroupResponse {
}

export interface ResetConsumerGroupResponseOutput {
}

export interface ResetOffsets {
  'byPartition'?: ({[key: number]: number});
}

export interface ResetOffsetsOutput {
  'byPartition': ({[key: number]: number});
}

export interface RevokedPartitions {
  'positions'?: (RecordPosition)[];
  'lost'?: (boolean);
}

export interface RevokedPartitionsOutput {
  'positions': (RecordPositionOutput)[];
  'lost': (boolean);
}

export interface RunJobNowRequest {
  'queue'?: (string);
  'id'?: (string);
}

export interface RunJobNowRequestOutput {
  'queue': (string);
  'id': (string);
}

export interface RunJobNowResponse {
  'found'?: (boolean);
}

export interface RunJobNowResponseOutput {
  'found': (boolean);
}

export interface StartOffsets {
  'positions'?: (RecordPosition)[];
}

export interface StartOffsetsOutput {
  'positions': (RecordPositionOutput)[];
}

export interface StartPosition {
  'earliest'?: (Earliest | null);
  'latest'?: (Latest | null);
  'timestampMs'?: (number);
  'offsets'?: (StartOffsets | null);
  'kind'?: "earliest"|"latest"|"timestampMs"|"offsets";
}

export interface StartPositionOutput {
  'earliest'?: (EarliestOutput | null);
  'latest'?: (LatestOutput | null);
  'timestampMs'?: (number);
  'offsets'?: (StartOffsetsOutput | null);
  'kind'?: "earliest"|"latest"|"timestampMs"|"offsets";
}

export interface TopicDeleted {
  'topic'?: (string);
}

export interface TopicDeletedOutput {
  'topic': (string);
}

export const TopicEdge = {
  TOPIC_EDGE_UNSPECIFIED: 'TOPIC_EDGE_UNSPECIFIED',
  TOPIC_EDGE_EARLIEST: 'TOPIC_EDGE_EARLIEST',
  TOPIC_EDGE_LATEST: 'TOPIC_EDGE_LATEST',
} as const;

export type TopicEdge =
  | 'TOPIC_EDGE_UNSPECIFIED'
  | 0
  | 'TOPIC_EDGE_EARLIEST'
  | 1
  | 'TOPIC_EDGE_LATEST'
  | 2

export type TopicEdgeOutput = typeof TopicEdge[keyof typeof TopicEdge]

export interface TopicRecords {
  'topic'?: (string);
  'partition'?: (number);
  'records'?: (NewRecord)[];
  '_partition'?: "partition";
}

export interface TopicRecordsOutput {
  'topic': (string);
  'partition'?: (number);
  'records': (NewRecordOutput)[];
  '_partition'?: "partition";
}

export interface TransactionSequence {
  'transactionalId'?: (string);
  'number'?: (number);
}

export interface TransactionSequenceOutput {
  'transactionalId': (string);
  'number': (number);
}

export interface WaitForJobRequest {
  'queue'?: (string);
  'id'?: (string);
  'liveness'?: (Liveness | null);
}

export interface WaitForJobRequestOutput {
  'queue': (string);
  'id': (string);
  'liveness': (LivenessOutput | null);
}

export interface WaitForJobResponse {
  'ended'?: (QueueJobEvent | null);
  'heartbeat'?: (Heartbeat | null);
  'kind'?: "ended"|"heartbeat";
}

export interface WaitForJobResponseOutput {
  'ended'?: (QueueJobEventOutput | null);
  'heartbeat'?: (HeartbeatOutput | null);
  'kind'?: "ended"|"heartbeat";
}

export interface WatchJobsRequest {
  'queue'?: (string);
  'id'?: (string);
  'resumeToken'?: (Uint8Array);
  'liveness'?: (Liveness | null);
}

export interface WatchJobsRequestOutput {
  'queue': (string);
  'id': (string);
  'resumeToken': (Uint8Array);
  'liveness': (LivenessOutput | null);
}

export interface WatchJobsResponse {
  'started'?: (WatchStarted | null);
  'event'?: (QueueJobEvent | null);
  'gap'?: (JobEventGap | null);
  'heartbeat'?: (Heartbeat | null);
  'resumeToken'?: (Uint8Array);
  'kind'?: "started"|"event"|"gap"|"heartbeat";
}

export interface WatchJobsResponseOutput {
  'started'?: (WatchStartedOutput | null);
  'event'?: (QueueJobEventOutput | null);
  'gap'?: (JobEventGapOutput | null);
  'heartbeat'?: (HeartbeatOutput | null);
  'resumeToken': (Uint8Array);
  'kind'?: "started"|"event"|"gap"|"heartbeat";
}

export interface WatchStarted {
}

export interface WatchStartedOutput {
}

export interface WorkerResume {
  'resumeToken'?: (Uint8Array);
  'streamNumber'?: (number);
  'deliveryIds'?: (Uint8Array)[];
}

export interface WorkerResumeOutput {
  'resumeToken': (Uint8Array);
  'streamNumber': (number);
  'deliveryIds': (Uint8Array)[];
}

export interface WorkerStart {
  'queue'?: (string);
  'slots'?: (number);
  'maxProcessingMs'?: (number);
  'resumeTimeoutMs'?: (number);
  'liveness'?: (Liveness | null);
  'resume'?: (WorkerResume | null);
  'maxMessageBytes'?: (number);
  'requestHold'?: (boolean);
  '_slots'?: "slots";
}

export interface WorkerStartOutput {
  'queue': (string);
  'slots'?: (number);
  'maxProcessingMs': (number);
  'resumeTimeoutMs': (number);
  'liveness': (LivenessOutput | null);
  'resume': (WorkerResumeOutput | null);
  'maxMessageBytes': (number);
  'requestHold': (boolean);
  '_slots'?: "slots";
}

export interface WorkerStarted {
  'resumeToken'?: (Uint8Array);
  'holdMs'?: (number);
}

export interface WorkerStartedOutput {
  'resumeToken': (Uint8Array);
  'holdMs': (number);
}

export interface WorkerUpdate {
  'slots'?: (number);
  'reports'?: (JobReport)[];
  'results'?: (JobResult)[];
  '_slots'?: "slots";
}

export interface WorkerUpdateOutput {
  'slots'?: (number);
  'reports': (JobReportOutput)[];
  'results': (JobResultOutput)[];
  '_slots'?: "slots";
}

export interface WriteResult {
  'receipts'?: (RecordReceipt)[];
  'resumeToken'?: (Uint8Array);
}

export interface WriteResultOutput {
  'receipts': (RecordReceiptOutput)[];
  'resumeToken': (Uint8Array);
}
