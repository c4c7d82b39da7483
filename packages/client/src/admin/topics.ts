// Implements `admin.topics`.
import { fixedBackoff, retry, Sleeper } from '@tidemark/async';
import { failure, isFailure, type IsolationLevel, TidemarkError } from '@tidemark/core';
import { adminService, clusterService, errorFromDetail, logService } from '@tidemark/grpc';
import type {
  DeleteRecordsResultOutput,
  DescribeProducersResultOutput,
  ErrorDetailOutput,
  GetMetadataRequest,
} from '@tidemark/messages';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { lookUpOffsets, type FoundOffset, type LookupSpec } from '../metadata/offset-lookup.ts';
import { quorumWaitMs } from '../settings/admin-settings.ts';
import type { AdminContext } from './admin-context.ts';
import type {
  ChangeOptions,
  CreatedTopic,
  DeletedRecords,
  DeletedTopic,
  NewPartitionsSpec,
  NewTopicSpec,
  PartitionProducers,
  RecordsToDelete,
  ReplicasDescription,
  TopicDescription,
  TopicReadOptions,
  TopicReference,
} from './admin-types.ts';
import type { ConfigCalls } from './configs.ts';
import { onlyResult, throwFirstError } from './item-results.ts';
import { partitionStatuses, type PartitionStatus } from './partition-status.ts';
import { countRecordsOf, type RecordCount, type RecordsToCount } from './record-counts.ts';
import { searchRecordsOf, type FoundRecords, type RecordSearchOptions } from './record-search.ts';
import { describeReplicasOf, describeRetiredLogsOf } from './replica-descriptions.ts';
import type { DoubtfulObjects, RestoredTopic, RestoreOptions, StoredTopics } from './restore-types.ts';
import { Restores } from './restores.ts';

/** Backoff before another broker is queried for more recent metadata. */
const LAGGING_PAUSE_MS = 20;

/**
 * Topics with their partitions and records. The calls that restore topics or review their objects need
 * permission to alter the cluster.
 *
 * @example
 * await admin.topics.create({ name: 'orders', partitions: 6 });
 * const { partitions } = await admin.topics.describe('orders');
 */
export class TopicCalls {
  readonly #context: AdminContext;
  readonly #configs: ConfigCalls;
  readonly #restores: Restores;

  /** @internal */
  constructor(context: AdminContext, configs: ConfigCalls) {
    this.#context = context;
    this.#configs = configs;
    this.#restores = new Restores(context.any, context.settings.requestTimeoutMs);
  }

  /**
   * Lists all topics, including internal topics. Rejects with REQUEST_TIMED_OUT if no broker reaches
   * `minMetadataOffset` in time.
   */
  list(options: TopicReadOptions = {}): Promise<readonly TopicDescription[]> {
    return this.#topics({ allTopics: true }, options);
  }

  /**
   * The sorted names of all topics that the user may describe, including internal topics. Much cheaper than
   * `list`.
   */
  async listNames(): Promise<readonly string[]> {
    return (await this.#context.any.read(adminService.ListTopicNames, {})).topics;
  }

  /**
   * Describes the partitions of a topic, with their leaders and replicas. Rejects with
   * UNKNOWN_TOPIC_OR_PARTITION if it does not exist.
   */
  async describe(name: string, options: TopicReadOptions = {}): Promise<TopicDescription> {
    return onlyResult(await this.describeMany([name], options));
  }

  /** Returns one description per name, in order. An unknown topic has `error` set. */
  describeMany(
    names: readonly string[],
    options: TopicReadOptions = {},
  ): Promise<readonly TopicDescription[]> {
    return this.#topics({ topics: names.map((name) => ({ name })), skipTopicCreation: true }, options);
  }

  /** Queries one broker after the other until the metadata of one is recent enough. */
  async #topics(
    request: GetMetadataRequest,
    { minMetadataOffset = -1 }: TopicReadOptions,
  ): Promise<readonly TopicDescription[]> {
    const policy = { ...fixedBackoff(LAGGING_PAUSE_MS), timeoutMs: this.#context.settings.apiTimeoutMs };
    const outcome = await retry(new Sleeper(this.#context.wiring.clock), policy, async () => {
      const { metadataOffset, topics } = await this.#context.any.read(clusterService.GetMetadata, request);
      if (metadataOffset >= minMetadataOffset) return topics;
      const text = `no broker has metadata up to offset ${minMetadataOffset}, only up to ${metadataOffset}`;
      return failure('REQUEST_TIMED_OUT', text);
    });
    if (isFailure(outcome)) throw TidemarkError.from(outcome);
    return outcome.map((topic) => ({ ...topic, error: errorFromDetail(topic.error) }));
  }

  /**
   * Creates a topic. Resolves once the metadata is committed. Rejects with TOPIC_ALREADY_EXISTS,
   * INVALID_TOPIC_EXCEPTION for an invalid name, INVALID_PARTITIONS, INVALID_REPLICATION_FACTOR,
   * INVALID_REPLICA_ASSIGNMENT or INVALID_CONFIG.
   */
  async create(topic: NewTopicSpec, options: ChangeOptions = {}): Promise<CreatedTopic> {
    return onlyResult(await this.createMany([topic], options));
  }

  /**
   * Creates topics. Resolves once the metadata is committed, with a separate result for each topic. See
   * `create` for the errors.
   */
  async createMany(
    topics: readonly NewTopicSpec[],
    options: ChangeOptions = {},
  ): Promise<readonly CreatedTopic[]> {
    const response = await this.#context.any.change(adminService.CreateTopics, {
      topics: topics.map(({ name, partitions, replicationFactor, assignments, configs }) => ({
        name,
        partitionCount: partitions ?? 0,
        replicationFactor: replicationFactor ?? 0,
        assignments: replicaAssignments(assignments),
        configs: { ...configs },
      })),
      timeoutMs: quorumWaitMs(this.#context.settings),
      validateOnly: options.validateOnly ?? false,
    });
    return response.results.map(withError);
  }

