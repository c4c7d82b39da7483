// Chooses preferred leaders by reordering replicas, which copies no data. The controller and the commands of
// operators share it. It is deterministic, and a second plan after the first one is empty.

import { preferredLeader } from '../partitions/partition-change.ts';
import { planWithQueuePairs, type PlannedPartition, type WeightedPartition } from './queue-pairs.ts';

export interface LeaderRules {
  /** A drained broker does not lead, wherever it is in the list of replicas. */
  readonly isDrained: (id: number) => boolean;
  /** Whether a broker that is not drained may get further leaders. */
  readonly mayLead: (id: number) => boolean;
  /** Other partitions only count towards the shares. Default: all may change. */
  readonly mayReorder?: (partition: PlannedPartition) => boolean;
  /** The event log of a queue changes with its partition 0, and both count once. Default: no limit. */
  readonly maxChanges?: number;
}

/**
 * Evens out the preferred leaders within each topic, and then across topics. Topics come first because their
 * traffic differs: a broker that leads only idle partitions does no work, however many they are. Returns the
 * partitions whose order changes.
 */
export function preferredLeaderPlan(
  partitions: readonly PlannedPartition[],
  rules: LeaderRules,
): readonly PlannedPartition[] {
  const weighted = partitions.map(({ topic, partition, replicas }) => ({
    topic,
    partition,
    replicas,
    weight: 1,
  }));
  return planWithQueuePairs(weighted, (joined) => balanceLeaders(joined, rules));
}

function balanceLeaders(
  partitions: readonly WeightedPartition[],
  { isDrained, mayLead, mayReorder = () => true, maxChanges = Infinity }: LeaderRules,
): readonly PlannedPartition[] {
  // Impairments pass, so they do not affect the order of replicas.
  const leaderOf = (replicas: readonly number[]) => preferredLeader(replicas, (id) => Number(isDrained(id)));
  const counts = new LeaderCounts();
  for (const each of partitions) counts.add(each, leaderOf(each.replicas), 1);
  const open = partitions.filter(mayReorder);
  const leaders = new Map<PlannedPartition, number>();
  let changes = 0;
  const pass = (): boolean => {
    const before = changes;
    for (const each of open) {
      if (changes === maxChanges) return false;
      const from = leaders.get(each) ?? leaderOf(each.replicas);
      const to = each.replicas
        .filter((id) => !isDrained(id) && mayLead(id))
        .reduce((least, id) => (counts.compare(each, id, least) < 0 ? id : least), from);
      if (!counts.isImprovedBy(each, from, to)) continue;
      leaders.set(each, to);
      counts.add(each, from, -1);
      counts.add(each, to, 1);
      changes++;
    }
    return changes > before;
  };
  while (pass());
  return [...leaders]
    .filter(([{ replicas }, leader]) => leader !== leaderOf(replicas))
    .map(([{ topic, partition, replicas }, leader]) => ({
      topic,
      partition,
      replicas: [leader, ...replicas.filter((id) => id !== leader)],
    }));
}

/** How many partitions prefer each broker, for each topic and in total. */
class LeaderCounts {
  readonly #byTopic = new Map<string, Map<number, number>>();
  readonly #total = new Map<number, number>();

  add({ topic, weight }: WeightedPartition, id: number, sign: 1 | -1): void {
    const inTopic = this.#byTopic.get(topic) ?? new Map<number, number>();
    this.#byTopic.set(topic, inTopic.set(id, (inTopic.get(id) ?? 0) + sign));
    this.#total.set(id, (this.#total.get(id) ?? 0) + sign * weight);
  }

  /** Negative if broker `a` has more need of the partition than `b`. */
  compare({ topic }: WeightedPartition, a: number, b: number): number {
    return difference(this.#byTopic.get(topic)!, a, b) || difference(this.#total, a, b);
  }

  /**
   * Whether the topic gets more even, or stays as even while the totals get more even. So every plan ends.
   */
  isImprovedBy({ topic, weight }: WeightedPartition, from: number, to: number): boolean {
    const inTopic = difference(this.#byTopic.get(topic)!, from, to);
    return inTopic > 1 || (inTopic === 1 && difference(this.#total, from, to) > weight);
  }
}

const difference = (counts: ReadonlyMap<number, number>, a: number, b: number): number =>
  (counts.get(a) ?? 0) - (counts.get(b) ?? 0);
