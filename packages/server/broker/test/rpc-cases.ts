// A request for each RPC, and the permission that it needs.

import {
  adminService,
  clusterService,
  groupService,
  logService,
  quorumService,
  scheduleService,
  securityService,
  transactionService,
  type CallDefinition,
} from '@tidemark/grpc';
import { streamed } from '../../../../test/streamed-calls.ts';
import { batchOf } from './harness.ts';
import type { Binding } from './security-harness.ts';

export const topic = (operation: Binding['operation'], resourceName = 'orders'): Binding => ({
  resourceType: 'topic',
  resourceName,
  principal: 'User:ann',
  operation,
});
export const group = (operation: Binding['operation'], resourceName = 'payers'): Binding => ({
  resourceType: 'group',
  resourceName,
  principal: 'User:ann',
  operation,
});
export const transactionalId = (operation: Binding['operation']): Binding => ({
  resourceType: 'transactional-id',
  resourceName: 'copy',
  principal: 'User:ann',
  operation,
});
export const onCluster = (operation: Binding['operation']): Binding => ({
  resourceType: 'cluster',
  resourceName: 'kafka-cluster',
  principal: 'User:ann',
  operation,
});

export interface Case {
  readonly method: CallDefinition<never, unknown>;
  readonly request: object;
  /** The ACL that allows the call. */
  readonly needs: Binding;
  /** The result without the permission: the name of an error, a status, or `empty` for an empty list. */
  readonly refused: string;
}

const on = (method: object, request: object, needs: Binding, rejected: string): Case => ({
  method: method as CallDefinition<never, unknown>,
  request,
  needs,
  refused: rejected,
});

export const TOPIC = 'TOPIC_AUTHORIZATION_FAILED';
export const GROUP = 'GROUP_AUTHORIZATION_FAILED';
export const TRANSACTIONAL_ID = 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED';
const CLUSTER = 'status PERMISSION_DENIED';

const ofCluster = (method: object, operation: Binding['operation'], request = {}): Case =>
  on(method, request, onCluster(operation), CLUSTER);
export const partition = { topic: 'orders', partition: 0 };
const rejectedTopicConfig = { resource: { type: 'CONFIG_RESOURCE_TYPE_TOPIC', name: 'orders' } };
const salt = Buffer.alloc(24);
const key = Buffer.alloc(32);

