// Plans moves to the brokers that await replicas. Each move either adds a rack to its partition, or keeps the
// racks and evens out the number of replicas. So no rule undoes the work of the other, and filling ends.
// When no replica can move any more, the brokers get their share of the preferred leaders.

import type { BrokerId } from '@tidemark/core';
import { isReassigning } from '../image/replica-index.ts';
import { MAX_RECONCILED_PARTITIONS } from '../partitions/partition-reconciliation.ts';
import { preferredLeaderPlan } from '../placement/leader-planner.ts';
import type { PlannedPartition } from '../placement/queue-pairs.ts';
import {
  balanceReplicaPlan,
  canMoveReplica,
  rackCount,
  swapReplica,
  weightByCount,
} from '../placement/replica-planner.ts';
import type { RepairRound, TopicPartitionImage } from './repair-round.ts';

/** Returns whether `receivers` have their share of replicas and leaders, or as much as they can take. */
export function fillBrokers(round: RepairRound, receivers: readonly BrokerId[]): boolean {
  if (round.freeSlots('new-broker') === 0) return false;
  const { image, active, hostOf } = round;
  const places = [...image.topics()].flatMap((topic) =>
    topic.partitions.map((partition) => ({ topic, partition })),
  );
  spreadOverRacks(round, places, receivers);

  const partitions = weightByCount(
    places.map((place) => ({
      topic: place.topic.name,
      partition: place.partition.partition,
      replicas: round.plannedReplicas(place),
    })),
  );
  const brokers = active.map((id) => image.broker(id)!);
  const plan = (maxMoves: number, mayMove: (place: TopicPartitionImage) => boolean) =>
    balanceReplicaPlan(partitions, brokers, maxMoves, hostOf, {
      receivers,
      mayMove: (each, to) =>
        withPartner(round, placeOf(round, each)).every(
          (place) => mayMove(place) && round.targetObstacle(place, to as BrokerId) === undefined,
        ),
    });
  for (const move of plan(round.freeSlots('new-broker'), (place) => isSettled(round, place))) {
    const place = placeOf(round, move);
    const to = receivers.find((id) => move.replicas.includes(id) && !place.partition.replicas.includes(id))!;
    // The earlier moves of this plan may have used up the memory of the broker.
    if (round.targetObstacle(place, to) === undefined)
      round.move(place, move.replicas, 'new-broker', `broker ${to} has less than its share of the replicas`);
  }
  if (round.moves.size + round.ongoing.length > 0) return false;
  return shareLeaders(round, partitions, receivers) && plan(1, () => true).length === 0;
}

/**
 * A new replica takes the position of the one that it replaces, so it is the preferred leader only by chance.
 * Evens out the leaders of the topics that `receivers` hold, and returns whether they were even already.
 */
function shareLeaders(
  round: RepairRound,
  partitions: readonly PlannedPartition[],
  receivers: readonly BrokerId[],
): boolean {
  const candidates = new Set<number>(round.active.filter((id) => round.brokerObstacle(id) === undefined));
  const isHeld = ({ topic }: TopicPartitionImage): boolean =>
    receivers.some((id) => round.image.replicaCounts(id).topics.get(topic.id) !== undefined);
  const plan = (maxChanges: number, mayChange: (place: TopicPartitionImage) => boolean) =>
    preferredLeaderPlan(partitions, {
      isDrained: (id) => round.image.isDrained(id as BrokerId),
      mayLead: (id) => candidates.has(id),
      mayReorder: (each) =>
        withPartner(round, placeOf(round, each)).every((place) => isHeld(place) && mayChange(place)),
      maxChanges,
    });
  if (plan(1, () => true).length === 0) return true;
  for (const change of plan(MAX_RECONCILED_PARTITIONS, (place) => isSettled(round, place))) {
    const reason = `broker ${change.replicas[0]} has less than its share of the preferred leaders`;
    round.move(placeOf(round, change), change.replicas, 'new-broker', reason);
  }
  return false;
}

function placeOf({ image }: RepairRound, planned: PlannedPartition): TopicPartitionImage {
  const topic = image.topicByName(planned.topic)!;
  return { topic, partition: topic.partitions[planned.partition]! };
}

/** Moves replicas that share a rack, which they do after the loss of a whole rack. */
function spreadOverRacks(
  round: RepairRound,
  places: readonly TopicPartitionImage[],
  receivers: readonly BrokerId[],
): void {
  const { racks, hostOf, loads } = round;
  if (new Set(racks.values()).size === 1) return;
  const byLoad = (ids: readonly BrokerId[]) => ids.toSorted((a, b) => loads.get(a)! - loads.get(b)!);
  for (const place of places) {
    const { replicas } = place.partition;
    if (rackCount(replicas, racks) === replicas.length) continue;
    if (round.freeSlots('racks') === 0) return;
    const together = withPartner(round, place);
    if (!together.every((each) => isSettled(round, each))) continue;
    const inRackOf = (id: BrokerId) => replicas.filter((other) => racks.get(other) === racks.get(id)).length;
    const from = byLoad(replicas).findLast((id) => inRackOf(id) > 1)!;
    const to = byLoad(receivers).find(
      (id) =>
        inRackOf(id) === 0 &&
        canMoveReplica(replicas, from, id, hostOf) &&
        together.every((each) => round.targetObstacle(each, id) === undefined),
    );
    if (to === undefined) continue;
    for (const each of together)
      round.move(
        each,
        swapReplica(replicas, from, to),
        'racks',
        `broker ${from} shares its rack with another replica`,
      );
  }
}

/** Returns the partitions that move as one. */
function withPartner(round: RepairRound, place: TopicPartitionImage): readonly TopicPartitionImage[] {
  const partner = round.partnerOf(place);
  const isPaired =
    partner !== undefined && round.plannedReplicas(partner).join() === round.plannedReplicas(place).join();
  return isPaired ? [place, partner] : [place];
}

/** Filling is never urgent, so it touches only partitions that are in perfect order. */
function isSettled(round: RepairRound, place: TopicPartitionImage): boolean {
  const { partition } = place;
  return (
    partition.isr.length === partition.replicas.length &&
    !isReassigning(partition) &&
    !round.moves.has(partition) &&
    round.sourceObstacle(place) === undefined
  );
}
