// Which topics a group reads, and how many of its members read each.

import { subscribedTopics } from './consumer-protocol.ts';
import { ConsumerGroup } from './consumer/consumer-group.ts';
import type { ClassicGroup } from './classic-group.ts';
import { metadataFor } from './group-member.ts';
import { parseOffsetKey } from './offset-key.ts';

/** The number of subscribed members by topic. It is 0 for a topic in which the group only has a position. */
export function membersByTopic(
  group: ClassicGroup | ConsumerGroup,
  offsetKeys: Iterable<string>,
): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  const subscribe = (topics: Iterable<string>): void => {
    for (const topic of topics) counts.set(topic, (counts.get(topic) ?? 0) + 1);
  };
  for (const key of offsetKeys) counts.set(parseOffsetKey(key).topic, 0);
  if (group instanceof ConsumerGroup) {
    for (const { topic } of group.shared.initialized) counts.set(topic, 0);
    for (const member of group.members.values()) subscribe(group.topicsOf(member));
  } else {
    for (const member of group.members.values())
      subscribe(
        subscribedTopics(metadataFor(member, group.protocol ?? member.protocols[0]?.name ?? '')) ?? [],
      );
  }
  return counts;
}
