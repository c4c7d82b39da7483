export { BindingCoordinator, type BindingChange } from './binding-coordinator.ts';
export { BindingPositions } from './binding-positions.ts';
export { readsOnlyIfBound } from './group-progress.ts';
