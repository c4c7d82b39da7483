// Limits the memory for the state of idempotent producers across all partitions of a node. Each short-lived
// client takes a producer ID, whose state would otherwise stay in memory for `producer.id.expiration.ms`.
//
// Contract: the partitions with the most producers are trimmed first, so a flood of producers in one topic
// does not affect other topics. A leader rejects new producers rather than evict a producer that may still
// retry a batch.

import { failure, type Clock, type Failure } from '@tidemark/core';
import type { ProducerState } from './producer-state.ts';

/** The heap that a producer with five batches takes in one partition. */
export const PRODUCER_BYTES = 768;
/** A producer may repeat a batch for this long. It is the default of `delivery.timeout.ms`. */
export const RETRY_WINDOW_MS = 120_000;
/**
 * Above this fraction of the limit, producers are evicted once they have been inactive for `RETRY_WINDOW_MS`.
 */
const FORGETTING_PART = 1 / 2;
/**
 * Above this fraction of the limit, leaders reject new producers. The remainder is reserved for followers,
 * which cannot reject a batch.
 */
const REFUSING_PART = 3 / 4;
/**
 * An eviction sweep visits all producers, so it runs only after the producers added since the last sweep
 * amount to this fraction of the limit.
 */
const SWEEP_PART = 1 / 32;
const SWEEP_INTERVAL_WHILE_REFUSING_MS = 1_000;

export class ProducerBudget {
  readonly #clock: Clock;
  readonly #maxBytes: number;
  readonly #maxProducers: number;
  readonly #states = new Set<ProducerState>();
  #addedSinceSweep = 0;
  #sweptMs = -Infinity;
  /** Partitions with this many producers accept no new ones. */
  #refusingSize = Infinity;

  constructor(clock: Clock, maxBytes: number) {
    this.#clock = clock;
    this.#maxBytes = maxBytes;
    this.#maxProducers = maxBytes / PRODUCER_BYTES;
  }

  /** Counts the producers of a log that was opened, until `remove`. */
  add(state: ProducerState): void {
    this.#states.add(state);
    state.onAdded = (count) => this.#added(count, 1);
    // Trim to `FORGETTING_PART` of the limit, regardless of the retry window. Recovery also restores
    // producers that were evicted earlier, and cannot tell how long they have been inactive. If they counted
    // as active, a node would reject new producers after each restart.
    this.#added(state.size, FORGETTING_PART);
  }

  remove(state: ProducerState): void {
    this.#states.delete(state);
  }

  /** Returns the error with which a leader must refuse a producer that the partition does not know. */
  checkNewProducer(state: ProducerState): Failure | undefined {
    if (state.size < this.#refusingSize) return undefined;
    if (this.#clock.monotonicMs() - this.#sweptMs >= SWEEP_INTERVAL_WHILE_REFUSING_MS) this.#sweep(1);
    if (state.size < this.#refusingSize) return undefined;
    return failure(
      'THROTTLING_QUOTA_EXCEEDED',
      `${state.size} producers have recently written to the partition, which is its share of the ${this.#maxBytes} bytes ` +
        `for producers. Retry later, keep producers and streams open for longer, or raise state.max.bytes.`,
    );
  }

  #added(count: number, keptPart: number): void {
    this.#addedSinceSweep += count;
    if (this.#addedSinceSweep >= this.#maxProducers * SWEEP_PART) this.#sweep(keptPart);
  }

  /**
   * Evicts inactive producers from the largest partitions. If the total still exceeds the fraction `keptPart`
   * of the limit, also evicts producers that are within their retry window.
   */
  #sweep(keptPart: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#addedSinceSweep = 0;
    this.#sweptMs = nowMs;
    const usualSize = this.#fairSize(FORGETTING_PART);
    for (const state of this.#states) state.expire(nowMs, RETRY_WINDOW_MS, usualSize);
    const maxSize = this.#fairSize(keptPart);
    if (maxSize < Infinity) for (const state of this.#states) state.expire(nowMs, 0, maxSize);
    this.#refusingSize = this.#fairSize(REFUSING_PART);
  }

  /**
   * Returns the number of producers to which the largest partitions must shrink, so that the total fits into
   * the fraction `part` of the limit. Returns Infinity if the total already fits.
   */
  #fairSize(part: number): number {
    let left = this.#maxProducers * part;
    let total = 0;
    for (const { size } of this.#states) total += size;
    if (total <= left) return Infinity;
    const sizes = Uint32Array.from(this.#states, ({ size }) => size).sort();
    for (const [index, size] of sizes.entries()) {
      const share = Math.floor(left / (sizes.length - index));
      if (size > share) return Math.max(1, share);
      left -= size;
    }
    return Infinity;
  }
}
