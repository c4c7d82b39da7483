export type { BatchTrimmer, RecordSelector } from './fetch/batch-trimmer.ts';
export { DownloadQueue } from './fetch/download-queue.ts';
export * from './fetch/fetch-purgatory.ts';
export type { PositionLimits, PositionOutcome, ReaderPosition } from './fetch/position-reader.ts';
export { fetchSizeBytes } from './fetch/fetch.ts';
export * from './fetch/fetch-session.ts';
export * from './produce/internal-producer.ts';
export type * from './produce/write-intent.ts';
export * from './partition.ts';
export { sizeOfBatchesAt } from './fetch/partition-read.ts';
export { describeReplica } from './replica-description.ts';
export * from './replica-manager.ts';
export type * from './replica-manager-options.ts';
export * from './replica-observer.ts';
export * from './requests.ts';
export * from './retention-floors.ts';
export * from './topic-settings.ts';
export { addSequence } from '@tidemark/log';
export type { StoredPrefix } from './produce/resent-batch.ts';
export * from './produce/transaction-participants.ts';
export * from './produce/transactions.ts';
export { findTopicIn } from './hosted-partitions.ts';
export type { ReplicationSettings } from './replication/replication-settings.ts';
export { RecordSearch, type RecordSearchRequest } from './search/record-search.ts';
export type { FoundRecord } from './search/search-page.ts';
export { batchedCalls } from './calls/batched-calls.ts';
export {
  brokerCalls,
  callPeer,
  type BrokerCalls,
  type CallContext,
  leaderOf,
  RETRIABLE_AT_COORDINATOR,
} from './calls/broker-calls.ts';
export { readPartition } from './fetch/partition-read.ts';
export {
  deliverableBatches,
  fetchedBatches,
  type ReadBatch,
  type LogRead,
  acquiredBatchBytes,
} from './fetch/read-batches.ts';
export { AppendTimes, type AppendedRange } from './produce/append-times.ts';
export {
  JOB_ID_CLAIM_LOST,
  type JobIdClaim,
  type JobIdClaimRequest,
  type JobIdClaimant,
  type JobIdClaims,
} from './produce/job-admission.ts';
export type { BacklogAdmission, BacklogRejection } from './produce/checks/backlog-limit.ts';
export { recordIndexes } from './produce/unroutable-records.ts';
export {
  type JobTransaction,
  type PartitionBatches,
  type StoredJob,
  readJobsInBatch,
} from './produce/job-batches.ts';
export { waitForCommit } from './produce/acknowledgement.ts';
export { maxCompressibleBytes } from './produce/topic-compression.ts';
export type { ScheduleLimit } from './produce/preparations/count-schedules.ts';
export type { ProducePath } from './produce/produce.ts';
export type { ProduceFeatures } from './produce/stages.ts';
export { LeadingReplica } from './replication/leading-replica.ts';
export { CpuThrottle } from './search/cpu-throttle.ts';
export { checkAccessMode, checkReadable } from './access-mode.ts';
export { intersectSelectors } from './routing/group-selectors.ts';
export type * from './remote-tier.ts';
export type { UnifiedLog } from './unified-log.ts';
export { applyLocalRetention } from './local-retention.ts';
export type { RequestedRecordId } from './produce/pending-append.ts';
export type { RecordIdIndexes } from './produce/preparations/check-record-ids.ts';
export { isRolledBack } from './restored-tail.ts';
