// Plans replacements for unusable replicas, and further replicas for the internal topics.
// A partition that cannot get one is recorded with the reason.

import type { BrokerId } from '@tidemark/core';
import { isReassigning } from '../image/replica-index.ts';
import { topicsOf } from '../partitions/partition-reconciliation.ts';
import type { TopicRules } from '../partitions/topic-rules.ts';
import { rankTargets, swapReplica } from '../placement/replica-planner.ts';
import type { UnusableReplicas } from './absences.ts';
import { nameOf, type RepairRound, type TopicPartitionImage } from './repair-round.ts';

const MAX_NAMED_OBSTACLES = 3;

/** Begins with the partitions that are furthest below `min.insync.replicas`. */
export function replaceReplicas(
  round: RepairRound,
  { brokers, faultOf }: UnusableReplicas,
  rules: TopicRules,
): void {
  const { image } = round;
  const topics = new Set([...brokers].flatMap((id) => [...topicsOf(image, image.replicaCounts(id).topics)]));
  const places = [...topics].flatMap((topic) => {
    const { minInSync } = rules.of(topic);
    return topic.partitions.flatMap((partition) => {
      const { replicas, isr } = partition;
      if (isReassigning(partition)) return [];
      for (const from of replicas.toSorted(
        (a, b) => Number(isr.includes(a)) - Number(isr.includes(b)) || a - b,
      )) {
        const fault = faultOf(
          { topicId: topic.id, partition: partition.partition, brokerId: from },
          isr.includes(from),
        );
        if (fault !== undefined)
          return { topic, partition, from, fault, spare: isr.length - minInSync(replicas.length) };
      }
      return [];
    });
  });
  // If half of the brokers are away, the network may be split, and the rest may lack room for all replicas.
  const away = image
    .brokers()
    .filter(({ id }) => !image.isActive(id) && image.replicaCounts(id).replicas > 0);
  const outage = away.length >= round.active.length ? 'at least half of the brokers are away' : undefined;
  for (const place of places.sort((a, b) => a.spare - b.spare)) {
    if (round.freeSlots('absent-broker') === 0) return;
    const { replicas } = place.partition;
    const { from, fault } = place;
    const to = chooseTarget(
      round,
      place,
      replicas.filter((id) => id !== from),
      outage,
    );
    if (to === undefined) continue;
    const reason = `broker ${from} ${fault} for longer than auto.replica.repair.delay.ms`;
    round.move(place, swapReplica(replicas, from, to), 'absent-broker', reason);
  }
}

/** The internal partitions that have too few replicas and are not moving, those with the fewest first. */
export function shortInternalPartitions({ internal }: RepairRound): readonly TopicPartitionImage[] {
  return internal
    .flatMap(({ topic, replicaCount }) =>
      topic.partitions
        .filter((partition) => partition.replicas.length < replicaCount && !isReassigning(partition))
        .map((partition) => ({ topic, partition })),
    )
    .sort((a, b) => a.partition.replicas.length - b.partition.replicas.length);
}

export function addInternalReplicas(round: RepairRound, places: readonly TopicPartitionImage[]): void {
  for (const place of places) {
    if (round.freeSlots('internal-topic') === 0) return;
    if (round.moves.has(place.partition)) continue;
    const { replicas, partition } = place.partition;
    const to = chooseTarget(round, place, replicas);
    if (to === undefined) continue;
    // The n-th replica becomes the preferred leader of every n-th partition, which spreads the coordinators.
    const target = partition % (replicas.length + 1) === 0 ? [to, ...replicas] : [...replicas, to];
    round.move(place, target, 'internal-topic', 'the internal topic has fewer replicas than configured');
  }
}

/** Returns the broker for a replica in addition to `kept`, or records why there is none. */
function chooseTarget(
  round: RepairRound,
  place: TopicPartitionImage,
  kept: readonly BrokerId[],
  outage?: string,
): BrokerId | undefined {
  const blocked = round.sourceObstacle(place) ?? outage;
  const others = round.active.filter((id) => !place.partition.replicas.includes(id));
  const ranked = blocked === undefined ? rankTargets(kept, others, round) : [];
  const partner = round.partnerOf(place);
  const partnerReplicas = partner === undefined ? [] : round.plannedReplicas(partner);
  const isPaired = place.partition.isr.every((id) => partnerReplicas.includes(id));
  const preferred = isPaired ? ranked.filter((id) => partnerReplicas.includes(id)) : [];
  const target = [...preferred, ...ranked].find((id) => round.targetObstacle(place, id) === undefined);
  if (target === undefined)
    round.stuck.push({
      partition: nameOf(place),
      obstacle: blocked ?? describeObstacles(round, place, ranked),
    });
  return target;
}

function describeObstacles(
  round: RepairRound,
  place: TopicPartitionImage,
  candidates: readonly BrokerId[],
): string {
  if (candidates.length === 0) return 'every running host already has a replica';
  return candidates
    .toSorted((a, b) => a - b)
    .slice(0, MAX_NAMED_OBSTACLES)
    .map((id) => round.targetObstacle(place, id))
    .join(', and ');
}
