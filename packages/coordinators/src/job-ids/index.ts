export { JobIdMemory } from './job-id-memory.ts';
export { JobIds, type JobIdsOptions } from './job-ids.ts';
