// Implements `admin.cluster`. Converts wire messages to plain objects, and throws the errors of a whole
// request.
import { partitionName, TidemarkError } from '@tidemark/core';
import {
  adminService,
  clusterService,
  errorFromDetail,
  quorumService,
  throwFromDetail,
} from '@tidemark/grpc';
import type { QuorumReplicaOutput, QuorumRoleOutput } from '@tidemark/messages';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { quorumWaitMs } from '../settings/admin-settings.ts';
import type { AdminContext } from './admin-context.ts';
import type { ClusterDescription } from './admin-types.ts';
import { checkReachability, findBrokerWithController } from './broker-reachability.ts';
import {
  closeConnection,
  listConnections,
  type ConnectionList,
  type ListConnectionsOptions,
} from './client-connections.ts';
import type { ClusterRestoreOptions, RestoredCluster } from './restore-types.ts';
import { partitionOutcome, type PartitionOutcome } from './partition-outcome.ts';
import type {
  ClusterHealth,
  HealthReasonInfo,
  MetadataUpgrade,
  MetadataUpgradeOptions,
  MoveOptions,
  NewVoter,
  NodeRole,
  OngoingMove,
  PartitionMove,
  QuorumDescription,
  QuorumReplicaInfo,
  QuorumReplicaStateName,
  QuorumRoleName,
  AdminReadOptions,
  VoterReference,
} from './quorum-types.ts';
import { Restores } from './restores.ts';
import type {
  ActivityDescription,
  ActivityOptions,
  LogDirsDescription,
  TrafficByGrouping,
  TrafficDescription,
  TrafficOptions,
} from './usage-types.ts';
import { describeActivityOf, describeLogDirsOf, describeTrafficOf } from './usage.ts';

/** `QUORUM_ROLE_LEADER` -> `leader`. A value from a newer version becomes `unknown`. */
function nameOf<T extends string>(value: string, prefix: string, names: readonly T[]): T | 'unknown' {
  const name = value.slice(prefix.length).toLowerCase();
  return names.find((known) => known === name) ?? 'unknown';
}

const roles = ['observer', 'follower', 'prospective', 'candidate', 'leader'] as const;
const roleName = (role: QuorumRoleOutput): QuorumRoleName => nameOf(role, 'QUORUM_ROLE_', roles);
const states = ['leader', 'probing', 'replicating', 'snapshot'] as const;
const nodeRoles = ['broker', 'controller'] as const satisfies readonly NodeRole[];
const memberships = ['voter', 'observer'] as const;

function replicaInfo({ state, ...replica }: QuorumReplicaOutput): QuorumReplicaInfo {
  const name: QuorumReplicaStateName = nameOf(state, 'QUORUM_REPLICA_STATE_', states);
  return { ...replica, state: name };
}

/**
 * The nodes of the cluster, its controller quorum, the placement of partitions and the connections of
 * clients.
 *
 * @example
 * const { healthy, reasons } = await admin.cluster.health();
 * if (!healthy) console.log(reasons);
 */
export class ClusterCalls {
  readonly #context: AdminContext;

  /** @internal */
  constructor(context: AdminContext) {
    this.#context = context;
  }

  /**
   * Restores a backup from the object store into this cluster, and waits until it is complete. It can be
   * repeated after any error. Throws POLICY_VIOLATION if the cluster has topics, INVALID_REQUEST if there are
   * several possible backups, INVALID_CONFIG without the `remote.backup.secret` of the source, and
   * KAFKA_STORAGE_ERROR if the backup cannot be read.
   */
  restore(options: ClusterRestoreOptions): Promise<RestoredCluster> {
    const { any, settings } = this.#context;
    return new Restores(any, settings.requestTimeoutMs).restoreCluster(options);
  }

