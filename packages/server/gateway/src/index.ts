export { consumeRecords } from './records/consume-records.ts';
export { readRecords } from './records/read-records.ts';
export type { ClusterAccess, GatewayContext } from './context.ts';
export { addJobs } from './queues/add-jobs.ts';
export { waitForJob, watchJobs } from './queues/follow-jobs.ts';
export {
  cancelJob,
  discardJobs,
  findJob,
  getJobCounts,
  listQueueJobs,
  resendJobs,
  runJobNow,
} from './queues/manage-jobs.ts';
export { processJobs } from './queues/process-jobs.ts';
export { QueueGateway } from './queues/queue-gateway.ts';
export { addFlow, getChildren } from './queues/flow-calls.ts';
export * as adminRequests from './admin/index.ts';
export { commitTransaction } from './transactions/commit-transaction.ts';
