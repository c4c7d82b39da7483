export * from './coordinator/index.ts';
export * from './group/index.ts';
export * from './transaction/index.ts';
export * from './namespace/index.ts';
export * from './share-state/index.ts';
export * from './schedule/index.ts';
export * from './bindings/index.ts';
export type { SlotRequest } from './share-state/active-limiter.ts';
export { needsSlotCoordinator } from './share-state/share-state-coordinator.ts';
