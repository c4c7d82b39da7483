// A fake group coordinator: the state machine of `group` with an in-memory log, behind the wire messages.
// Writes are committed at once. Tests can move it to another broker, make it load, and reject or drop
// requests. `requests` records all requests.
import {
  invariant,
  type Clock,
  type EncodedRecord,
  type ErrorName,
  type Failure,
  type PartitionIndex,
  type ShardTime,
  type Timer,
  type TopicId,
  errorTable,
} from '@tidemark/core';
import {
  decodeGroupRecord,
  defaultGroupSettings,
  encodeGroupRecord,
  GroupShard,
  offsetMatchesTopicId,
  parsePartitionKey,
  partitionKey,
  refreshIntervalMs,
  type Generation,
  type GroupId,
  type GroupOutput,
  type GroupReply,
  type GroupRequest,
  type GroupSettings,
  type InstanceId,
  type MemberId,
  type OffsetPartition,
  type GroupResult,
  type RequestId,
} from '@tidemark/group';
import type {
  CommitOffsetsRequestOutput,
  ConsumerGroupHeartbeatRequestOutput,
  DeleteGroupsRequestOutput,
  DeleteOffsetsRequestOutput,
  DescribeGroupsRequestOutput,
  FetchOffsetsRequestOutput,
  FindCoordinatorRequestOutput,
  GroupPartitionOutput,
  HeartbeatRequestOutput,
  JoinGroupRequestOutput,
  LeaveGroupRequestOutput,
  ListGroupsRequestOutput,
  RefreshOffsetsRequestOutput,
  SyncGroupRequestOutput,
} from '@tidemark/messages';

const detailOf = (name: ErrorName, message: string = errorTable[name].message) => ({
  name,
  message,
  code: errorTable[name].code,
  retriable: errorTable[name].retriable,
});

const detail = (failed: Failure) => detailOf(failed.error, failed.message);
const outcome = (result: GroupResult) => (result.ok ? null : detail(result));
const orUndefined = (text: string): string | undefined => (text === '' ? undefined : text);
const topicIdOf = (text: string): TopicId | undefined => orUndefined(text) as TopicId | undefined;
const instanceOf = (text: string): InstanceId | undefined => orUndefined(text) as InstanceId | undefined;

export interface PendingRequest {
  readonly method: string;
  readonly request: unknown;
}

const causes = {
  memberJoined: 'REBALANCE_CAUSE_MEMBER_JOINED',
  memberRejoined: 'REBALANCE_CAUSE_MEMBER_REJOINED',
  leaderRejoined: 'REBALANCE_CAUSE_LEADER_REJOINED',
  memberLeft: 'REBALANCE_CAUSE_MEMBER_LEFT',
  sessionExpired: 'REBALANCE_CAUSE_SESSION_EXPIRED',
  staticMemberReplaced: 'REBALANCE_CAUSE_STATIC_MEMBER_REPLACED',
  syncTimedOut: 'REBALANCE_CAUSE_SYNC_TIMED_OUT',
  assignmentNotStored: 'REBALANCE_CAUSE_ASSIGNMENT_NOT_STORED',
  groupDowngraded: 'REBALANCE_CAUSE_GROUP_DOWNGRADED',
  partitionsDeclined: 'REBALANCE_CAUSE_PARTITIONS_DECLINED',
  subscriptionChanged: 'REBALANCE_CAUSE_SUBSCRIPTION_CHANGED',
  revocationTimedOut: 'REBALANCE_CAUSE_REVOCATION_TIMED_OUT',
  topicsChanged: 'REBALANCE_CAUSE_TOPICS_CHANGED',
  offsetsMoved: 'REBALANCE_CAUSE_OFFSETS_MOVED',
  partitionsInitialized: 'REBALANCE_CAUSE_PARTITIONS_INITIALIZED',
} as const;