  /**
   * Deletes a topic and its records. Rejects with UNKNOWN_TOPIC_OR_PARTITION for an unknown name,
   * UNKNOWN_TOPIC_ID for an unknown ID, and TOPIC_DELETION_DISABLED if `delete.topic.enable` is false.
   */
  async delete(topic: TopicReference): Promise<DeletedTopic> {
    return onlyResult(await this.deleteMany([topic]));
  }

  /** Deletes topics and their records, with a separate result for each topic. See `delete` for the errors. */
  async deleteMany(topics: readonly TopicReference[]): Promise<readonly DeletedTopic[]> {
    const response = await this.#context.any.change(adminService.DeleteTopics, {
      topics: topics.map((topic) =>
        typeof topic === 'string' ? { name: topic } : { topicId: topic.topicId },
      ),
      timeoutMs: quorumWaitMs(this.#context.settings),
    });
    return response.results.map(withError);
  }

  /**
   * Adds partitions. Existing records do not move, but new records with the same key may go to another
   * partition. Rejects with UNKNOWN_TOPIC_OR_PARTITION, INVALID_REPLICA_ASSIGNMENT, or INVALID_PARTITIONS if
   * `totalCount` is not above the current count.
   */
  async createPartitions(
    { name, totalCount, assignments }: NewPartitionsSpec,
    options: ChangeOptions = {},
  ): Promise<void> {
    const response = await this.#context.any.change(adminService.CreatePartitions, {
      topics: [{ name, totalCount, assignments: replicaAssignments(assignments) }],
      timeoutMs: quorumWaitMs(this.#context.settings),
      validateOnly: options.validateOnly ?? false,
    });
    onlyResult(response.results.map(withError));
  }

  /**
   * Describes each replica as its broker sees it, of these topics or of all topics. `timeoutMs` applies to
   * each broker. Brokers that fail are listed in `unreachable`.
   */
  async describeReplicas(
    topics: readonly string[] = [],
    { timeoutMs = this.#context.settings.requestTimeoutMs }: { readonly timeoutMs?: number } = {},
  ): Promise<ReplicasDescription> {
    const brokers = await this.#context.brokers();
    return describeReplicasOf(this.#context.wiring.connections, brokers, topics, timeoutMs);
  }

  /**
   * Collects the metadata and replica states of partitions, of these topics or of all topics. Rejects with
   * UNKNOWN_TOPIC_OR_PARTITION if a topic does not exist.
   */
  async describePartitions(
    topics: readonly string[] = [],
    { timeoutMs = this.#context.settings.requestTimeoutMs }: { readonly timeoutMs?: number } = {},
  ): Promise<readonly PartitionStatus[]> {
    const found = topics.length === 0 ? await this.list() : await this.describeMany(topics);
    throwFirstError(found);
    const brokers = await this.#context.brokers();
    const names = found.map(({ name }) => name);
    const holders = new Set(found.flatMap((topic) => topic.partitions.flatMap(({ replicas }) => replicas)));
    const requested = brokers.filter(({ id }) => holders.has(id));
    const isOffline = found.some(({ partitions }) => partitions.some(({ leaderId }) => leaderId < 0));
    const running = brokers.filter(({ fenced }) => !fenced);
    const { connections } = this.#context.wiring;
    const [described, retired, configs] = await Promise.all([
      describeReplicasOf(connections, requested, topics, timeoutMs),
      isOffline ? describeRetiredLogsOf(connections, running, topics, timeoutMs) : [],
      names.length === 0
        ? []
        : this.#configs.describeMany(
            names.map((name) => ({ type: 'topic', name })),
            ['min.insync.replicas', 'unclean.leader.election.enable'],
          ),
    ]);
    return partitionStatuses(found, requested, described, configs, retired);
  }

  /**
   * Looks up offsets. Results are in the order of the targets. Offset -1 means that there is no record at or
   * after the timestamp. With `read_committed`, 'end' is the last stable offset: the first offset of the
   * oldest open transaction, or the high watermark without one. Rejects with UNKNOWN_TOPIC_OR_PARTITION if a
   * partition does not exist, and with REQUEST_TIMED_OUT after `timeoutMs`, by default
   * `default.api.timeout.ms`.
   */
  listOffsets(
    targets: readonly (TopicPartition & { readonly spec: LookupSpec })[],
    {
      isolationLevel,
      timeoutMs = this.#context.settings.apiTimeoutMs,
    }: { readonly isolationLevel?: IsolationLevel; readonly timeoutMs?: number } = {},
  ): Promise<readonly FoundOffset[]> {
    return lookUpOffsets(this.#context.leaders, targets, timeoutMs, isolationLevel);
  }

  /**
   * Counts the committed records from an offset to the end of each partition. A partition can be named with
   * several offsets, unless its leader has version 0.1.0. Rejects with UNKNOWN_TOPIC_OR_PARTITION if one does
   * not exist.
   */
  countRecords(
    targets: readonly RecordsToCount[],
    { timeoutMs = this.#context.settings.apiTimeoutMs }: { readonly timeoutMs?: number } = {},
  ): Promise<readonly RecordCount[]> {
    return countRecordsOf(this.#context.leaders, targets, timeoutMs);
  }

  /**
   * Searches a part of a partition on its leader, for a limited time. Throws INVALID_REQUEST for an invalid
   * selector.
   */
  searchRecords(options: RecordSearchOptions): Promise<FoundRecords> {
    return searchRecordsOf(this.#context.leaders, options, this.#context.settings.apiTimeoutMs);
  }

  /**
   * Deletes records by raising the log start offsets on all in-sync replicas. Throws the first error. After
   * REQUEST_TIMED_OUT, the records are deleted on the leader, but may reappear after a leader change. Topics
   * with `cleanup.policy=compact` fail with POLICY_VIOLATION.
   */
  async deleteRecords(targets: readonly RecordsToDelete[]): Promise<readonly DeletedRecords[]> {
    // Look up the end offsets once, so that a retry does not delete records that were appended in the
    // meantime.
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
    const responses = await this.#context.leaders.call<(typeof deletions)[number], DeleteRecordsResultOutput>(
      deletions,
      (channel, group, timeoutMs) =>
        channel.unary(
          logService.DeleteRecords,
          {
            partitions: [...group],
            timeoutMs: quorumWaitMs(this.#context.settings),
          },
          { timeoutMs },
        ),
      this.#context.settings.apiTimeoutMs,
    );
    return responses.map(({ topic, partition, logStartOffset }) => ({ topic, partition, logStartOffset }));
  }

  /**
   * Lists the idempotent producers that have written to partitions, as the leaders know them. Throws the
   * first error.
   */
  async describeProducers(partitions: readonly TopicPartition[]): Promise<readonly PartitionProducers[]> {
    const responses = await this.#context.leaders.call<TopicPartition, DescribeProducersResultOutput>(
      partitions,
      (channel, group, timeoutMs) =>
        channel.unary(adminService.DescribeProducers, { partitions: [...group] }, { timeoutMs }),
      this.#context.settings.apiTimeoutMs,
    );
    return responses.map(({ topic, partition, producers }) => ({ topic, partition, producers }));
  }

  /**
   * Lists the topics of a cluster in the bucket. Without `clusterId`, throws INVALID_REQUEST if there are
   * several possible sources.
   */
  listStored(clusterId = ''): Promise<StoredTopics> {
    return this.#restores.list(clusterId);
  }

  /**
   * Restores a topic from the object store, with its settings and offsets, and waits until the broker has
   * checked its objects. The call can be repeated after any error. Throws RESOURCE_NOT_FOUND if there is
   * nothing to restore, POLICY_VIOLATION for an unsafe take-over or the topic of a queue, and the errors of
   * `create`.
   */
  restore(storedTopic: string, options: RestoreOptions): Promise<RestoredTopic> {
    return this.#restores.restore(storedTopic, options);
  }

  /**
   * Lists the doubtful objects under a topic name in this cluster's folder of the bucket. These are objects
   * that the cluster keeps because a different history of the topic may need them. The topic need not exist.
   */
  listDoubtfulObjects(storedTopic: string): Promise<DoubtfulObjects> {
    return this.#restores.deleteDoubtful(storedTopic, []);
  }

  /**
   * Permanently deletes the folders that `listDoubtfulObjects` has returned with these IDs, unless they have
   * changed or have a `keepReason`. Their partitions then resume. Resolves with all doubtful folders, of
   * which the deleted ones have `isDeleted`.
   */
  deleteDoubtfulObjects(storedTopic: string, ids: readonly string[]): Promise<DoubtfulObjects> {
    return this.#restores.deleteDoubtful(storedTopic, ids);
  }
}

function withError<T extends { readonly error: ErrorDetailOutput | null }>(
  result: T,
): Omit<T, 'error'> & { readonly error?: TidemarkError | undefined } {
  return { ...result, error: errorFromDetail(result.error) };
}

function replicaAssignments(assignments: readonly (readonly number[])[] | undefined) {
  return (assignments ?? []).map((brokerIds, partition) => ({ partition, brokerIds: [...brokerIds] }));
}
