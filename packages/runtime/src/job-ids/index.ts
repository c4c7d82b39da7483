export { JobAdmission } from './job-admission.ts';
export { JobIdMemory } from './job-id-memory.ts';
export { JobIds, type JobIdsOptions } from './job-ids.ts';
