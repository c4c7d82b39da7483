// Notifies components that depend on led partitions, such as the group coordinator, when a leadership begins
// and ends. Contract: each leadership ends exactly once, before the next one of the same partition begins.
// Both calls happen synchronously during the role change.

import type { ValidatedBatch } from '@tidemark/record';
import type { LeadershipListener, Partition } from '../partition.ts';
import type { AppendedRange } from '../produce/append-times.ts';
import type { LeadingReplica } from './leading-replica.ts';

export class LeadershipNotifier implements LeadershipListener {
  readonly #listeners = new Set<LeadershipListener>();

  /** Adds a listener for future events. Returns an unsubscribe function. */
  follow(listener: LeadershipListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  began(partition: Partition, leading: LeadingReplica): void {
    for (const listener of this.#listeners) listener.began(partition, leading);
  }

  ended(partition: Partition, leading: LeadingReplica): void {
    for (const listener of this.#listeners) listener.ended(partition, leading);
  }

  scheduled(partition: Partition, range: AppendedRange, count: number, first: ValidatedBatch): void {
    for (const listener of this.#listeners) listener.scheduled?.(partition, range, count, first);
  }
}
