// `range`: for each topic, every subscriber gets consecutive partitions. Topics with the same subscribers and
// partition count are assigned alike, which joins by key rely on. Members keep their order, so that few
// partitions move when a member joins or leaves. Racks are ignored, because they would break both.

import type { MemberId } from '../group-ids.ts';
import { parsePartitionKey, partitionKey, type PartitionKey } from './partition-key.ts';
import {
  compareText,
  memberSortKey,
  type ServerAssignor,
  type ServerAssignorMember,
} from './server-assignor.ts';

export const rangeServerAssignor: ServerAssignor = {
  name: 'range',
  assign: (members, topics) => {
    const sorted = inPreviousOrder(members);
    const assigned = new Map<MemberId, Set<PartitionKey>>(
      sorted.map(({ memberId }) => [memberId, new Set()]),
    );
    for (const { name, id, partitionCount } of topics) {
      const subscribers = sorted.filter((member) => member.topics.has(name));
      const each = Math.floor(partitionCount / subscribers.length);
      const larger = partitionCount % subscribers.length;
      let next = 0;
      subscribers.forEach(({ memberId }, position) => {
        const end = next + each + (position < larger ? 1 : 0);
        for (; next < end; next++) assigned.get(memberId)!.add(partitionKey(id, next));
      });
    }
    return assigned;
  },
};

/** Sorts members by their lowest partition. New ones come last. */
function inPreviousOrder(members: readonly ServerAssignorMember[]): readonly ServerAssignorMember[] {
  const first = new Map(
    members.map(({ memberId, previous }) => {
      let lowest = Infinity;
      for (const key of previous) lowest = Math.min(lowest, parsePartitionKey(key).partition);
      return [memberId, lowest];
    }),
  );
  return [...members].sort((one, other) => {
    const [before, after] = [first.get(one.memberId)!, first.get(other.memberId)!];
    return before === after ? compareText(memberSortKey(one), memberSortKey(other)) : before < after ? -1 : 1;
  });
}
