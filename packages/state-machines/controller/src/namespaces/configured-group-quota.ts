// Groups can have settings without existing, and every node keeps these in memory. So `maxGroups` of a
// namespace also limits its groups with settings, which include its queues.
import { failure, type Failure, isInNamespace } from '@tidemark/core';
import type { MetadataImage } from '../image/metadata-image.ts';

/** Counts all groups of one command together. */
export class ConfiguredGroupQuota {
  readonly #image: MetadataImage;
  /** Existing and admitted groups, by namespace. */
  readonly #counts = new Map<string, number>();

  constructor(image: MetadataImage) {
    this.#image = image;
  }

  /** Counts a group that gets its first setting, or returns POLICY_VIOLATION. */
  admit(groupId: string): Failure | undefined {
    const image = this.#image;
    const namespace = image.namespaceOf(groupId);
    const limit = namespace?.limits.maxGroups;
    if (namespace === undefined || limit === undefined || image.groupOverrides(groupId).size > 0)
      return undefined;
    const { name } = namespace;
    const count = this.#counts.get(name) ?? countConfigured(image, name);
    const hasRoom = count < limit;
    this.#counts.set(name, hasRoom ? count + 1 : count);
    if (hasRoom) return undefined;
    return failure(
      'POLICY_VIOLATION',
      `Namespace ${name} has ${count} queues and groups with settings, and a limit of ${limit}. Delete a queue, remove the settings of a group, or raise --max-groups of the namespace.`,
    );
  }
}

const countConfigured = (image: MetadataImage, namespace: string): number =>
  [...image.configuredGroups(), ...[...image.queues()].map(({ name }) => name)].filter((groupId) =>
    isInNamespace(namespace, groupId),
  ).length;
