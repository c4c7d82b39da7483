// The assignors of the coordinator, for groups with the consumer protocol. `group.consumer.assignors` names
// them in order of preference.

import type { InstanceId, MemberId } from '../group-ids.ts';
import type { PartitionKey, PartitionSet } from './partition-key.ts';
import type { DirectoryTopic } from './topic-directory.ts';

export interface ServerAssignorMember {
  readonly memberId: MemberId;
  readonly instanceId: InstanceId | undefined;
  readonly rack: string | undefined;
  readonly topics: ReadonlySet<string>;
  /**
   * The target of the last assignment, without partitions that no longer exist or are no longer subscribed.
   */
  readonly previous: PartitionSet;
}

export interface ServerAssignor {
  readonly name: string;
  /**
   * `topics` are the existing topics with subscribers. The result contains all members. Every partition has
   * exactly one owner, who subscribes to its topic. In share groups it has one or more, and none until
   * `isReady`.
   */
  readonly assign: (
    members: readonly ServerAssignorMember[],
    topics: readonly DirectoryTopic[],
    isReady: (partition: PartitionKey) => boolean,
  ) => ReadonlyMap<MemberId, PartitionSet>;
}

/**
 * Returns a key that sorts static members first, by instance ID, so that restarts do not change their order.
 * Dynamic members follow, by member ID.
 */
export const memberSortKey = ({ instanceId, memberId }: ServerAssignorMember): string =>
  instanceId === undefined ? `1${memberId}` : `0${instanceId}`;

export const compareText = (one: string, other: string): number => (one < other ? -1 : one > other ? 1 : 0);
