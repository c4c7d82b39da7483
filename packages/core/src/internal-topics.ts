// Internal topics. Clients may read them (with an authorizer, only by an ACL with the exact name), but only brokers create, write or delete them.

import type { TopicName } from './ids.ts';

/** Consumer groups and their committed offsets. */
export const OFFSETS_TOPIC = '__consumer_offsets' as TopicName;

/** Transactional IDs and their transactions. */
export const TRANSACTIONS_TOPIC = '__transaction_state' as TopicName;

/** Which records the members of share groups have finished. */
export const SHARE_STATE_TOPIC = '__share_group_state' as TopicName;

/** Records that are delivered to their topics later. */
export const SCHEDULES_TOPIC = '__schedules' as TopicName;

const internalTopics: ReadonlySet<string> = new Set([
  OFFSETS_TOPIC,
  TRANSACTIONS_TOPIC,
  SHARE_STATE_TOPIC,
  SCHEDULES_TOPIC,
]);

export const isInternalTopic = (name: string): boolean => internalTopics.has(name);
