// The streams that the gateway serves, each under the name of its RPC.

export { waitForJob, watchJobs } from './queues/follow-jobs.ts';
export { processJobs } from './queues/process-jobs.ts';
export { consumeRecords } from './records/consume-records.ts';
export { readRecords } from './records/read-records.ts';
