// The cluster's metadata at one offset of the metadata log. Images are immutable and share structure, so
// readers can keep them, and a new image costs only what has changed. Only replay (image-draft.ts) creates
// new images.

import { QUEUE_DEFAULTS } from '@tidemark/config';
import {
  METADATA_VERSION,
  type BrokerEpoch,
  type BrokerId,
  type ProducerId,
  type TopicId,
  type TopicName,
  namespacePart,
  parseQueueTopicName,
  type QueueTopicRole,
} from '@tidemark/core';
import { EMPTY_ACCESS_IMAGE, type AccessImage } from '../access.ts';
import {
  backupTable,
  clusterRestoreTable,
  restoredPartitionTable,
  type Backup,
  type ClusterRestore,
  type RestoredPartition,
} from '../backups/backup-tables.ts';
import { bindingTable, boundTopicsByGroup, type TopicBindings } from '../bindings/binding-table.ts';
import type { Endpoint } from '../field-codecs.ts';
import { formatLevels, type VersionedFormat } from '../metadata-version.ts';
import { withGroupDefaults } from '../namespaces/group-defaults.ts';
import type { Namespace } from '../namespaces/namespace-tables.ts';
import { queueTable, type QueueImage } from '../queues/queue-table.ts';
import {
  remoteLogKey,
  type RemoteLogState,
  remoteLogTable,
  type RemoteTopic,
  remoteTopicTable,
  retiredPrefixTable,
  ownedPrefixesOf,
  type RetiredTopic,
} from '../tiering/remote-tables.ts';
import { deletedTopicTable, type DeletedTopic } from './deleted-topics.ts';
import { deadLetterOwnerTable, type DeadLetterOwner, groupConfigTable } from './group-tables.ts';
import type { ImageTables } from './image-table.ts';
import { fromFirstLevel, severityOf, type Impairment, type ImpairmentKind } from './impairment.ts';
import { missedDeletionKey, missedDeletionTable } from './missed-deletions.ts';
import type { PartitionImage } from './partition-image.ts';
import { PersistentMap } from './persistent-map.ts';
import {
  EMPTY_REPLICA_INDEX,
  ReplicaIndexUpdate,
  ZERO_REPLICA_COUNTS,
  type ReplicaCounts,
  type ReplicaIndex,
} from './replica-index.ts';
import { unroutableTargetTable, type UnroutableTarget } from './unroutable-targets.ts';

export interface TopicImage {
  readonly name: TopicName;
  readonly id: TopicId;
  /** `partitions[i].partition` is `i`. Contains at least one partition. */
  readonly partitions: readonly PartitionImage[];
  /** The topic's overrides. Other configs come from the broker. */
  readonly configs: ReadonlyMap<string, string>;
}

export interface BrokerImage {
  readonly id: BrokerId;
  readonly epoch: BrokerEpoch;
  readonly incarnationId: string;
  readonly endpoints: readonly Endpoint[];
  /** Empty if no rack is configured. */
  readonly rack: string;
  /** `host.id`, if the broker has one. */
  readonly hostId?: string | undefined;
  /** The broker's `state.max.bytes` without the part for producers. Undefined means no limit. */
  readonly stateCapacityBytes?: number | undefined;
  /** The stored form of `MetadataImage.impairments`. */
  readonly impairments?: readonly Impairment[] | undefined;
  /** The `BrokerSettings` with which it was last unfenced. Undefined below `metadata.version` 5. */
  readonly settings?: ReadonlyMap<string, string> | undefined;
  /**
   * The controller owes the broker its share of the replicas, because it has joined a cluster that had
   * partitions, or because its replicas were moved away while it was absent or drained.
   */
  readonly awaitsReplicas?: boolean | undefined;
  /** A fenced broker can neither lead partitions nor join the ISR. */
  readonly fenced: boolean;
  /** Id of the broker's log directory. */
  readonly directoryId: string;
  /**
   * The broker has requested a shutdown. Its current incarnation can neither lead partitions nor join the
   * ISR.
   */
  readonly inControlledShutdown: boolean;
  /**
   * During a controlled shutdown, the offset of the last record that removed a responsibility from the
   * broker. It may stop once it leads nothing and all live brokers have applied that record. Otherwise -1.
   */
  readonly controlledShutdownOffset: number;
}

