// Limits the idempotent producers that all partitions of a node remember together. Each short-lived client takes
// a producer ID, and would otherwise stay in memory for `producer.id.expiration.ms`.
//
// Contract: the partitions with the most producers give way first, so a flood in one topic costs the others
// nothing. A leader refuses new producers rather than forget one that may still repeat a batch.

import { failure, type Clock, type Failure } from '@tidemark/core';
import type { ProducerState } from './producer-state.ts';

/** The heap that a producer with five batches takes in one partition. */
export const PRODUCER_BYTES = 768;
/** A producer may repeat a batch for this long. It is the default of `delivery.timeout.ms`. */
export const RETRY_WINDOW_MS = 120_000;
/** Above this part of the limit, producers are forgotten after the retry window. */
const FORGETTING_PART = 1 / 2;
/** Above this part, leaders refuse new producers. The rest is for followers, which cannot refuse a batch. */
const REFUSING_PART = 3 / 4;
/** A sweep visits all producers, so it runs only when this part of the limit was added. */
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
    // Recovery also finds producers that were forgotten before, and cannot tell how long they have been silent.
    // If they counted as active, a node would refuse new producers after each restart.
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
      `${state.size} producers have recently written to the partition, which is its share of producer.ids.max.bytes ` +
        `(${this.#maxBytes}). Retry later, keep producers and streams open for longer, or raise the setting.`,
    );
  }

  #added(count: number, keptPart: number): void {
    this.#addedSinceSweep += count;
    if (this.#addedSinceSweep >= this.#maxProducers * SWEEP_PART) this.#sweep(keptPart);
  }

  /** Beyond `keptPart` of the limit, it also forgets producers within their retry window. */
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

  /** The size to which the largest partitions must shrink for all to fit into `part`. Infinity if they fit. */
  #fairSize(part: number): number {
    const sizes = Uint32Array.from(this.#states, ({ size }) => size).sort();
    let left = this.#maxProducers * part;
    for (const [index, size] of sizes.entries()) {
      const share = Math.floor(left / (sizes.length - index));
      if (size > share) return Math.max(1, share);
      left -= size;
    }
    return Infinity;
  }
}
