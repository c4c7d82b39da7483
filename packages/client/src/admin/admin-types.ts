// Types of the admin client. `error` is absent on success.
import type { TidemarkError } from '@tidemark/core';
import type { FeatureInfo, NodeInfo } from './quorum-types.ts';
import type { BrokerInfo, PartitionInfo, TopicPartition } from '../metadata/cluster-info.ts';

export interface ClusterDescription {
  readonly clusterId: string;
  /** The active controller; -1 if unknown. */
  readonly controllerId: number;
  readonly brokers: readonly BrokerInfo[];
  /** Offset of the metadata log that the response reflects. */
  readonly metadataOffset: number;
  /** Version of the broker that responded. */
  readonly version: string;
  readonly topicCount: number;
  readonly partitionCount: number;
  /** Partitions without a leader. */
  readonly offlinePartitionCount: number;
  /** Partitions with fewer in-sync replicas than replicas. */
  readonly underReplicatedPartitionCount: number;
  /** Partitions with fewer in-sync replicas than min.insync.replicas. */
  readonly underMinIsrPartitionCount: number;
  /** All brokers and controllers. */
  readonly nodes: readonly NodeInfo[];
  readonly features: readonly FeatureInfo[];
  /**
   * Why the quorum could not confirm the response. The other fields then show the metadata of a single node.
   */
  readonly stale?: TidemarkError | undefined;
}

export interface PartitionDescription extends PartitionInfo {
  readonly partitionEpoch: number;
  readonly offlineReplicas: readonly number[];
  /** Replicas that are out of sync, but hold all committed records (KIP-966). */
  readonly eligibleLeaderReplicas: readonly number[];
  /** The last leader, set if there are neither in-sync nor eligible replicas. */
  readonly lastKnownLeaderReplicas: readonly number[];
  /** Replicas whose brokers have returned with another disk since the partition had a leader. */
  readonly lostReplicas: readonly number[];
  readonly addingReplicas: readonly number[];
  readonly removingReplicas: readonly number[];
  /** The leader was elected uncleanly and has not finished its recovery. */
  readonly recovering: boolean;
}

export interface TopicDescription {
  readonly name: string;
  readonly topicId: string;
  readonly internal: boolean;
  readonly partitions: readonly PartitionDescription[];
  readonly error?: TidemarkError | undefined;
}

export interface NewTopicSpec {
  readonly name: string;
  /** Default: num.partitions of the cluster. */
  readonly partitions?: number | undefined;
  /** Default: default.replication.factor of the cluster. */
  readonly replicationFactor?: number | undefined;
  /**
   * Broker ids of each partition, preferred leader first. Cannot be combined with `partitions` and
   * `replicationFactor`.
   */
  readonly assignments?: readonly (readonly number[])[] | undefined;
  readonly configs?: Readonly<Record<string, string>> | undefined;
}

export interface CreatedTopic {
  readonly name: string;
  readonly topicId: string;
  readonly partitionCount: number;
  readonly replicationFactor: number;
  readonly error?: TidemarkError | undefined;
}

/** A topic name or a topic id. */
export type TopicReference = string | { readonly topicId: string };

export interface DeletedTopic {
  readonly name: string;
  readonly topicId: string;
  readonly error?: TidemarkError | undefined;
}

export interface NewPartitionsSpec {
  readonly name: string;
  /** The new total number of partitions. */
  readonly totalCount: number;
  /** Broker ids of each new partition. Default: chosen by the controller. */
  readonly assignments?: readonly (readonly number[])[] | undefined;
}

export interface ChangeOptions {
  /** Validate the request without changing anything. */
  readonly validateOnly?: boolean | undefined;
}

export interface ConfigResourceRef {
  readonly type: 'topic' | 'broker' | 'group';
  /** Topic name, group ID, or broker id in decimal. Empty for the defaults of all brokers. */
  readonly name: string;
}

export type ConfigOrigin =
  | 'default'
  | 'static-broker'
  | 'dynamic-broker'
  | 'dynamic-topic'
  | 'dynamic-group'
  | 'unknown';

export interface ConfigItem {
  readonly name: string;
  /** Empty for sensitive configs. */
  readonly value: string;
  readonly source: ConfigOrigin;
  readonly readOnly: boolean;
  readonly sensitive: boolean;
  readonly type: string;
  readonly documentation: string;
  /** With `includeSynonyms`: the value in force and the values that it overrides, in order of precedence. */
  readonly synonyms?: readonly Pick<ConfigItem, 'name' | 'value' | 'source'>[];
}

export interface ConfigReadOptions {
  /** Also return the values that each setting overrides. Default: false. */
  readonly includeSynonyms?: boolean;
  /** Use the metadata of one node, which may be out of date, without querying the quorum. Default: false. */
  readonly allowStale?: boolean;
}

export interface ConfigDescription {
  readonly resource: ConfigResourceRef;
  readonly entries: readonly ConfigItem[];
  readonly error?: TidemarkError | undefined;
}

export interface ConfigAlteration {
  readonly resource: ConfigResourceRef;
  /** Null removes the override. */
  readonly changes: Readonly<Record<string, string | null>>;
  /**
   * Adds items to settings that are lists, without losing the items that other clients add at the same time.
   */
  readonly append?: Readonly<Record<string, string>>;
}

export interface ConfigAltered {
  readonly resource: ConfigResourceRef;
  readonly error?: TidemarkError | undefined;
}

