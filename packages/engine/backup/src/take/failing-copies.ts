// Tracks partitions that repeatedly cannot be copied or uploaded, for example because of a damaged batch. The
// next backup attempt treats these partitions as offline, so that the rest of the cluster is still backed up.
// The attempt after that tries them again.

import { isFailure } from '@tidemark/core';
import { partitionPart, type PartitionCut } from '../backup-format.ts';

const TOLERATED_FAILURES = 2;

export class FailingCopies {
  /** The keys of the partitions that the running backup attempt treats as offline. */
  #skipped: ReadonlySet<string> = new Set();
  #skippedNext = new Set<string>();
  /** Map from partition key to the number of consecutive failures of the partition's copy. */
  #counts = new Map<string, number>();

  /** Starts a backup attempt, and returns the keys of the partitions that it must treat as offline. */
  beginAttempt(): ReadonlySet<string> {
    [this.#skipped, this.#skippedNext] = [this.#skippedNext, new Set()];
    return this.#skipped;
  }

  /**
   * Records the outcomes of an attempt's copies. The next attempt skips a partition that has failed too often
   * in a row, or that has timed out even once, because another timeout would delay the backup as long again.
   */
  observe(outcomes: ReadonlyMap<PartitionCut, object>): void {
    const earlier = this.#counts;
    this.#counts = new Map([...earlier].filter(([part]) => this.#skipped.has(part)));
    const failed = [...outcomes].flatMap(([cut, outcome]) => (isFailure(outcome) ? { cut, outcome } : []));
    if (failed.length === 0) return;
    const failing = failed.filter(({ cut, outcome }) => {
      const count = (earlier.get(partitionPart(cut)) ?? 0) + 1;
      this.#counts.set(partitionPart(cut), count);
      return count > TOLERATED_FAILURES || outcome.error === 'REQUEST_TIMED_OUT';
    });
    this.skip(failing.map(({ cut }) => cut));
  }

  /**
   * Makes the next backup attempt skip these partitions, in addition to the partitions that are skipped
   * already. Call this method when the running attempt is about to fail.
   */
  skip(cuts: readonly PartitionCut[]): void {
    this.#skippedNext = new Set([...this.#skippedNext, ...this.#skipped, ...cuts.map(partitionPart)]);
  }
}
