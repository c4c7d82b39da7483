export {
  brokerOverview,
  requireRegisteredBroker,
  setDrained,
  drainLeaders,
  restoreLeaders,
  type BrokerRow,
} from './cluster/brokers.ts';
export { clusterActivity } from './cluster/activity.ts';
export { brokerState, brokerStatuses, nodeAddress } from './cluster/broker-status.ts';
export { freeDiskPercent, diskOverview, type BrokerDisk, type TopicSize } from './cluster/disk-usage.ts';
export { healthWithDrained, type HealthWithDrained } from './cluster/health.ts';
export { quorumOverview, observerToAdd } from './cluster/quorum.ts';
export { nodesOf, checkRestart, awaitRestartable } from './cluster/restart-check.ts';
export { restartRows, type RestartRow } from './cluster/restart-rules.ts';
export { emptyBrokers, type ScalingOptions } from './cluster/scaling.ts';
export {
  latestDeadLetters,
  deadLetterTopics,
  findDeadLetter,
  type DeadLetterTopic,
  type DeadLetterRow,
} from './dead-letters/dead-letter-list.ts';
export { inspectBacklog } from './backlog/backlog.ts';
export { BACKLOG_CAUSE_TYPES, type Backlog, type BacklogCause } from './backlog/backlog-types.ts';
export { groupScope } from './backlog/group-scope.ts';
export { listGroupJobs } from './backlog/job-list.ts';
export { largestBacklogs } from './backlog/largest-backlogs.ts';
export { requireDeadLetterTopic } from './dead-letters/dead-letters.ts';
export { redeliverRecords } from './dead-letters/redeliver-records.ts';
export { type GroupRates } from './groups/group-changes.ts';
export { deleteTopicOffsets } from './groups/offset-deletion.ts';
export { skipGroupRecord } from './groups/record-skip.ts';
export { memberName, rebalanceText, diagnoseGroup, type GroupDiagnosis } from './groups/group-diagnosis.ts';
export {
  fetchGroupStatus,
  groupRows,
  topicLags,
  groupOverview,
  inspectGroup,
  lagPrecision,
  type LagPrecision,
  type GroupPartitionRow,
  type GroupStatus,
} from './groups/group-status.ts';
export { GroupWatch, type GroupObservation } from './groups/group-watch.ts';
export {
  planOffsetReset,
  planGroupClone,
  applyOffsetReset,
  type SeekRow,
  type OffsetReset,
} from './groups/offset-reset.ts';
export { bindingsIn, formatBinding, listBindings, type BindingSet } from './groups/group-bindings.ts';
export { formatAcl, checkAcl } from './manifest/acl-entry.ts';
export { clusterManifest, manifestChanges } from './manifest/cluster-manifest.ts';
export { applyChanges } from './manifest/manifest-apply.ts';
export { type ManifestChange } from './manifest/manifest-change.ts';
export { MAX_MANIFEST_BYTES, parseManifest, type Manifest } from './manifest/manifest.ts';
export { omittedRetention, unattendedChanges, unattendedConflicts } from './manifest/unattended-plan.ts';
export { balanceLeaderPlan, leaderChanges, type LeaderChange } from './moves/leader-plan.ts';
export { planLeaderRebalance, changeLeaders } from './moves/leader-rebalance.ts';
export {
  fetchPartitionPlacements,
  previewMoves,
  executeMoves,
  requireFitTargets,
  requireNoMoves,
  misplacedPartitions,
  followMoves,
  type MovePreview,
  type SizedPartition,
} from './moves/partition-moves.ts';
export {
  parseReassignment,
  reassignmentFile,
  proposeReassignment,
  type PlannedPartition,
} from './moves/reassignment-plan.ts';
export { removeThrottle } from './moves/reassignment-throttle.ts';
export {
  currentAssignment,
  beginReassignment,
  verifyReassignment,
  cancelMoves,
  type MoveRow,
  type ReassignmentOptions,
} from './moves/reassignment.ts';
export {
  planRebalance,
  planEvacuation,
  planReplacement,
  planReplicationFactor,
} from './moves/replica-rebalance.ts';
export {
  RESPONSE_TIMEOUT_MS,
  undefinedOnError,
  type ClientConfig,
  type OperationContext,
} from './operation-context.ts';
export { OperationError, type OperationProblem } from './operation-error.ts';
export { startingOffset, type OffsetSpec } from './partitions/offset-spec.ts';
export { explainPartition } from './partition-explanation/partition-explanation.ts';
export type {
  ExplainedReplica,
  LeaderCandidate,
  NextStep,
  PartitionExplanation,
  Writability,
} from './partition-explanation/partition-explanation.ts';
export { electUncleanly } from './partitions/unclean-election.ts';
export { diagnosePartition, electPartitionLeader } from './partitions/partition-leader.ts';
export {
  formatPartitions,
  formatPartition,
  formatRecordAddress,
  type RecordAddress,
} from './partitions/partition-names.ts';
export { noSuchPartition, selectPartitions, type TopicSelector } from './partitions/partition-selection.ts';
export {
  unstablePartitions,
  findBlockedReads,
  findUnstablePartitions,
  type OpenTransaction,
  type UnstablePartition,
} from './partitions/unstable-partitions.ts';
export { changeQueueOptions, formatQueueFlags, parseQueueFlags } from './queues/queue-flags.ts';
export { jobOfRecord, keyBlockOf, searchJob } from './queues/job-search.ts';
export { formatQueueOption, type QueueFlags, type QueueOptions } from './queues/queue-options.ts';
export {
  queueOverview,
  inspectQueue,
  queueNames,
  setGroupPaused,
  setQueuePaused,
  requireQueue,
  type QueueRow,
} from './queues/queues.ts';
export {
  MAX_RECORDS_PER_LINE,
  formatReceiptLine,
  parseReceiptLine,
  type ReceiptLine,
} from './receipts/receipt-line.ts';
export { RECEIPT_VERDICTS, type VerifyFinding } from './receipts/receipt-verifier.ts';
export { ReceiptWindows, type NumberedReceipt } from './receipts/receipt-windows.ts';
export { RecordChecksum } from './receipts/record-checksum.ts';
export { verifyReceipts, type VerifySummary } from './receipts/verify-receipts.ts';
export { deletionNote } from './records/deleted-records.ts';
export {
  type ConsumerGroupProgress,
  type ShareGroupProgress,
  type GroupProgress,
  type TraceGap,
} from './records/group-progress.ts';
export { browseRecords, type BrowseCursor } from './records/record-browsing.ts';
export { deliveryStates, recordDeliveries } from './records/record-delivery.ts';
export { lookUpRecords } from './records/record-lookup.ts';
export { isCopiedHeader, sendRecord } from './records/send-record.ts';
export { withinBrokerTimeout } from './records/partition-bounds.ts';
export { readRecord, noRecordError } from './records/read-record.ts';
export {
  resolveReadRanges,
  requirePartitions,
  topicReadRanges,
  type PartitionReadRange,
  type RangeOptions,
} from './records/record-range.ts';
export {
  searchRecords,
  searchSelectors,
  type RangeSearch,
  type SearchStats,
  type SearchOptions,
} from './records/record-search.ts';
export { readRecordTrace, type RecordTrace } from './records/record-trace.ts';
export { type HeaderView, type RecordView } from './records/record-view.ts';
export { type RecordTransaction } from './records/transaction-outcome.ts';
export { requireRecurring, rescheduleRecurring, runRecurring } from './schedules/recurring-records.ts';
export { formatAccessReason } from './security/access-reason.ts';
export { type Application } from './security/application-acls.ts';
export { planApplication, setUpApplication } from './security/application-setup.ts';
export {
  findPasswordListeners,
  type PasswordListener,
  type PasswordListeners,
} from './security/password-listeners.ts';
export { namespaceContents, type NamespaceContents } from './security/namespace-contents.ts';
export { generatePasswords, setPasswords, type GeneratedPassword } from './security/passwords.ts';
export { describeSettings, planSettingChange } from './settings/settings.ts';
export { planRecordDeletion, type PlannedRecordDeletion } from './topics/record-deletion.ts';
export { prepareTopicCopy, copyRecords } from './topics/topic-copy.ts';
export { inspectTopic, type PartitionRow } from './topics/topic-inspection.ts';
export { awaitPartitionCount } from './topics/topic-propagation.ts';
export { summarizeTopics, type TopicSummary } from './topics/topic-summaries.ts';
export { topicRow, topicOverview, type ListedTopic } from './topics/topic-overview.ts';
export { measureBlockedOffsets } from './transactions/blocked-offsets.ts';
export { differingSettings, type SettingValue } from './settings/broker-differences.ts';
