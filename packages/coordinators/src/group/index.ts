export {
  GroupCoordinator,
  type AskingOf,
  type GroupCoordinatorOptions,
  type GroupCoordinatorSources,
  type ResponseOf,
} from './group-coordinator.ts';
export { type ServedOffset, type ServedOffsets } from './offset-topics.ts';
export { memberOverrides, shareResetOf } from './group-config.ts';
export { ShareStarts, type FoundStart, type ShareStart, type ShareStartsOptions } from './share-starts.ts';
export type { UninitializedPartition } from './share-initializer.ts';
export type { ShareStatePort } from './share-states.ts';
export { offsetsTopicSettings } from './offsets-topic.ts';
