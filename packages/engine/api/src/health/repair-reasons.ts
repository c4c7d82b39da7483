// Reports running repairs, stuck moves, and internal state that has only one copy.

import { brokerConfigWith } from '@tidemark/config';
import {
  awaitedReplicas,
  establishedReplicaCount,
  internalReplication,
  listReassignments,
  MIN_REDUNDANT_HOSTS,
  unfinishedCopies,
  type OngoingReassignment,
  type RepairCause,
} from '@tidemark/controller';
import { groupBy, hostCount, hostLookup, partitionName } from '@tidemark/core';
import { counted, listed, MAX_NAMED, named, type HealthInputs, type HealthReason } from './health-reason.ts';

const GUIDE = 'docs/operations/replica-repair.md';

const ACTIVITIES: Readonly<Record<RepairCause, string>> = {
  'absent-broker': 'replacing the replicas of brokers that have stayed away or cannot store them',
  'internal-topic': 'raising the internal topics to their replication factor',
  'new-broker': 'giving new or returned brokers their share of the replicas',
  racks: 'spreading replicas over more racks',
};

export function repairReasons(inputs: HealthInputs): HealthReason[] {
  const moves = listReassignments(inputs.image);
  return [
    ...stuckRepairReasons(inputs),
    ...stuckMoveReasons(inputs, moves),
    ...singleCopyReasons(inputs),
    ...movingReasons(inputs, moves),
  ];
}

/** Returns a sentence about the replicas of unavailable brokers, if enough hosts are left to take them. */
export function replacementOutlook({ image, config }: HealthInputs): readonly string[] {
  const settings = brokerConfigWith(config, image.brokerConfigs(''), new Map());
  const hosts = hostCount(image.brokers().filter(({ id }) => image.isActive(id)));
  if (!settings.get('auto.replica.repair.enable') || hosts < MIN_REDUNDANT_HOSTS) return [];
  return [
    `The controller replaces the replicas of a broker that stays away for ${settings.get('auto.replica.repair.delay.ms') / 1000} s`,
  ];
}

const nameOf = ({ topic, partition }: OngoingReassignment): string =>
  partitionName(topic, partition.partition);

/** The causes of the last round are included, so that the cluster is not healthy between two rounds. */
function movingReasons({ repair }: HealthInputs, moves: readonly OngoingReassignment[]): HealthReason[] {
  const causes = new Set([
    ...(repair?.causes ?? []),
    ...moves.flatMap(({ partition }) => partition.repairCause ?? []),
  ]);
  return [...causes].map((cause) => {
    const copies = moves
      .filter(({ partition }) => partition.repairCause === cause && unfinishedCopies(partition).length > 0)
      .map((move) => `${nameOf(move)} to ${listed('broker', move.partition.addingReplicas)}`);
    return {
      severity: 'warning',
      what: 'moving-replicas',
      detail: `the controller is ${ACTIVITIES[cause]}${copies.length > 0 ? `. It is copying ${named(copies)}` : ''}`,
      remedy: `wait, or raise the throttle to finish sooner (${GUIDE})`,
      command: 'tidemark reassign status',
    };
  });
}

function stuckRepairReasons({ repair }: HealthInputs): HealthReason[] {
  return [...groupBy(repair?.stuck ?? [], ({ obstacle }) => obstacle)]
    .slice(0, MAX_NAMED)
    .map(([obstacle, stuck]) => ({
      severity: 'warning',
      what: 'stuck-repairs',
      detail: `${counted(stuck.length, 'partition')} cannot get a new replica, because ${obstacle}: ${named(stuck.map(({ partition }) => partition))}`,
      remedy: `start the missing brokers, or provide a broker with room; the repair then continues by itself (${GUIDE})`,
      command: 'tidemark broker list',
    }));
}

function stuckMoveReasons(
  { image, config }: HealthInputs,
  moves: readonly OngoingReassignment[],
): HealthReason[] {
  const hostOf = hostLookup(image.brokers());
  const stuck = moves.flatMap((move) => {
    const { partition } = move;
    // The controller chooses another broker for a copy of its own that cannot finish.
    if (partition.repairCause !== undefined && unfinishedCopies(partition).length > 0) return [];
    const awaited = awaitedReplicas(partition, hostOf);
    const kept = partition.removingReplicas.filter((id) => partition.isr.includes(id));
    const waits = `${nameOf(move)} ${kept.length > 0 ? `keeps its replica on ${listed('broker', kept)} and ` : ''}waits for`;
    const away = awaited.filter((id) => !image.isActive(id));
    if (away.length > 0) return `${waits} ${listed('broker', away)}`;
    const full = awaited.filter((id) => image.hasImpairment(id, 'disk'));
    return full.length === 0 ? [] : `${waits} disk space on ${listed('broker', full)}`;
  });
  if (stuck.length === 0) return [];
  const settings = brokerConfigWith(config, image.brokerConfigs(''), new Map());
  const outlook = settings.get('auto.replica.repair.enable')
    ? 'the repair ends such a move after auto.replica.repair.delay.ms, and drops that replica'
    : 'nothing else ends such a move, because auto.replica.repair.enable is false';
  return [
    {
      severity: 'warning',
      what: 'stuck-moves',
      detail: `${counted(stuck.length, 'move')} cannot finish: ${named(stuck)}`,
      remedy: `start the broker or free its disk, cancel the move, or give it a target without that broker; ${outlook} (${GUIDE})`,
      command: 'tidemark reassign status',
    },
  ];
}

function singleCopyReasons({ image, config }: HealthInputs): HealthReason[] {
  if (hostCount(image.brokers()) < MIN_REDUNDANT_HOSTS) return [];
  const single = internalReplication(image, config).filter(({ topic }) =>
    topic.partitions.some((each) => establishedReplicaCount(each) === 1),
  );
  if (single.length === 0) return [];
  const settings = single
    .filter(({ replicaCount }) => replicaCount === 1)
    .map(({ setting }) => `${setting}=3`);
  if (!brokerConfigWith(config, image.brokerConfigs(''), new Map()).get('auto.replica.repair.enable'))
    settings.push('auto.replica.repair.enable=true');
  return [
    {
      severity: 'warning',
      what: 'unreplicated-state',
      detail: `partitions of ${named(single.map(({ topic }) => topic.name))} have only one replica, so groups, transactions or jobs depend on a single broker`,
      remedy: `${settings.length > 0 ? `set ${named(settings)} on all nodes, and ` : ''}wait until the controller has added replicas (${GUIDE})`,
      command: 'tidemark topic list --internal',
    },
  ];
}
