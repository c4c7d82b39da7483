export { JobIdMemory } from './job-id-memory.ts';
export { JobIdRetention } from './job-id-retention.ts';
export { JobIds, type JobIdsOptions } from './job-ids.ts';
