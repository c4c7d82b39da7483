export { noPermits, type PermitResponse } from './rate-limiter.ts';
export { ShareStateClient, type ShareStateSummary } from './share-state-client.ts';
export { ShareStateCoordinator, type ShareStateCoordinatorOptions } from './share-state-coordinator.ts';
export { shareStateTopicSettings } from './share-state-topic.ts';
