export {
  GroupCoordinator,
  type PendingGroupResponse,
  type GroupCoordinatorOptions,
  type GroupResponseOf,
} from './group-coordinator.ts';
export { type ResolvedOffset } from './offset-topics.ts';
export { memberOverrides, shareOffsetResetPolicy } from './group-config.ts';
export { ShareStartOffsetResolver, type ResolvedStartOffset } from './share-start-offset-resolver.ts';
export type { ShareStatePort } from './share-state-port.ts';
export { offsetsTopicSettings } from './offsets-topic.ts';
export { ConsumerLag } from './consumer-lag.ts';
export { queueGroupChecks, type CheckQueueGroup } from './queue-group-checks.ts';
export { queueGroupRemovals, type RemoveQueueGroup } from './queue-group-removals.ts';
