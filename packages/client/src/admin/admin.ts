// Admin client: inspects and changes the cluster. Reads are retried on other brokers after retriable errors. Changes are sent once, to a
// broker that has just responded, because their outcome is unknown after a broken connection. Both follow the controller address in
// NOT_CONTROLLER.
// Methods for one item throw its error. Methods for many items return an error for each.
import { fixedBackoff, retry, Sleeper } from '@tidemark/async';
import { failure, isFailure, type IsolationLevel, TidemarkError } from '@tidemark/core';
import { adminService, clusterService, errorFromDetail, logService, throwFromDetail } from '@tidemark/grpc';
import type {
  DeleteRecordsResultOutput,
  ShareAcknowledgeResultOutput,
  DescribeProducersResultOutput,
  ErrorDetailOutput,
  GetMetadataRequest,
} from '@tidemark/messages';
import type { AdminConfigOptions } from '../generated/client-config.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { LeaderCalls } from '../metadata/leader-calls.ts';
import { lookUpOffsets, type FoundOffset, type LookupSpec } from '../metadata/offset-lookup.ts';
import { adminSettings, quorumWaitMs, type AdminSettings } from '../settings/admin-settings.ts';
import { createWiring, type ClientOptions, type Wiring } from '../settings/client-settings.ts';
import type {
  ClusterDescription,
  ConfigAlteration,
  ConfigAltered,
  ConfigDescription,
  ConfigReadOptions,
  ConfigResourceRef,
  CreatedTopic,
  DeletedRecords,
  DeletedTopic,
  ItemResult,
  NewPartitionsSpec,
  NewTopicSpec,
  PartitionProducers,
  RecordsToDelete,
  RecordsToRedeliver,
  ReplicasDescription,
  TopicDescription,
  TopicReadOptions,
  TopicReference,
} from './admin-types.ts';
import { AnyBroker } from './any-broker.ts';
import { BindingCalls } from './bindings.ts';
import { callAllBrokers } from './call-all-brokers.ts';
import { ConnectionCalls } from './client-connections.ts';
import { alterConfigsOf, describeConfigsOf, listConfiguredGroupsOf } from './configs.ts';
import { DeadLetterCalls } from './dead-letters.ts';
import { GroupSeekCalls } from './group-seeks.ts';
import type {
  CommittedOffset,
  GroupInfo,
  GroupList,
  GroupOutcome,
  GroupStateName,
  OffsetToCommit,
  ShareGroupOffset,
  ShareGroupStart,
  TopicGroupList,
} from './group-types.ts';
import { GroupCalls } from './groups.ts';
import { JobIdCalls } from './job-ids.ts';
import { JobCalls } from './jobs.ts';
import { NamespaceCalls } from './namespaces.ts';
import type { PartitionOutcome } from './partition-outcome.ts';
import { partitionSituations, type PartitionSituation } from './partition-situation.ts';
import type {
  ClusterHealth,
  MetadataUpgrade,
  MetadataUpgradeOptions,
  MoveOptions,
  NewVoter,
  OngoingMove,
  PartitionMove,
  QuorumDescription,
  AdminReadOptions,
  VoterReference,
} from './quorum-types.ts';
import { QuorumCalls } from './quorum.ts';
import { countRecordsOf, type RecordCount, type RecordsToCount } from './record-counts.ts';
import { searchRecordsOf, type FoundRecords, type RecordSearchOptions } from './record-search.ts';
import { describeReplicasOf } from './replica-descriptions.ts';
import { RestoreCalls } from './restores.ts';
import { ScheduleCalls } from './schedules.ts';
import { SecurityCalls } from './security.ts';
import { describeShareRecordOf, type RecordReference, type ShareRecordInfo } from './share-records.ts';
import { listTopicNamesOf } from './topic-names.ts';
import {
  TransactionCalls,
  type ExpectedTransaction,
  type TransactionFilter,
  type TransactionInfo,
  type TransactionList,
  type TransactionListing,
} from './transactions.ts';
import type {
  ActivityDescription,
  ActivityOptions,
  LogDirsDescription,
  TrafficByGrouping,
  TrafficDescription,
  TrafficOptions,
} from './usage-types.ts';
import { describeActivityOf, describeLogDirsOf, describeTrafficOf } from './usage.ts';