/** The leader's view of a follower. */
interface FollowerInfo {
  readonly brokerId: number;
  /** The follower's log end offset, or -1 if unknown. */
  readonly logEndOffset: number;
  /** The follower has acknowledged all records below this offset; -1 if unknown. */
  readonly acknowledgedOffset: number;
  readonly inSync: boolean;
  /** How long the follower has been behind; 0 if it is caught up, -1 if it never was. */
  readonly lagMs: number;
}

/** Role-specific state of a replica. `rejection` is a readable sentence. */
export type ReplicaRoleState =
  | {
      readonly role: 'leader';
      /** Start offset of the current leader epoch. */
      readonly epochStartOffset: number;
      /**
       * The leader has not heard from the controller for a session timeout. It neither accepts nor
       * acknowledges records.
       */
      readonly isolated: boolean;
      readonly followers: readonly FollowerInfo[];
      /** Why the leader would reject acks=all now. */
      readonly rejection?: string | undefined;
    }
  | {
      readonly role: 'follower';
      /** -1 if there is no leader. */
      readonly leaderId: number;
      readonly state: 'idle' | 'fetching' | 'truncating' | 'waiting' | 'unknown';
      /** Why the follower is waiting. */
      readonly rejection?: string | undefined;
    }
  | { readonly role: 'changing' };

export interface ReplicaInfo extends TopicPartition {
  readonly topicId: string;
  readonly brokerId: number;
  readonly isLeader: boolean;
  readonly inSync: boolean;
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly logEndOffset: number;
  /** The size of the replica on its broker's disk. */
  readonly sizeBytes: number;
  readonly segmentCount: number;
  /** All records below this offset are on disk. */
  readonly flushedOffset: number;
  readonly leaderEpoch: number;
  /** Leader epochs in the log and their start offsets, oldest first. */
  readonly leaderEpochs: readonly { readonly leaderEpoch: number; readonly startOffset: number }[];
  readonly roleState: ReplicaRoleState;
  /** A damaged batch in the log and the state of its repair. Empty if none is known. */
  readonly damage: string;
  /** The groups in `share.retention.groups`. */
  readonly retentionGroups: readonly RetentionGroupInfo[];
  /** Set if the topic is tiered. */
  readonly tiers?: ReplicaTiers | undefined;
  readonly error?: TidemarkError | undefined;
}

/** The log that a broker still has of a partition, although its replica has moved away. */
export type RetiredLogInfo = Pick<
  ReplicaInfo,
  | 'topic'
  | 'topicId'
  | 'partition'
  | 'brokerId'
  | 'logStartOffset'
  | 'logEndOffset'
  | 'leaderEpochs'
  | 'sizeBytes'
>;

/** Where the records of a tiered partition are. Only the leader reports the state of uploads. */
export interface ReplicaTiers {
  /** Records below this offset are only in the object store. */
  readonly localStartOffset: number;
  /** The first offset that is not uploaded. */
  readonly remoteEndOffset: number;
  readonly remoteBytes: number;
  /** Estimated size of the records that are not uploaded yet. */
  readonly uploadLagBytes: number;
  /** How long the oldest record that is not uploaded has been waiting under the current leader. */
  readonly uploadLagMs: number;
  /** Uploads keep failing, or are more than a minute late. `Admin.cluster.health` has the cause. */
  readonly uploadOverdue: boolean;
}

/** A share group whose unfinished records a partition keeps, as of the leader's last retention check. */
export interface RetentionGroupInfo {
  readonly groupId: string;
  /** The size of the segments that retention would remove without this group. 0 on followers. */
  readonly heldBytes: number;
  /** The first unfinished record; -1 if `heldBytes` is 0. */
  readonly offset: number;
  /**
   * Set if the group keeps all records because it has not started, or because its state could not be read.
   */
  readonly reason: string;
}

/** A broker that did not respond or returned an error. */
export interface UnreachableBroker {
  readonly brokerId: number;
  readonly error: TidemarkError;
}

export interface ReplicasDescription {
  readonly replicas: readonly ReplicaInfo[];
  /** Brokers that did not respond. Their replicas are missing above. */
  readonly unreachable: readonly UnreachableBroker[];
}

export interface ProducerInfo {
  readonly producerId: number;
  readonly producerEpoch: number;
  /** -1 if unknown. */
  readonly lastSequence: number;
  /** Highest timestamp of the last batch. */
  readonly lastTimestampMs: number;
  /** -1 without a transaction. */
  readonly coordinatorEpoch: number;
  /** First offset of the open transaction; -1 without one. */
  readonly transactionStartOffset: number;
}

export interface PartitionProducers extends TopicPartition {
  readonly producers: readonly ProducerInfo[];
}

export interface RecordsToDelete extends TopicPartition {
  /** If set, only the topic with this ID is affected. This protects a new topic that has reused the name. */
  readonly topicId?: string | undefined;
  /** First offset to keep. 'end' deletes all records. */
  readonly beforeOffset: number | 'end';
}

export interface RecordsToRedeliver extends TopicPartition {
  /**
   * The topic that the offsets refer to, as in the header `__dlq.errors.topic.id` of a dead letter. Without
   * it, they refer to the topic that has the name now, which may have been deleted and created again.
   */
  readonly topicId?: string | undefined;
  /** Offsets of the records to deliver again, at most 5,000. */
  readonly offsets: readonly number[];
}

export interface DeletedRecords extends TopicPartition {
  readonly logStartOffset: number;
}

export interface TopicReadOptions {
  /**
   * Waits up to `default.api.timeout.ms` for a broker whose metadata has reached this offset of the metadata
   * log. Without this option, the response can come from a broker that lags behind. Pass the `metadataOffset`
   * from `cluster.describe` to see every change that was acknowledged before that call.
   */
  readonly minMetadataOffset?: number | undefined;
}
