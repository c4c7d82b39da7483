// The unary calls that the gateway serves, each under the name of its RPC.

export * from './admin/index.ts';
export { addJobs } from './queues/add-jobs.ts';
export { addFlow, getChildren } from './queues/flow-calls.ts';
export {
  cancelJob,
  discardJobs,
  findJob,
  getJobCounts,
  listQueueJobs,
  resendJobs,
  runJobNow,
} from './queues/manage-jobs.ts';
export { deleteRecurringJob, listRecurringJobs, putRecurringJob } from './queues/recurring-jobs.ts';
export { commitTransaction } from './transactions/commit-transaction.ts';
