// The entry point `@tidemark/client`. Export only what an application needs to name. `make generate` lists
// the names in ../exports.txt.
/** @module @tidemark/client */
export { TidemarkError, type ErrorName } from '@tidemark/core';
export type { Binding } from './binding.ts';
export { BrokersUnreachable } from './connection/first-contact.ts';
export type {
  ConsumerConfigOptions,
  ProducerConfigOptions,
  ShareConsumerConfigOptions,
} from './generated/client-config.ts';
export type { TopicPartition } from './metadata/cluster-info.ts';
export type { OffsetSpec } from './metadata/offset-lookup.ts';
export {
  bytesDeserializer,
  bytesSerializer,
  jsonDeserializer,
  jsonSerializer,
  stringDeserializer,
  stringSerializer,
  type Deserializer,
  type Serializer,
} from './serializers.ts';
export type { ClientOptions } from './settings/client-settings.ts';
export type { ConfigOptions } from './settings/config-values.ts';

export type { ChildJob } from './jobs/flow-types.ts';
export type { JobCounts, JobState } from './jobs/job-types.ts';
export type { Flow, FlowOptions } from './connect/add-flow.ts';
export type { AddManyOptions, NewJob } from './connect/add-many.ts';
export type { ApplicationHeaders } from './connect/application-headers.ts';
export { TOMBSTONE } from './connect/data-format.ts';
export type { Incoming, Middleware, Outgoing } from './connect/middleware.ts';
export type { AddResult } from './connect/add-result.ts';
export { connect, type ConnectOptions, type Tidemark } from './connect/connect.ts';
export type { Duration } from './settings/duration.ts';
export type { KeepFinished, MaxBacklog, RateLimit } from './jobs/compound-options.ts';
export type { FoundJob, JobInfo } from './connect/job-info.ts';
export type { JobEvent, JobFailure } from './jobs/job-events.ts';
export type { CompletedJob } from './jobs/job-history.ts';
export { HandlerError } from './jobs/job-waits.ts';
export type { QueueJob } from './connect/queue-job.ts';
export type { AddOptions, CronOptions, ProcessOptions, QueueOptions } from './connect/queue-arguments.ts';
export type { RecurringJob } from './connect/recurring-jobs.ts';
export type { Queue } from './connect/queue.ts';
export type { SendOptions } from './connect/record-options.ts';
export { Postpone, RetryAfter, UnrecoverableError } from './jobs/retries.ts';
export type { ErrorListener, Worker } from './connect/shared-clients.ts';
export type { TopicEvent } from './connect/topic-event.ts';
export type { Topic, TopicOptions, TopicProcessOptions } from './connect/topic.ts';
export type { SendReceipt } from './connect/send-receipt.ts';
export type { ReadTopicOptions } from './connect/topic-reader.ts';
export type { TopicRecord } from './connect/topic-record.ts';
export { tracing, type TracingOptions } from './connect/tracing.ts';
export type { WorkerState, WorkerStatus } from './connect/worker-status.ts';
export type { TransactionBuffer } from './connect/transaction-buffer.ts';

export type { ProducerInterceptor } from './producer/interceptors.ts';
export { partitionForKey, roundRobinPartitioner, type Partitioner } from './producer/partitioner.ts';
export type { ProducerRecord } from './producer/producer-record.ts';
export type { ProducerOptions } from './producer/producer-options.ts';
export { Producer } from './producer/producer.ts';
export type { Receipt } from './producer/receipt.ts';
export type { PreparedOutcome, PreparedTransaction } from './transaction/prepared-transaction.ts';
export {
  PreparedTransactionEnded,
  ProducerFenced,
  TransactionNotVisible,
  TransactionOutcomeUnknown,
} from './transaction/transaction-errors.ts';
export type { Transaction } from './transaction/transaction.ts';

export type { AssignmentChange } from './consumer/all-partitions-assigner.ts';
export type { ConsumerBatch } from './consumer/consumer-batch.ts';
export type { ConsumerRecord } from './consumer/consumer-record.ts';
export type { RunOptions } from './consumer/consumer-run.ts';
export { Consumer, type ConsumerOptions } from './consumer/consumer.ts';
export type { UnreadDeletion } from './fetch/deleted-records.ts';
export { LogTruncationError, type ResumedTruncation } from './fetch/log-truncation.ts';
export type { CommittedOffset } from './group/committed-offsets.ts';
export type { GroupEvent } from './group/group-events.ts';
export { CommitFailed, type OffsetToCommit } from './group/offset-commits.ts';
export type { RebalanceListener } from './group/rebalance-listener.ts';

export type { ShareRecordHandler } from './queue/queue-run.ts';
export { ShareConsumer, type ShareConsumerOptions } from './queue/share-consumer.ts';
export type { ShareRecord } from './queue/share-record.ts';
export { readDeadLetterHeaders } from '@tidemark/record';