/** RPCs that need a single permission. Streams and committed offsets have their own tests below. */
export const cases: Readonly<Record<string, Case>> = {
  'LogService/ProduceStream': on(
    streamed.Produce,
    { partitions: [{ ...partition, batches: batchOf(['x']) }] },
    topic('write'),
    TOPIC,
  ),
  'LogService/FetchStream': on(
    streamed.Fetch,
    { partitions: [{ ...partition, fetchOffset: 0 }] },
    topic('read'),
    TOPIC,
  ),
  'LogService/DescribeReaders': on(
    logService.DescribeReaders,
    { partitions: [{ ...partition, readerIds: ['me'] }] },
    topic('describe'),
    TOPIC,
  ),
  'LogService/CountRecords': on(
    logService.CountRecords,
    { partitions: [partition] },
    topic('describe'),
    TOPIC,
  ),
  'LogService/SearchRecords': on(
    logService.SearchRecords,
    { ...partition, fromOffset: 0, endOffset: 0 },
    topic('read'),
    TOPIC,
  ),
  'LogService/ListOffsets': on(
    logService.ListOffsets,
    { partitions: [{ ...partition, timestampMs: -1 }] },
    topic('describe'),
    TOPIC,
  ),
  'LogService/OffsetForLeaderEpoch': on(
    logService.OffsetForLeaderEpoch,
    { partitions: [{ ...partition, leaderEpoch: 0 }] },
    topic('describe'),
    TOPIC,
  ),
  'LogService/DeleteRecords': on(
    logService.DeleteRecords,
    { partitions: [{ ...partition, beforeOffset: 0 }] },
    topic('delete'),
    TOPIC,
  ),
  'LogService/InitProducerId': on(
    logService.InitProducerId,
    {},
    topic('write', 'any'),
    'CLUSTER_AUTHORIZATION_FAILED',
  ),
  'LogService/ShareStream': on(
    streamed.ShareFetch,
    { groupId: 'payers', memberId: 'm', partitions: [partition] },
    group('read'),
    GROUP,
  ),
  'LogService/ShareStream to acknowledge': on(
    streamed.ShareAcknowledge,
    { groupId: 'payers', memberId: 'm' },
    group('read'),
    GROUP,
  ),
  'LogService/ShareDescribeRecords': on(
    logService.ShareDescribeRecords,
    { groupId: 'payers' },
    group('describe'),
    GROUP,
  ),
  'LogService/CountJobs': on(logService.CountJobs, { groupId: 'payers' }, group('describe'), GROUP),
  'LogService/ListJobs': on(logService.ListJobs, { groupId: 'payers' }, group('describe'), GROUP),
  'LogService/ListDeadLetters': on(
    logService.ListDeadLetters,
    { groupId: 'payers' },
    group('describe'),
    GROUP,
  ),
  'LogService/CloseDeadLetters': on(logService.CloseDeadLetters, { groupId: 'payers' }, group('read'), GROUP),
  'LogService/ShareSeek': on(logService.ShareSeek, { groupId: 'payers' }, group('read'), GROUP),
  'LogService/ShareRedeliver': on(logService.ShareRedeliver, { groupId: 'payers' }, group('read'), GROUP),
  'ClusterService/GetMetadata': on(
    clusterService.GetMetadata,
    { topics: [{ name: 'orders' }] },
    topic('describe'),
    TOPIC,
  ),
  'ClusterService/AcceptClusterTime': ofCluster(clusterService.AcceptClusterTime, 'alter'),
  'ClusterService/DescribeClusterHealth': ofCluster(clusterService.DescribeClusterHealth, 'describe'),
  'AdminService/CreateTopics': on(
    adminService.CreateTopics,
    { topics: [{ name: 'new', partitionCount: 1 }], validateOnly: true },
    topic('create', 'new'),
    TOPIC,
  ),
  'AdminService/CreatePartitions': on(
    adminService.CreatePartitions,
    { topics: [{ name: 'orders', totalCount: 2 }], validateOnly: true },
    topic('alter'),
    TOPIC,
  ),
  'AdminService/DescribeConfigs': on(
    adminService.DescribeConfigs,
    { resources: [rejectedTopicConfig.resource] },
    topic('describe-configs'),
    TOPIC,
  ),
  'AdminService/ListTopicNames': on(adminService.ListTopicNames, {}, topic('describe'), 'empty'),
  'AdminService/ListConfiguredGroups': on(
    adminService.ListConfiguredGroups,
    {},
    group('describe-configs'),
    'empty',
  ),
  'AdminService/DescribeProducers': on(
    adminService.DescribeProducers,
    { partitions: [partition] },
    topic('read'),
    TOPIC,
  ),
  'AdminService/AlterConfigs': on(
    adminService.AlterConfigs,
    { resources: [{ ...rejectedTopicConfig, changes: [] }], validateOnly: true },
    topic('alter-configs'),
    TOPIC,
  ),
  'AdminService/DescribeReplicas': on(
    adminService.DescribeReplicas,
    { topics: ['orders'] },
    topic('describe'),
    'empty',
  ),
  'AdminService/ElectLeaders': ofCluster(adminService.ElectLeaders, 'alter', {
    type: 'ELECTION_TYPE_PREFERRED',
    partitions: [],
  }),
  'AdminService/ReassignPartitions': ofCluster(adminService.ReassignPartitions, 'alter', {
    partitions: [{ ...partition, brokerIds: [1] }],
  }),
  'AdminService/ListPartitionReassignments': ofCluster(adminService.ListPartitionReassignments, 'describe'),
  'AdminService/DescribeActivity': ofCluster(adminService.DescribeActivity, 'describe'),
  'AdminService/DescribeTraffic': ofCluster(adminService.DescribeTraffic, 'describe'),
  'AdminService/ListConnections': ofCluster(adminService.ListConnections, 'describe'),
  'AdminService/CloseConnection': ofCluster(adminService.CloseConnection, 'alter', { id: 'none' }),
  'AdminService/DescribeLogDirs': ofCluster(adminService.DescribeLogDirs, 'describe'),
  'AdminService/CreateBackup': ofCluster(adminService.CreateBackup, 'alter'),
  'AdminService/DescribeBackup': ofCluster(adminService.DescribeBackup, 'describe'),
  'AdminService/PruneBackups': ofCluster(adminService.PruneBackups, 'alter'),
  'AdminService/VerifyBackup': ofCluster(adminService.VerifyBackup, 'alter'),
  'AdminService/ListStoredTopics': ofCluster(adminService.ListStoredTopics, 'alter'),
  'AdminService/ResolveDoubtfulObjects': ofCluster(adminService.ResolveDoubtfulObjects, 'alter'),
  'AdminService/RestoreCluster': ofCluster(adminService.RestoreCluster, 'alter'),
  'AdminService/RestoreTopic': ofCluster(adminService.RestoreTopic, 'alter'),
  'AdminService/UnregisterBroker': ofCluster(adminService.UnregisterBroker, 'alter', { brokerId: 77 }),
  'AdminService/UpgradeMetadataVersion': ofCluster(adminService.UpgradeMetadataVersion, 'alter', {
    validateOnly: true,
  }),
  'AdminService/DescribeQueues': on(
    adminService.DescribeQueues,
    { queue: 'orders' },
    topic('describe'),
    TOPIC,
  ),
  'AdminService/UpdateQueue': on(
    adminService.UpdateQueue,
    { queue: 'payers' },
    group('alter-configs'),
    GROUP,
  ),
  'AdminService/RemoveQueue': on(adminService.RemoveQueue, { queue: 'orders' }, topic('delete'), TOPIC),
  'AdminService/DeleteTopics': on(
    adminService.DeleteTopics,
    { topics: [{ name: 'orders' }] },
    topic('delete'),
    TOPIC,
  ),
  'QuorumService/DescribeQuorum': ofCluster(quorumService.DescribeQuorum, 'describe', { allowStale: true }),
  'QuorumService/AddVoter': ofCluster(quorumService.AddVoter, 'alter'),
  'QuorumService/RemoveVoter': ofCluster(quorumService.RemoveVoter, 'alter'),
  'QuorumService/TransferLeadership': ofCluster(quorumService.TransferLeadership, 'alter'),
  'GroupService/FindCoordinator': on(
    groupService.FindCoordinator,
    { groupIds: ['payers'] },
    group('describe'),
    GROUP,
  ),
  'GroupService/JoinGroup': on(
    groupService.JoinGroup,
    {
      groupId: 'payers',
      sessionTimeoutMs: 60_000,
      rebalanceTimeoutMs: 60_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
    },
    group('read'),
    GROUP,
  ),
  'GroupService/SyncGroup': on(
    groupService.SyncGroup,
    { groupId: 'payers', generationId: 1, memberId: 'm' },
    group('read'),
    GROUP,
  ),
  'GroupService/Heartbeat': on(
    groupService.Heartbeat,
    { groupId: 'payers', generationId: 1, memberId: 'm' },
    group('read'),
    GROUP,
  ),
  'GroupService/LeaveGroup': on(
    groupService.LeaveGroup,
    { groupId: 'payers', members: [{ memberId: 'm' }] },
    group('read'),
    GROUP,
  ),
  'GroupService/ConsumerGroupHeartbeat': on(
    groupService.ConsumerGroupHeartbeat,
    { groupId: 'payers', memberId: 'm', rebalanceTimeoutMs: 60_000, subscribedTopics: { names: [] } },
    group('read'),
    GROUP,
  ),
  'GroupService/ShareGroupHeartbeatStream': on(
    streamed.ShareGroupHeartbeat,
    { groupId: 'payers', memberId: 'm', subscribedTopics: { names: [] } },
    group('read'),
    GROUP,
  ),
  'GroupService/DescribeShareGroupOffsets': on(
    groupService.DescribeShareGroupOffsets,
    { groupId: 'payers' },
    group('describe'),
    GROUP,
  ),
  'GroupService/ListGroups': on(groupService.ListGroups, {}, group('describe'), 'empty'),
  'GroupService/DescribeGroups': on(
    groupService.DescribeGroups,
    { groupIds: ['payers'] },
    group('describe'),
    GROUP,
  ),
  'GroupService/DeleteGroups': on(
    groupService.DeleteGroups,
    { groupIds: ['missing'] },
    group('delete', 'missing'),
    GROUP,
  ),
  'TransactionService/FindTransactionCoordinators': on(
    transactionService.FindTransactionCoordinators,
    { transactionalIds: ['copy'] },
    transactionalId('describe'),
    TRANSACTIONAL_ID,
  ),
  'TransactionService/EndTxn': on(
    transactionService.EndTxn,
    { transactionalId: 'copy' },
    transactionalId('write'),
    TRANSACTIONAL_ID,
  ),
  'TransactionService/TxnHeartbeat': on(
    transactionService.TxnHeartbeat,
    { transactionalId: 'copy' },
    transactionalId('write'),
    TRANSACTIONAL_ID,
  ),
  'TransactionService/PrepareTxn': on(
    transactionService.PrepareTxn,
    { transactionalId: 'copy', producerId: 9_999 },
    transactionalId('write'),
    TRANSACTIONAL_ID,
  ),
  'TransactionService/DescribeTransactions': on(
    transactionService.DescribeTransactions,
    { transactionalIds: ['copy'] },
    transactionalId('describe'),
    TRANSACTIONAL_ID,
  ),
  'TransactionService/ListTransactions': on(
    transactionService.ListTransactions,
    {},
    transactionalId('describe'),
    'empty',
  ),
  'ScheduleService/ListScheduledRecords': on(
    scheduleService.ListScheduledRecords,
    { partitions: [{ topic: 'orders' }] },
    topic('read'),
    TOPIC,
  ),
  'LogService/FindJobs': on(logService.FindJobs, { jobs: [{ topic: 'orders' }] }, topic('describe'), TOPIC),
  'LogService/CancelJobs': on(logService.CancelJobs, { jobs: [{ topic: 'orders' }] }, topic('write'), TOPIC),
  'ScheduleService/CancelScheduledRecords': on(
    scheduleService.CancelScheduledRecords,
    { records: [{ topic: 'orders' }] },
    topic('write'),
    TOPIC,
  ),
  'ScheduleService/RescheduleRecords': on(
    scheduleService.RescheduleRecords,
    { records: [{ topic: 'orders' }] },
    topic('write'),
    TOPIC,
  ),
  'ScheduleService/ListRecurringRecords': on(
    scheduleService.ListRecurringRecords,
    { partitions: [{ topic: 'orders' }] },
    topic('read'),
    TOPIC,
  ),
  'ScheduleService/ListSchedules': on(
    scheduleService.ListSchedules,
    { maxRecurring: 1 },
    topic('read'),
    'empty',
  ),
  'ScheduleService/PutRecurringRecords': on(
    scheduleService.PutRecurringRecords,
    { records: [{ topic: 'orders', name: 'report', cron: '0 0 7 * * ?' }] },
    topic('write'),
    TOPIC,
  ),
  'ScheduleService/CancelRecurringRecords': on(
    scheduleService.CancelRecurringRecords,
    { records: [{ topic: 'orders', name: 'report' }] },
    topic('write'),
    TOPIC,
  ),
  'SecurityService/AlterScramCredentials': on(
    securityService.AlterScramCredentials,
    {
      upsertions: [
        { user: 'eve', mechanism: 'SCRAM-SHA-256', salt, storedKey: key, serverKey: key, iterations: 4096 },
      ],
    },
    onCluster('alter'),
    CLUSTER,
  ),
  'SecurityService/DescribeScramCredentials': ofCluster(securityService.DescribeScramCredentials, 'describe'),
  'SecurityService/CreateAcls': ofCluster(securityService.CreateAcls, 'alter', { acls: [] }),
  'SecurityService/DeleteAcls': ofCluster(securityService.DeleteAcls, 'alter', {
    filters: [{ principal: 'User:missing' }],
  }),
  'SecurityService/DescribeAcls': ofCluster(securityService.DescribeAcls, 'describe'),
  'SecurityService/ExplainAccess': ofCluster(securityService.ExplainAccess, 'describe'),
  'SecurityService/AlterClientQuotas': ofCluster(securityService.AlterClientQuotas, 'alter-configs', {
    alterations: [],
  }),
  'SecurityService/AlterNamespace': ofCluster(securityService.AlterNamespace, 'alter'),
  'SecurityService/DeleteNamespace': ofCluster(securityService.DeleteNamespace, 'alter'),
  'SecurityService/UnlockUser': ofCluster(securityService.UnlockUser, 'alter'),
  'SecurityService/DescribeNamespaces': ofCluster(securityService.DescribeNamespaces, 'describe'),
  'SecurityService/DescribeClientQuotas': ofCluster(securityService.DescribeClientQuotas, 'describe-configs'),
};
