// Types of the admin client's methods for nodes, the controller quorum, cluster health and partition
// reassignments.
import type { TopicPartition } from '../metadata/cluster-info.ts';

export interface AdminReadOptions {
  /** Accept possibly stale metadata from any node, without confirmation by the quorum. */
  readonly allowStale?: boolean | undefined;
  /** Timeout for the whole call including retries, in ms. Default: `default.api.timeout.ms`. */
  readonly timeoutMs?: number | undefined;
}

export type NodeRole = 'broker' | 'controller';

interface EndpointInfo {
  /** Listener name: CLIENT, KAFKA, PEER, HTTP, CONSOLE or CLIENT_<SUFFIX>. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

export interface NodeInfo {
  readonly id: number;
  readonly roles: readonly NodeRole[];
  /** Empty if no rack is configured. */
  readonly rack: string;
  /** The setting `host.id`: brokers with the same value fail together. Empty if the node has none. */
  readonly hostId: string;
  /** -1 if the node is not a broker. */
  readonly brokerEpoch: number;
  readonly fenced: boolean;
  readonly inControlledShutdown: boolean;
  /** The broker is drained: other brokers are preferred as leaders. */
  readonly drained: boolean;
  /**
   * Why others are better leaders: `clock` (it is wrong), `disk` (it is full), `link` (one is cut), `crashes`
   * (it keeps crashing) or `settings` (they differ in a harmful way). The last two make the broker unfit.
   */
  readonly impairments: readonly string[];
  /** Elections prefer lower ranks. It is 0 unless the broker is drained or impaired. */
  readonly leaderRank: number;
  readonly endpoints: readonly EndpointInfo[];
  readonly membership: 'voter' | 'observer' | 'unknown';
}

export interface FeatureInfo {
  readonly name: string;
  readonly level: number;
}

export type QuorumRoleName = 'observer' | 'follower' | 'prospective' | 'candidate' | 'leader' | 'unknown';
export type QuorumReplicaStateName = 'leader' | 'probing' | 'replicating' | 'snapshot' | 'unknown';

export interface QuorumReplicaInfo {
  readonly nodeId: number;
  readonly directoryId: string;
  /** Address of the PEER listener; host is empty and port is 0 if unknown. */
  readonly host: string;
  readonly port: number;
  /** The replica's log matches the leader's up to this offset, exclusive; -1 if unknown. */
  readonly matchOffset: number;
  /** How many offsets the replica is behind the leader; -1 if unknown. */
  readonly lag: number;
  /** Time since the leader last heard from the replica; -1 if unknown. */
  readonly lastContactMs: number;
  readonly state: QuorumReplicaStateName;
}

export interface QuorumDescription {
  /** The node that responded: the leader, unless `allowStale` is set. */
  readonly nodeId: number;
  readonly role: QuorumRoleName;
  /** -1 if unknown. */
  readonly leaderId: number;
  readonly leaderDirectoryId: string;
  readonly term: number;
  /** Offsets of the metadata log on this node. End offsets are exclusive. */
  readonly commitOffset: number;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  readonly appliedOffset: number;
  /** -1 if there is no snapshot. */
  readonly snapshotOffset: number;
  readonly voters: readonly QuorumReplicaInfo[];
  /** Only the leader knows the observers. */
  readonly observers: readonly QuorumReplicaInfo[];
}

export interface NewVoter {
  readonly nodeId: number;
  readonly directoryId: string;
  /** Address of the PEER listener. */
  readonly host: string;
  readonly port: number;
}

export interface VoterReference {
  readonly nodeId: number;
  /** Default: the directory id of the voter with this node id. */
  readonly directoryId?: string | undefined;
}

type HealthSeverityName = 'critical' | 'warning';

export interface HealthReasonInfo {
  readonly severity: HealthSeverityName;
  /** Stable name for scripts, such as `offline-partitions` or `unavailable-nodes`. */
  readonly what: string;
  readonly detail: string;
  readonly remedy: string;
  /** Suggested command to run next. Empty if none helps. */
  readonly command: string;
}

export interface ClusterHealth {
  readonly healthy: boolean;
  /**
   * The problems that were found. Stopped nodes are listed first, followed by their consequences with
   * critical problems first.
   */
  readonly reasons: readonly HealthReasonInfo[];
  /** What could not be checked. A note is not a problem. */
  readonly notes: readonly string[];
  /** False if the active controller did not respond. Checks that need its state were skipped then. */
  readonly complete: boolean;
  /** The node that responded. */
  readonly nodeId: number;
  /** -1 if unknown. */
  readonly controllerId: number;
  readonly metadataOffset: number;
  /** Undefined if the responding node runs a version that does not report it. */
  readonly summary?: ClusterSummary | undefined;
}

/** The brokers, the running moves and the latest backup, as part of {@link ClusterHealth}. */
export interface ClusterSummary {
  /** The number of registered brokers. */
  readonly brokerCount: number;
  /** The brokers that are fenced or do not respond. */
  readonly unavailableBrokerIds: readonly number[];
  /** The number of partitions with a running reassignment. */
  readonly movingPartitionCount: number;
  /** The brokers from which these reassignments remove replicas. */
  readonly sourceBrokerIds: readonly number[];
  /** The brokers to which these reassignments add replicas. */
  readonly targetBrokerIds: readonly number[];
  /** Whether `remote.log.storage.url` is set, so that the cluster takes backups. */
  readonly hasBucket: boolean;
  /** When the latest complete backup began, in ms since the Unix epoch. -1 if there is none. */
  readonly backupTimestampMs: number;
}

export interface PartitionMove extends TopicPartition {
  /** Target replicas, preferred leader first. Null cancels the ongoing reassignment. */
  readonly brokerIds: readonly number[] | null;
}

export interface MoveOptions {
  /** Reject a reassignment that would change the replication factor. */
  readonly keepReplicationFactor?: boolean | undefined;
  /**
   * Also add replicas to unfit brokers, which keep crashing or have harmful settings. By default, such a move
   * fails with INVALID_REPLICA_ASSIGNMENT.
   */
  readonly allowUnfit?: boolean | undefined;
}

export interface OngoingMove extends TopicPartition {
  readonly topicId: string;
  /** All current replicas, including those being added or removed. */
  readonly replicas: readonly number[];
  readonly addingReplicas: readonly number[];
  readonly removingReplicas: readonly number[];
  /**
   * Why the controller has started the move: `absent-broker`, `internal-topic`, `new-broker` or `racks`.
   * Empty if an operator has started it.
   */
  readonly repairCause: string;
}

export interface MetadataUpgradeOptions {
  /**
   * The new level of `metadata.version`. Default: the highest level of the broker that receives the request.
   */
  readonly level?: number | undefined;
  /** Check that all nodes support the level, without changing it. */
  readonly validateOnly?: boolean;
}

export interface MetadataUpgrade {
  /** The requested level of `metadata.version`. */
  readonly level: number;
  /** The level before the request. */
  readonly previousLevel: number;
}
