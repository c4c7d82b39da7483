// The entry point `@tidemark/client/internal`, for other packages of this repository. It is not published.
export { jobStates, storedJobStates } from './admin/job-types.ts';
export type { CallStream, Connection, Transport } from './connection/transport.ts';
export {
  addFlowWith,
  borrowClient,
  childrenOf,
  closeDeadJobs,
  keepResultsAsBytes,
  declareQueue,
  processRemotely,
  toRemoteAttempt,
  toResumable,
  waitForEnd,
} from './connect/internal-queue-calls.ts';
export { requireQueueName } from './connect/argument-checks.ts';
export type { SuspendOptions } from './queue/remote-member.ts';
export { JobReleased } from './connect/remote-worker.ts';
export type {
  AttemptEnd,
  RemoteAttempt,
  RemoteProcessing,
  RemoteWorker,
  ResumableJob,
} from './connect/remote-worker.ts';
export { exchangeOf } from './request/request-headers.ts';
export { ownHeaders } from './connect/record-options.ts';
export { EncodedJson } from './connect/job-content.ts';
