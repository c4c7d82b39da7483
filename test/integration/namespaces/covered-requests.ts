// How each request keeps the users of a namespace out of other namespaces. Add a new request here. If
// `isolation.test.ts` then finds that it is never denied, teach `generated-requests.ts` its fields. If it
// changes a new kind of state, add that to `victim.ts`.

export interface Coverage {
  /** It names a resource or needs a permission on the cluster, and fails with an authorization error. */
  readonly denied: readonly string[];
  /** By denied request: the names in it that cause no authorization error. Each needs a reason. */
  readonly neverDenied: Readonly<Record<string, string>>;
  /** It leaves out what the user may not see. */
  readonly filtered: readonly string[];
  /** It concerns only the connection or the brokers. */
  readonly public: readonly string[];
}

const names = (text: string): readonly string[] => text.trim().split(/\s+/);

export const grpcCoverage: Coverage = {
  denied: names(`
    AcceptClusterTime AddVoter AlterBindings AlterClientQuotas AlterConfigs AlterNamespace AlterScramCredentials
    AlterShareGroupOffsets CancelJobs CancelRecurringRecords CancelScheduledRecords CloseConnection CloseDeadLetters CommitOffsets ConsumeRecords
    ReadRecords
    ConsumerGroupHeartbeat CountJobs CountRecords CreateAcls CreatePartitions CreateTopics DeleteAcls DeleteGroups DeleteNamespace
    DeleteOffsets DeleteRecords DeleteShareGroupOffsets DeleteTopics DescribeAcls DescribeActivity DescribeBindings DescribeClientQuotas DescribeClusterHealth
    DescribeConfigs DescribeGroups DescribeLogDirs DescribeNamespaces DescribeProducers DescribeQuorum DescribeReaders
    DescribeScramCredentials DescribeShareGroupOffsets DescribeTraffic DescribeTransactions ElectLeaders EndTxn ExplainAccess
    FetchOffsets FetchStream ForwardFetch FindCoordinator FindJobs FindTransactionCoordinators GetMetadata Heartbeat InitProducerId
    JoinGroup LeaveGroup ListConnections ListDeadLetters ListJobs ListOffsets ListPartitionReassignments ListRecurringRecords ListScheduledRecords
    OffsetForLeaderEpoch PrepareTxn ProduceRecords ProduceRecordStream ForwardProduce ProduceStream PutRecurringRecords ReassignPartitions RefreshOffsets
    RemoveVoter RescheduleRecords SearchRecords SeekGroup ShareSeek ShareDescribeRecords
    ShareGroupHeartbeatStream ShareRedeliver ShareStream SyncGroup TransferLeadership TxnOffsetCommit UnlockUser UnregisterBroker UpgradeMetadataVersion
    AddPartitions AlterConfig AlterQueue CreateTopic DeclareQueue DeleteConsumerGroup DeleteQueue DeleteTopic DescribeConfig
    DescribeConsumerGroup DescribeQueue DescribeTopic ResetConsumerGroup
    CommitTransaction NotifyConsumer TxnHeartbeat
    CreateBackup DescribeBackup PruneBackups VerifyBackup
    AddFlow AddParents GetChildren DeleteRecurringJob ListRecurringJobs PutRecurringJob
    AddJobs CancelJob DiscardJobs FindJob GetJobCounts ListQueueJobs ProcessJobs ResendJobs RunJobNow WaitForJob WatchJobs JobEventStream
    UpdateQueue EnsureQueue RemoveQueue DescribeQueues ListStoredTopics ResolveDoubtfulObjects RestoreCluster RestoreTopic WatchMetadata`),
  neverDenied: {
    // Declined partitions of topics that the user may not see are left out.
    ConsumerGroupHeartbeat: 'topicId',
    // The name of the queue is checked as that of its group.
    UpdateQueue: 'topic',
    // The ID is only compared with that of the queue's topic.
    AddParents: 'topicId',
    // The ID is only compared with that of the named topic.
    DeleteTopic: 'topicId',
    // The topic only selects from the bindings that the user may see.
    DescribeBindings: 'topic',
    // The ID is only compared with that of the queue's event log.
    JobEventStream: 'topicId',
    // Known bound topics are only compared with visible topics.
    ShareGroupHeartbeatStream: 'topicId',
  },
  filtered: names(`
    ListConsumerGroups ListQueues ListTopics
    DescribeReplicas ListConfiguredGroups ListGroups ListTopicGroups ListTopicNames ListSchedules ListTransactions PollPreparedTransactions`),
  public: names(`
    Check DescribeCluster FinishAuthentication ServerReflectionInfo StartAuthentication Watch`),
};

export const kafkaCoverage: Coverage = {
  denied: names(`
    AddOffsetsToTxn AddPartitionsToTxn AlterClientQuotas AlterConfigs AlterPartitionReassignments AlterReplicaLogDirs
    AlterShareGroupOffsets AlterUserScramCredentials ConsumerGroupDescribe ConsumerGroupHeartbeat CreateAcls CreatePartitions
    CreateTopics DeleteAcls DeleteGroups DeleteRecords DeleteShareGroupOffsets DeleteTopics DescribeAcls DescribeClientQuotas
    DescribeConfigs DescribeGroups DescribeLogDirs DescribeProducers DescribeQuorum DescribeShareGroupOffsets
    DescribeTopicPartitions DescribeTransactions DescribeUserScramCredentials ElectLeaders EndTxn Fetch FindCoordinator Heartbeat
    IncrementalAlterConfigs InitProducerId JoinGroup LeaveGroup ListOffsets ListPartitionReassignments
    Metadata OffsetCommit OffsetDelete OffsetFetch OffsetForLeaderEpoch Produce ShareAcknowledge ShareFetch ShareGroupDescribe
    ShareGroupHeartbeat SyncGroup TxnOffsetCommit UnregisterBroker UpdateFeatures WriteTxnMarkers`),
  neverDenied: {
    // Owned partitions are only compared with the member's assignment.
    ConsumerGroupHeartbeat: 'topicId',
    // Versions 1 and 2 have no error code, and return an empty list.
    DescribeLogDirs: 'topic',
    // The topics select from the offsets that the gRPC request of this name returns.
    DescribeShareGroupOffsets: 'topic',
    // The generated request has no share session. With one, it runs the request that ShareStream uses.
    ShareAcknowledge: 'topicId',
  },
  filtered: names(`
    ListConfigResources ListGroups ListTransactions`),
  public: names(`
    ApiVersions DescribeCluster SaslAuthenticate SaslHandshake`),
};
