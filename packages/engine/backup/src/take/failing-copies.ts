// Finds the partitions whose copy keeps failing, for example because of a damaged batch. A backup then treats them as offline, so that they do not
// stop all others. Contract: the attempt after such a backup tries them again.

import { isFailure } from '@tidemark/core';
import { partitionPart, type PartitionCut } from '../backup-format.ts';

const TOLERATED_FAILURES = 2;

export class FailingCopies {
  /** The parts that the next attempt leaves out. */
  skipped: ReadonlySet<string> = new Set();
  /** The number of failures in a row. */
  #counts = new Map<string, number>();

  /** Call this with the outcomes of each attempt. */
  observe(outcomes: ReadonlyMap<PartitionCut, object>): void {
    const failed = [...outcomes].flatMap(([cut, outcome]) => (isFailure(outcome) ? partitionPart(cut) : []));
    this.#counts = new Map(
      [...this.skipped, ...failed].map((part) => [part, (this.#counts.get(part) ?? 0) + 1]),
    );
    const failing = [...this.#counts].filter(([, count]) => count > TOLERATED_FAILURES);
    this.skipped = new Set(failed.length === 0 ? [] : failing.map(([part]) => part));
  }
}
