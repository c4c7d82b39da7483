// A retry delay that ends early when the partition gets a new leader, since earlier failures say nothing
// about that leader. Synchronous. Compares `ClusterMetadata.leadersLearned` instead of times, so that a
// leader learned in the same millisecond counts.

import { backoffMs, type BackoffRange } from '@tidemark/async';
import type { Clock } from '@tidemark/core';

interface BackoffContext {
  readonly clock: Clock;
  readonly random: () => number;
  readonly metadata: { readonly leadersLearned: number };
}

export class LeaderBackoff {
  #failures = 0;
  #untilMs = -Infinity;
  #leadersLearned = 0;

  /** Counts a failure and begins its delay. */
  begin(range: BackoffRange, { clock, random, metadata }: BackoffContext): void {
    this.#failures += 1;
    this.#untilMs = clock.monotonicMs() + backoffMs(range, this.#failures, random);
    this.#leadersLearned = metadata.leadersLearned;
  }

  /** Forgets the failures. A delay that has begun continues. */
  reset(): void {
    this.#failures = 0;
  }

  /** Resets if the leader learned at `learnedAt` is newer than the last failure. */
  resetIfNewLeader(learnedAt: number): void {
    if (learnedAt > this.#leadersLearned) this.reset();
  }

  /** Resets and ends the delay. */
  cancel(): void {
    this.reset();
    this.#untilMs = -Infinity;
  }

  /**
   * The end of the delay for a partition whose leader was learned at `learnedAt`. Undefined if the delay is
   * over.
   */
  endsAt(nowMs: number, learnedAt: number): number | undefined {
    return this.#untilMs > nowMs && learnedAt <= this.#leadersLearned ? this.#untilMs : undefined;
  }
}
