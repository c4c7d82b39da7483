// Applies the bindings in the metadata to records.
//
// Contract: if `current` matches a record that is appended in the same turn, `stored` matches it from then
// on, on every leader.

import {
  activeBindings,
  type GroupBindings,
  type MetadataImage,
  type StoredBinding,
  type TopicBindings,
} from '@tidemark/controller';
import type { TopicId } from '@tidemark/core';
import { BindingMatcher } from '@tidemark/filter';
import type { RecordSelector } from '../fetch/batch-trimmer.ts';
import type { Partition } from '../partition.ts';
import { PartitionRoute } from './partition-route.ts';

interface CompiledBindings {
  readonly matcher: BindingMatcher<StoredBinding>;
  /**
   * Cache of each partition's route. The key is the latest leader epoch entry of the partition's log, so a
   * new epoch gets a new route.
   */
  readonly routes: WeakMap<object, PartitionRoute>;
}

export class GroupRoutes {
  readonly #image: () => MetadataImage;
  readonly #stored = new WeakMap<GroupBindings, CompiledBindings>();
  readonly #current = new WeakMap<GroupBindings | TopicBindings, BindingMatcher>();

  constructor(image: () => MetadataImage) {
    this.#image = image;
  }

  /**
   * Returns the selector for stored records, which applies the bindings that the group had at each record's
   * offset. It is valid for records that were read before this call. Undefined if the group is not bound to
   * the topic.
   */
  stored(partition: Partition, groupId: string): PartitionRoute | undefined {
    const bindings = this.#image().bindings(partition.topicId)?.get(groupId);
    if (bindings === undefined) return undefined;
    const { matcher, routes } = cached(this.#stored, bindings, () => ({
      matcher: new BindingMatcher([...bindings.values()]),
      routes: new WeakMap<object, PartitionRoute>(),
    }));
    return cached(
      routes,
      partition.log.leaderEpochs.at(-1) ?? partition,
      () => new PartitionRoute(partition, bindings, matcher),
    );
  }

  /**
   * Returns the selector for records that are appended now, which applies the active bindings of the group,
   * or of all groups if `groupId` is omitted. Undefined if no such group is bound to the topic.
   */
  current(topicId: TopicId, groupId?: string): RecordSelector | undefined {
    const groups = this.#image().bindings(topicId);
    if (groups === undefined) return undefined;
    if (groupId === undefined)
      return cached(
        this.#current,
        groups,
        () => new BindingMatcher([...groups.values()].flatMap(activeBindings)),
      );
    const bindings = groups.get(groupId);
    return bindings && cached(this.#current, bindings, () => new BindingMatcher(activeBindings(bindings)));
  }
}

function cached<K extends object, V>(cache: WeakMap<K, V>, key: K, create: () => V): V {
  let value = cache.get(key);
  if (value === undefined) cache.set(key, (value = create()));
  return value;
}
