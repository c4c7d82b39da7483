// Implements Admin's consumer group methods. Requests go to the group's coordinator, except for the list, which is collected from all
// brokers. Reads and idempotent changes are retried on retriable errors.
import { TidemarkError } from '@tidemark/core';
import { decodeAssignment, subscribedTopics } from '@tidemark/group';
import { errorFromDetail, groupService, throwFromDetail } from '@tidemark/grpc';
import type {
  AlterBindingsRequest,
  GroupDescriptionOutput,
  RebalanceCauseOutput,
  SeekGroupPartition,
} from '@tidemark/messages';
import { committedOffset } from '../group/committed-offsets.ts';
import {
  CoordinatorCalls,
  transportOf,
  type Coordinator,
  type CoordinatorCallOptions,
} from '../group/coordinator-calls.ts';
import { fetchGroupDescription } from '../group/group-description.ts';
import { newMemberId } from '../group/member-identity.ts';
import { toWireOffset } from '../group/offset-commits.ts';
import type { BrokerInfo, TopicPartition } from '../metadata/cluster-info.ts';
import type { AdminSettings } from '../settings/admin-settings.ts';
import type { Wiring } from '../settings/client-settings.ts';
import { callAllBrokers } from './call-all-brokers.ts';
import type {
  CommittedOffset,
  GroupInfo,
  GroupList,
  GroupListing,
  GroupMemberInfo,
  GroupOutcome,
  GroupStateName,
  OffsetToCommit,
  RebalanceCauseName,
  ShareGroupOffset,
  ShareGroupStart,
  TopicGroupInfo,
  TopicGroupList,
} from './group-types.ts';
import { partitionOutcome, type PartitionOutcome } from './partition-outcome.ts';

const CAUSES: Readonly<Partial<Record<RebalanceCauseOutput, RebalanceCauseName>>> = {
  REBALANCE_CAUSE_MEMBER_JOINED: 'member-joined',
  REBALANCE_CAUSE_MEMBER_REJOINED: 'member-rejoined',
  REBALANCE_CAUSE_LEADER_REJOINED: 'leader-rejoined',
  REBALANCE_CAUSE_MEMBER_LEFT: 'member-left',
  REBALANCE_CAUSE_SESSION_EXPIRED: 'session-expired',
  REBALANCE_CAUSE_STATIC_MEMBER_REPLACED: 'static-member-replaced',
  REBALANCE_CAUSE_SYNC_TIMED_OUT: 'sync-timed-out',
  REBALANCE_CAUSE_ASSIGNMENT_NOT_STORED: 'assignment-not-stored',
  REBALANCE_CAUSE_GROUP_DOWNGRADED: 'group-downgraded',
  REBALANCE_CAUSE_SUBSCRIPTION_CHANGED: 'subscription-changed',
  REBALANCE_CAUSE_REVOCATION_TIMED_OUT: 'revocation-timed-out',
  REBALANCE_CAUSE_TOPICS_CHANGED: 'topics-changed',
  REBALANCE_CAUSE_PARTITIONS_INITIALIZED: 'partitions-initialized',
  REBALANCE_CAUSE_OFFSETS_MOVED: 'offsets-moved',
};

export class GroupCalls {
  readonly #wiring: Wiring;
  readonly #settings: AdminSettings;

  constructor(wiring: Wiring, settings: AdminSettings) {
    this.#wiring = wiring;
    this.#settings = settings;
  }

  /** Queries each broker for the groups it coordinates. While coordinators move, a group may be reported by two brokers or by none. */
  async list(
    brokers: readonly BrokerInfo[],
    states: readonly GroupStateName[],
    timeoutMs: number,
  ): Promise<GroupList> {
    const groups = new Map<string, GroupListing>();
    const request = { states: [...states] };
    const incomplete = await callAllBrokers(
      this.#wiring.connections,
      brokers,
      async (channel, coordinatorId) => {
        const response = await channel.unary(groupService.ListGroups, request, { timeoutMs });
        for (const group of response.groups) groups.set(group.groupId, { ...group, coordinatorId });
        throwFromDetail(response.error);
      },
    );
    const sorted = [...groups.values()].sort((one, other) => (one.groupId < other.groupId ? -1 : 1));
    return { groups: sorted, incomplete };
  }

