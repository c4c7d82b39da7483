// Round-robin assignor: assigns all partitions in order to the members in turn, skipping members that do not
// subscribe to the topic.

import type { PartitionIndex, TopicPartition } from '@tidemark/core';
import type { MemberId } from '../group-ids.ts';
import { sortedMembers, subscribersByTopic, type Assignor } from './assignor.ts';

export const roundRobinAssignor: Assignor = {
  name: 'roundrobin',
  assign: (counts, members) => {
    const sorted = sortedMembers(members);
    const assigned = new Map<MemberId, TopicPartition[]>(sorted.map(({ memberId }) => [memberId, []]));
    let nextIndex = 0;
    for (const [topic, subscribers] of subscribersByTopic(counts, sorted)) {
      const takers = new Set(subscribers);
      for (let partition = 0; partition < counts.get(topic)!; partition++) {
        // This terminates because the topic has at least one subscriber.
        while (!takers.has(sorted[nextIndex]!)) nextIndex = (nextIndex + 1) % sorted.length;
        assigned.get(sorted[nextIndex]!.memberId)!.push({ topic, partition: partition as PartitionIndex });
        nextIndex = (nextIndex + 1) % sorted.length;
      }
    }
    return assigned;
  },
};
