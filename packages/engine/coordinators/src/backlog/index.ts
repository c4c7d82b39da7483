export { BacklogLimits } from './backlog-limits.ts';
export { shareSubscriptions } from './share-subscriptions.ts';
