// Finds the partitions whose records do not reach the bucket, for example because of a damaged batch. One attempt
// then treats them as offline, so that they do not stop all others. Contract: the attempt after it tries them again.

import { isFailure } from '@tidemark/core';
import { partitionPart, type PartitionCut } from '../backup-format.ts';

const TOLERATED_FAILURES = 2;

export class FailingCopies {
  /** The parts that the running attempt leaves out. */
  #skipped: ReadonlySet<string> = new Set();
  #skippedNext = new Set<string>();
  /** The number of failures in a row. */
  #counts = new Map<string, number>();

  /** Returns the parts that this attempt leaves out. */
  beginAttempt(): ReadonlySet<string> {
    [this.#skipped, this.#skippedNext] = [this.#skippedNext, new Set()];
    return this.#skipped;
  }

  /** Call this with the outcomes of the copies. One that has used up its time does not get it again at once. */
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

  /** The running attempt fails. The next one leaves out these partitions, in addition to the ones already left out. */
  skip(cuts: readonly PartitionCut[]): void {
    this.#skippedNext = new Set([...this.#skippedNext, ...this.#skipped, ...cuts.map(partitionPart)]);
  }
}