/** The contents of an image, for the builder. */
export interface ImageContents {
  readonly offset: number;
  readonly clusterId: string;
  readonly features: ReadonlyMap<string, number>;
  readonly brokers: ReadonlyMap<BrokerId, BrokerImage>;
  readonly topics: PersistentMap<TopicId, TopicImage>;
  /** Topic ids by metric name, which must be unique; see `topicCollisionKey`. */
  readonly topicIds: PersistentMap<string, TopicId>;
  readonly partitionCount: number;
  /** Dynamic settings by broker. The key null holds the settings for all brokers. */
  readonly brokerConfigs: ReadonlyMap<BrokerId | null, ReadonlyMap<string, string>>;
  readonly nextProducerId: ProducerId;
  readonly tables: ImageTables;
  /** A typed view of the access control tables in `tables`. */
  readonly access: AccessImage;
}

const NO_CONFIGS: ReadonlyMap<string, string> = new Map();

/**
 * Metric names replace `.` with `_`, so `a.b` and `a_b` would collide. Like Kafka (`Topic.hasCollision`), the
 * controller rejects the second of two such topics.
 */
export function topicCollisionKey(topic: string): string {
  return topic.includes('.') ? topic.replaceAll('.', '_') : topic;
}

export class MetadataImage {
  readonly parts: ImageContents;
  #index: ReplicaIndex | undefined;

  /** `index` is passed if it was kept up to date. Otherwise, it is computed on first access. */
  constructor(parts: ImageContents, index?: ReplicaIndex) {
    // The fields are copied one by one, because the result of a spread can get a new hidden class each time.
    // Each change of the metadata would then deoptimize the code of all requests.
    this.parts = {
      offset: parts.offset,
      clusterId: parts.clusterId,
      features: parts.features,
      brokers: parts.brokers,
      topics: parts.topics,
      topicIds: parts.topicIds,
      partitionCount: parts.partitionCount,
      brokerConfigs: parts.brokerConfigs,
      nextProducerId: parts.nextProducerId,
      tables: parts.tables,
      access: parts.access,
    };
    this.#index = index;
  }

  /** The image before the first record. */
  static empty(): MetadataImage {
    return new MetadataImage(
      {
        offset: -1,
        clusterId: '',
        features: new Map(),
        brokers: new Map(),
        topics: PersistentMap.empty(),
        topicIds: PersistentMap.empty(),
        partitionCount: 0,
        brokerConfigs: new Map(),
        nextProducerId: 0 as ProducerId,
        tables: {},
        access: EMPTY_ACCESS_IMAGE,
      },
      EMPTY_REPLICA_INDEX,
    );
  }

  /** Offset of the last applied record; -1 before the first. */
  get offset(): number {
    return this.parts.offset;
  }

  /** Empty until the cluster is registered. */
  get clusterId(): string {
    return this.parts.clusterId;
  }

  /** 0 if the feature is not in use. */
  featureLevel(feature: string): number {
    return this.parts.features.get(feature) ?? 0;
  }

  /** The cluster's level of `metadata.version`. 0 until the cluster is registered. It never decreases. */
  get metadataVersion(): number {
    return this.featureLevel(METADATA_VERSION);
  }

  /** Whether the cluster has been raised to the level of `format`, so that every node can read it. */
  allows(format: VersionedFormat): boolean {
    return this.metadataVersion >= formatLevels[format];
  }

  get topicCount(): number {
    return this.parts.topics.size;
  }

  /** Total for all topics. */
  get partitionCount(): number {
    return this.parts.partitionCount;
  }

  /** The order is arbitrary, but always the same for the same topics. */
  topics(): Iterable<TopicImage> {
    return this.parts.topics.values();
  }

  topicByName(name: string): TopicImage | undefined {
    const topic = this.topicByMetricName(name);
    return topic?.name === name ? topic : undefined;
  }

  /** The topic with this name, or with a name that has the same metric name. */
  topicByMetricName(name: string): TopicImage | undefined {
    const id = this.parts.topicIds.get(topicCollisionKey(name));
    return id === undefined ? undefined : this.parts.topics.get(id);
  }

  topicById(id: TopicId): TopicImage | undefined {
    return this.parts.topics.get(id);
  }

  /** Sorted by id. */
  brokers(): readonly BrokerImage[] {
    return [...this.parts.brokers.values()];
  }

  broker(id: number): BrokerImage | undefined {
    return this.parts.brokers.get(id as BrokerId);
  }

  /** The topic's overrides. Empty if the topic does not exist. */
  topicConfigs(name: string): ReadonlyMap<string, string> {
    return this.topicByName(name)?.configs ?? NO_CONFIGS;
  }

