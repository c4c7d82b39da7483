export { readWholeFile, replaceFile } from './disk/atomic-file.ts';
export type { AppendBatch, AppendInfo, AppendOptions, AppendResult } from './append/appender.ts';
export type { CleanableRange } from './compaction/cleanable-range.ts';
export { defaultCleanerSettings } from './compaction/cleaner-settings.ts';
export type { LogDirEvents, LogDirSettings } from './log-dir-context.ts';
export type { CleaningReport } from './compaction/log-compaction.ts';
export {
  defaultLogConfig,
  isCompacted,
  type CleanupPolicy,
  MAX_BATCH_BYTES as MAX_APPEND_BATCH_BYTES,
  type LogConfig,
} from './log-config.ts';
export {
  DISK_FULL_MESSAGE,
  isDataLossError,
  isCausedByFullDisk,
  isCausedByOpenFailure,
} from './disk/disk-failure.ts';
export type { SpaceLevel, SpaceStatus } from './disk/disk-space.ts';
export type { JournalLimits } from './journal/journal-context.ts';
export { hasJournalEntries } from './journal/journal-file.ts';
export { WRITE_BUFFER_BYTES } from './disk/write-buffers.ts';
export { JOURNAL_BUFFER_BYTES } from './journal/journal-ring.ts';
export { LogManager, type LogManagerOptions } from './log-manager.ts';
export type { HostedPartition } from './partition-directories.ts';
export { ACCEPT_LOSS_FILE } from './disk/segment-files.ts';
export type { CommittedBatches, CommittedResult } from './read/committed-reader.ts';
export type { ReadBatches, ReadOptions, ReadResult } from './read/log-reader.ts';
export { PartitionLog } from './partition-log.ts';
export { decodeProducerSnapshot } from './producer/producer-snapshot.ts';
export { addSequence, sequenceDistance } from './producer/producer-sequences.ts';
export { findRecordByTime, largestRecordTime, type TimestampedOffset } from './read/record-time.ts';
export { LeaderEpochCache } from './recovery/leader-epoch-cache.ts';
export { isExpired } from './retention/retention.ts';
export { countWorthThinning, presentAfter } from './retention/thinning-plan.ts';
export type { SearchPlan } from './search/log-search.ts';
export type { IndexingOptions } from './search/search-index-builder.ts';
export {
  ABORTED_TRANSACTION_BYTES,
  readAbortedTransaction,
  type AbortedTransaction,
} from './indexes/aborted-transaction.ts';
export { DEFAULT_INLINE_BYTES, type BatchWorker, type FinishedTask } from './offload/batch-worker.ts';
export { EventLoopBudget } from './offload/event-loop-budget.ts';
