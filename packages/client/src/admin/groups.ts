// Implements `admin.groups`. Most requests go to the group's coordinator. Lists are collected from all
// brokers, and the leaders of the partitions know the records of a share group. Reads and idempotent changes
// are retried on retriable errors.
import { TidemarkError } from '@tidemark/core';
import { errorFromDetail, groupService, logService, throwFromDetail } from '@tidemark/grpc';
import type {
  AlterBindingsRequest,
  ListDeadLettersResponseOutput,
  ShareAcknowledgeResultOutput,
} from '@tidemark/messages';
import { fromWireBinding, toWireBinding, type Binding } from '../binding.ts';
import { committedOffset } from '../group/committed-offsets.ts';
import { fetchGroupDescription } from '../group/group-description.ts';
import { newMemberId } from '../group/member-identity.ts';
import { toWireOffset } from '../group/offset-commits.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { AdminContext } from './admin-context.ts';
import type { RecordsToRedeliver } from './admin-types.ts';
import { callAllBrokers } from './call-all-brokers.ts';
import { callCoordinator } from './call-coordinator.ts';
import type { ConfigCalls } from './configs.ts';
import {
  DeadLetters,
  type ClosedDeadLetters,
  type DeadLetterAction,
  type DeadLetterPartition,
  type DeadLetterReference,
  type ListDeadLettersOptions,
} from './dead-letters.ts';
import { groupInfo } from './group-info.ts';
import { GroupSeeks, type GroupSeekOptions, type GroupSeekTarget } from './group-seeks.ts';
import type {
  CommittedOffset,
  GroupBindings,
  GroupInfo,
  GroupList,
  GroupListing,
  GroupOutcome,
  GroupStateName,
  OffsetToCommit,
  ShareGroupOffset,
  ShareGroupStart,
  TopicGroupInfo,
  TopicGroupList,
} from './group-types.ts';
import { partitionOutcome, type PartitionOutcome } from './partition-outcome.ts';
import { describeShareRecordOf, type RecordReference, type ShareRecordInfo } from './share-records.ts';
import type { TopicCalls } from './topics.ts';

/**
 * Consumer groups and share groups, with their offsets, bindings and dead letters.
 *
 * @example
 * await admin.groups.bind('billing', 'orders', ['*.paid', { type: 'direct', key: 'refund' }]);
 * await admin.groups.seek('billing', [{ topic: 'orders', partition: 0, to: { timestampMs: Date.now() - 3_600_000 } }]);
 */
export class GroupCalls {
  readonly #context: AdminContext;
  readonly #seeks: GroupSeeks;
  readonly #deadLetters: DeadLetters;

