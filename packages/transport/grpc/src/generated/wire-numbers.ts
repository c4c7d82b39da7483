// Generated from proto/ by packages/transport/grpc/generate.js; do not edit.

export const AbortedTransactionField = {
  producerId: 1,
  firstOffset: 2,
} as const;

export const AcksValue = {
  ACKS_UNSPECIFIED: 0,
  ACKS_NONE: 1,
  ACKS_LEADER: 2,
  ACKS_ALL: 3,
} as const;

export const AcquiredRecordsField = {
  firstOffset: 1,
  lastOffset: 2,
  deliveryCount: 3,
  start: 4,
} as const;

export const AddJobsRequestField = {
  queue: 1,
  jobs: 2,
  retryAgeMs: 3,
} as const;

export const CancelledRecordsField = {
  topicId: 1,
  partition: 2,
  offsets: 3,
} as const;

export const CommitTransactionRequestField = {
  writes: 1,
  consumed: 2,
  sequence: 3,
} as const;

export const CommitTransactionResponseField = {
  duplicate: 1,
  receipts: 2,
} as const;

export const ConsumedRecordsField = {
  resumeToken: 1,
  deliveryIds: 2,
} as const;

export const ErrorDetailField = {
  code: 1,
  name: 2,
  message: 3,
  retriable: 4,
  controller: 5,
} as const;

export const FetchPartitionResultField = {
  topic: 1,
  topicId: 2,
  partition: 3,
  error: 4,
  highWatermark: 5,
  lastStableOffset: 6,
  logStartOffset: 7,
  leaderEpoch: 8,
  batches: 9,
  currentLeader: 11,
  positionId: 12,
  abortedTransactions: 13,
  filtered: 14,
  preferredReadReplica: 16,
} as const;

export const FetchStreamResponseField = {
  results: 1,
} as const;

export const ForwardCallsRequestField = {
  calls: 1,
} as const;

export const ForwardCallsResponseField = {
  outcomes: 1,
} as const;

export const ForwardProduceRequestField = {
  batches: 1,
} as const;

export const ForwardProduceResponseField = {
  results: 1,
} as const;

export const ForwardedBatchField = {
  correlationId: 1,
  principal: 2,
  host: 3,
  clientId: 4,
  traceparent: 5,
  acks: 6,
  topicId: 7,
  partition: 8,
  leaderEpoch: 9,
  batch: 10,
  resendAgeMs: 11,
  transactionalId: 12,
} as const;

export const ForwardedCallField = {
  id: 1,
  cancel: 2,
  path: 3,
  principal: 4,
  host: 5,
  clientId: 6,
  timeoutMs: 7,
  request: 8,
} as const;

export const ForwardedOutcomeField = {
  id: 1,
  errorCode: 2,
  errorMessage: 3,
  response: 4,
} as const;

export const ForwardedResultField = {
  correlationId: 1,
  throttleMs: 2,
  error: 3,
  baseOffset: 4,
  duplicate: 5,
  droppedRecords: 6,
  storedRecords: 7,
  acceptableRecords: 8,
} as const;

export const HeaderField = {
  key: 1,
  value: 2,
} as const;

export const LeaderHintField = {
  leaderId: 1,
  leaderEpoch: 2,
} as const;

export const NewJobField = {
  data: 1,
  id: 2,
  key: 3,
  name: 4,
  headers: 5,
  priority: 6,
  delayMs: 7,
  deliverAtMs: 8,
  debounceMs: 9,
  attempts: 10,
  backoffMs: 11,
  backoffDelaysMs: 12,
  jitter: 13,
  timeoutMs: 14,
  revision: 15,
  retryId: 16,
} as const;

export const NewRecordField = {
  key: 1,
  value: 2,
  headers: 3,
  timestampMs: 4,
  deliverAtMs: 5,
  delayMs: 6,
  id: 7,
} as const;

export const OriginalRecordField = {
  index: 1,
  offset: 2,
  leaderEpoch: 3,
} as const;

export const ProducePartitionField = {
  topic: 1,
  topicId: 2,
  partition: 3,
  currentLeaderEpoch: 4,
  batches: 5,
  canSplit: 7,
} as const;

