export * from './backoff.ts';
export * from './byte-budget.ts';
export * from './cancellation.ts';
export * from './periodic-task.ts';
export * from './retry.ts';
export * from './sleeper.ts';
