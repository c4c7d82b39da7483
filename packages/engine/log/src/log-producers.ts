// What a leader needs to know of the producers of a log. Includes appends that are not written yet.

import type { Failure, Offset, ProducerId } from '@tidemark/core';
import type { AppendBatch } from './append/appender.ts';
import type { LogState } from './log-state.ts';
import type { TransactionStart } from './producer/pending-transactions.ts';
import type { ProducerBudget } from './producer/producer-budget.ts';
import { RETRY_WINDOW_MS } from './producer/producer-budget.ts';
import type { ProducerEntry } from './producer/producer-sequences.ts';
import { encodeProducerSnapshot } from './producer/producer-snapshot.ts';
import { SCHEDULED_PRODUCER_ID, type ProducerMarker } from './producer/producer-state.ts';

const MAX_PRODUCERS_AT_START = 1_000;

export class LogProducers {
  readonly #state: LogState;
  readonly #budget: ProducerBudget;

  constructor(state: LogState, budget: ProducerBudget) {
    this.#budget = budget;
    this.#state = state;
  }

  /**
   * The idempotent producers that are known, least recently active first, and then those with an open
   * transaction.
   */
  get all(): readonly ProducerEntry[] {
    const all = [...this.#state.producers.entries()];
    return all.filter(({ producerId }) => producerId !== SCHEDULED_PRODUCER_ID);
  }

  /**
   * The first offset from `offset` on at which there may be a batch of scheduled records. Undefined if there
   * is none. See `isScheduledBatch` of `record`.
   */
  scheduledFrom(offset: Offset): Offset | undefined {
    return this.#state.producers.scheduledFrom(offset) as Offset | undefined;
  }

  /**
   * The epochs and sequences of the producers of deleted records, for a replica that starts at the log start
   * offset. In the format of a snapshot, with at most 1,000 producers (143 KB). Undefined if there are none.
   */
  snapshotAtStart(): Uint8Array | undefined {
    const { producers, logStartOffset, nextOffset } = this.#state;
    const snapshot = producers.sequencesAt(logStartOffset, MAX_PRODUCERS_AT_START, nextOffset);
    return snapshot.entries.length === 0 ? undefined : encodeProducerSnapshot(snapshot);
  }

  /**
   * Returns the transactions that are open as of the high watermark: they have a record below it, but no
   * marker below it. Can be undefined while more than 1,000 markers are uncommitted, because the oldest
   * transactions are then no longer tracked individually.
   */
  openAt(highWatermark: Offset): readonly TransactionStart[] | undefined {
    return this.#state.producers.openAt(highWatermark);
  }

  get(producerId: ProducerId): ProducerEntry | undefined {
    return this.#state.producers.entry(producerId);
  }

  /**
   * Whether a producer without state may have written to this log: its state has expired or was evicted, or
   * this replica has never seen its batches. Otherwise its first batch must have sequence 0.
   */
  mayHaveForgotten(producerId: ProducerId): boolean {
    return this.#state.producers.forgottenAt(this.#state.nextOffset).has(producerId);
  }

  /** Returns THROTTLING_QUOTA_EXCEEDED if the node has no memory for another producer in this partition. */
  checkNewProducer(): Failure | undefined {
    return this.#budget.checkNewProducer(this.#state.producers);
  }

  /** How long a producer is remembered after its last batch, at least, in ms. */
  get minRetentionMs(): number {
    const { config, producers } = this.#state;
    return producers.isFull ? 0 : Math.min(config.producerIdExpirationMs, RETRY_WINDOW_MS);
  }

  /** Called by a new leader: no producer with an ID from `nextProducerId` on has written to this log yet. */
  boundForgotten(nextProducerId: ProducerId): void {
    this.#state.producers.forgottenAt(this.#state.nextOffset).bound(nextProducerId);
  }

  /** Whether the log has this batch of an idempotent producer already. */
  isDuplicate(batch: AppendBatch): boolean {
    const checked = this.#state.producers.check(batch);
    return checked.ok ? checked.duplicateOf !== undefined : checked.error === 'DUPLICATE_SEQUENCE_NUMBER';
  }

  /** Whether `append` would begin a transaction with this batch. False for repeated and invalid batches. */
  beginsTransaction(batch: AppendBatch): boolean {
    return this.#state.producers.begins(batch);
  }

  /**
   * Returns the error with which the leader must reject a marker: INVALID_PRODUCER_EPOCH or
   * TRANSACTION_COORDINATOR_FENCED.
   */
  checkMarker(marker: ProducerMarker): Failure | undefined {
    return this.#state.producers.checkMarker(marker);
  }
}
