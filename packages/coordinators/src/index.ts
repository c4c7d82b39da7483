export * from './coordinator/index.ts';
export * from './group/index.ts';
export * from './transaction/index.ts';
export * from './jobs/index.ts';
export * from './namespace/index.ts';
export * from './queue/index.ts';
export * from './schedule/index.ts';
export * from './job-ids/index.ts';