  /** @internal */
  constructor(context: AdminContext, configs: ConfigCalls, topics: TopicCalls) {
    this.#context = context;
    this.#seeks = new GroupSeeks(context, this);
    this.#deadLetters = new DeadLetters(
      configs,
      topics,
      context.leaders,
      context.wiring.random,
      context.settings.apiTimeoutMs,
    );
  }

  /**
   * Lists the groups of all brokers, optionally only those in the given states. `timeoutMs` applies to each
   * broker. Brokers that fail are listed in `incomplete`. While coordinators move, a group can be missing.
   */
  async list(
    states: readonly GroupStateName[] = [],
    { timeoutMs = this.#context.settings.requestTimeoutMs }: { readonly timeoutMs?: number } = {},
  ): Promise<GroupList> {
    const brokers = await this.#context.brokers();
    const groups = new Map<string, GroupListing>();
    const request = { states: [...states] };
    const incomplete = await callAllBrokers(
      this.#context.wiring.connections,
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

  /**
   * Lists the groups that read these topics, with one request per broker. Brokers that fail within
   * `timeoutMs` are listed in `incomplete`.
   */
  async listByTopic(
    topics: readonly string[],
    { timeoutMs = this.#context.settings.requestTimeoutMs }: { readonly timeoutMs?: number } = {},
  ): Promise<TopicGroupList> {
    const brokers = await this.#context.brokers();
    const groups = new Map<string, TopicGroupInfo>();
    const incomplete = await callAllBrokers(this.#context.wiring.connections, brokers, async (channel) => {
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

  /** Describes members, assignments and the causes of recent rebalances. Throws GROUP_ID_NOT_FOUND. */
  async describe(groupId: string): Promise<GroupInfo> {
    return callCoordinator(this.#context, groupId, async (calls, options) => {
      const response = await fetchGroupDescription(calls, groupId, options);
      throwFromDetail(response.error);
      return groupInfo(response, calls.coordinator);
    });
  }

  /**
   * Deletes a group without members, including its offsets. Rejects with NON_EMPTY_GROUP or
   * GROUP_ID_NOT_FOUND.
   */
  async delete(groupId: string): Promise<void> {
    const response = await callCoordinator(this.#context, groupId, (calls, options) =>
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
    throwFromDetail(response.error);
  }

  /** Like `delete`, with a result for each group, in order. */
  deleteMany(groupIds: readonly string[]): Promise<readonly GroupOutcome[]> {
    return Promise.all(
      groupIds.map(async (groupId) => {
        try {
          await this.delete(groupId);
          return { groupId, error: undefined };
        } catch (error) {
          if (error instanceof TidemarkError) return { groupId, error };
          throw error;
        }
      }),
    );
  }

  /**
   * Returns the group's committed offsets, of these partitions or of all partitions. Partitions without a
   * committed offset are left out.
   */
  async listOffsets(
    groupId: string,
    partitions?: readonly TopicPartition[],
  ): Promise<readonly CommittedOffset[]> {
    const response = await callCoordinator(this.#context, groupId, (calls, options) =>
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

  /**
   * Sets the group's committed offsets. Fails with UNKNOWN_MEMBER_ID while the group has members; use `seek`
   * then.
   */
  async alterOffsets(
    groupId: string,
    offsets: readonly OffsetToCommit[],
  ): Promise<readonly PartitionOutcome[]> {
    const response = await callCoordinator(this.#context, groupId, (calls, options) =>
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

  /**
   * Deletes the group's committed offsets. Fails with GROUP_SUBSCRIBED_TO_TOPIC while a member subscribes to
   * the topic.
   */
  async deleteOffsets(
    groupId: string,
    partitions: readonly TopicPartition[],
  ): Promise<readonly PartitionOutcome[]> {
    const response = await callCoordinator(this.#context, groupId, (calls, options) =>
      calls.call(
        groupService.DeleteOffsets,
        () => ({ groupId, partitions: partitions.map(({ topic, partition }) => ({ topic, partition })) }),
        options,
      ),
    );
    throwFromDetail(response.error);
    return response.results.map(partitionOutcome);
  }

  /**
   * Returns the start offset and the lag, in records, of a share group in each partition. A partition that
   * cannot be described has `error` set.
   */
  async listShareOffsets(groupId: string): Promise<readonly ShareGroupOffset[]> {
    const response = await callCoordinator(this.#context, groupId, (calls, options) =>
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

  /**
   * Sets where a share group continues. Creates the group if it does not exist. Fails with NON_EMPTY_GROUP
   * while it has members.
   */
  async alterShareOffsets(
    groupId: string,
    starts: readonly ShareGroupStart[],
  ): Promise<readonly PartitionOutcome[]> {
    const partitions = starts.map(({ topic, partition, startOffset }) => ({ topic, partition, startOffset }));
    const response = await callCoordinator(this.#context, groupId, (calls, options) =>
      calls.call(groupService.AlterShareGroupOffsets, () => ({ groupId, partitions }), options),
    );
    throwFromDetail(response.error);
    return response.results.map(partitionOutcome);
  }

  /** Deletes the progress of a share group in a topic. Rejects with NON_EMPTY_GROUP while it has members. */
  async deleteShareOffsets(groupId: string, topic: string): Promise<void> {
    const response = await callCoordinator(this.#context, groupId, (calls, options) =>
      calls.call(groupService.DeleteShareGroupOffsets, () => ({ groupId, topics: [{ topic }] }), options),
    );
    for (const { error } of [response, ...response.results]) throwFromDetail(error);
  }

  /**
   * Sets where a consumer group or share group continues while its members keep running, and returns a result
   * for each partition. Rejects with GROUP_ID_NOT_FOUND, with OFFSET_OUT_OF_RANGE for an offset after the
   * end, and with NON_EMPTY_GROUP if members could undo the move. The message then names them. Members may
   * still process records that they have already received. See docs/reference/groups.md for the rules.
   */
  seek(
    groupId: string,
    targets: readonly GroupSeekTarget[],
    options: GroupSeekOptions = {},
  ): Promise<readonly PartitionOutcome[]> {
    return this.#seeks.seek(groupId, targets, options);
  }

  /**
   * Skips one record, without a dead letter. Has no effect if the group has finished it. Rejects as `seek`
   * does, with INVALID_REQUEST if a consumer group has not committed all earlier records, and with
   * POLICY_VIOLATION if a share group is more than 100,000 records before it.
   */
  skip(groupId: string, record: RecordReference): Promise<void> {
    return this.#seeks.skip(groupId, record);
  }

  /**
   * Like `skip`, but for a share group or queue, which keeps the record as a dead letter. Rejects with
   * INVALID_REQUEST if the group has no dead-letter topic or has not read the record yet, and with
   * RESOURCE_NOT_FOUND if no such share group reads the partition.
   */
  deadLetter(groupId: string, record: RecordReference): Promise<void> {
    return this.#seeks.deadLetter(groupId, record);
  }

  /**
   * Returns the state of a record in a share group. Throws RESOURCE_NOT_FOUND if the group does not consume
   * the partition.
   */
  describeShareRecord(groupId: string, record: RecordReference): Promise<ShareRecordInfo> {
    return describeShareRecordOf(this.#context.leaders, groupId, record, this.#context.settings.apiTimeoutMs);
  }

  /**
   * Delivers records again that the share group has finished or archived, and only to this group. Throws the
   * first error: OFFSET_OUT_OF_RANGE if a record is not in its topic any more, INVALID_RECORD_STATE if it has
   * expired or does not match the group's filter, POLICY_VIOLATION if the group has too many separate
   * unfinished records in the partition, RESOURCE_NOT_FOUND if it does not read the partition.
   */
  async redeliverRecords(groupId: string, records: readonly RecordsToRedeliver[]): Promise<void> {
    await this.#context.leaders.call<RecordsToRedeliver, ShareAcknowledgeResultOutput>(
      records,
      async (channel, group, timeoutMs) => {
        const partitions = group.map(({ offsets, topicId = '', ...at }) => ({
          ...at,
          topicId,
          offsets: [...offsets],
        }));
        const response = await channel.unary(
          logService.ShareRedeliver,
          { groupId, partitions },
          { timeoutMs },
        );
        throwFromDetail(response.error);
        return response;
      },
      this.#context.settings.apiTimeoutMs,
    );
  }

  /** The dead-letter topic of each group. Undefined for groups without one. */
  deadLetterTopics(groupIds: readonly string[]): Promise<readonly (string | undefined)[]> {
    return this.#deadLetters.topics(groupIds);
  }

  /**
   * Counts the dead letters that were neither resent nor discarded, and lists them in the order of their
   * offsets. Rejects with UNKNOWN_TOPIC_OR_PARTITION if the partition does not exist.
   */
  listDeadLetters(
    letters: DeadLetterPartition,
    options: ListDeadLettersOptions = {},
  ): Promise<Omit<ListDeadLettersResponseOutput, 'error'>> {
    return this.#deadLetters.listOpen(letters, options);
  }

  /** @internal */
  deadLetterPartitions(groupId: string, topic: string): Promise<readonly DeadLetterPartition[]> {
    return this.#deadLetters.partitions(groupId, topic);
  }

  /**
   * Resends or discards the dead letters of the given records, or with `'all'` every dead letter that is open
   * (neither resent nor discarded) at the time of the call. Each dead letter is closed only once, and brokers
   * complete a resend that they have begun.
   *
   * If some dead letters must stay open, for example because their original records were deleted, the call
   * closes the rest and then rejects with that error. After REQUEST_TIMED_OUT, some dead letters may have
   * been closed. Without `options.deadLetterTopic`, the call first reads the topic's name from the group's
   * settings.
   *
   * @example
   * await admin.groups.closeDeadLetters('mailers', { mode: 'redeliver' }, [
   *   { topic: 'mails', partition: 0, offset: 17 },
   * ]);
   */
  closeDeadLetters(
    groupId: string,
    action: DeadLetterAction,
    records: 'all' | readonly DeadLetterReference[],
    options: { readonly deadLetterTopic?: string } = {},
  ): Promise<ClosedDeadLetters> {
    return this.#deadLetters.close(groupId, action, records, options.deadLetterTopic);
  }

  /**
   * Selects the records that a group gets from a topic. The binding applies to records written after this
   * call. Requires READ on the group and on the topic, and a leader for each partition. See
   * docs/guides/routing.md for the rules.
   *
   * Resolves with false if the group already had these bindings. The group need not exist. Rejects with
   * UNKNOWN_TOPIC_OR_PARTITION, with INVALID_REQUEST for an invalid binding or an empty list, and with
   * POLICY_VIOLATION above a limit, such as 10,000 bindings per group and topic. Like `unbind`, it rejects
   * with NON_EMPTY_GROUP if the change would stop running Kafka consumers.
   */
  async bind(groupId: string, topic: string, binding: Binding | readonly Binding[]): Promise<boolean> {
    const bindings = [binding].flat().map(toWireBinding);
    if (bindings.length === 0)
      throw new TidemarkError('INVALID_REQUEST', 'the list of bindings is empty: pass at least one');
    return this.#alterBindings({ groupId, topic, bindings });
  }

  /**
   * Removes bindings of a group to a topic. The group still receives the records that matched before the
   * removal. Resolves with false if the group had none of these bindings. Rejects with
   * UNKNOWN_TOPIC_OR_PARTITION, and with INVALID_REQUEST for an invalid binding.
   */
  async unbind(groupId: string, topic: string, binding: Binding | readonly Binding[]): Promise<boolean> {
    return this.#alterBindings({
      groupId,
      topic,
      bindings: [binding].flat().map(toWireBinding),
      remove: true,
    });
  }

  /**
   * Lists bindings, sorted by group and topic. Groups and topics that the user may not describe are omitted.
   */
  async listBindings({
    groupId = '',
    topic = '',
  }: { readonly groupId?: string | undefined; readonly topic?: string | undefined } = {}): Promise<
    readonly GroupBindings[]
  > {
    const { error, groups } = await this.#context.any.read(groupService.DescribeBindings, {
      groupId,
      topic,
    });
    throwFromDetail(error);
    return groups.map((each) => ({
      groupId: each.groupId,
      topic: each.topic,
      bindings: each.bindings.map(fromWireBinding),
    }));
  }

  async #alterBindings(change: AlterBindingsRequest & { readonly groupId: string }): Promise<boolean> {
    const request = { ...change, requestId: newMemberId(this.#context.wiring.random) };
    const response = await callCoordinator(this.#context, change.groupId, (calls, options) =>
      // Do not retry an unknown topic: the coordinator catches up with the controller before it reports this
      // error, so stale metadata is not the cause.
      calls.call(groupService.AlterBindings, () => request, {
        ...options,
        finalError: 'UNKNOWN_TOPIC_OR_PARTITION',
      }),
    );
    throwFromDetail(response.error);
    return response.isChanged;
  }
}