  /**
   * Describes brokers, controllers and partition counts. If the quorum does not respond in time, returns one
   * node's metadata with the reason in `stale`.
   */
  async describe({ allowStale = false, timeoutMs }: AdminReadOptions = {}): Promise<ClusterDescription> {
    const request = { allowStale, timeoutMs: quorumWaitMs(this.#context.settings, timeoutMs) };
    const response = await this.#context.any.read(clusterService.DescribeCluster, request, timeoutMs);
    const { error, nodes, ...rest } = response;
    return {
      ...rest,
      nodes: nodes.map((node) => ({
        ...node,
        roles: node.roles
          .map((role) => nameOf(role, 'NODE_ROLE_', nodeRoles))
          .filter((role) => role !== 'unknown'),
        membership: nameOf(node.membership, 'QUORUM_MEMBERSHIP_', memberships),
      })),
      stale: errorFromDetail(error),
    };
  }

  /**
   * Describes the controller quorum as its leader sees it, or as any node does with `allowStale`. Throws
   * NOT_CONTROLLER if there is no leader.
   */
  async describeQuorum({ allowStale = false, timeoutMs }: AdminReadOptions = {}): Promise<QuorumDescription> {
    const request = { allowStale, timeoutMs: quorumWaitMs(this.#context.settings, timeoutMs) };
    const response = await this.#context.any.read(quorumService.DescribeQuorum, request, timeoutMs);
    const { error, role, voters, observers, ...rest } = response;
    throwFromDetail(error);
    return {
      ...rest,
      role: roleName(role),
      voters: voters.map(replicaInfo),
      observers: observers.map(replicaInfo),
    };
  }

  /**
   * Makes an observer a voter. Resolves once the change is committed. After REQUEST_TIMED_OUT, it may still
   * take effect. Rejects with REPLICA_NOT_AVAILABLE if the observer has not caught up, and with
   * INVALID_REQUEST if it is already a voter, its host has one, or another change is in progress.
   */
  async addVoter(voter: NewVoter): Promise<void> {
    const { nodeId, directoryId, host, port } = voter;
    const request = { nodeId, directoryId, host, port, timeoutMs: quorumWaitMs(this.#context.settings) };
    throwFromDetail((await this.#context.any.change(quorumService.AddVoter, request)).error);
  }

  /**
   * Removes a voter from the quorum. Resolves once the change is committed. After REQUEST_TIMED_OUT, it may
   * still take effect. Rejects with INVALID_REQUEST if the node is not a voter or is the last one, or if
   * another change is in progress.
   */
  async removeVoter({ nodeId, directoryId = '' }: VoterReference): Promise<void> {
    const request = { nodeId, directoryId, timeoutMs: quorumWaitMs(this.#context.settings) };
    throwFromDetail((await this.#context.any.change(quorumService.RemoveVoter, request)).error);
  }

  /**
   * Transfers the quorum's leadership to voter `to`, or to any other voter. Returns the new leader's node id,
   * or -1 if it is not known yet. Rejects with INVALID_REQUEST if `to` is not a voter or does not respond,
   * and with REQUEST_TIMED_OUT if it does not catch up in time.
   */
  async transferLeadership(to?: number): Promise<number> {
    const timeoutMs = quorumWaitMs(this.#context.settings);
    const request = to === undefined ? { timeoutMs } : { nodeId: to, timeoutMs };
    const response = await this.#context.any.change(quorumService.TransferLeadership, request);
    throwFromDetail(response.error);
    return response.leaderId;
  }

  /**
   * Confirms that the cluster time is right after it has jumped ahead. The skipped time then counts for
   * retention and all other deletions by age at once, instead of after an hour. Returns that time in ms, or 0
   * if there was none, and the cluster time in ms since the Unix epoch. Rejects with INVALID_REQUEST if no
   * majority of the nodes agrees on the time.
   */
  async acceptTime(): Promise<{ readonly skippedMs: number; readonly clusterTimeMs: number }> {
    const request = { timeoutMs: quorumWaitMs(this.#context.settings) };
    const response = await this.#context.any.change(clusterService.AcceptClusterTime, request);
    throwFromDetail(response.error);
    return { skippedMs: response.skippedMs, clusterTimeMs: response.clusterTimeMs };
  }

  /**
   * Lists problems of the cluster and suggested fixes, including brokers that this client cannot reach.
   * Throws only if no node responds.
   */
  async health(options: AdminReadOptions = {}): Promise<ClusterHealth> {
    if (options.allowStale === true) return this.#health(options);
    try {
      return await this.#health(options);
    } catch (error) {
      if (!(error instanceof TidemarkError) || !error.retriable) throw error;
      // Fall back to the view of any single node. If no node responds at all, this call throws, so that
      // callers can tell an unreachable cluster from an unhealthy one.
      const reported = await this.#health({ ...options, allowStale: true });
      if (reported.controllerId < 0) return reported;
      const unreachable: HealthReasonInfo = {
        severity: 'critical',
        what: 'controller-unreachable',
        detail: `the active controller (node ${reported.controllerId}) does not respond: ${error.message}`,
        remedy: 'wait for the next election, then check the leader',
        command: 'tidemark quorum status',
      };
      return { ...reported, healthy: false, reasons: [unreachable, ...reported.reasons] };
    }
  }

  async #health({ allowStale = false, timeoutMs }: AdminReadOptions): Promise<ClusterHealth> {
    const request = { allowStale, timeoutMs: quorumWaitMs(this.#context.settings, timeoutMs) };
    const { any } = this.#context;
    let response = await any.read(clusterService.DescribeClusterHealth, request, timeoutMs);
    if (!allowStale && response.controllerId < 0) {
      // The responding node may be the only one that is cut off from the controller.
      const other = await findBrokerWithController(this.#context);
      if (other !== undefined)
        response = await other.unary(clusterService.DescribeClusterHealth, request, {
          timeoutMs: timeoutMs ?? this.#context.settings.requestTimeoutMs,
        });
    }
    const { error, reasons, reachableBrokerIds, ...rest } = response;
    throwFromDetail(error);
    const own = await checkReachability(this.#context, reachableBrokerIds, timeoutMs);
    return {
      ...rest,
      summary: rest.summary ?? undefined,
      healthy: rest.healthy && own.reasons.length === 0,
      notes: [...rest.notes, ...own.notes],
      reasons: reasons
        .map(({ severity, ...reason }): HealthReasonInfo => ({
          // Treat severities of newer versions as critical.
          severity: severity === 'HEALTH_SEVERITY_WARNING' ? 'warning' : 'critical',
          ...reason,
        }))
        .concat(own.reasons),
    };
  }

  /**
   * Removes a decommissioned broker from the metadata. Rejects with INVALID_REQUEST if it is alive or has
   * replicas, or while a partition has lost its last complete copy, and with BROKER_ID_NOT_REGISTERED if it
   * is unknown.
   */
  async unregisterBroker(brokerId: number): Promise<void> {
    const request = { brokerId, timeoutMs: quorumWaitMs(this.#context.settings) };
    throwFromDetail((await this.#context.any.change(adminService.UnregisterBroker, request)).error);
  }

  /**
   * Raises the cluster's `metadata.version`, so that the nodes may use the formats of that level. This cannot
   * be undone. Throws INVALID_UPDATE_VERSION if the level is below the current one or a node does not support
   * it, and FEATURE_UPDATE_FAILED if a node is down.
   */
  async upgradeMetadataVersion(options: MetadataUpgradeOptions = {}): Promise<MetadataUpgrade> {
    const { level = 0, validateOnly = false } = options;
    const request = { level, validateOnly, timeoutMs: quorumWaitMs(this.#context.settings) };
    const { error, ...levels } = await this.#context.any.change(adminService.UpgradeMetadataVersion, request);
    throwFromDetail(error);
    return levels;
  }

  /**
   * Elects partition leaders. `preferred` elects the first replica if it is in sync. `unclean` elects an
   * out-of-sync replica for partitions without a leader, which may lose acknowledged records. Without
   * `partitions`, covers all partitions that need an election. The `error` of a partition can be
   * ELECTION_NOT_NEEDED, PREFERRED_LEADER_NOT_AVAILABLE, ELIGIBLE_LEADERS_NOT_AVAILABLE or
   * UNKNOWN_TOPIC_OR_PARTITION.
   */
  async electLeaders(
    type: 'preferred' | 'unclean',
    partitions: readonly TopicPartition[] = [],
  ): Promise<readonly PartitionOutcome[]> {
    const response = await this.#context.any.change(adminService.ElectLeaders, {
      type: type === 'preferred' ? 'ELECTION_TYPE_PREFERRED' : 'ELECTION_TYPE_UNCLEAN',
      partitions: partitions.map(({ topic, partition }) => ({ topic, partition })),
      timeoutMs: quorumWaitMs(this.#context.settings),
    });
    throwFromDetail(response.error);
    return response.results.map(partitionOutcome);
  }

  /**
   * Starts or cancels partition reassignments. Use `listPartitionReassignments` to follow their progress. The
   * `error` of a partition can be INVALID_REPLICA_ASSIGNMENT, INVALID_REPLICATION_FACTOR,
   * NO_REASSIGNMENT_IN_PROGRESS or UNKNOWN_TOPIC_OR_PARTITION.
   */
  async reassignPartitions(
    moves: readonly PartitionMove[],
    { keepReplicationFactor = false, allowUnfit = false }: MoveOptions = {},
  ): Promise<readonly PartitionOutcome[]> {
    const empty = moves.find(({ brokerIds }) => brokerIds?.length === 0);
    if (empty !== undefined) {
      const text = `${partitionName(empty.topic, empty.partition)}: the list of brokers is empty; use null to cancel a reassignment`;
      throw new TidemarkError('INVALID_REPLICA_ASSIGNMENT', text);
    }
    const response = await this.#context.any.change(adminService.ReassignPartitions, {
      partitions: moves.map(({ topic, partition, brokerIds }) => ({
        topic,
        partition,
        brokerIds: [...(brokerIds ?? [])],
      })),
      keepReplicationFactor,
      allowUnfit,
      timeoutMs: quorumWaitMs(this.#context.settings),
    });
    throwFromDetail(response.error);
    return response.results.map(partitionOutcome);
  }

  /** Lists ongoing reassignments of these partitions, or of all partitions. */
  async listPartitionReassignments(
    partitions: readonly TopicPartition[] = [],
    { allowStale = false, timeoutMs }: AdminReadOptions = {},
  ): Promise<readonly OngoingMove[]> {
    const response = await this.#context.any.read(
      adminService.ListPartitionReassignments,
      {
        partitions: partitions.map(({ topic, partition }) => ({ topic, partition })),
        allowStale,
        timeoutMs: quorumWaitMs(this.#context.settings, timeoutMs),
      },
      timeoutMs,
    );
    throwFromDetail(response.error);
    return response.reassignments;
  }

  /**
   * Lists the topics, partitions or clients with the most traffic, summed over all brokers. Requires DESCRIBE
   * on the cluster. Rates are in bytes or records per second. Brokers that fail or deny the request are
   * listed in `unreachable`.
   */
  async describeTraffic<Grouping extends keyof TrafficByGrouping>(
    grouping: Grouping,
    options: TrafficOptions = {},
  ): Promise<TrafficDescription<TrafficByGrouping[Grouping]>> {
    const brokers = await this.#context.brokers();
    const { timeoutMs = this.#context.settings.requestTimeoutMs } = options;
    return describeTrafficOf(this.#context.wiring.connections, brokers, grouping, { ...options, timeoutMs });
  }

  /**
   * Returns the throughput, latency and backlog of each broker in the last hour. Brokers record them only if
   * one has a CONSOLE listener. Requires DESCRIBE on the cluster. Brokers that fail or deny the request are
   * listed in `unreachable`.
   */
  async describeActivity(options: ActivityOptions = {}): Promise<ActivityDescription> {
    const brokers = await this.#context.brokers();
    const { limit = 0, includeSize = false, timeoutMs = this.#context.settings.requestTimeoutMs } = options;
    return describeActivityOf(this.#context.wiring.connections, brokers, { limit, includeSize, timeoutMs });
  }

  /**
   * Returns the size and free space of the brokers' log directories, in bytes. Requires DESCRIBE on the
   * cluster. Brokers that fail or deny the request are listed in `unreachable`.
   */
  async describeLogDirs({
    timeoutMs = this.#context.settings.requestTimeoutMs,
  }: { readonly timeoutMs?: number } = {}): Promise<LogDirsDescription> {
    const brokers = await this.#context.brokers();
    return describeLogDirsOf(this.#context.wiring.connections, brokers, timeoutMs);
  }

  /**
   * Lists the connections to all brokers. Requires DESCRIBE on the cluster. Brokers that fail or deny the
   * request are listed in `unreachable`.
   */
  listConnections(options: ListConnectionsOptions = {}): Promise<ConnectionList> {
    return listConnections(this.#context, options);
  }

  /**
   * Closes a connection at once. Most clients connect again and retry their requests. Requires ALTER on the
   * cluster. Rejects with RESOURCE_NOT_FOUND if the connection is not open, and with INVALID_REQUEST if it
   * belongs to this client.
   */
  closeConnection(id: string): Promise<void> {
    return closeConnection(this.#context, id);
  }
}
