// Checks the assignments of groups with the consumer protocol (KIP-848): a partition has one owner at a time.
// A member owns what it was assigned until it reports that it has revoked it, leaves, or has sent no
// heartbeat for its session timeout.

import { partitionName } from '@tidemark/core';
import type {
  ConsumerGroupHeartbeatRequestOutput,
  ConsumerGroupHeartbeatResponseOutput,
} from '@tidemark/messages';
import type { ReportViolation } from '../cluster/checkers/violations.ts';
import type { ServingBroker } from '../cluster/nodes/simulated-node.ts';
import type { RequestObserver } from './sim-listener.ts';

type Partitions = NonNullable<ConsumerGroupHeartbeatResponseOutput['assignment']>['partitions'];

interface Member {
  readonly memberId: string;
  instanceId: string;
  heardMs: number;
  /** Since when the member has to revoke each of its partitions. Infinity: it can keep the partition. */
  readonly owned: Map<string, number>;
}

/**
 * The shortest time after which a coordinator may remove a member that is silent, or that revokes no
 * partitions. Clocks run up to 10 % fast.
 */
const SESSION_MS = 0.9 * 2_000;
const REVOCATION_MS = 0.9 * 5_000;

export class PartitionOwnerHistory implements RequestObserver {
  readonly #report: ReportViolation;
  readonly #nowMs: () => number;
  readonly #groups = new Map<string, Map<string, Member>>();

  constructor(report: ReportViolation, nowMs: () => number) {
    this.#report = report;
    this.#nowMs = nowMs;
  }

  arrived(_broker: ServingBroker, path: string, request: unknown): ((response: unknown) => void) | undefined {
    if (!path.endsWith('/ConsumerGroupHeartbeat')) return undefined;
    const heartbeat = request as ConsumerGroupHeartbeatRequestOutput;
    const { groupId, memberId, memberEpoch, ownedPartitions, groupInstanceId } = heartbeat;
    const members = this.#groups.get(groupId) ?? new Map<string, Member>();
    this.#groups.set(groupId, members);
    // A member that joins has no partitions, and replaces the one with its instance ID.
    if (memberEpoch <= 0) members.delete(memberId);
    for (const other of [...members.values()]) {
      if (groupInstanceId !== '' && other.instanceId === groupInstanceId && other.memberId !== memberId) {
        members.delete(other.memberId);
      }
    }
    if (memberEpoch < 0) return undefined;
    const member = members.get(memberId) ?? {
      memberId,
      instanceId: '',
      heardMs: 0,
      owned: new Map<string, number>(),
    };
    members.set(memberId, member);
    member.instanceId = groupInstanceId;
    member.heardMs = this.#nowMs();
    if (ownedPartitions !== null) {
      const reported = new Set(ownedPartitions.partitions.map(partitionKey));
      for (const name of [...member.owned.keys()]) if (!reported.has(name)) member.owned.delete(name);
    }
    return (response) => {
      const { error, assignment } = response as ConsumerGroupHeartbeatResponseOutput;
      if (error !== null) members.delete(memberId);
      else if (assignment !== null) this.#assigned(groupId, member, assignment.partitions);
    };
  }

  #assigned(groupId: string, member: Member, partitions: Partitions): void {
    const nowMs = this.#nowMs();
    const assigned = new Set(partitions.map(partitionKey));
    for (const name of member.owned.keys()) if (!assigned.has(name)) member.owned.set(name, nowMs);
    for (const name of assigned) {
      member.owned.set(name, Infinity);
      for (const other of this.#groups.get(groupId)!.values()) {
        const sinceMs = other.owned.get(name);
        const isGone = nowMs - other.heardMs > SESSION_MS || nowMs - (sinceMs ?? 0) > REVOCATION_MS;
        if (other === member || sinceMs === undefined || isGone) continue;
        this.#report('two-owners', `${name} of group ${groupId}: ${other.memberId} and ${member.memberId}`);
      }
    }
  }
}

const partitionKey = ({ topic, topicId, partition }: Partitions[number]): string =>
  `${partitionName(topic, partition)} ${topicId}`;
