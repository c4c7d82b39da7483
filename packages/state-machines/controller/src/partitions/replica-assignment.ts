// Creates the records of new partitions, with replicas placed by the controller or given by the request, and
// validates the latter.

import { listOf, struct, type CodecValue } from '@tidemark/codec';
import {
  failure,
  hostCount,
  hostLookup,
  type BrokerId,
  type Failure,
  type LeaderEpoch,
  type PartitionEpoch,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { admittedBrokers, isAdmitted, obstacleOf, type ReplicaObstacle } from '../brokers/fitness.ts';
import type { CommandContext } from '../commands/command.ts';
import { NO_LEADER, signedVarint } from '../field-codecs.ts';
import type { BrokerImage, MetadataImage } from '../image/metadata-image.ts';
import type { PartitionRecord } from '../metadata-record.ts';
import { preferredLeader } from './partition-change.ts';
import { placeReplicas } from './replica-placer.ts';

/** Broker ids, preferred leader first, for each partition. */
export const replicaAssignments = listOf(struct({ partition: signedVarint, replicas: listOf(signedVarint) }));

export type ReplicaPlacementResult =
  | { readonly ok: true; readonly replicas: readonly (readonly BrokerId[])[] }
  | Failure;

/**
 * Places partitions on admitted brokers. Full, stopped, drained and unfit ones are used, in this order, if
 * the others are too few.
 */
export function automaticPlacement(
  { image, prng, sessions }: CommandContext,
  partitionCount: number,
  replicationFactor: number,
): ReplicaPlacementResult {
  // A broker that was stopped is as likely to return as one that has crashed, so both are treated alike.
  const admitted = admittedBrokers(image).map((broker) => ({
    ...broker,
    fenced: !image.isActive(broker.id),
  }));
  const without = (kind: ReplicaObstacle['kind'], brokers: typeof admitted) =>
    brokers.filter(({ id }) => obstacleOf(image, id, kind) === undefined);
  const isEnough = (brokers: typeof admitted): boolean =>
    hostCount(brokers) >= replicationFactor && brokers.some(({ fenced }) => !fenced);
  // A new broker may turn out to be unfit when it reports its settings.
  const isJudged = (broker: BrokerImage): boolean =>
    image.hasReplicas(broker.id) ||
    sessions.settings.of(broker) !== undefined ||
    sessions.settings.responseOf(broker) === undefined;
  const fit = without('unfit', admitted).filter(isJudged);
  const undrained = without('drained', fit);
  const withRoom = without('disk', undrained);
  const hasRoom = hostCount(withRoom.filter(({ fenced }) => !fenced)) >= replicationFactor;
  const inUse = admitted.filter((broker) => fit.includes(broker) || image.hasReplicas(broker.id));
  const brokers = hasRoom ? withRoom : ([undrained, fit, inUse].find(isEnough) ?? admitted);
  const excluded = isEnough(brokers)
    ? undefined
    : checkAdmitted(
        image,
        image.brokers().map(({ id }) => id),
      );
  if (excluded !== undefined) {
    return failure(
      'INVALID_REPLICATION_FACTOR',
      `The replication factor is ${replicationFactor}, but too few brokers can take a replica, because ${excluded}`,
    );
  }
  if (replicationFactor > brokers.length) {
    return failure(
      'INVALID_REPLICATION_FACTOR',
      `The replication factor is ${replicationFactor}, but only ${brokers.length} broker${brokers.length === 1 ? ' is' : 's are'} registered.`,
    );
  }
  const hosts = hostCount(brokers);
  if (replicationFactor > hosts) {
    return failure(
      'INVALID_REPLICATION_FACTOR',
      `The replication factor is ${replicationFactor}, but the ${brokers.length} brokers are on only ${hosts} host${hosts === 1 ? '' : 's'} (host.id). Each replica needs a host of its own.`,
    );
  }
  if (brokers.every(({ fenced }) => fenced)) {
    return failure(
      'INVALID_REPLICATION_FACTOR',
      'All brokers are fenced or shutting down, so a new partition would have no leader.',
    );
  }
  const placed = placeReplicas(brokers, partitionCount, replicationFactor, prng);
  const leaders = fit.filter(({ fenced }) => !fenced).map(({ id }) => id);
  const needsUnfit = brokers.length > fit.length && leaders.length > 0;
  return { ok: true, replicas: needsUnfit ? withLeaders(image, placed, leaders) : placed };
}

/** Gives each partition that has none of `leaders` one of them, in place of another replica. */
function withLeaders(
  image: MetadataImage,
  placed: readonly (readonly BrokerId[])[],
  leaders: readonly BrokerId[],
): readonly (readonly BrokerId[])[] {
  const hostOf = hostLookup(image.brokers());
  return placed.map((replicas, partition) => {
    if (replicas.some((id) => leaders.includes(id))) return replicas;
    const leader = leaders[partition % leaders.length]!;
    const replaced = replicas.find((id) => hostOf(id) === hostOf(leader)) ?? replicas.at(-1);
    return replicas.map((id) => (id === replaced ? leader : id));
  });
}

/**
 * Validates manual assignments for the partitions from `first` on, and sorts them. Partition numbers must be
 * consecutive. Each partition needs `replicationFactor` replicas (or as many as the first partition) on
 * registered brokers of different hosts, one of which can lead.
 */
export function manualPlacement(
  image: MetadataImage,
  assignments: CodecValue<typeof replicaAssignments>,
  first: number,
  replicationFactor: number | undefined,
): ReplicaPlacementResult {
  const reject = (message: string) => failure('INVALID_REPLICA_ASSIGNMENT', message);
  const sorted = assignments.toSorted((a, b) => a.partition - b.partition);
  const factor = replicationFactor ?? sorted[0]?.replicas.length ?? 0;
  for (const [index, { partition, replicas }] of sorted.entries()) {
    if (partition !== first + index) {
      const found =
        index > 0 && partition === sorted[index - 1]!.partition
          ? 'appears more than once'
          : 'does not follow';
      return reject(
        `Assign consecutive partitions, starting with ${first}: partition ${partition} ${found}.`,
      );
    }
    if (replicas.length === 0) return reject(`Partition ${partition} has no replicas.`);
    if (replicas.length !== factor) {
      return reject(`Partition ${partition} has ${replicas.length} replicas; it must have ${factor}.`);
    }
    if (new Set(replicas).size < replicas.length)
      return reject(`Partition ${partition} is assigned to a broker more than once.`);
    const unknown = replicas.find((id) => image.broker(id) === undefined);
    if (unknown !== undefined) {
      return reject(`Partition ${partition} is assigned to broker ${unknown}, which is not registered.`);
    }
    const problem = checkDistinctHosts(image, replicas) ?? checkAdmitted(image, replicas);
    if (problem !== undefined) return reject(`Partition ${partition}: ${problem}`);
    if (!replicas.some((id) => image.isActive(id as BrokerId))) {
      return reject(
        `All brokers of partition ${partition} are fenced or shutting down, so it would have no leader.`,
      );
    }
  }
  return { ok: true, replicas: sorted.map(({ replicas }) => replicas as readonly BrokerId[]) };
}

/** Returns an error message if one of the registered brokers `ids` is not among the `admittedBrokers`. */
function checkAdmitted(image: MetadataImage, ids: readonly number[]): string | undefined {
  const excluded = ids.find((id) => !isAdmitted(image, image.broker(id)!)) as BrokerId | undefined;
  if (excluded === undefined) return undefined;
  return `${obstacleOf(image, excluded, 'unfit')!.text}. Run "tidemark cluster health" to see what to change.`;
}

/** Returns an error message if two of the brokers are on one host. */
export function checkDistinctHosts(image: MetadataImage, replicas: readonly number[]): string | undefined {
  const seen = new Map<string, number>();
  for (const id of replicas) {
    const hostId = image.broker(id)?.hostId;
    if (hostId === undefined) continue;
    const other = seen.get(hostId);
    if (other !== undefined) {
      return `Brokers ${other} and ${id} are both on host ${hostId} (host.id). Each replica needs a host of its own.`;
    }
    seen.set(hostId, id);
  }
  return undefined;
}

/** The first of the best active replicas becomes the leader, and all active replicas are in sync. */
export function partitionRecord(
  image: MetadataImage,
  topicId: TopicId,
  partition: number,
  replicas: readonly BrokerId[],
): PartitionRecord {
  const isr = replicas.filter((id) => image.isActive(id));
  return {
    type: 'partition',
    topicId,
    partition: partition as PartitionIndex,
    replicas,
    isr,
    leader: isr.length === 0 ? NO_LEADER : preferredLeader(isr, (id) => image.leaderRank(id)),
    leaderEpoch: 0 as LeaderEpoch,
    partitionEpoch: 0 as PartitionEpoch,
  };
}