  /** Throws GROUP_ID_NOT_FOUND if the group does not exist. */
  async describe(groupId: string): Promise<GroupInfo> {
    return this.#coordinated(groupId, async (calls, options) => {
      const response = await fetchGroupDescription(calls, groupId, options);
      throwFromDetail(response.error);
      return groupInfo(response, calls.coordinator);
    });
  }

  async delete(groupIds: readonly string[]): Promise<readonly GroupOutcome[]> {
    return Promise.all(
      groupIds.map(async (groupId) => {
        try {
          const response = await this.#coordinated(groupId, (calls, options) =>
            calls.call(
              {
                ...groupService.DeleteGroups,
                responseDeserialize: (bytes: Buffer) => ({
                  error: groupService.DeleteGroups.responseDeserialize(bytes).results[0]?.error ?? null,
                }),
              },
              () => ({ groupIds: [groupId] }),
              options,
            ),
          );
          return { groupId, error: errorFromDetail(response.error) };
        } catch (error) {
          if (error instanceof TidemarkError) return { groupId, error };
          throw error;
        }
      }),
    );
  }

  /** Returns committed offsets: of `partitions`, or of all partitions if undefined. */
  async offsets(
    groupId: string,
    partitions: readonly TopicPartition[] | undefined,
  ): Promise<readonly CommittedOffset[]> {
    const response = await this.#coordinated(groupId, (calls, options) =>
      calls.call(
        groupService.FetchOffsets,
        () => ({
          groupId,
          partitions: (partitions ?? []).map(({ topic, partition }) => ({ topic, partition })),
          allPartitions: partitions === undefined,
        }),
        options,
      ),
    );
    throwFromDetail(response.error);
    return response.offsets.map(committedOffset).filter((each) => each !== undefined);
  }

  async listByTopic(
    brokers: readonly BrokerInfo[],
    topics: readonly string[],
    timeoutMs: number,
  ): Promise<TopicGroupList> {
    const groups = new Map<string, TopicGroupInfo>();
    const incomplete = await callAllBrokers(this.#wiring.connections, brokers, async (channel) => {
      const response = await channel.unary(
        groupService.ListTopicGroups,
        { topics: [...topics] },
        { timeoutMs },
      );
      for (const group of response.groups) groups.set(`${group.topic} ${group.groupId}`, group);
      throwFromDetail(response.error);
    });
    return { groups: [...groups.values()], incomplete };
  }

  async shareOffsets(groupId: string): Promise<readonly ShareGroupOffset[]> {
    const response = await this.#coordinated(groupId, (calls, options) =>
      calls.call(groupService.DescribeShareGroupOffsets, () => ({ groupId }), options),
    );
    throwFromDetail(response.error);
    return response.offsets.map(({ topic, partition, startOffset, lag, lagIsUpperBound, error }) => ({
      topic,
      partition,
      startOffset,
      lag,
      ...(lagIsUpperBound ? { isUpperBound: true } : {}),
      error: error === null ? undefined : errorFromDetail(error),
    }));
  }

  /** The coordinator accepts this only for groups without members. */
  async alterShareOffsets(
    groupId: string,
    starts: readonly ShareGroupStart[],
  ): Promise<readonly PartitionOutcome[]> {
    const partitions = starts.map(({ topic, partition, startOffset }) => ({ topic, partition, startOffset }));
    const response = await this.#coordinated(groupId, (calls, options) =>
      calls.call(groupService.AlterShareGroupOffsets, () => ({ groupId, partitions }), options),
    );
    throwFromDetail(response.error);
    return response.results.map(partitionOutcome);
  }

  /** The coordinator accepts this only for groups without members. */
  async alterOffsets(
    groupId: string,
    offsets: readonly OffsetToCommit[],
  ): Promise<readonly PartitionOutcome[]> {
    const response = await this.#coordinated(groupId, (calls, options) =>
      calls.call(
        groupService.CommitOffsets,
        () => ({
          groupId,
          generationId: -1,
          memberId: '',
          groupInstanceId: '',
          offsets: offsets.map(toWireOffset),
        }),
        options,
      ),
    );
    throwFromDetail(response.error);
    return response.results.map(partitionOutcome);
  }

  /** For consumer groups, with or without members. */
  async seek(
    groupId: string,
    partitions: readonly SeekGroupPartition[],
  ): Promise<readonly PartitionOutcome[]> {
    const response = await this.#coordinated(groupId, (calls, options) =>
      calls.call(groupService.SeekGroup, () => ({ groupId, partitions: [...partitions] }), options),
    );
    throwFromDetail(response.error);
    return response.results.map(partitionOutcome);
  }

  /** The coordinator accepts this only for topics without subscribed members. */
  async deleteOffsets(
    groupId: string,
    partitions: readonly TopicPartition[],
  ): Promise<readonly PartitionOutcome[]> {
    const response = await this.#coordinated(groupId, (calls, options) =>
      calls.call(
        groupService.DeleteOffsets,
        () => ({ groupId, partitions: partitions.map(({ topic, partition }) => ({ topic, partition })) }),
        options,
      ),
    );
    throwFromDetail(response.error);
    return response.results.map(partitionOutcome);
  }

  async deleteShareOffsets(groupId: string, topic: string): Promise<void> {
    const response = await this.#coordinated(groupId, (calls, options) =>
      calls.call(groupService.DeleteShareGroupOffsets, () => ({ groupId, topics: [{ topic }] }), options),
    );
    for (const { error } of [response, ...response.results]) throwFromDetail(error);
  }

  async alterBindings(change: AlterBindingsRequest & { readonly groupId: string }): Promise<boolean> {
    const request = { ...change, requestId: newMemberId(this.#wiring.random) };
    const response = await this.#coordinated(change.groupId, (calls, options) =>
      calls.call(groupService.AlterBindings, () => request, options),
    );
    throwFromDetail(response.error);
    return response.isChanged;
  }

  #coordinated<T>(
    groupId: string,
    body: (calls: CoordinatorCalls, options: CoordinatorCallOptions) => Promise<T>,
  ): Promise<T> {
    const { clock, random } = this.#wiring;
    const { requestTimeoutMs, retryBackoff, apiTimeoutMs } = this.#settings;
    const calls = new CoordinatorCalls({
      groupId,
      transport: transportOf(this.#wiring),
      clock,
      random,
      requestTimeoutMs,
      retryBackoff,
    });
    return body(calls, { deadlineMs: clock.monotonicMs() + apiTimeoutMs });
  }
}

