// Internal topics. Clients may read them (with an authorizer, only by an ACL with the exact name), but only
// brokers create, write or delete them.

import type { TopicName } from './ids.ts';

/** Consumer groups and their committed offsets. */
export const OFFSETS_TOPIC = '__consumer_offsets' as TopicName;
/**
 * Records of `__consumer_offsets` that Kafka does not have use key versions from this one on. Kafka clients
 * do not get them.
 */
export const FIRST_OWN_KEY_VERSION = 10_000;

/** Transactional IDs and their transactions. */
export const TRANSACTIONS_TOPIC = '__transaction_state' as TopicName;

/** Which records the members of share groups have finished. */
export const SHARE_STATE_TOPIC = '__share_group_state' as TopicName;

/** Records that are delivered to their topics later. */
export const SCHEDULES_TOPIC = '__schedules' as TopicName;

export const INTERNAL_TOPICS: readonly TopicName[] = [
  OFFSETS_TOPIC,
  TRANSACTIONS_TOPIC,
  SHARE_STATE_TOPIC,
  SCHEDULES_TOPIC,
];

const internalTopics: ReadonlySet<string> = new Set(INTERNAL_TOPICS);

export const isInternalTopic = (name: string): boolean => internalTopics.has(name);

/**
 * The partition of an internal topic whose leader coordinates `key`, such as a group ID or a transactional
 * ID: Kafka's `Utils.abs(key.hashCode()) % partitionCount`, so that both choose the same partition.
 */
export function coordinatorPartitionFor(key: string, partitionCount: number): number {
  let hash = 0;
  for (let at = 0; at < key.length; at++) hash = (Math.imul(31, hash) + key.charCodeAt(at)) | 0;
  // The smallest int32 has no positive counterpart. Kafka uses 0.
  return (hash === -(2 ** 31) ? 0 : Math.abs(hash)) % partitionCount;
}