export class FakeCoordinator {
  readonly requests: PendingRequest[] = [];
  /** The broker that coordinates all groups. */
  brokerId = 1;
  /** The response to FindCoordinator. Default: the current coordinator. */
  locate: () => { readonly nodeId: number; readonly host: string; readonly port: number };
  /**
   * Called before each request except FindCoordinator. Returns an error to send instead, or 'lose' to send no
   * response.
   */
  onRequest: (requested: PendingRequest) => ErrorName | 'lose' | undefined = () => undefined;
  /** The topics of the cluster, for groups with the consumer protocol. */
  topics: () => Iterable<{ readonly name: string; readonly id: TopicId; readonly partitionCount: number }> =
    () => [];
  #knownTopics = '';
  readonly #clock: Clock;
  readonly #settings: GroupSettings;
  readonly #log: EncodedRecord[] = [];
  readonly #waiting = new Map<number, (reply: GroupReply) => void>();
  #shard: GroupShard;
  #timer: Timer | undefined;
  #nextRequestId = 1;
  #nextMember = 1;

  constructor(clock: Clock, settings: Partial<GroupSettings> = {}) {
    this.#clock = clock;
    this.#settings = { ...defaultGroupSettings, initialRebalanceDelayMs: 0, ...settings };
    this.locate = () => ({ nodeId: this.brokerId, host: '127.0.0.1', port: 1 });
    this.#shard = this.#open();
  }

  /** Another broker takes over with the contents of the log. */
  move(brokerId: number): void {
    this.#take(this.#shard.resign(this.#time()));
    this.brokerId = brokerId;
    this.#shard = this.#open();
  }

  /** Processes timeouts without a request. */
  tick(): void {
    this.#take(this.#shard.tick(this.#time()));
  }

  /** Removes the offsets of a deleted topic. */
  topicDeleted(name: string, id?: string): void {
    this.#take(this.#shard.topicDeleted({ name, id: id as TopicId | undefined }, this.#time()));
  }

  /** Removes expired offsets. */
  expireOffsets(): void {
    this.#take(this.#shard.expireOffsets(this.#time()));
  }

  stop(): void {
    this.#timer?.cancel();
  }

  describe(groupId: string) {
    const described = this.#shard.describe(groupId as GroupId);
    return described.ok ? described.group : undefined;
  }

  committed(groupId: string, topic: string, partition: number): number | undefined {
    const topicPartition = { topic, partition: partition as PartitionIndex };
    const found = this.#shard.fetchOffsets(groupId as GroupId, [topicPartition]);
    return found.ok ? found.offsets[0]!.committed?.offset : undefined;
  }

  count(method: string): number {
    return this.requests.filter((requested) => requested.method === method).length;
  }

  /** Handles a request by method name. `brokerId` is the broker that received it. */
  async serve(method: string, request: unknown, brokerId = this.brokerId): Promise<unknown> {
    this.requests.push({ method, request });
    if (method === 'FindCoordinator') return this.#find(request as FindCoordinatorRequestOutput);
    const fault = this.onRequest({ method, request });
    if (fault === 'lose') return new Promise(() => undefined);
    const rejected = fault ?? (brokerId === this.brokerId ? undefined : 'NOT_COORDINATOR');
    if (rejected !== undefined) return this.#reject(method, request, rejected);
    switch (method) {
      case 'JoinGroup':
        return this.#join(request as JoinGroupRequestOutput);
      case 'SyncGroup':
        return this.#sync(request as SyncGroupRequestOutput);
      case 'Heartbeat':
        return this.#heartbeat(request as HeartbeatRequestOutput);
      case 'ConsumerGroupHeartbeat':
        return this.#consumerHeartbeat(request as ConsumerGroupHeartbeatRequestOutput);
      case 'LeaveGroup':
        return this.#leave(request as LeaveGroupRequestOutput);
      case 'CommitOffsets':
        return this.#commit(request as CommitOffsetsRequestOutput);
      case 'DeleteOffsets':
        return this.#deleteOffsets(request as DeleteOffsetsRequestOutput);
      case 'RefreshOffsets':
        return this.#refresh(request as RefreshOffsetsRequestOutput);
      case 'FetchOffsets':
        return this.#fetch(request as FetchOffsetsRequestOutput);
      case 'ListGroups':
        return this.#list(request as ListGroupsRequestOutput);
      case 'DescribeGroups':
        return this.#describe(request as DescribeGroupsRequestOutput);
      case 'DeleteGroups':
        return this.#delete(request as DeleteGroupsRequestOutput);
      default:
        throw new Error(`not a coordinator request: ${method}`);
    }
  }