export interface AdminOptions extends ClientOptions {
  /** Settings by their Kafka names, e.g. `{ 'default.api.timeout.ms': 10_000 }`. */
  readonly config?: AdminConfigOptions | undefined;
}

/** Backoff before another broker is queried for more recent metadata. */
const LAGGING_PAUSE_MS = 20;

export interface ChangeOptions {
  /** Validate the request without changing anything. */
  readonly validateOnly?: boolean | undefined;
}

/**
 * Inspects and changes a cluster. Methods for one item reject with its error. Most methods for many items return an `error` for each.
 *
 * Every call can reject with `BrokersUnreachable`, with an `*_AUTHORIZATION_FAILED` error, or with the last retriable error after
 * `default.api.timeout.ms`. After REQUEST_TIMED_OUT or NETWORK_EXCEPTION, a change may still have taken effect.
 *
 * @example
 * await using admin = new Admin({ brokers: ['localhost:9290'] });
 * await admin.createTopic({ name: 'orders', partitions: 6 });
 */
export class Admin {
  readonly #wiring: Wiring;
  readonly #settings: AdminSettings;
  readonly #any: AnyBroker;
  readonly #calls: LeaderCalls;
  readonly #quorum: QuorumCalls;
  readonly #groups: GroupCalls;
  readonly #transactions: TransactionCalls;
  /** Users, ACLs and quotas. */
  readonly security: SecurityCalls;
  /** The connections of clients to the brokers. */
  readonly connections: ConnectionCalls;
  /** Namespaces with their users, defaults and limits. */
  readonly namespaces: NamespaceCalls;
  /** Restores tiered topics from the object store. */
  readonly restores: RestoreCalls;
  /** Records that are delivered later. */
  readonly schedules: ScheduleCalls;
  /** Moves groups while their members keep running. */
  readonly groups: GroupSeekCalls;
  /** Which records of a topic a group gets. */
  readonly bindings: BindingCalls;
  /** The jobs of queues. */
  readonly jobs: JobCalls;
  /** The dead letters of share groups. */
  readonly deadLetters: DeadLetterCalls;
  /** The jobs of queues, by their IDs. */
  readonly jobIds: JobIdCalls;

