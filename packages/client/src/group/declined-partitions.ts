// The partitions that a member has declined because its handler is stuck in them. The member lists them in
// its heartbeats, and the coordinator assigns them to other members if it can.
//
// Contract: the member does not read a partition while the coordinator may know it as declined, because the
// coordinator then rejects its transactions.
import { MAX_DECLINED_PARTITIONS } from '@tidemark/group';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { topicPartitionKey } from './assignment.ts';

/** After its delay, another member has this long for a partition before the group may move it back. */
const AVOID_MS = 60_000;
/**
 * If no other member gets the partition, the member takes it back after this time at the latest. The note in
 * the committed offset enforces the rest of the delay, and unlike a decline, it ends with its record.
 */
const MAX_UNREAD_MS = 60_000;

interface Decline extends TopicPartition {
  /** When the decline ends if the group leaves the partition with this member. */
  readonly keptEndMs: number;
  /** When the decline ends if another member has the partition. */
  readonly movedEndMs: number;
  /** The coordinator has not confirmed a decline that is `announced` or `withdrawn` yet. */
  state: 'announced' | 'confirmed' | 'withdrawn';
  readonly confirmed: Promise<void>;
  readonly onConfirmed: () => void;
}

/** The declines of one heartbeat. */
export interface DeclineReport {
  readonly partitions: TopicPartition[];
  readonly hasNews: boolean;
  /** Call this when the coordinator has accepted the heartbeat. */
  readonly confirm: () => void;
}

export class DeclinedPartitions {
  readonly #declines = new Map<string, Decline>();

  /** Whether the coordinator has not confirmed a change yet. */
  get hasNews(): boolean {
    return [...this.#declines.values()].some(({ state }) => state !== 'confirmed');
  }

  /** Resolves when the coordinator knows of the decline, or the member has lost all its partitions. */
  add({ topic, partition }: TopicPartition, nowMs: number, delayMs: number): Promise<void> {
    const key = topicPartitionKey({ topic, partition });
    const known = this.#declines.get(key);
    if (known !== undefined) return known.confirmed;
    let onConfirmed!: () => void;
    const confirmed = new Promise<void>((resolve) => (onConfirmed = resolve));
    const ends = {
      keptEndMs: nowMs + Math.min(delayMs, MAX_UNREAD_MS),
      movedEndMs: nowMs + delayMs + AVOID_MS,
    };
    this.#declines.set(key, { topic, partition, ...ends, state: 'announced', confirmed, onConfirmed });
    return confirmed;
  }

  /** Returns the partitions of an assignment that the member may read. */
  filter(assigned: readonly TopicPartition[]): readonly TopicPartition[] {
    if (this.#declines.size === 0) return assigned;
    return assigned.filter(
      (each) => (this.#declines.get(topicPartitionKey(each))?.state ?? 'announced') === 'announced',
    );
  }

  /**
   * Withdraws the declines that have ended, and returns the time at which the next one ends. Call this only
   * when the member has revoked the partitions that `filter` leaves out.
   */
  expire(assigned: readonly TopicPartition[], nowMs: number): number {
    if (this.#declines.size === 0) return Infinity;
    const kept = new Set(assigned.map(topicPartitionKey));
    let nextMs = Infinity;
    for (const [key, decline] of this.#declines) {
      if (decline.state !== 'confirmed') continue;
      const endMs = kept.has(key) ? decline.keptEndMs : decline.movedEndMs;
      if (endMs <= nowMs) decline.state = 'withdrawn';
      else nextMs = Math.min(nextMs, endMs);
    }
    return nextMs;
  }

  /** Returns the list for a heartbeat. Beyond the coordinator's limit, the latest declines count. */
  report(): DeclineReport {
    const sent = [...this.#declines].map(([key, decline]) => ({ key, decline, state: decline.state }));
    const listed = sent.filter(({ state }) => state !== 'withdrawn').slice(-MAX_DECLINED_PARTITIONS);
    return {
      partitions: listed.map(({ decline: { topic, partition } }) => ({ topic, partition })),
      hasNews: this.hasNews,
      confirm: () => {
        for (const { key, decline, state } of sent) {
          if (state === 'withdrawn') this.#declines.delete(key);
          if (state === 'announced') decline.state = 'confirmed';
          decline.onConfirmed();
        }
      },
    };
  }

  clear(): void {
    for (const { onConfirmed } of this.#declines.values()) onConfirmed();
    this.#declines.clear();
  }
}
