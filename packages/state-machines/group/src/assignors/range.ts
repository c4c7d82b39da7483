// Range assignor: for each topic, every subscriber gets a range of consecutive partitions, and the first ones
// get one more if necessary. Topics with the same subscribers and partition count have the same assignment,
// which joins by key rely on. Kafka's rack awareness is not implemented.

import type { PartitionIndex, TopicPartition } from '@tidemark/core';
import type { MemberId } from '../group-ids.ts';
import { sortedMembers, subscribersByTopic, type Assignor } from './assignor.ts';

export const rangeAssignor: Assignor = {
  name: 'range',
  assign: (counts, members) => {
    const sorted = sortedMembers(members);
    const assigned = new Map<MemberId, TopicPartition[]>(sorted.map(({ memberId }) => [memberId, []]));
    for (const [topic, subscribers] of subscribersByTopic(counts, sorted)) {
      const count = counts.get(topic)!;
      const each = Math.floor(count / subscribers.length);
      const larger = count % subscribers.length;
      let next = 0;
      subscribers.forEach(({ memberId }, position) => {
        const end = next + each + (position < larger ? 1 : 0);
        for (; next < end; next++) assigned.get(memberId)!.push({ topic, partition: next as PartitionIndex });
      });
    }
    return assigned;
  },
};
