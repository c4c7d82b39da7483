// Collects the state of replicas from the brokers that host them.
import { partitionName } from '@tidemark/core';
import { adminService, errorFromDetail } from '@tidemark/grpc';
import type { FollowingStateOutput, ReplicaDescriptionOutput } from '@tidemark/messages';
import type { Connections } from '../connection/connections.ts';
import type { BrokerInfo } from '../metadata/cluster-info.ts';
import type { ReplicaInfo, ReplicasDescription, ReplicaRoleState, RetiredLogInfo } from './admin-types.ts';
import { callAllBrokers } from './call-all-brokers.ts';

const STATES: Readonly<
  Record<FollowingStateOutput, 'idle' | 'fetching' | 'truncating' | 'waiting' | 'unknown'>
> = {
  FOLLOWING_STATE_UNSPECIFIED: 'unknown',
  FOLLOWING_STATE_IDLE: 'idle',
  FOLLOWING_STATE_FETCHING: 'fetching',
  FOLLOWING_STATE_TRUNCATING: 'truncating',
  FOLLOWING_STATE_WAITING: 'waiting',
};

export async function describeReplicasOf(
  connections: Connections,
  brokers: readonly BrokerInfo[],
  topics: readonly string[],
  timeoutMs: number,
): Promise<ReplicasDescription> {
  const replicas = new Map<string, ReplicaInfo>();
  const unreachable = await callAllBrokers(connections, brokers, async (channel, id) => {
    const response = await channel.unary(
      adminService.DescribeReplicas,
      { topics: [...topics] },
      { timeoutMs },
    );
    for (const replica of response.replicas) {
      const key = `${partitionName(replica.topic, replica.partition)}@${replica.brokerId}`;
      // Prefer the response of the broker that hosts the replica.
      if (replica.brokerId !== id && replicas.has(key)) continue;
      replicas.set(key, replicaInfo(replica));
    }
  });
  return { replicas: [...replicas.values()], unreachable };
}

/** Brokers that do not respond are left out. */
export async function describeRetiredLogsOf(
  connections: Connections,
  brokers: readonly BrokerInfo[],
  topics: readonly string[],
  timeoutMs: number,
): Promise<readonly RetiredLogInfo[]> {
  const logs: RetiredLogInfo[] = [];
  await callAllBrokers(connections, brokers, async (channel) => {
    const request = { topics: [...topics], retired: true };
    const { replicas } = await channel.unary(adminService.DescribeReplicas, request, { timeoutMs });
    // A broker of 0.1.0 responds with its replicas.
    for (const log of replicas) if (log.retired) logs.push(replicaInfo(log));
  });
  return logs.sort((a, b) => a.brokerId - b.brokerId);
}

function replicaInfo({
  error,
  leader,
  follower,
  tiers,
  retired: _,
  ...rest
}: ReplicaDescriptionOutput): ReplicaInfo {
  return {
    ...rest,
    ...(tiers && { tiers }),
    roleState: roleStateOf({ leader, follower }),
    error: errorFromDetail(error),
  };
}

function roleStateOf({
  leader,
  follower,
}: Pick<ReplicaDescriptionOutput, 'leader' | 'follower'>): ReplicaRoleState {
  if (leader !== null) {
    const { acksAllRejection, ...known } = leader;
    return { role: 'leader', ...known, rejection: acksAllRejection?.message };
  }
  if (follower !== null) {
    const { leaderId, state, rejection } = follower;
    return { role: 'follower', leaderId, state: STATES[state], rejection: rejection?.message };
  }
  return { role: 'changing' };
}
