// Which bindings may be added. Removing a binding is always allowed, so its size includes what the removal
// will store.

import { DEAD_LETTER_TOPIC_CONFIG } from '@tidemark/config';
import { failure, isInternalTopic, type Failure, type TopicId } from '@tidemark/core';
import { bindingKey, exceededBindingLimit, type Binding } from '@tidemark/filter';
import type { MetadataImage, TopicImage } from '../image/metadata-image.ts';
import { bindingTable, activeBindings, isPlaceholder, type GroupBindings } from './binding-table.ts';

/**
 * The binding limits of a topic are this multiple of the limits of one group. Removed bindings count against
 * them while their records are still in the log.
 */
const TOPIC_LIMIT_FACTOR = 10;
const MIB = 1024 * 1024;
/** Limits the total size of bindings, because every node keeps all bindings in memory. */
const MAX_BYTES = { perNamespace: 16 * MIB, outsideNamespaces: 64 * MIB };
const REMEDY =
  'Combine bindings, or delete unused groups. A removed binding counts until its records are deleted or read.';

/** Estimates the memory that a binding occupies, which is more than the size of its metadata record. */
export const bindingSizeBytes = (groupId: string, { expression }: Binding, partitionCount: number): number =>
  300 + 3 * (groupId.length + expression.length) + 32 * partitionCount;

/**
 * Returns the requested bindings that the group lacks, without duplicates. A binding that the same request
 * has already added is left out even if it was removed since, so that a delayed duplicate of the request does
 * not undo the removal.
 */
export function missingBindings(
  stored: GroupBindings | undefined,
  requested: readonly Binding[],
  requestId: string,
): readonly Binding[] {
  const missing = new Map(requested.map((binding) => [bindingKey(binding), binding]));
  for (const binding of stored?.values() ?? []) {
    if (binding.removedBy === undefined || binding.addedBy === requestId) missing.delete(bindingKey(binding));
  }
  return [...missing.values()];
}

export function checkBindingTarget(
  image: MetadataImage,
  { name }: TopicImage,
  groupId: string,
): Failure | undefined {
  if (isInternalTopic(name))
    return failure('INVALID_TOPIC_EXCEPTION', `${name} is an internal topic, which cannot have bindings.`);
  if (image.queueOwning(name)?.queue.name === groupId) {
    return failure(
      'INVALID_REQUEST',
      `Topic ${name} belongs to the queue ${groupId}, so the binding would hide added jobs or repeat them without end. Bind the queue to another topic.`,
    );
  }
  if (image.queue(groupId) !== undefined && deadLetterReach(image, groupId).has(name)) {
    return failure(
      'INVALID_REQUEST',
      `Dead jobs of the queue ${groupId} can reach topic ${name} through other queues, so with this binding a failing job would circle without end. Remove a binding of that cycle first.`,
    );
  }
  if (image.namespaceOf(name) === image.namespaceOf(groupId)) return undefined;
  return failure(
    'INVALID_REQUEST',
    `A binding of group ${groupId.slice(0, 249)} to topic ${name} crosses the border of a namespace. Use a group in the namespace of the topic.`,
  );
}

/** The groups that have an active binding to the topic. */
export const groupsBoundTo = (image: MetadataImage, { id }: TopicImage): readonly string[] =>
  [...(image.bindings(id)?.entries() ?? [])].flatMap(([groupId, bindings]) =>
    activeBindings(bindings).length > 0 ? [groupId] : [],
  );

/**
 * The topics that a record can reach if it fails in this group, and then in each group that is bound to its
 * dead-letter topic.
 */
function deadLetterReach(image: MetadataImage, groupId: string): ReadonlySet<string> {
  const topicOf = (group: string): string => image.groupConfigs(group).get(DEAD_LETTER_TOPIC_CONFIG) ?? '';
  const reached = new Set([topicOf(groupId)]);
  for (const name of reached) {
    const topic = image.topicByName(name);
    for (const group of topic === undefined ? [] : groupsBoundTo(image, topic)) reached.add(topicOf(group));
  }
  return reached;
}

/** POLICY_VIOLATION if the new bindings would exceed a limit of the group, the topic or the namespace. */
export function checkBindingLimits(
  image: MetadataImage,
  topic: TopicImage,
  groupId: string,
  added: readonly Binding[],
): Failure | undefined {
  const groups = image.bindings(topic.id);
  const ofGroup = exceededBindingLimit([...activeBindings(groups?.get(groupId)), ...added]);
  if (ofGroup !== undefined)
    return failure(
      'POLICY_VIOLATION',
      `For topic ${topic.name}, group ${groupId.slice(0, 249)} would have ${ofGroup}. Combine or remove some.`,
    );
  const all = [...(groups?.values() ?? [])].flatMap((bindings) => [...bindings.values()]);
  const ofTopic = exceededBindingLimit([...all, ...added], TOPIC_LIMIT_FACTOR);
  if (ofTopic !== undefined)
    return failure('POLICY_VIOLATION', `Topic ${topic.name} would have ${ofTopic}. ${REMEDY}`);
  const namespace = image.namespaceOf(topic.name);
  let sizeBytes = totalSize(groupId, added, topic);
  for (const { topicId, groups: bound } of bindingTable.of(image.parts).values()) {
    const other = image.topicById(topicId)!;
    if (image.namespaceOf(other.name) !== namespace) continue;
    for (const [id, bindings] of bound.entries()) sizeBytes += storedSize(id, bindings, other);
  }
  const limit = namespace === undefined ? MAX_BYTES.outsideNamespaces : MAX_BYTES.perNamespace;
  if (sizeBytes <= limit) return undefined;
  const owner = namespace === undefined ? 'the cluster' : `namespace ${namespace.name}`;
  return failure(
    'POLICY_VIOLATION',
    `The bindings of ${owner} would take ${sizeBytes} bytes, above the limit of ${limit}. ${REMEDY}`,
  );
}

const totalSize = (groupId: string, bindings: readonly Binding[], { partitions }: TopicImage): number =>
  bindings.reduce((sum, binding) => sum + bindingSizeBytes(groupId, binding, partitions.length), 0);

const knownSizes = new WeakMap<GroupBindings, { readonly partitionCount: number; readonly bytes: number }>();

function storedSize(groupId: string, bindings: GroupBindings, topic: TopicImage): number {
  const partitionCount = topic.partitions.length;
  if (knownSizes.get(bindings)?.partitionCount !== partitionCount)
    knownSizes.set(bindings, { partitionCount, bytes: totalSize(groupId, [...bindings.values()], topic) });
  return knownSizes.get(bindings)!.bytes;
}

/**
 * Whether the group is that of a deleted queue that was bound to the topic, and has not been bound to it
 * since.
 */
export function hasOnlyPlaceholder(image: MetadataImage, topicId: TopicId, groupId: string): boolean {
  const bindings = image.bindings(topicId)?.get(groupId);
  return bindings !== undefined && [...bindings.values()].every(isPlaceholder);
}
