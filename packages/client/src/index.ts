export type { ClientOptions } from './settings/client-settings.ts';
export type { ConfigList, ConfigNumber, ConfigOptions, UnknownSetting } from './settings/config-values.ts';
export type {
  AdminConfigOptions,
  ClientConfigOptions,
  ConsumerConfigOptions,
  ProducerConfigOptions,
  QueueConsumerConfigOptions,
} from './generated/client-config.ts';
export { BrokersUnreachable } from './connection/first-contact.ts';
export type { UnreachableAddress } from './connection/first-contact.ts';
export type { BrokerInfo, PartitionInfo, TopicPartition } from './metadata/cluster-info.ts';
export type { FoundOffset, LookupSpec, OffsetSpec } from './metadata/offset-lookup.ts';
export type { HandlerResult } from './handler-outcome.ts';
export * from './serializers.ts';
export type { CallStream, Connection, Transport } from './connection/transport.ts';

export { connect } from './connect/connect.ts';
export type { ConnectOptions, Tidemark } from './connect/connect.ts';
export type { FormatOptions } from './connect/data-format.ts';
export type { Duration } from './connect/duration.ts';
export type { JobInfo } from './connect/job-info.ts';
export { HandlerError } from './connect/job-results.ts';
export type {
  AddOptions,
  AddResult,
  CronOptions,
  ProcessOptions,
  Queue,
  QueueBindings,
  QueueOptions,
  QueueRequestOptions,
} from './connect/queue.ts';
export type { MaxBacklog } from './connect/queue-backlog.ts';
export type { RateLimit } from './connect/queue-controls.ts';
export type { QueueJob } from './connect/queue-worker.ts';
export type { SendOptions } from './connect/record-options.ts';
export { UnrecoverableError } from './connect/retries.ts';
export type { RetryOptions } from './connect/retries.ts';
export type { CloseOptions, ErrorListener, Worker } from './connect/shared-clients.ts';
export type { Topic, TopicOptions, TopicProcessOptions } from './connect/topic.ts';
export type { TopicEvent } from './connect/topic-event.ts';
export type { TransactionBuffer } from './connect/transaction-buffer.ts';

export { Producer } from './producer/producer.ts';
export type { CloseReport } from './producer/close-report.ts';
export type { ProducerOptions } from './producer/producer.ts';
export type { HeadersInput, HeaderValue, ProducerRecord } from './producer/producer-record.ts';
export type { DeliveryCallback, Receipt } from './producer/receipt.ts';
export {
  PreparedTransactionEnded,
  ProducerFenced,
  TransactionNotVisible,
  TransactionOutcomeUnknown,
} from './transaction/transaction-errors.ts';
export type {
  OutcomeCallback,
  PreparedOutcome,
  PreparedTransaction,
  UndecidedTransaction,
} from './transaction/prepared-transaction.ts';
export type { CommitTransactionOptions, Transaction } from './transaction/transaction.ts';
export type { GroupMetadata, OffsetSource } from './transaction/group-metadata.ts';
export type { TransactionalProducer } from './producer/producer-identity.ts';
export { partitionForKey, roundRobinPartitioner } from './producer/partitioner.ts';
export type { Partitioner, PartitionerInput } from './producer/partitioner.ts';
export type { ProducerInterceptor } from './producer/interceptors.ts';
export type { ProducerMetrics } from './producer/producer-metrics.ts';

export { Consumer } from './consumer/consumer.ts';
export type { PollOptions } from './consumer/consumer-poller.ts';
export type {
  Assignment,
  ConsumerCloseOptions,
  ConsumerOptions,
  ReadBatchesOptions,
  ReadOptions,
} from './consumer/consumer.ts';
export type { RunContext, RunOptions } from './consumer/consumer-run.ts';
export type { CommittedOffset } from './group/committed-offsets.ts';
export type { Coordinator } from './group/coordinator-calls.ts';
export type { GroupEvent, GroupEventListener } from './group/group-events.ts';
export { CommitFailed } from './group/offset-commits.ts';
export type { CommitOptions, OffsetToCommit } from './group/offset-commits.ts';
export type { RebalanceListener } from './group/rebalance-listener.ts';
export type { AssignAllOptions, AssignmentChange } from './consumer/all-partitions-assigner.ts';
export { LogTruncationError } from './fetch/log-truncation.ts';
export type { UnreadDeletion } from './fetch/deleted-records.ts';
export type { LogTruncation, ResumedTruncation } from './fetch/log-truncation.ts';
export { ConsumerBatch } from './consumer/consumer-batch.ts';
export { ConsumerRecord } from './consumer/consumer-record.ts';
export type { ConsumerMetrics } from './fetch/consumer-metrics.ts';

export { QueueConsumer } from './queue/queue-consumer.ts';
export type { QueueCloseOptions, QueueConsumerOptions } from './queue/queue-consumer.ts';
export type { FailOptions, Job, RejectOptions } from './queue/job.ts';
export type { JobHandler, QueueRunOptions } from './queue/queue-run.ts';

export { exchangeOf } from './request/request-headers.ts';
export type { ReplyAddress } from './request/request-headers.ts';
export { Requester } from './request/requester.ts';
export type { RequesterOptions, RequestOptions } from './request/requester.ts';
export type { ReplyOptions } from './request/reply-sender.ts';

export { Admin } from './admin/admin.ts';
export type { AdminOptions, ChangeOptions } from './admin/admin.ts';
export type * from './admin/schedules.ts';
export type { CancelJobOutcome, JobIdCalls, LocatedJob } from './admin/job-ids.ts';
export type * from './admin/namespaces.ts';
export type * from './admin/restores.ts';
export type * from './admin/security.ts';
export type * from './admin/admin-types.ts';
export type * from './admin/usage-types.ts';
export type * from './admin/client-connections.ts';
export type * from './admin/group-seeks.ts';
export type {
  GroupInfo,
  GroupList,
  GroupListing,
  GroupMemberInfo,
  GroupOutcome,
  GroupStateName,
  RebalanceCauseName,
  RebalanceInfo,
  ShareGroupOffset,
  ShareGroupStart,
  TopicGroupInfo,
  TopicGroupList,
} from './admin/group-types.ts';
export type * from './admin/quorum-types.ts';
export type { FoundRecord, FoundRecords, RecordSearchOptions } from './admin/record-search.ts';
export type { JobCounts, JobLocation, JobRecord, JobState, JobWorker, StoredJob } from './admin/job-types.ts';
export { readDeadLetterHeaders, type DeadLetterHeaders } from '@tidemark/record';
export { jobStates } from './admin/job-types.ts';
export type { JobReference, ListJobsOptions, PartitionJobCounts, QueueStatus } from './admin/jobs.ts';
export type { RecordCount, RecordsToCount } from './admin/record-counts.ts';
export type { ClosedDeadLetters, DeadLetterPartition, ListDeadLettersOptions } from './admin/dead-letters.ts';
export type { RecordReference, ShareRecordInfo, ShareRecordState } from './admin/share-records.ts';
export type {
  ExpectedTransaction,
  TransactionFilter,
  TransactionInfo,
  TransactionList,
  TransactionListing,
  TransactionStateName,
} from './admin/transactions.ts';
export { explainPartition } from './partition-explanation/partition-explanation.ts';
export type * from './partition-explanation/partition-explanation.ts';
export type { PartitionOutcome } from './admin/partition-outcome.ts';
export type * from './admin/partition-situation.ts';
export type { Binding, TypedBinding } from './binding.ts';
export type { BindingCalls, GroupBindings } from './admin/bindings.ts';