const placeOf = ({ topic, partition }: TopicPartition): TopicPartition => ({ topic, partition });

function groupInfo(group: GroupDescriptionOutput, coordinator: Coordinator | undefined): GroupInfo {
  const { groupId, type, state, stateTimestampMs, protocolType, protocolName, generationId, leader } = group;
  return {
    groupId,
    type,
    assignmentEpoch: group.assignmentEpoch,
    ...(group.filtered ? { isFiltered: true } : {}),
    state,
    stateTimestampMs,
    protocolType,
    protocol: protocolName,
    generation: generationId,
    coordinatorId: coordinator?.nodeId ?? -1,
    coordinator: coordinator?.address ?? '',
    members: group.members.map(({ metadata, assignment, consumer, ...member }): GroupMemberInfo => {
      const decoded = decodeAssignment(assignment);
      const { memberId, groupInstanceId, clientId, clientHost, awaited, sessionRemainingMs } = member;
      return {
        memberId,
        groupInstanceId,
        clientId,
        clientHost,
        topics: subscribedTopics(metadata),
        partitions: decoded.ok ? decoded.assignment.partitions.map(placeOf) : [],
        awaited,
        sessionRemainingMs,
        isLeader: memberId === leader,
        ...(consumer === null
          ? {}
          : { consumer: { memberEpoch: consumer.memberEpoch, target: consumer.target.map(placeOf) } }),
      };
    }),
    rebalances: group.rebalances.map((each) => ({
      timestampMs: each.timestampMs,
      generation: each.generationId,
      cause: CAUSES[each.cause] ?? 'unknown',
      memberIds: each.memberIds,
      detail: each.detail,
    })),
  };
}
