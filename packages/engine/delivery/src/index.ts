export { BacklogLimits } from './backlog/backlog-limits.ts';
export { JobMetrics } from './backlog/job-metrics.ts';
export type { ListedJob } from './backlog/job-page.ts';
export { JobQueries, type PartitionJobCounts } from './backlog/job-queries.ts';
export { RecordCounter } from './backlog/record-counter.ts';
export { shareSubscriptions, type Subscribe } from './backlog/share-subscriptions.ts';
export { WaitingJobs } from './backlog/waiting-jobs.ts';
export type { DeadLetterAction } from './dead-letters/close-request.ts';
export type { ClosedDeadLetters, DeadLetterIndex } from './dead-letters/dead-letter-index.ts';
export { DeadLetterIndexes } from './dead-letters/dead-letter-indexes.ts';
export { DeadLetterRetention } from './dead-letters/dead-letter-retention.ts';
export { DeadLetterWriter } from './dead-letters/dead-letter-writer.ts';
export { EventLogRetention } from './job-events/event-log-retention.ts';
export { QueueCheckpoints } from './job-events/queue-checkpoints.ts';
export { EventLogs } from './job-events/event-logs.ts';
export { identifyJob } from './job-events/job-identity.ts';
export { JobIdMemory } from './job-ids/job-id-memory.ts';
export { JobIdRetention } from './job-ids/job-id-retention.ts';
export { JobIds } from './job-ids/job-ids.ts';
export { ActiveLimiterClient } from './share-partition/active-limiter-client.ts';
export { RateLimiterClient } from './share-partition/rate-limiter-client.ts';
export { RecordInspector } from './share-partition/record-inspector.ts';
export { ShareActivator } from './share-partition/share-activator.ts';
export {
  shareFetchSizeBytes as sizeOfDeliveries,
  type ShareFetchResult,
} from './share-partition/share-fetch.ts';
export type { AcquiredBatches } from './share-partition/share-leader-types.ts';
export { NOTHING_ACQUIRED } from './share-partition/share-leader-types.ts';
export { ShareMemberVerifier } from './share-partition/share-member-verifier.ts';
export { SharePartitionLeader } from './share-partition/share-partition-leader.ts';
export { SharePartitions, type SharePartitionsOptions } from './share-partition/share-partitions.ts';
export {
  queueSettings,
  shareGroupSettings,
  type ShareGroupSettings,
} from './share-partition/share-settings.ts';
export { DerivedJobIds } from './job-ids/derived-job-ids.ts';
export type { StoredJobEvent } from './job-results/job-event-reads.ts';
export { JobEventSession, type JobEventQuery, type JobEventResult } from './job-results/job-event-session.ts';
export { JobResults } from './job-results/job-results.ts';
export { LedEventLogs } from './job-events/led-event-logs.ts';
export { CancellationChecks } from './cancellations/cancellation-checks.ts';
export { Cancellations } from './cancellations/cancellations.ts';
export { FlowCalls, type NewParent } from './flows/flow-calls.ts';
export { FlowJobRetention } from './flows/flow-job-retention.ts';
export { RecordIds } from './record-ids/record-ids.ts';
export type { KeptRecord } from './share-partition/lock-transfers.ts';
export type { RetentionHold } from './share-partition/share-retention.ts';
