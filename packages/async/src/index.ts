export * from './byte-budget.ts';
export * from './periodic-task.ts';
export { Pauses, RetryPause, retried } from './pauses.ts';
