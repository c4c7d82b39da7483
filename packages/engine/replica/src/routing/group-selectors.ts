// Which records a consumer group gets: the ones that match both its bindings and its filter settings.

import { activeBindings, type MetadataImage, parseGroupFilter } from '@tidemark/controller';
import type { RecordFilter } from '@tidemark/filter';
import type { RecordSelector } from '../fetch/batch-trimmer.ts';
import type { Partition } from '../partition.ts';
import type { GroupRoutes } from './group-routes.ts';

/** Matches the records that both match. Undefined stands for all records. */
export function intersectSelectors(
  one: RecordSelector | undefined,
  other: RecordSelector | undefined,
): RecordSelector | undefined {
  if (one === undefined || other === undefined) return one ?? other;
  return { matches: (record) => one.matches(record) && other.matches(record) };
}

export class GroupSelectors {
  readonly #image: () => MetadataImage;
  readonly #routes: GroupRoutes;
  /**
   * Cache of parsed filters. The key is the immutable settings object of a group, so changed settings get a
   * new entry.
   */
  readonly #filters = new WeakMap<object, RecordFilter | undefined>();

  constructor(image: () => MetadataImage, routes: GroupRoutes) {
    this.#image = image;
    this.#routes = routes;
  }

  /**
   * Returns the selector for a group's bindings and filter, or undefined if the group gets all records. It is
   * valid for records that were read before this call.
   */
  of(partition: Partition, groupId: string): RecordSelector | undefined {
    const route = this.#routes.stored(partition, groupId);
    return intersectSelectors(route, this.#filterOf(groupId));
  }

  isBound({ topicId }: Partition, groupId: string): boolean {
    return this.#image().bindings(topicId)?.get(groupId) !== undefined;
  }

  /** Whether the group has filter settings, or is bound to any topic. */
  isFiltered(groupId: string): boolean {
    return this.#filterOf(groupId) !== undefined || this.#image().boundTopics(groupId).length > 0;
  }

  /** Whether the group gets every record that is written now. */
  getsAllNewRecords(groupId: string): boolean {
    const image = this.#image();
    return (
      this.#filterOf(groupId) === undefined &&
      image
        .boundTopics(groupId)
        .every(({ id }) =>
          activeBindings(image.bindings(id)!.get(groupId)).some(({ type }) => type === 'fanout'),
        )
    );
  }

  #filterOf(groupId: string): RecordFilter | undefined {
    const settings = this.#image().groupConfigs(groupId);
    if (settings.size === 0) return undefined;
    if (!this.#filters.has(settings)) this.#filters.set(settings, parseGroupFilter(settings));
    return this.#filters.get(settings);
  }
}