export const ProducePartitionResultField = {
  topic: 1,
  topicId: 2,
  partition: 3,
  error: 4,
  baseOffset: 5,
  logAppendTimeMs: 6,
  logStartOffset: 7,
  leaderEpoch: 8,
  inSyncReplicas: 9,
  onDisk: 10,
  duplicate: 11,
  currentLeader: 12,
  duplicateJobs: 13,
  replacingJobs: 20,
  invalidRecords: 14,
  fittingRecords: 15,
  originals: 21,
} as const;

export const ProduceRecordStreamRequestField = {
  start: 1,
  write: 2,
  heartbeat: 3,
} as const;

export const ProduceRecordStreamResponseField = {
  started: 1,
  result: 2,
  heartbeat: 3,
} as const;

export const ProduceRecordsRequestField = {
  topic: 1,
  partition: 2,
  records: 3,
  acks: 4,
} as const;

export const ProduceRecordsResponseField = {
  receipts: 1,
} as const;

export const ProduceRequestField = {
  acks: 1,
  timeoutMs: 2,
  partitions: 3,
  transactionalId: 4,
  partitionsAdded: 5,
  queue: 6,
} as const;

export const ProduceResponseField = {
  results: 1,
  throttleMs: 2,
} as const;

export const ProduceStreamRequestField = {
  correlationId: 1,
  request: 2,
  traceparent: 3,
} as const;

export const ProduceStreamResponseField = {
  correlationId: 1,
  response: 2,
} as const;

export const ReadRecordsResponseField = {
  started: 1,
  records: 2,
  caughtUp: 3,
  gap: 4,
  heartbeat: 5,
  warning: 6,
  resumeToken: 7,
} as const;

export const ReceivedRecordField = {
  deliveryId: 1,
  topic: 2,
  partition: 3,
  offset: 4,
  timestampMs: 5,
  key: 6,
  value: 7,
  headers: 8,
  omittedBytes: 9,
  usedAttempts: 10,
  suspect: 11,
} as const;

export const ReceivedRecordsField = {
  records: 1,
  deliveryId: 2,
} as const;

export const RecordReceiptField = {
  error: 1,
  partition: 2,
  offset: 3,
  duplicate: 4,
} as const;

export const ShareAcknowledgeResponseField = {
  error: 1,
  results: 2,
  lockDurationMs: 3,
  throttleMs: 4,
} as const;

export const ShareAcknowledgeResultField = {
  topic: 1,
  topicId: 2,
  partition: 3,
  error: 4,
  currentLeader: 5,
  keptOffsets: 6,
  cancelledOffsets: 7,
} as const;

export const ShareCallResultField = {
  correlationId: 1,
  fetch: 2,
  acknowledge: 3,
} as const;

export const ShareFetchResponseField = {
  error: 1,
  results: 2,
  throttleMs: 3,
  lockDurationMs: 4,
  waitedMs: 5,
  rateLimited: 6,
  deliveryLimit: 7,
  prefetchLimited: 8,
} as const;

export const ShareFetchResultField = {
  topic: 1,
  topicId: 2,
  partition: 3,
  error: 4,
  currentLeader: 5,
  acquired: 6,
  batches: 7,
} as const;

export const ShareStartRuleValue = {
  SHARE_START_RULE_UNSPECIFIED: 0,
  SHARE_START_RULE_REPORT: 1,
  SHARE_START_RULE_CONFIRM: 2,
  SHARE_START_RULE_ALONE: 3,
} as const;

export const ShareStreamResponseField = {
  results: 1,
  cancelled: 2,
  fenced: 3,
  paused: 4,
} as const;

export const TopicRecordsField = {
  topic: 1,
  partition: 2,
  records: 3,
} as const;

export const TransactionSequenceField = {
  transactionalId: 1,
  number: 2,
} as const;

export const WatchMetadataResponseField = {
  metadata: 1,
  onlyChanges: 2,
} as const;

export const WriteResultField = {
  receipts: 1,
  resumeToken: 2,
} as const;
