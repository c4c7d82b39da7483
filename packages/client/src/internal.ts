// The entry point `@tidemark/client/internal`, for other packages of this repository. It is not published.
export { jobStates, storedJobStates } from './jobs/job-types.ts';
export type { CallStream, Connection, Transport } from './connection/transport.ts';
export {
  addFlowWith,
  borrowClient,
  childrenOf,
  closeDeadJobs,
  cronPage,
  keepResultsAsBytes,
  declareQueue,
  originOf,
  processRemotely,
  toRemoteAttempt,
  toResumable,
  waitForEnd,
} from './connect/internal-queue-calls.ts';
export { requireName, requireQueueName } from './settings/argument-checks.ts';
export { deadLetterTopicSpec } from './connect/provisioner.ts';
export {
  groupTransactionPrefix,
  isPlainUserName,
  loginTransactionPrefix,
  userTransactionPrefix,
} from './connect/transactional-ids.ts';
export type { SuspendOptions } from './queue/share-record.ts';
export { JobReleased } from './connect/remote-worker.ts';
export type {
  AttemptEnd,
  RemoteAttempt,
  RemoteProcessing,
  RemoteWorker,
  ResumableJob,
} from './connect/remote-worker.ts';
export type { AssignmentHandler } from './group/assignment-handler.ts';
export { CommittedOffsets } from './group/committed-offsets.ts';
export { ConsumerMembership } from './group/consumer-membership.ts';
export type { CoordinatorCaller, CoordinatorCallOptions } from './group/coordinator-calls.ts';
export { MEMBER_REMOVED_ERRORS, newMemberId } from './group/member-identity.ts';
export { GUARDED_RECORDS, MAX_RETRY_DELAY_MS, RetryState } from './group/retry-state.ts';
export { fixedSubscription } from './group/subscription.ts';
export { fencedAddresses } from './metadata/broker-addresses.ts';
export { wireIsolationLevel, wireTimestamp, type LookupSpec } from './metadata/offset-lookup.ts';
export { clockOf } from './settings/client-settings.ts';
export { consumerSettings } from './settings/consumer-settings.ts';
export { commitNumbered, ensureQueue } from './connect/internal-admin-calls.ts';
export { requiredInSyncReplicas } from './admin/partition-status.ts';
export { ownHeaders } from './connect/record-options.ts';
export { EncodedJson } from './connect/job-content.ts';
export { CommitRejected } from './connect/job-committer.ts';
export { findDeadPredecessors } from './jobs/dead-predecessors.ts';
export { isTransactionLost } from './transaction/transaction-errors.ts';
export { HOLD_PART } from './queue/share-record.ts';
export type { BorrowingCall } from './connect/shared-clients.ts';
