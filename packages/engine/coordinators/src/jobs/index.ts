export type { ClosedDeadLetters, DeadLetterIndex } from './dead-letter-index.ts';
export { DeadLetterIndexes, type DeadLetterIndexesOptions } from './dead-letter-indexes.ts';
export { readLog } from './job-batches.ts';
export { JobMetrics, type GroupJobCounts } from './job-metrics.ts';
export type { ListedJob } from './job-page.ts';
export { JobQueries, type JobQueriesOptions, type PartitionJobCounts } from './job-queries.ts';
export { WaitingJobs } from './waiting-jobs.ts';
