// Implements Admin's methods for the quorum, cluster health, leader elections and partition reassignments. Converts wire messages to
// plain objects. Throws errors of a whole request.
import { partitionName, TidemarkError } from '@tidemark/core';
import {
  adminService,
  clusterService,
  errorFromDetail,
  quorumService,
  grpcStatusOf,
  throwFromDetail,
} from '@tidemark/grpc';
import type { QuorumReplicaOutput, QuorumRoleOutput } from '@tidemark/messages';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { quorumWaitMs, type AdminSettings } from '../settings/admin-settings.ts';
import type { ClusterDescription } from './admin-types.ts';
import type { AnyBroker } from './any-broker.ts';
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

export class QuorumCalls {
  readonly #any: AnyBroker;
  readonly #settings: AdminSettings;

  constructor(any: AnyBroker, settings: AdminSettings) {
    this.#any = any;
    this.#settings = settings;
  }

  async describeCluster({ allowStale = false, timeoutMs }: AdminReadOptions): Promise<ClusterDescription> {
    const request = { allowStale, timeoutMs: quorumWaitMs(this.#settings, timeoutMs) };
    const response = await this.#any.read(clusterService.DescribeCluster, request, timeoutMs);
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

  async describeQuorum({ allowStale = false, timeoutMs }: AdminReadOptions): Promise<QuorumDescription> {
    const request = { allowStale, timeoutMs: quorumWaitMs(this.#settings, timeoutMs) };
    const response = await this.#any.read(quorumService.DescribeQuorum, request, timeoutMs);
    const { error, role, voters, observers, ...rest } = response;
    throwFromDetail(error);
    return {
      ...rest,
      role: roleName(role),
      voters: voters.map(replicaInfo),
      observers: observers.map(replicaInfo),
    };
  }

  async addVoter(voter: NewVoter): Promise<void> {
    const { nodeId, directoryId, host, port } = voter;
    const request = { nodeId, directoryId, host, port, timeoutMs: quorumWaitMs(this.#settings) };
    throwFromDetail((await this.#any.change(quorumService.AddVoter, request)).error);
  }

  async removeVoter({ nodeId, directoryId = '' }: VoterReference): Promise<void> {
    const request = { nodeId, directoryId, timeoutMs: quorumWaitMs(this.#settings) };
    throwFromDetail((await this.#any.change(quorumService.RemoveVoter, request)).error);
  }

  async transferLeadership(to: number | undefined): Promise<number> {
    const timeoutMs = quorumWaitMs(this.#settings);
    const request = to === undefined ? { timeoutMs } : { nodeId: to, timeoutMs };
    const response = await this.#any.change(quorumService.TransferLeadership, request);
    throwFromDetail(response.error);
    return response.leaderId;
  }

  /** Returns the active controller's assessment. If the controller is unreachable, reports that along with another node's assessment. */
  async clusterHealth(options: AdminReadOptions): Promise<ClusterHealth> {
    if (options.allowStale === true) return this.#health(options);
    try {
      return await this.#health(options);
    } catch (error) {
      if (!(error instanceof TidemarkError) || !error.retriable) throw error;
      // If no node responds, this call throws: that differs from an unhealthy cluster.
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
    const request = { allowStale, timeoutMs: quorumWaitMs(this.#settings, timeoutMs) };
    const response = await this.#any.read(clusterService.DescribeClusterHealth, request, timeoutMs);
    const { error, reasons, ...rest } = response;
    throwFromDetail(error);
    return {
      ...rest,
      reasons: reasons.map(({ severity, ...reason }) => ({
        // Treat severities of newer versions as critical.
        severity: severity === 'HEALTH_SEVERITY_WARNING' ? 'warning' : 'critical',
        ...reason,
      })),
    };
  }

  async unregisterBroker(brokerId: number): Promise<void> {
    const request = { brokerId, timeoutMs: quorumWaitMs(this.#settings) };
    throwFromDetail((await this.#any.change(adminService.UnregisterBroker, request)).error);
  }

  async upgradeMetadataVersion(options: MetadataUpgradeOptions): Promise<MetadataUpgrade> {
    const { level = 0, validateOnly = false } = options;
    const request = { level, validateOnly, timeoutMs: quorumWaitMs(this.#settings) };
    const { error, ...levels } = await this.#any
      .change(adminService.UpgradeMetadataVersion, request)
      .catch((cause: unknown) => {
        if (grpcStatusOf(cause) !== 'UNIMPLEMENTED') throw cause;
        const message = 'a node still runs a version that supports only level 1; upgrade all nodes first';
        throw new TidemarkError('INVALID_UPDATE_VERSION', message, { cause });
      });
    throwFromDetail(error);
    return levels;
  }

  async electLeaders(
    type: 'preferred' | 'unclean',
    partitions: readonly TopicPartition[],
  ): Promise<readonly PartitionOutcome[]> {
    const response = await this.#any.change(adminService.ElectLeaders, {
      type: type === 'preferred' ? 'ELECTION_TYPE_PREFERRED' : 'ELECTION_TYPE_UNCLEAN',
      partitions: partitions.map(({ topic, partition }) => ({ topic, partition })),
      timeoutMs: quorumWaitMs(this.#settings),
    });
    throwFromDetail(response.error);
    return response.results.map(partitionOutcome);
  }

  async reassignPartitions(
    moves: readonly PartitionMove[],
    { keepReplicationFactor = false }: MoveOptions,
  ): Promise<readonly PartitionOutcome[]> {
    const empty = moves.find(({ brokerIds }) => brokerIds?.length === 0);
    if (empty !== undefined) {
      const text = `${partitionName(empty.topic, empty.partition)}: the list of brokers is empty; use null to cancel a reassignment`;
      throw new TidemarkError('INVALID_REPLICA_ASSIGNMENT', text);
    }
    const response = await this.#any.change(adminService.ReassignPartitions, {
      partitions: moves.map(({ topic, partition, brokerIds }) => ({
        topic,
        partition,
        brokerIds: [...(brokerIds ?? [])],
      })),
      keepReplicationFactor,
      timeoutMs: quorumWaitMs(this.#settings),
    });
    throwFromDetail(response.error);
    return response.results.map(partitionOutcome);
  }

  async listPartitionReassignments(
    partitions: readonly TopicPartition[],
    { allowStale = false, timeoutMs }: AdminReadOptions,
  ): Promise<readonly OngoingMove[]> {
    const response = await this.#any.read(
      adminService.ListPartitionReassignments,
      {
        partitions: partitions.map(({ topic, partition }) => ({ topic, partition })),
        allowStale,
        timeoutMs: quorumWaitMs(this.#settings, timeoutMs),
      },
      timeoutMs,
    );
    throwFromDetail(response.error);
    return response.reassignments;
  }
}