  #reject(method: string, request: unknown, error: ErrorName) {
    const groupIds = (request as { readonly groupIds?: readonly string[] }).groupIds ?? [];
    const each = groupIds.map((groupId) => ({ groupId, error: detailOf(error) }));
    if (method === 'DescribeGroups') return { groups: each };
    if (method === 'DeleteGroups') return { results: each };
    return { error: detailOf(error) };
  }

  #find({ groupIds }: FindCoordinatorRequestOutput) {
    const fault = this.onRequest({ method: 'FindCoordinator', request: { groupIds } });
    if (fault !== undefined && fault !== 'lose') {
      return { coordinators: groupIds.map((groupId) => ({ groupId, error: detailOf(fault) })) };
    }
    return { coordinators: groupIds.map((groupId) => ({ groupId, ...this.locate() })) };
  }

  async #join(requested: JoinGroupRequestOutput) {
    const { response } = await this.#send('join', {
      type: 'join',
      groupId: requested.groupId as GroupId,
      memberId: requested.memberId as MemberId,
      newMemberId:
        `${requested.clientId === '' ? 'member' : requested.clientId}-${this.#nextMember++}` as MemberId,
      instanceId: instanceOf(requested.groupInstanceId),
      clientId: requested.clientId,
      clientHost: '/127.0.0.1',
      sessionTimeoutMs: requested.sessionTimeoutMs,
      rebalanceTimeoutMs: requested.rebalanceTimeoutMs,
      protocolType: requested.protocolType,
      protocols: requested.protocols,
      reason: orUndefined(requested.reason),
    });
    if (!response.ok) return { error: detail(response), memberId: response.memberId };
    const { memberId, generation, protocolType, protocol, leader, members, skipAssignment } = response;
    return {
      memberId,
      generationId: generation,
      protocolType,
      protocolName: protocol,
      leader,
      members: members.map((each) => ({
        memberId: each.memberId,
        groupInstanceId: each.instanceId ?? '',
        metadata: Buffer.from(each.metadata),
      })),
      skipAssignment,
    };
  }

  async #sync(requested: SyncGroupRequestOutput) {
    const { response } = await this.#send('sync', {
      type: 'sync',
      ...member(requested),
      protocolType: orUndefined(requested.protocolType),
      protocol: orUndefined(requested.protocolName),
      assignments: new Map(
        requested.assignments.map(({ memberId, assignment }) => [memberId as MemberId, assignment]),
      ),
    });
    if (!response.ok) return { error: detail(response) };
    const { protocolType, protocol, assignment } = response;
    return { protocolType, protocolName: protocol, assignment: Buffer.from(assignment) };
  }

  async #heartbeat(requested: HeartbeatRequestOutput) {
    const { response } = await this.#send('heartbeat', { type: 'heartbeat', ...member(requested) });
    return { error: outcome(response) };
  }

  async #consumerHeartbeat(requested: ConsumerGroupHeartbeatRequestOutput) {
    this.#checkTopics();
    const { ownedPartitions, memberEpoch, clientId, rebalanceTimeoutMs, maxWaitMs } = requested;
    const topics = [...this.topics()];
    const idOf = (name: string): TopicId | undefined => topics.find((each) => each.name === name)?.id;
    const owned = ownedPartitions?.partitions.flatMap(({ topic, partition }) => {
      const id = idOf(topic);
      return id === undefined ? [] : [partitionKey(id, partition)];
    });
    const { response } = await this.#send('consumerHeartbeat', {
      type: 'consumerHeartbeat',
      groupId: requested.groupId as GroupId,
      memberId: requested.memberId as MemberId,
      instanceId: instanceOf(requested.groupInstanceId),
      memberEpoch,
      clientId,
      clientHost: '/127.0.0.1',
      rack: requested.rackId,
      rebalanceTimeoutMs,
      maxWaitMs,
      topics: requested.subscribedTopics?.names,
      pattern: requested.subscribedPattern,
      assignor: requested.serverAssignor,
      owned: owned && new Set(owned),
      mayDescribe: () => true,
    });
    if (!response.ok) return { error: detail(response) };
    const { heartbeatIntervalMs, assignment } = response;
    const partitions = [...(assignment ?? [])].map(parsePartitionKey).map(({ topicId, partition }) => ({
      topicId,
      partition,
      topic: topics.find(({ id }) => id === topicId)?.name ?? '',
    }));
    return {
      memberEpoch: response.memberEpoch,
      heartbeatIntervalMs,
      assignment: assignment === undefined ? null : { partitions },
    };
  }

  /** Notifies the groups about new, deleted and extended topics. */
  #checkTopics(): void {
    const topics = [...this.topics()];
    const known = JSON.stringify(topics);
    if (known === this.#knownTopics) return;
    this.#knownTopics = known;
    const described = topics.map((topic) => ({ ...topic, racksOf: () => [] }));
    this.#shard.useTopics({
      byName: (name) => described.find((topic) => topic.name === name),
      byId: (id) => described.find((topic) => topic.id === id),
      names: () => [],
      matching: () => ({ matched: [], checkedCount: 0 }),
    });
    this.#take(this.#shard.updateTopics(this.#time()));
  }

  async #leave(requested: LeaveGroupRequestOutput) {
    const { response } = await this.#send('leave', {
      type: 'leave',
      groupId: requested.groupId as GroupId,
      members: requested.members.map((each) => ({
        memberId: each.memberId as MemberId,
        instanceId: instanceOf(each.groupInstanceId),
        reason: orUndefined(each.reason),
      })),
    });
    if (!response.ok) return { error: detail(response) };
    return {
      members: response.members.map((each) => ({
        memberId: each.memberId,
        groupInstanceId: each.instanceId ?? '',
        error: outcome(each.outcome),
      })),
    };
  }

  async #commit(requested: CommitOffsetsRequestOutput) {
    const { response } = await this.#send('commitOffsets', {
      type: 'commitOffsets',
      ...member(requested),
      offsets: requested.offsets.map(({ topic, topicId, partition, offset, leaderEpoch, metadata }) => ({
        topic,
        topicId: topicIdOf(topicId),
        partition: partition as PartitionIndex,
        offset,
        leaderEpoch: leaderEpoch ?? -1,
        metadata,
      })),
    });
    if (!response.ok) return { error: detail(response) };
    return { results: response.partitions.map((each) => ({ ...each, error: outcome(each.outcome) })) };
  }

  async #deleteOffsets(requested: DeleteOffsetsRequestOutput) {
    const { response } = await this.#send('deleteOffsets', {
      type: 'deleteOffsets',
      groupId: requested.groupId as GroupId,
      partitions: requested.partitions.map(placeOf),
    });
    if (!response.ok) return { error: detail(response) };
    return { results: response.partitions.map((each) => ({ ...each, error: outcome(each.outcome) })) };
  }

  async #refresh(requested: RefreshOffsetsRequestOutput) {
    const { response } = await this.#send('refreshOffsets', {
      type: 'refreshOffsets',
      groupId: requested.groupId as GroupId,
      partitions: requested.partitions.map(placeOf),
    });
    if (!response.ok) return { error: detail(response) };
    const results = response.partitions.map((each) => ({ ...each, error: outcome(each.outcome) }));
    return { results, refreshAfterMs: refreshIntervalMs(this.#settings) };
  }

  #fetch({ groupId, partitions, allPartitions }: FetchOffsetsRequestOutput) {
    const topicPartitions = partitions.map(placeOf);
    const found = this.#shard.fetchOffsets(groupId as GroupId, allPartitions ? undefined : topicPartitions);
    if (!found.ok) return { error: detail(found) };
    return {
      offsets: found.offsets.map(({ topic, partition, committed: stored, isRecreated }, at) => {
        const matches = stored !== undefined && offsetMatchesTopicId(stored, topicPartitions[at]?.topicId);
        const committed = matches ? stored : undefined;
        return {
          topic,
          topicId: topicPartitions[at]?.topicId ?? committed?.topicId ?? '',
          partition,
          offset: committed?.offset ?? -1,
          ...(committed === undefined || committed.leaderEpoch < 0
            ? {}
            : { leaderEpoch: committed.leaderEpoch, _leaderEpoch: 'leaderEpoch' }),
          metadata: committed?.metadata ?? '',
          commitTimestampMs: committed?.commitTimestampMs ?? 0,
          startsAtBeginning: committed === undefined && isRecreated,
        };
      }),
    };
  }

  #list({ states }: ListGroupsRequestOutput) {
    const listed = this.#shard.list();
    if (!listed.ok) return { error: detail(listed) };
    return { groups: listed.groups.filter(({ state }) => states.length === 0 || states.includes(state)) };
  }

  #describe({ groupIds }: DescribeGroupsRequestOutput) {
    return {
      groups: groupIds.map((groupId) => {
        const described = this.#shard.describe(groupId as GroupId);
        if (!described.ok) return { groupId, error: detail(described) };
        const { group } = described;
        return {
          groupId,
          state: group.state,
          stateTimestampMs: group.stateTimestampMs,
          protocolType: group.protocolType,
          protocolName: group.protocol ?? '',
          generationId: group.generation,
          leader: group.leader ?? '',
          members: group.members.map((each) => ({
            ...each,
            groupInstanceId: each.instanceId ?? '',
            metadata: Buffer.from(each.metadata),
            assignment: Buffer.from(each.assignment),
            awaited: each.isAwaited,
          })),
          rebalances: group.rebalances.map(({ timestampMs, generation, cause }) => ({
            timestampMs,
            generationId: generation,
            cause: causes[cause.type],
            memberIds: 'memberId' in cause ? [cause.memberId] : 'members' in cause ? cause.members : [],
            detail:
              'clientReason' in cause ? (cause.clientReason ?? '') : 'detail' in cause ? cause.detail : '',
          })),
        };
      }),
    };
  }

  async #delete({ groupIds }: DeleteGroupsRequestOutput) {
    const results = [];
    for (const groupId of groupIds) {
      const { response } = await this.#send('deleteGroup', {
        type: 'deleteGroup',
        groupId: groupId as GroupId,
      });
      results.push({ groupId, error: outcome(response) });
    }
    return { results };
  }

  #send<T extends GroupRequest['type']>(
    type: T,
    request: DistributiveOmit<Extract<GroupRequest, { readonly type: T }>, 'requestId'>,
  ): Promise<Extract<GroupReply, { readonly type: T }>> {
    const requestId = this.#nextRequestId++ as RequestId;
    return new Promise((resolve) => {
      this.#waiting.set(requestId, (reply) => {
        invariant(reply.type === type, 'response of another type');
        resolve(reply as Extract<GroupReply, { readonly type: T }>);
      });
      this.#take(this.#shard.handle({ ...request, requestId }, this.#time()));
    });
  }

  #open(): GroupShard {
    const shard = new GroupShard(this.#settings);
    this.#knownTopics = '';
    this.#log.forEach((encoded, offset) => shard.replay(decoded(encoded), offset));
    shard.committed(this.#log.length, this.#time());
    this.#shard = shard;
    this.#take(shard.activate(this.#time()));
    return shard;
  }

  #take(output: GroupOutput): void {
    for (const record of output.records) {
      const encoded = encodeGroupRecord(record);
      this.#shard.replay(decoded(encoded), this.#log.push(encoded) - 1);
    }
    for (const reply of output.replies) {
      const waiting = this.#waiting.get(reply.requestId);
      this.#waiting.delete(reply.requestId);
      waiting?.(reply);
    }
    if (output.records.length > 0) {
      this.#take(this.#shard.committed(this.#log.length, this.#time()));
      return;
    }
    this.#timer?.cancel();
    if (output.nextDeadlineMs === Infinity) return;
    const inMs = Math.max(0, Math.ceil(output.nextDeadlineMs - this.#clock.monotonicMs()));
    this.#timer = this.#clock.setTimer(inMs, () => this.tick());
  }

  #time(): ShardTime {
    return { nowMs: this.#clock.monotonicMs(), timestampMs: this.#clock.wallMs() };
  }
}

type DistributiveOmit<T, K extends string> = T extends unknown ? Omit<T, K> : never;

function placeOf({ topic, topicId, partition }: GroupPartitionOutput): OffsetPartition {
  return { topic, topicId: topicIdOf(topicId), partition: partition as PartitionIndex };
}

function member(requested: {
  groupId: string;
  memberId: string;
  groupInstanceId: string;
  generationId: number;
}) {
  return {
    groupId: requested.groupId as GroupId,
    memberId: requested.memberId as MemberId,
    instanceId: instanceOf(requested.groupInstanceId),
    generation: requested.generationId as Generation,
  };
}

function decoded({ key, value }: EncodedRecord) {
  const result = decodeGroupRecord(key, value);
  invariant(result.ok, 'invalid own record', { result });
  return result.record;
}