  /** Dynamic configs of a broker, or with '' those of all brokers. */
  brokerConfigs(id: BrokerId | ''): ReadonlyMap<string, string> {
    return this.parts.brokerConfigs.get(id === '' ? null : id) ?? NO_CONFIGS;
  }

  /** The namespace of a topic, group or transactional ID, which need not exist. */
  namespaceOf(name: string): Namespace | undefined {
    const { namespaces } = this.parts.access;
    return namespaces.size === 0 ? undefined : namespaces.get(namespacePart(name));
  }

  /**
   * Returns the queue with this name, if there is one. This is the only authoritative way to tell whether a
   * topic or group is a queue.
   */
  queue(name: string): QueueImage | undefined {
    return queueTable.of(this.parts).get(name);
  }

  /** The order is arbitrary. */
  queues(): Iterable<QueueImage> {
    return queueTable.of(this.parts).values();
  }

  /**
   * Returns the queue that owns the topic, and the topic's role: jobs, dead letters or event log. A queue
   * does not own the topics to which it is merely bound.
   */
  queueOwning(topic: string): { readonly queue: QueueImage; readonly role: QueueTopicRole } | undefined {
    const { queue: name, role } = parseQueueTopicName(topic);
    const queue = this.queue(name);
    return queue && { queue, role };
  }

  /**
   * Returns the settings of a group, which need not exist. In order of precedence, they come from the group's
   * overrides, the defaults of its namespace and, if the group is a queue, the defaults of queues.
   */
  groupConfigs(groupId: string): ReadonlyMap<string, string> {
    const defaults = this.namespaceOf(groupId)?.groupDefaults ?? NO_CONFIGS;
    const queue = this.queue(groupId);
    return queue === undefined
      ? withGroupDefaults(this.groupOverrides(groupId), defaults)
      : withGroupDefaults(withGroupDefaults(queue.settings, defaults), QUEUE_DEFAULTS);
  }

  /** Returns only the settings that were set for the group itself, without any defaults. */
  groupOverrides(groupId: string): ReadonlyMap<string, string> {
    return (
      groupConfigTable.of(this.parts).get(groupId)?.configs ?? this.queue(groupId)?.settings ?? NO_CONFIGS
    );
  }

  /** Undefined if the group has no dead-letter topic. */
  deadLetterOwner(groupId: string): DeadLetterOwner | undefined {
    return deadLetterOwnerTable.of(this.parts).get(groupId);
  }

  /** Undefined if no group is bound to the topic. */
  bindings(topicId: TopicId): TopicBindings | undefined {
    return bindingTable.of(this.parts).get(topicId)?.groups;
  }

  /**
   * Returns the topics to which the group is bound, including topics for which it has only removed bindings.
   */
  boundTopics(groupId: string): readonly TopicImage[] {
    return (
      boundTopicsByGroup(this.parts)
        .get(groupId)
        ?.map((id) => this.topicById(id)!) ?? []
    );
  }

  /** The IDs of groups with bound topics. */
  boundGroups(): readonly string[] {
    return [...boundTopicsByGroup(this.parts).keys()];
  }

  unroutableTarget(topicId: TopicId): UnroutableTarget | undefined {
    return unroutableTargetTable.of(this.parts).get(topicId);
  }

  /**
   * Records below this offset are deleted, although a replica that is out of sync may have them. 0 if no
   * replica has missed a deletion.
   */
  missedDeletionOffset(topicId: TopicId, partition: number): number {
    return missedDeletionTable.of(this.parts).get(missedDeletionKey(topicId, partition))?.beforeOffset ?? 0;
  }

  /** Undefined if the topic is not tiered. */
  remoteTopic(topicId: TopicId): RemoteTopic | undefined {
    return remoteTopicTable.of(this.parts).get(topicId);
  }

  /** Undefined until the first commit of a leader, unless the partition was created with a tiered topic. */
  remoteLog(topicId: TopicId, partition: number): RemoteLogState | undefined {
    return remoteLogTable.of(this.parts).get(remoteLogKey(topicId, partition))?.state;
  }

  /** The former topics whose objects are to be deleted. */
  retiredTopics(): readonly RetiredTopic[] {
    return [...retiredPrefixTable.of(this.parts).values()];
  }

  /** Returns all object store prefixes that the topics in {@link retiredTopics} owned. */
  retiredPrefixes(): readonly string[] {
    return this.retiredTopics().flatMap(ownedPrefixesOf);
  }

