export { CoordinatedPartition } from './coordinated-partition.ts';
export { Coordinator } from './coordinator.ts';
export { defaultCoordinatorLimits, type CoordinatorLimits } from './coordinator-options.ts';
export { coordinatorOf, InternalTopic } from './internal-topic.ts';
