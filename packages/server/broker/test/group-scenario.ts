// A consumer group member that sends raw requests, like a client library. Works over any way to call a
// broker.

import type { MethodDefinition } from '@grpc/grpc-js';
import type { PartitionIndex } from '@tidemark/core';
import { encodeAssignment, encodeSubscription } from '@tidemark/group';
import { groupService } from '@tidemark/grpc';
import type {
  CommitOffsetsResponseOutput,
  HeartbeatResponseOutput,
  JoinGroupRequest,
  JoinGroupResponseOutput,
  MemberAssignment,
  OffsetToCommit,
  SyncGroupResponseOutput,
} from '@tidemark/messages';

type Method<I, O> = Pick<MethodDefinition<I, O>, 'path' | 'requestSerialize' | 'responseDeserialize'>;
export type Call = <I, O>(method: Method<I, O>, request: I) => Promise<O>;

export class ScenarioMember {
  readonly groupId: string;
  readonly topics: readonly string[];
  call: Call;
  memberId = '';
  generationId = -1;

  constructor(call: Call, groupId: string, topics: readonly string[]) {
    this.call = call;
    this.groupId = groupId;
    this.topics = topics;
  }

  /** Joins with the current member id. If the coordinator assigns a new id, joins again with it. */
  async join(rest: Partial<JoinGroupRequest> = {}): Promise<JoinGroupResponseOutput> {
    const request = {
      groupId: this.groupId,
      clientId: 'story',
      sessionTimeoutMs: 60_000,
      rebalanceTimeoutMs: 60_000,
      protocolType: 'consumer',
      protocols: [
        {
          name: 'range',
          metadata: Buffer.from(
            encodeSubscription({
              topics: this.topics,
              userData: undefined,
              ownedPartitions: [],
              generation: -1,
              rack: undefined,
            }),
          ),
        },
      ],
      ...rest,
    };
    let joined = await this.call(groupService.JoinGroup, { ...request, memberId: this.memberId });
    if (joined.error?.name === 'MEMBER_ID_REQUIRED') {
      this.memberId = joined.memberId;
      joined = await this.call(groupService.JoinGroup, { ...request, memberId: this.memberId });
    }
    if (joined.error === null) {
      this.memberId = joined.memberId;
      this.generationId = joined.generationId;
    }
    return joined;
  }

  /**
   * Sends the assignment, which only the leader does. `partitions` are those of each member, all of the same
   * topic.
   */
  sync(
    topic = '',
    partitions: Readonly<Record<string, readonly number[]>> = {},
  ): Promise<SyncGroupResponseOutput> {
    const { groupId, memberId, generationId } = this;
    const assignments = Object.entries(partitions).map(([member, indexes]): MemberAssignment => ({
      memberId: member,
      assignment: Buffer.from(
        encodeAssignment({
          partitions: indexes.map((partition) => ({ topic, partition: partition as PartitionIndex })),
          userData: undefined,
        }),
      ),
    }));
    return this.call(groupService.SyncGroup, { groupId, memberId, generationId, assignments });
  }

  heartbeat(): Promise<HeartbeatResponseOutput> {
    const { groupId, memberId, generationId } = this;
    return this.call(groupService.Heartbeat, { groupId, memberId, generationId });
  }

  commit(...offsets: OffsetToCommit[]): Promise<CommitOffsetsResponseOutput> {
    const { groupId, memberId, generationId } = this;
    return this.call(groupService.CommitOffsets, { groupId, memberId, generationId, offsets });
  }
}

/** A group's committed offsets for one topic, by partition, or the name of the error. */
export async function committed(
  call: Call,
  groupId: string,
): Promise<Readonly<Record<string, number>> | string> {
  const fetched = await call(groupService.FetchOffsets, { groupId, allPartitions: true });
  if (fetched.error !== null) return fetched.error.name;
  return Object.fromEntries(
    fetched.offsets.map(({ topic, partition, offset }) => [`${topic}-${partition}`, offset]),
  );
}
