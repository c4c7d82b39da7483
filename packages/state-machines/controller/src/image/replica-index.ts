// Index of replicas by broker: counts and the affected topics. The image builder keeps it up to date, so that
// fencing a broker or checking its leaderships does not visit all partitions of the cluster. It is derived
// from the topics only. Images that were not built by replay compute it on first access.

import type { BrokerId, TopicId } from '@tidemark/core';
import { NO_LEADER } from '../field-codecs.ts';
import type { PartitionImage } from './partition-image.ts';
import { PersistentMap } from './persistent-map.ts';

/** Number of matching partitions by topic. */
export type TopicCounts = PersistentMap<TopicId, number>;

/** Partition counts of a broker. */
export interface ReplicaCounts {
  readonly replicas: number;
  readonly leads: number;
  readonly inSync: number;
  readonly eligible: number;
  /** Partitions without a leader that the broker could lead if it were active. */
  readonly couldLead: number;
  /** Partitions whose preferred leader is this broker. */
  readonly prefers: number;
  /** Partitions that prefer this broker, but have another leader or none. */
  readonly preferredNotLeading: number;
  /** Topics with replicas on this broker. */
  readonly topics: TopicCounts;
}

export interface ReplicaIndex {
  readonly brokers: ReadonlyMap<BrokerId, ReplicaCounts>;
  readonly leaderless: TopicCounts;
  readonly withElr: TopicCounts;
  readonly reassigning: TopicCounts;
}

const NO_TOPICS: TopicCounts = PersistentMap.empty();

export const ZERO_REPLICA_COUNTS: ReplicaCounts = {
  replicas: 0,
  leads: 0,
  inSync: 0,
  eligible: 0,
  couldLead: 0,
  prefers: 0,
  preferredNotLeading: 0,
  topics: NO_TOPICS,
};

export const EMPTY_REPLICA_INDEX: ReplicaIndex = {
  brokers: new Map(),
  leaderless: NO_TOPICS,
  withElr: NO_TOPICS,
  reassigning: NO_TOPICS,
};

/** Replicas that may win a clean election, whether they are active or not (KIP-966); see `electLeader`. */
export function leaderCandidates({ isr, elr, lastKnownElr }: PartitionImage): readonly BrokerId[] {
  if (isr.length === 0 && elr.length === 0) return lastKnownElr;
  return elr.length === 0 ? isr : [...isr, ...elr];
}

export function isReassigning({ addingReplicas, removingReplicas }: PartitionImage): boolean {
  return addingReplicas.length > 0 || removingReplicas.length > 0;
}

type Counts = { -readonly [K in keyof Omit<ReplicaCounts, 'topics'>]: number };

interface Draft {
  readonly counts: Counts;
  topics: TopicCounts;
  /** Change in the number of the broker's replicas within the current topic. */
  inTopic: number;
}

type TopicList = 'leaderless' | 'withElr' | 'reassigning';

/** Collects the changes of several topics. */
export class ReplicaIndexUpdate {
  readonly #base: ReplicaIndex;
  readonly #brokers = new Map<BrokerId, Draft>();
  readonly #lists: Record<TopicList, TopicCounts>;

  constructor(base: ReplicaIndex) {
    this.#base = base;
    const { leaderless, withElr, reassigning } = base;
    this.#lists = { leaderless, withElr, reassigning };
  }

  /** Adds the changes of a topic's partitions. Identical partition objects are skipped. */
  topic(id: TopicId, before: readonly PartitionImage[], after: readonly PartitionImage[]): void {
    const inLists: Record<TopicList, number> = { leaderless: 0, withElr: 0, reassigning: 0 };
    for (let at = 0; at < Math.max(before.length, after.length); at++) {
      const old = before[at];
      const now = after[at];
      if (old === now) continue;
      if (old !== undefined) this.#count(old, -1, inLists);
      if (now !== undefined) this.#count(now, 1, inLists);
    }
    for (const draft of this.#brokers.values()) {
      draft.topics = counted(draft.topics, id, draft.inTopic);
      draft.inTopic = 0;
    }
    for (const list of Object.keys(inLists) as TopicList[]) {
      this.#lists[list] = counted(this.#lists[list], id, inLists[list]);
    }
  }

  build(): ReplicaIndex {
    const brokers = new Map(this.#base.brokers);
    for (const [id, { counts, topics }] of this.#brokers) {
      if (counts.replicas === 0) brokers.delete(id);
      else brokers.set(id, { ...counts, topics });
    }
    return { brokers, ...this.#lists };
  }

  #count(partition: PartitionImage, sign: 1 | -1, inLists: Record<TopicList, number>): void {
    const { replicas, isr, elr, leader } = partition;
    for (const id of replicas) {
      const draft = this.#draft(id);
      draft.counts.replicas += sign;
      draft.inTopic += sign;
    }
    for (const id of isr) this.#draft(id).counts.inSync += sign;
    for (const id of elr) this.#draft(id).counts.eligible += sign;
    if (leader === NO_LEADER) {
      inLists.leaderless += sign;
      for (const id of leaderCandidates(partition)) this.#draft(id).counts.couldLead += sign;
    } else {
      this.#draft(leader).counts.leads += sign;
    }
    const preferred = this.#draft(replicas[0]!).counts;
    preferred.prefers += sign;
    if (replicas[0] !== leader) preferred.preferredNotLeading += sign;
    if (elr.length > 0) inLists.withElr += sign;
    if (isReassigning(partition)) inLists.reassigning += sign;
  }

  #draft(id: BrokerId): Draft {
    let draft = this.#brokers.get(id);
    if (draft === undefined) {
      const { topics, ...counts } = this.#base.brokers.get(id) ?? ZERO_REPLICA_COUNTS;
      draft = { counts, topics, inTopic: 0 };
      this.#brokers.set(id, draft);
    }
    return draft;
  }
}

function counted(topics: TopicCounts, id: TopicId, change: number): TopicCounts {
  if (change === 0) return topics;
  const count = (topics.get(id) ?? 0) + change;
  return count === 0 ? topics.delete(id) : topics.set(id, count);
}
