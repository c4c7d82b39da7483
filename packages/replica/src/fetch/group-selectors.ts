// Which records a consumer group gets: the ones that match both its bindings and its filter settings.

import { parseGroupFilter, type MetadataImage } from '@tidemark/controller';
import type { RecordFilter } from '@tidemark/filter';
import type { Partition } from '../partition.ts';
import type { RecordSelector } from './batch-trimmer.ts';

/** The stored bindings of groups. */
export interface GroupRoutes {
  /** Undefined if the group is not bound to the topic. */
  stored(
    partition: Partition,
    groupId: string,
  ): (RecordSelector & { readonly startOffset: number }) | undefined;
  /** Whether the group is bound to any topic. */
  isBound(groupId: string): boolean;
}

export class GroupSelectors {
  readonly #image: () => MetadataImage;
  readonly #routes: GroupRoutes;
  /** By the settings of a group, which are immutable. */
  readonly #filters = new WeakMap<object, RecordFilter | undefined>();

  constructor(image: () => MetadataImage, routes: GroupRoutes) {
    this.#image = image;
    this.#routes = routes;
  }

  /** Valid for records that were read before the call. Undefined if the group gets all of them. */
  of(partition: Partition, groupId: string): RecordSelector | undefined {
    const route = this.#routes.stored(partition, groupId);
    const filter = this.#image().allows('consumerFilters') ? this.#filterOf(groupId) : undefined;
    if (route === undefined || filter === undefined) return route ?? filter;
    return { matches: (record) => route.matches(record) && filter.matches(record) };
  }

  /** Whether the group has filter settings, or is bound to any topic. */
  isFiltered(groupId: string): boolean {
    return this.#filterOf(groupId) !== undefined || this.#routes.isBound(groupId);
  }

  #filterOf(groupId: string): RecordFilter | undefined {
    const settings = this.#image().groupConfigs(groupId);
    if (settings.size === 0) return undefined;
    if (!this.#filters.has(settings)) this.#filters.set(settings, parseGroupFilter(settings));
    return this.#filters.get(settings);
  }
}