  /** Whether the cluster may have objects in the store. */
  get usesObjectStore(): boolean {
    return [remoteTopicTable, retiredPrefixTable, backupTable].some((table) => table.of(this.parts).size > 0);
  }

  /** The backups that this cluster has begun and not deleted, oldest first. */
  backups(): readonly Backup[] {
    return [...backupTable.of(this.parts).values()].sort((one, other) => one.startedMs - other.startedMs);
  }

  /** The backup that a restore would use. */
  get latestBackup(): Backup | undefined {
    return this.backups().findLast(({ isComplete }) => isComplete);
  }

  /** The latest complete backup that is not partial, so that it captures the whole cluster at one moment. */
  get latestWholeBackup(): Backup | undefined {
    return this.backups().findLast(({ isComplete, isPartial }) => isComplete && !isPartial);
  }

  /** Undefined unless the cluster was restored from a backup. */
  get clusterRestore(): ClusterRestore | undefined {
    return clusterRestoreTable.of(this.parts).get('');
  }

  /** Returns what a restore has recorded about the partition. Undefined if the partition was not restored. */
  restoredPartition(topicId: TopicId, partition: number): RestoredPartition | undefined {
    return restoredPartitionTable.of(this.parts).get(remoteLogKey(topicId, partition));
  }

  /** The IDs of groups with overrides, except those of queues. */
  configuredGroups(): readonly string[] {
    return [...groupConfigTable.of(this.parts).values()].map(({ groupId }) => groupId);
  }

  /** Credentials, ACLs and quotas. */
  get access(): AccessImage {
    return this.parts.access;
  }

  /** Index of replicas by broker. */
  get index(): ReplicaIndex {
    this.#index ??= buildReplicaIndex(this.topics());
    return this.#index;
  }

  replicaCounts(id: BrokerId): ReplicaCounts {
    return this.index.brokers.get(id) ?? ZERO_REPLICA_COUNTS;
  }

  hasReplicas(id: BrokerId): boolean {
    return this.replicaCounts(id).replicas > 0;
  }

  /**
   * Whether the broker may lead partitions and join the ISR: it is registered, unfenced and not shutting
   * down.
   */
  isActive(id: BrokerId): boolean {
    const broker = this.parts.brokers.get(id);
    return broker !== undefined && !broker.fenced && !broker.inControlledShutdown;
  }

  /**
   * Whether other replicas are preferred as leaders (`broker.drained`). A drained broker stays in sync and
   * can lead if no other replica can.
   */
  isDrained(id: BrokerId): boolean {
    return this.brokerConfigs(id).get('broker.drained') === 'true';
  }

  /** Why the controller prefers other brokers as leaders. Empty for a healthy or unknown broker. */
  impairments(id: BrokerId): readonly Impairment[] {
    return this.parts.brokers.get(id)?.impairments?.map(fromFirstLevel) ?? [];
  }

  hasImpairment(id: BrokerId, kind: ImpairmentKind): boolean {
    return this.impairments(id).some((each) => each.kind === kind);
  }

  /**
   * Elections prefer lower ranks: 0 for most brokers, 1 for drained ones, and more for impaired ones.
   *
   * The ends of a cut link never rank equally. The partitions that no third broker can lead thus gather at
   * one end, where queues and transactions reach all of them. That is the end with the highest ID, because it
   * learns first that the other end is impaired, and then removes it from its ISRs.
   */
  leaderRank(id: BrokerId): number {
    const isCut = (each: BrokerId): boolean => this.hasImpairment(each, 'link');
    const yields = isCut(id) && this.brokers().some((other) => other.id > id && isCut(other.id));
    return 4 * severityOf(this.impairments(id)) + (yields ? 2 : 0) + (this.isDrained(id) ? 1 : 0);
  }

  /** The first producer id that was not assigned to a broker yet. */
  get nextProducerId(): ProducerId {
    return this.parts.nextProducerId;
  }

  /** The last deletion of a topic with this name, if it is remembered. The name may be in use again. */
  deletedTopic(name: TopicName): DeletedTopic | undefined {
    return deletedTopicTable.of(this.parts).get(name);
  }
}

/** Computes the index from all partitions. */
export function buildReplicaIndex(topics: Iterable<TopicImage>): ReplicaIndex {
  const update = new ReplicaIndexUpdate(EMPTY_REPLICA_INDEX);
  for (const { id, partitions } of topics) update.topic(id, [], partitions);
  return update.build();
}
