// Decides which nodes can be stopped without rejecting writes or losing the controllers' majority, and in
// which order to restart them. Pure.
import type { TopicPartition } from '@tidemark/client';
import type { QuorumDescription } from '@tidemark/client/admin';
import type { PartitionExplanation } from '../partition-explanation/partition-explanation.ts';
import { hostLookup, type HostLookup } from '@tidemark/core';
import { formatPartition } from '../partitions/partition-names.ts';

export interface RestartRow {
  readonly nodeId: number;
  /**
   * IDs of all nodes on this host, which are checked together. Present only if the host has several nodes, in
   * which case `nodeId` is the lowest ID.
   */
  readonly hostNodeIds?: readonly number[];
  readonly canRestart: boolean;
  /** The node could not be restarted even if all other nodes were healthy, so waiting does not help. */
  readonly isPermanent: boolean;
  /** The reasons why the node cannot be restarted, and the downtime that was allowed. */
  readonly reasons: readonly string[];
  readonly isController: boolean;
}

type Replicated = Pick<
  PartitionExplanation,
  'topic' | 'partition' | 'replicaIds' | 'inSyncReplicas' | 'minInsyncReplicas'
>;
type Quorum = Pick<QuorumDescription, 'voters' | 'leaderId'>;

/** The brokers with a full disk, and those at an end of a cut link. */
interface Impaired {
  readonly full: readonly number[];
  readonly cut: readonly number[];
}

interface Obstacles {
  /** Obstacles that end when other nodes return or catch up. */
  readonly temporary: readonly string[];
  /** Obstacles that follow from the number of replicas or voters. */
  readonly permanent: readonly string[];
}

/** A voter without contact to the leader for longer than this does not count towards the majority. */
const VOTER_SILENT_MS = 2_000;
/** Number of partitions that a reason lists by name. */
const NAMED = 3;

/**
 * Returns one row per host in restart order. The active controller is last, so that the leadership changes
 * only once. With `allowUnavailable`, downtime that cannot be avoided does not prevent a restart, provided
 * that all other replicas and voters are healthy.
 */
export function restartRows(
  nodeIds: readonly number[],
  partitions: readonly Replicated[],
  quorum: Quorum,
  allowUnavailable = false,
  hostOf: HostLookup = hostLookup([]),
  impaired: Impaired = { full: [], cut: [] },
): readonly RestartRow[] {
  return [...new Set(nodeIds.map(hostOf))]
    .map((host): RestartRow => {
      const stopped = nodeIds.filter((id) => hostOf(id) === host);
      const found = [
        partitionObstacles(stopped, partitions),
        quorumObstacles(stopped, quorum),
        impairmentObstacles(stopped, partitions, quorum, impaired),
      ];
      const temporary = found.flatMap((each) => each.temporary);
      const permanent = found.flatMap((each) => each.permanent);
      const isPermanent = permanent.length > 0 && !allowUnavailable;
      return {
        nodeId: Math.min(...stopped),
        ...(stopped.length > 1 ? { hostNodeIds: stopped } : {}),
        canRestart: temporary.length === 0 && !isPermanent,
        isPermanent,
        reasons: [...temporary, ...permanent],
        isController: stopped.includes(quorum.leaderId),
      };
    })
    .sort((a, b) => Number(a.isController) - Number(b.isController) || a.nodeId - b.nodeId);
}

function partitionObstacles(stopped: readonly number[], partitions: readonly Replicated[]): Obstacles {
  const hosted = partitions.filter(({ replicaIds }) => replicaIds.some((id) => stopped.includes(id)));
  const needed = ({ minInsyncReplicas }: Replicated): number => Math.max(1, minInsyncReplicas);
  const others = (ids: readonly number[]): number => ids.filter((id) => !stopped.includes(id)).length;
  const lagging = hosted.filter(
    (each) => others(each.inSyncReplicas) < Math.min(needed(each), others(each.replicaIds)),
  );
  const tooSmall = hosted.filter((each) => others(each.replicaIds) < needed(each));
  return {
    temporary: listed('writes with acks=all would be rejected', lagging),
    permanent: listed('writes with acks=all need every replica of', tooSmall),
  };
}

function quorumObstacles(stopped: readonly number[], { voters, leaderId }: Quorum): Obstacles {
  const others = voters.filter((voter) => !stopped.includes(voter.nodeId));
  if (others.length === voters.length || voters.length === 1) return { temporary: [], permanent: [] };
  const majority = Math.floor(voters.length / 2) + 1;
  const left = others.filter(
    ({ nodeId: id, lastContactMs }) =>
      id === leaderId || (lastContactMs >= 0 && lastContactMs <= VOTER_SILENT_MS),
  ).length;
  const tooFew = `only ${left} of ${voters.length} controllers would be left, and ${majority} are needed`;
  const lost = voters.length - others.length;
  const tooMany =
    lost > 1
      ? `the host has ${lost} of the ${voters.length} controllers`
      : `a quorum of ${voters.length} controllers needs all of them`;
  return {
    temporary: left < Math.min(majority, others.length) ? [tooFew] : [],
    permanent: others.length < majority ? [tooMany] : [],
  };
}

/**
 * Finds what works now and would keep enough nodes, but too few that have room and reach each other. What
 * fails already is no obstacle, because its repair may need a restart.
 */
function impairmentObstacles(
  stopped: readonly number[],
  partitions: readonly Replicated[],
  { voters }: Quorum,
  { full, cut }: Impaired,
): Obstacles {
  type Count = (ids: readonly number[]) => number;
  // The ends of a cut link work together only through a leader that reaches both.
  const connected: Count = (ids) =>
    ids.every((id) => cut.includes(id)) ? Math.min(1, ids.length) : ids.length;
  const writable: Count = (ids) => connected(ids.filter((id) => !full.includes(id)));
  const breaks = (ids: readonly number[], needed: number, count: Count): boolean => {
    const left = ids.filter((id) => !stopped.includes(id));
    return count(ids) >= needed && left.length >= needed && count(left) < needed;
  };
  const refusing = partitions.filter((each) =>
    breaks(each.inSyncReplicas, Math.max(1, each.minInsyncReplicas), writable),
  );
  const voterIds = voters.map(({ nodeId }) => nodeId);
  const isSplit = breaks(voterIds, Math.floor(voters.length / 2) + 1, connected);
  return {
    temporary: [
      ...listed('a full disk or a cut link would stop writes', refusing),
      ...(isSplit ? ['the other controllers cannot reach each other'] : []),
    ],
    permanent: [],
  };
}

function listed(what: string, partitions: readonly TopicPartition[]): readonly string[] {
  if (partitions.length === 0) return [];
  const names = partitions.slice(0, NAMED).map(formatPartition).join(', ');
  return [`${what}: ${partitions.length > NAMED ? `${names} and ${partitions.length - NAMED} more` : names}`];
}