  /** Throws INVALID_CONFIG for an invalid address or setting. */
  constructor(options: AdminOptions) {
    this.#settings = adminSettings(options.config);
    this.#wiring = createWiring(options);
    this.#any = new AnyBroker(this.#wiring, this.#settings);
    this.#calls = new LeaderCalls({ ...this.#wiring, ...this.#settings });
    this.#quorum = new QuorumCalls(this.#any, this.#settings);
    this.#groups = new GroupCalls(this.#wiring, this.#settings);
    this.#transactions = new TransactionCalls(this.#wiring, this.#settings);
    this.security = new SecurityCalls(this.#any);
    this.restores = new RestoreCalls(this.#any, this.#settings.requestTimeoutMs);
    this.namespaces = new NamespaceCalls(this.#any, options.namespace);
    const { apiTimeoutMs } = this.#settings;
    const brokers = async () => (await this.describeCluster({ allowStale: true })).brokers;
    this.schedules = new ScheduleCalls(
      this.#calls,
      this.#settings,
      async (send) => callAllBrokers(this.#wiring.connections, await brokers(), send),
      options.namespace,
    );
    this.connections = new ConnectionCalls(
      this.#wiring.connections,
      brokers,
      this.#settings.requestTimeoutMs,
    );
    this.groups = new GroupSeekCalls(this, this.#groups, this.#calls, apiTimeoutMs);
    this.bindings = new BindingCalls(this.#any, this.#groups);
    this.jobs = new JobCalls(this, this.#calls, this.#wiring, apiTimeoutMs);
    this.deadLetters = new DeadLetterCalls(this, this.#calls, this.#wiring.random, apiTimeoutMs);
    this.jobIds = new JobIdCalls(this, this.#calls, this.#wiring.clock, apiTimeoutMs);
  }

  /**
   * Describes brokers, controllers and partition counts. If the quorum does not respond in time, returns one node's metadata with the
   * reason in `stale`.
   */
  describeCluster(options: AdminReadOptions = {}): Promise<ClusterDescription> {
    return this.#quorum.describeCluster(options);
  }

  /** Lists problems of the cluster and suggested fixes. Throws only if no node responds. */
  clusterHealth(options: AdminReadOptions = {}): Promise<ClusterHealth> {
    return this.#quorum.clusterHealth(options);
  }

  /**
   * Describes the controller quorum as its leader sees it, or as any node does with `allowStale`. Throws NOT_CONTROLLER if there is no
   * leader.
   */
  describeQuorum(options: AdminReadOptions = {}): Promise<QuorumDescription> {
    return this.#quorum.describeQuorum(options);
  }

  /**
   * Makes an observer a voter. Resolves once the change is committed. After REQUEST_TIMED_OUT, it may still take effect. Rejects with
   * REPLICA_NOT_AVAILABLE if the observer has not caught up, and with INVALID_REQUEST if it is already a voter, its host has one, or another
   * change is in progress.
   */
  addVoter(voter: NewVoter): Promise<void> {
    return this.#quorum.addVoter(voter);
  }

  /**
   * Removes a voter from the quorum. Resolves once the change is committed. After REQUEST_TIMED_OUT, it may still take effect. Rejects with
   * INVALID_REQUEST if the node is not a voter or is the last one, or if another change is in progress.
   */
  removeVoter(voter: VoterReference): Promise<void> {
    return this.#quorum.removeVoter(voter);
  }

  /**
   * Transfers the quorum's leadership to voter `to`, or to any other voter. Returns the new leader's node id, or -1 if it is not known yet.
   * Rejects with INVALID_REQUEST if `to` is not a voter or does not respond, and with REQUEST_TIMED_OUT if it does not catch up in time.
   */
  transferLeadership(to?: number): Promise<number> {
    return this.#quorum.transferLeadership(to);
  }

  /**
   * Removes a decommissioned broker from the metadata. Rejects with INVALID_REQUEST if it is alive or has replicas, and with
   * BROKER_ID_NOT_REGISTERED if it is unknown.
   */
  unregisterBroker(brokerId: number): Promise<void> {
    return this.#quorum.unregisterBroker(brokerId);
  }

  /**
   * Raises the cluster's `metadata.version`, so that the nodes may use the formats of that level. This cannot be undone. Throws
   * INVALID_UPDATE_VERSION if the level is below the current one or a node does not support it, and FEATURE_UPDATE_FAILED if a node is down.
   */
  upgradeMetadataVersion(options: MetadataUpgradeOptions = {}): Promise<MetadataUpgrade> {
    return this.#quorum.upgradeMetadataVersion(options);
  }

  /**
   * Elects partition leaders. `preferred` elects the first replica if it is in sync. `unclean` elects an out-of-sync replica for partitions
   * without a leader, which may lose acknowledged records. Without `partitions`, covers all partitions that need an election. The `error` of a
   * partition can be ELECTION_NOT_NEEDED, PREFERRED_LEADER_NOT_AVAILABLE, ELIGIBLE_LEADERS_NOT_AVAILABLE or UNKNOWN_TOPIC_OR_PARTITION.
   */
  electLeaders(
    type: 'preferred' | 'unclean',
    partitions: readonly TopicPartition[] = [],
  ): Promise<readonly PartitionOutcome[]> {
    return this.#quorum.electLeaders(type, partitions);
  }

  /**
   * Starts or cancels partition reassignments. Use `listPartitionReassignments` to follow their progress. The `error` of a partition can be
   * INVALID_REPLICA_ASSIGNMENT, INVALID_REPLICATION_FACTOR, NO_REASSIGNMENT_IN_PROGRESS or UNKNOWN_TOPIC_OR_PARTITION.
   */
  reassignPartitions(
    moves: readonly PartitionMove[],
    options: MoveOptions = {},
  ): Promise<readonly PartitionOutcome[]> {
    return this.#quorum.reassignPartitions(moves, options);
  }

  /** Lists ongoing reassignments of these partitions, or of all partitions. */
  listPartitionReassignments(
    partitions: readonly TopicPartition[] = [],
    options: AdminReadOptions = {},
  ): Promise<readonly OngoingMove[]> {
    return this.#quorum.listPartitionReassignments(partitions, options);
  }

  /** Lists all topics, including internal topics. Rejects with REQUEST_TIMED_OUT if no broker reaches `minMetadataOffset` in time. */
  listTopics(options: TopicReadOptions = {}): Promise<readonly TopicDescription[]> {
    return this.#topics({ allTopics: true }, options);
  }

  /**
   * The sorted names of all topics that the user may describe, including internal topics. Much cheaper than `listTopics`. `queuesOnly` selects
   * the topics that have their own name in `share.retention.groups`.
   */
  listTopicNames({ queuesOnly = false }: { readonly queuesOnly?: boolean } = {}): Promise<readonly string[]> {
    return listTopicNamesOf(this.#any, queuesOnly);
  }

  /** Returns one description per name, in order. An unknown topic has `error` set. */
  describeTopics(
    names: readonly string[],
    options: TopicReadOptions = {},
  ): Promise<readonly TopicDescription[]> {
    const { skipTopicCreation = false } = options;
    return this.#topics({ topics: names.map((name) => ({ name })), skipTopicCreation }, options);
  }

  /** Queries one broker after the other until the metadata of one is recent enough. */
  async #topics(
    request: GetMetadataRequest,
    { minMetadataOffset = -1 }: TopicReadOptions,
  ): Promise<readonly TopicDescription[]> {
    const policy = { ...fixedBackoff(LAGGING_PAUSE_MS), timeoutMs: this.#settings.apiTimeoutMs };
    const outcome = await retry(new Sleeper(this.#wiring.clock), policy, async () => {
      const { metadataOffset, topics } = await this.#any.read(clusterService.GetMetadata, request);
      if (metadataOffset >= minMetadataOffset) return topics;
      const text = `no broker has metadata up to offset ${minMetadataOffset}, only up to ${metadataOffset}`;
      return failure('REQUEST_TIMED_OUT', text);
    });
    if (isFailure(outcome)) throw TidemarkError.from(outcome);
    return outcome.map((topic) => ({ ...topic, error: errorFromDetail(topic.error) }));
  }

  /** Describes the partitions of a topic, with their leaders and replicas. Rejects with UNKNOWN_TOPIC_OR_PARTITION if it does not exist. */
  async describeTopic(name: string, options: TopicReadOptions = {}): Promise<TopicDescription> {
    return only(await this.describeTopics([name], options));
  }

  /** Creates topics. Resolves once the metadata is committed, with a separate result for each topic. See `createTopic` for the errors. */
  async createTopics(
    topics: readonly NewTopicSpec[],
    options: ChangeOptions = {},
  ): Promise<readonly CreatedTopic[]> {
    const response = await this.#any.change(adminService.CreateTopics, {
      topics: topics.map(({ name, partitions, replicationFactor, assignments, configs }) => ({
        name,
        partitionCount: partitions ?? 0,
        replicationFactor: replicationFactor ?? 0,
        assignments: replicaAssignments(assignments),
        configs: { ...configs },
      })),
      timeoutMs: quorumWaitMs(this.#settings),
      validateOnly: options.validateOnly ?? false,
    });
    return response.results.map(withError);
  }

  /**
   * Creates a topic. Resolves once the metadata is committed. Rejects with TOPIC_ALREADY_EXISTS, INVALID_TOPIC_EXCEPTION for an invalid name,
   * INVALID_PARTITIONS, INVALID_REPLICATION_FACTOR, INVALID_REPLICA_ASSIGNMENT or INVALID_CONFIG.
   */
  async createTopic(topic: NewTopicSpec, options: ChangeOptions = {}): Promise<CreatedTopic> {
    return only(await this.createTopics([topic], options));
  }

  /** Deletes topics and their records, with a separate result for each topic. See `deleteTopic` for the errors. */
  async deleteTopics(topics: readonly TopicReference[]): Promise<readonly DeletedTopic[]> {
    const response = await this.#any.change(adminService.DeleteTopics, {
      topics: topics.map((topic) =>
        typeof topic === 'string' ? { name: topic } : { topicId: topic.topicId },
      ),
      timeoutMs: quorumWaitMs(this.#settings),
    });
    return response.results.map(withError);
  }

  /**
   * Deletes a topic and its records. Rejects with UNKNOWN_TOPIC_OR_PARTITION for an unknown name, UNKNOWN_TOPIC_ID for an unknown ID, and
   * TOPIC_DELETION_DISABLED if `delete.topic.enable` is false.
   */
  async deleteTopic(topic: TopicReference): Promise<DeletedTopic> {
    return only(await this.deleteTopics([topic]));
  }

  /**
   * Adds partitions. Existing records do not move, but new records with the same key may go to another partition. The `error` of a topic can be
   * UNKNOWN_TOPIC_OR_PARTITION, INVALID_REPLICA_ASSIGNMENT, or INVALID_PARTITIONS if `totalCount` is not above the current count.
   */
  async createPartitions(
    topics: readonly NewPartitionsSpec[],
    options: ChangeOptions = {},
  ): Promise<readonly ItemResult[]> {
    const response = await this.#any.change(adminService.CreatePartitions, {
      topics: topics.map(({ name, totalCount, assignments }) => ({
        name,
        totalCount,
        assignments: replicaAssignments(assignments),
      })),
      timeoutMs: quorumWaitMs(this.#settings),
      validateOnly: options.validateOnly ?? false,
    });
    return response.results.map(withError);
  }

  /** Returns the effective configs. `keys` limits the result to these names. The `error` of an unknown topic is UNKNOWN_TOPIC_OR_PARTITION. */
  describeConfigs(
    resources: readonly ConfigResourceRef[],
    keys: readonly string[] = [],
    options: ConfigReadOptions = {},
  ): Promise<readonly ConfigDescription[]> {
    return describeConfigsOf(this.#any, resources, keys, options);
  }

  /**
   * Changes the given settings of topics, brokers or groups, and keeps the others. `null` removes an override. The `error` of a resource can be
   * INVALID_CONFIG, UNKNOWN_TOPIC_OR_PARTITION, BROKER_ID_NOT_REGISTERED, or INVALID_UPDATE_VERSION if a setting in `expectedAbsent` is set.
   */
  alterConfigs(
    alterations: readonly ConfigAlteration[],
    options: ChangeOptions = {},
  ): Promise<readonly ConfigAltered[]> {
    return alterConfigsOf(this.#any, alterations, options.validateOnly ?? false);
  }

  /** The IDs of the groups that have settings, including groups that no member has joined. Rejects with UNSUPPORTED_VERSION if the broker is too old. */
  listConfiguredGroups(): Promise<readonly string[]> {
    return listConfiguredGroupsOf(this.#any);
  }

  /**
   * Describes each replica as its broker sees it, of these topics or of all topics. `timeoutMs` applies to each broker. Brokers that fail are
   * listed in `unreachable`.
   */
  async describeReplicas(
    topics: readonly string[] = [],
    { timeoutMs = this.#settings.requestTimeoutMs }: { readonly timeoutMs?: number } = {},
  ): Promise<ReplicasDescription> {
    const { brokers } = await this.describeCluster({ allowStale: true });
    return describeReplicasOf(this.#wiring.connections, brokers, topics, timeoutMs);
  }

  /**
   * Lists the topics, partitions or clients with the most traffic, summed over all brokers. Requires DESCRIBE on the cluster. Rates are in bytes
   * or records per second. Brokers that fail or deny the request are listed in `unreachable`.
   */
  async describeTraffic<Grouping extends keyof TrafficByGrouping>(
    grouping: Grouping,
    options: TrafficOptions = {},
  ): Promise<TrafficDescription<TrafficByGrouping[Grouping]>> {
    const { brokers } = await this.describeCluster({ allowStale: true });
    const { timeoutMs = this.#settings.requestTimeoutMs } = options;
    return describeTrafficOf(this.#wiring.connections, brokers, grouping, { ...options, timeoutMs });
  }

  /**
   * Returns the throughput, latency and backlog of each broker in the last hour. Brokers record them only if one has a CONSOLE listener. Requires
   * DESCRIBE on the cluster. Brokers that fail or deny the request are listed in `unreachable`.
   */
  async describeActivity(options: ActivityOptions = {}): Promise<ActivityDescription> {
    const { brokers } = await this.describeCluster({ allowStale: true });
    const { limit = 0, includeSize = false, timeoutMs = this.#settings.requestTimeoutMs } = options;
    return describeActivityOf(this.#wiring.connections, brokers, { limit, includeSize, timeoutMs });
  }

  /**
   * Returns the size and free space of the brokers' log directories, in bytes. Requires DESCRIBE on the cluster. Brokers that fail or deny the
   * request are listed in `unreachable`.
   */
  async describeLogDirs({
    timeoutMs = this.#settings.requestTimeoutMs,
  }: { readonly timeoutMs?: number } = {}): Promise<LogDirsDescription> {
    const { brokers } = await this.describeCluster({ allowStale: true });
    return describeLogDirsOf(this.#wiring.connections, brokers, timeoutMs);
  }

  /**
   * Collects the metadata and replica states of partitions, of these topics or of all topics. Input for `explainPartition`. Rejects with
   * UNKNOWN_TOPIC_OR_PARTITION if a topic does not exist.
   */
  async describePartitions(
    topics: readonly string[] = [],
    { timeoutMs = this.#settings.requestTimeoutMs }: { readonly timeoutMs?: number } = {},
  ): Promise<readonly PartitionSituation[]> {
    const found = topics.length === 0 ? await this.listTopics() : await this.describeTopics(topics);
    for (const { error } of found) if (error !== undefined) throw error;
    const { brokers } = await this.describeCluster({ allowStale: true });
    const names = found.map(({ name }) => name);
    const holders = new Set(found.flatMap((topic) => topic.partitions.flatMap(({ replicas }) => replicas)));
    const requested = brokers.filter(({ id }) => holders.has(id));
    const [described, configs] = await Promise.all([
      describeReplicasOf(this.#wiring.connections, requested, topics, timeoutMs),
      names.length === 0
        ? []
        : this.describeConfigs(
            names.map((name) => ({ type: 'topic', name })),
            ['min.insync.replicas', 'unclean.leader.election.enable'],
          ),
    ]);
    return partitionSituations(found, requested, described, configs);
  }

  /**
   * Looks up offsets. Results are in the order of the targets. Offset -1 means that there is no record at or after the timestamp. With
   * `read_committed`, 'end' is the last stable offset: the first offset of the oldest open transaction, or the high watermark without one.
   * Rejects with UNKNOWN_TOPIC_OR_PARTITION if a partition does not exist.
   */
  listOffsets(
    targets: readonly (TopicPartition & { readonly spec: LookupSpec })[],
    { isolationLevel }: { readonly isolationLevel?: IsolationLevel } = {},
  ): Promise<readonly FoundOffset[]> {
    return lookUpOffsets(this.#calls, targets, this.#settings.apiTimeoutMs, isolationLevel);
  }

  /**
   * Counts the committed records from an offset to the end of each partition. Name each partition once. Rejects with
   * UNKNOWN_TOPIC_OR_PARTITION if one does not exist.
   */
  countRecords(targets: readonly RecordsToCount[]): Promise<readonly RecordCount[]> {
    return countRecordsOf(this.#calls, targets, this.#settings.apiTimeoutMs);
  }

  /** Searches a part of a partition on its leader, for a limited time. Throws INVALID_REQUEST for an invalid selector. */
  searchRecords(options: RecordSearchOptions): Promise<FoundRecords> {
    return searchRecordsOf(this.#calls, options, this.#settings.apiTimeoutMs);
  }

  /**
   * Deletes records by raising the log start offsets on all in-sync replicas. Throws the first error. After REQUEST_TIMED_OUT, the
   * records are deleted on the leader, but may reappear after a leader change. Topics with `cleanup.policy=compact` fail with POLICY_VIOLATION.
   */
  async deleteRecords(targets: readonly RecordsToDelete[]): Promise<readonly DeletedRecords[]> {
    // Look up the end offsets once, so that a retry does not delete records that were appended in the meantime.
    const toEnd = targets.filter(({ beforeOffset }) => beforeOffset === 'end');
    const ends = await this.listOffsets(
      toEnd.map(({ topic, partition }) => ({ topic, partition, spec: 'end' })),
    );
    const deletions = targets.map(({ topic, topicId = '', partition, beforeOffset }) => ({
      topic,
      topicId,
      partition,
      beforeOffset:
        beforeOffset === 'end'
          ? ends.find((each) => each.topic === topic && each.partition === partition)!.offset
          : beforeOffset,
    }));
    const responses = await this.#calls.call<(typeof deletions)[number], DeleteRecordsResultOutput>(
      deletions,
      (channel, group, timeoutMs) =>
        channel.unary(
          logService.DeleteRecords,
          {
            partitions: [...group],
            timeoutMs: quorumWaitMs(this.#settings),
          },
          { timeoutMs },
        ),
      this.#settings.apiTimeoutMs,
    );
    return responses.map(({ topic, partition, logStartOffset }) => ({ topic, partition, logStartOffset }));
  }

  /** Lists the idempotent producers that have written to partitions, as the leaders know them. Throws the first error. */
  async describeProducers(partitions: readonly TopicPartition[]): Promise<readonly PartitionProducers[]> {
    const responses = await this.#calls.call<TopicPartition, DescribeProducersResultOutput>(
      partitions,
      (channel, group, timeoutMs) =>
        channel.unary(adminService.DescribeProducers, { partitions: [...group] }, { timeoutMs }),
      this.#settings.apiTimeoutMs,
    );
    return responses.map(({ topic, partition, producers }) => ({ topic, partition, producers }));
  }

  /**
   * Lists the groups of all brokers, optionally only those in the given states. `timeoutMs` applies to each broker. Brokers that fail are listed
   * in `incomplete`.
   */
  async listGroups(
    states: readonly GroupStateName[] = [],
    { timeoutMs = this.#settings.requestTimeoutMs }: { readonly timeoutMs?: number } = {},
  ): Promise<GroupList> {
    const { brokers } = await this.describeCluster({ allowStale: true });
    return this.#groups.list(brokers, states, timeoutMs);
  }

  /** Describes members, assignments and the causes of recent rebalances. Throws GROUP_ID_NOT_FOUND. */
  describeGroup(groupId: string): Promise<GroupInfo> {
    return this.#groups.describe(groupId);
  }

  /** Lists the transactional IDs of all brokers. `timeoutMs` applies to each broker. Brokers that fail are listed in `incomplete`. */
  async listTransactions(
    filter: TransactionFilter = {},
    { timeoutMs = this.#settings.requestTimeoutMs }: { readonly timeoutMs?: number } = {},
  ): Promise<TransactionList> {
    const { brokers } = await this.describeCluster({ allowStale: true });
    return this.#transactions.list(brokers, filter, timeoutMs);
  }

  /** Describes the current or last transaction of a transactional ID. Throws TRANSACTIONAL_ID_NOT_FOUND. */
  describeTransaction(transactionalId: string): Promise<TransactionInfo> {
    return this.#transactions.describe(transactionalId);
  }

  /** Describes results of `listTransactions`, in order, with one request to each coordinator and no retries. `timeoutMs` applies to each. */
  async describeListedTransactions(
    listed: readonly TransactionListing[],
    { timeoutMs = this.#settings.requestTimeoutMs }: { readonly timeoutMs?: number } = {},
  ): Promise<readonly (TransactionInfo | TidemarkError)[]> {
    const { brokers } = await this.describeCluster({ allowStale: true });
    return this.#transactions.describeListed(brokers, listed, timeoutMs);
  }

  /**
   * Aborts the open transaction of a transactional ID and fences its producer, which then has to be restarted. If the transaction is
   * prepared, its producer can continue. Throws TRANSACTIONAL_ID_NOT_FOUND, or INVALID_TXN_STATE if no transaction is open or it is
   * not the `expected` one.
   */
  abortTransaction(transactionalId: string, expected?: ExpectedTransaction): Promise<void> {
    return this.#transactions.abort(transactionalId, expected);
  }

  /**
   * Commits a prepared transaction whose application cannot do it any more. First make sure that the application has committed its part.
   * Throws INVALID_TXN_STATE if the transaction is not prepared, or not the `expected` one.
   */
  commitTransaction(transactionalId: string, expected?: ExpectedTransaction): Promise<void> {
    return this.#transactions.commit(transactionalId, expected);
  }

  /** Deletes groups without members, including their offsets. The `error` of a group can be NON_EMPTY_GROUP or GROUP_ID_NOT_FOUND. */
  deleteGroups(groupIds: readonly string[]): Promise<readonly GroupOutcome[]> {
    return this.#groups.delete(groupIds);
  }

  /** Lists the groups that read these topics, with one request per broker. Brokers that fail within `timeoutMs` are listed in `incomplete`. */
  async listTopicGroups(
    topics: readonly string[],
    { timeoutMs = this.#settings.requestTimeoutMs }: { readonly timeoutMs?: number } = {},
  ): Promise<TopicGroupList> {
    const { brokers } = await this.describeCluster({ allowStale: true });
    return this.#groups.listByTopic(brokers, topics, timeoutMs);
  }

  /** Returns the group's committed offsets, of these partitions or of all partitions. Partitions without a committed offset are left out. */
  groupOffsets(groupId: string, partitions?: readonly TopicPartition[]): Promise<readonly CommittedOffset[]> {
    return this.#groups.offsets(groupId, partitions);
  }

  /** Returns the start offset and the lag, in records, of a share group in each partition. A partition that cannot be described has `error` set. */
  shareGroupOffsets(groupId: string): Promise<readonly ShareGroupOffset[]> {
    return this.#groups.shareOffsets(groupId);
  }

  /** Sets where a share group continues. Creates the group if it does not exist. Fails with NON_EMPTY_GROUP while it has members. */
  alterShareGroupOffsets(
    groupId: string,
    starts: readonly ShareGroupStart[],
  ): Promise<readonly PartitionOutcome[]> {
    return this.#groups.alterShareOffsets(groupId, starts);
  }

  /** Deletes the progress of a share group in a topic. Rejects with NON_EMPTY_GROUP while it has members. */
  deleteShareGroupOffsets(groupId: string, topic: string): Promise<void> {
    return this.#groups.deleteShareOffsets(groupId, topic);
  }

  /** Returns the state of a record in a share group. Throws RESOURCE_NOT_FOUND if the group does not consume the partition. */
  describeShareRecord(groupId: string, record: RecordReference): Promise<ShareRecordInfo> {
    return describeShareRecordOf(this.#calls, groupId, record, this.#settings.apiTimeoutMs);
  }

  /**
   * Delivers records again that the share group has finished or archived, and only to this group. Throws the first error: OFFSET_OUT_OF_RANGE if a
   * record is not in its topic any more, INVALID_RECORD_STATE if it has expired or does not match the group's filter, POLICY_VIOLATION if the group
   * has too many separate unfinished records in the partition, RESOURCE_NOT_FOUND if it does not read the partition.
   */
  async redeliverRecords(groupId: string, records: readonly RecordsToRedeliver[]): Promise<void> {
    await this.#calls.call<RecordsToRedeliver, ShareAcknowledgeResultOutput>(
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
      this.#settings.apiTimeoutMs,
    );
  }

  /** Sets the group's committed offsets. Fails with UNKNOWN_MEMBER_ID while the group has members; use `groups.seek` then. */
  alterGroupOffsets(
    groupId: string,
    offsets: readonly OffsetToCommit[],
  ): Promise<readonly PartitionOutcome[]> {
    return this.#groups.alterOffsets(groupId, offsets);
  }

  /** Deletes the group's committed offsets. Fails with GROUP_SUBSCRIBED_TO_TOPIC while a member subscribes to the topic. */
  deleteGroupOffsets(
    groupId: string,
    partitions: readonly TopicPartition[],
  ): Promise<readonly PartitionOutcome[]> {
    return this.#groups.deleteOffsets(groupId, partitions);
  }

  /** Closes the connections. Calls in progress fail. Idempotent. */
  close(): Promise<void> {
    this.#wiring.metadata.close();
    this.#wiring.connections.close();
    return Promise.resolve();
  }

  /** Calls `close` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

function withError<T extends { readonly error: ErrorDetailOutput | null }>(
  result: T,
): Omit<T, 'error'> & { readonly error?: TidemarkError | undefined } {
  return { ...result, error: errorFromDetail(result.error) };
}

/** Returns the only result, or throws its error. */
function only<T extends { readonly error?: TidemarkError | undefined }>(results: readonly T[]): T {
  const [result] = results;
  if (result === undefined) throw new TidemarkError('UNKNOWN_SERVER_ERROR', 'the response is empty');
  if (result.error !== undefined) throw result.error;
  return result;
}

function replicaAssignments(assignments: readonly (readonly number[])[] | undefined) {
  return (assignments ?? []).map((brokerIds, partition) => ({ partition, brokerIds: [...brokerIds] }));
}
