// The entry point `@tidemark/client/internal`, for other packages of this repository. It is not published.
export { jobStates, storedJobStates } from './admin/job-types.ts';
export type { CallStream, Connection, Transport } from './connection/transport.ts';
export {
  addFlowWith,
  attemptOf,
  borrowClient,
  childrenOf,
  closeDeadJobs,
  keepResultsAsBytes,
  processRemotely,
} from './connect/internal-queue-calls.ts';
export { requireQueueName } from './connect/argument-checks.ts';
export { JobReleased } from './connect/remote-worker.ts';
export type { RemoteProcessing, RemoteWorker } from './connect/remote-worker.ts';
export { exchangeOf } from './request/request-headers.ts';
export type { JobAttempt } from './connect/job-attempt.ts';
export { EncodedJson } from './connect/job-content.ts';
