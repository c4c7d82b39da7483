// Reports problems of the controller quorum. Only its leader knows the progress of the other nodes.

import { hostLookup } from '@tidemark/core';
import { isSameReplica, majorityOf, type ReplicaKey } from '@tidemark/raft';
import type { QuorumStatus, ReplicaProgress } from '../requests/quorum/quorum-context.ts';
import { counted, named, type HealthInputs, type HealthReason } from './health-reason.ts';

/** An observer more than this many offsets behind the leader is reported as lagging. */
export const MAX_OBSERVER_LAG = 10_000;

const ids = (replicas: readonly ReplicaKey[]): string => named(replicas.map(({ nodeId }) => nodeId));

export function silentVoterIds({ self, quorum, config }: HealthInputs): readonly number[] {
  if (quorum.role !== 'leader') return [];
  const silentMs = config.get('controller.quorum.fetch.timeout.ms');
  const silent = quorum.voters.filter((voter) => {
    if (isSameReplica(voter, self)) return false;
    const seen = quorum.replicas.find(({ key }) => isSameReplica(key, voter));
    return seen === undefined || seen.lastContactMsAgo > silentMs;
  });
  return silent.map(({ nodeId }) => nodeId);
}

export function quorumReasons({ self, quorum, config }: HealthInputs): HealthReason[] {
  const { voters } = quorum;
  const majority = majorityOf(voters.length);
  if (quorum.leader === undefined) {
    return [
      {
        severity: 'critical',
        what: 'no-controller',
        detail: `node ${self.nodeId} finds no active controller, so brokers stop accepting writes, and no topics can be created or leaders elected. ${majority} of the voters ${ids(voters)} must be running`,
        remedy:
          'start the voters that are down, or repair the network between them; if their disks are lost, recover the quorum (docs/operations/quorum.md)',
        command: 'tidemark quorum status',
      },
    ];
  }
  if (quorum.role !== 'leader') return [];
  const reasons = laggingReasons(quorum, self, config.get('controller.quorum.fetch.timeout.ms'));
  // A quorum with a single voter is taken as deliberate and causes no warning, unless the configuration lists
  // more voters, as it does after a quorum recovery.
  const isRedundant = voters.length > 1 || config.get('controller.quorum.voters').length > 1;
  if (isRedundant && voters.length === majority) {
    reasons.push({
      severity: 'warning',
      what: 'quorum-at-risk',
      detail: `the quorum has only ${counted(voters.length, 'voter')}: if one fails, all writes stop`,
      remedy: 'add a voter, so that one can fail',
      command: 'tidemark quorum add-voter --node NODE_ID',
    });
  }
  return reasons;
}

/**
 * Warns about voters that share a host. AddVoter rejects such voters, but the initial voters are chosen
 * before their hosts are known.
 */
export function hostReasons({ image, quorum: { voters } }: HealthInputs): HealthReason[] {
  const hostOf = hostLookup(image.brokers());
  const shared = voters.filter(({ nodeId }) =>
    voters.some((other) => other.nodeId !== nodeId && hostOf(other.nodeId) === hostOf(nodeId)),
  );
  if (shared.length === 0) return [];
  return [
    {
      severity: 'warning',
      what: 'voters-share-host',
      detail: `the voters ${ids(shared)} share a host, so they can fail together`,
      remedy: 'keep one voter on each host, and replace the others (docs/operations/quorum.md)',
      command: 'tidemark cluster info',
    },
  ];
}

function laggingReasons(quorum: QuorumStatus, self: ReplicaKey, silentMs: number): HealthReason[] {
  const behind = ({ key, matchOffset, lastContactMsAgo }: ReplicaProgress): boolean =>
    !quorum.voters.some((voter) => isSameReplica(voter, key)) &&
    !isSameReplica(key, self) &&
    // A silent observer is a fenced broker or a removed node, not a lagging one.
    lastContactMsAgo <= silentMs &&
    quorum.logEndOffset - matchOffset > MAX_OBSERVER_LAG;
  const lagging = quorum.replicas.filter(behind);
  if (lagging.length === 0) return [];
  const furthest = Math.max(...lagging.map(({ matchOffset }) => quorum.logEndOffset - matchOffset));
  return [
    {
      severity: 'warning',
      what: 'lagging-observers',
      detail: `${counted(lagging.length, 'observer')} ${lagging.length === 1 ? 'is' : 'are'} up to ${furthest} offsets behind the metadata log: ${ids(lagging.map(({ key }) => key))}`,
      remedy: 'check their disk and network, and whether they catch up',
      command: 'tidemark quorum status',
    },
  ];
}
