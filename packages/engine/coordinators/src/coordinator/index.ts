export {
  CoordinatedPartition,
  type CoordinatorState,
  type WithoutRequestId,
} from './coordinated-partition.ts';
export { Coordinator, type CoordinatorConfig, type CoordinatorStatus } from './coordinator.ts';
export {
  defaultCoordinatorLimits,
  type CoordinatedPartitionOptions,
  type CoordinatorLimits,
  type CoordinatorOptions,
} from './coordinator-options.ts';
export { coordinatorOf, InternalTopic, type InternalTopicSettings } from './internal-topic.ts';
export { type PendingResponse } from './pending-requests.ts';
