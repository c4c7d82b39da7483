// Checks that no partition starves. If a broker's responses to a reader have space for only some partitions,
// each partition with a backlog must get its turn: it is passed over at most twice for each partition that
// the reader fetches from this broker.

import { type ReportViolation } from './violations.ts';

/** One partition of a response. */
export interface PartitionFetchSample {
  readonly partition: string;
  /** The broker had readable records for it before the request, and returned no error. */
  readonly hasBacklog: boolean;
  /** The response has batches for it. */
  readonly isServed: boolean;
}

const SKIPS_PER_PARTITION = 2;

export class FetchFairness {
  readonly #report: ReportViolation;
  readonly #reader: string;
  /** For each starving partition: in how many responses in a row only others were served. */
  #skips = new Map<string, number>();
  #mostPartitions = 0;

  constructor(report: ReportViolation, reader: string) {
    this.#report = report;
    this.#reader = reader;
  }

  /** `progressList`: all partitions that the reader fetches. None if the request has failed. */
  response(progressList: readonly PartitionFetchSample[]): void {
    const served = progressList.filter(({ isServed }) => isServed).map(({ partition }) => partition);
    const before = this.#skips;
    this.#skips = new Map();
    this.#mostPartitions = Math.max(this.#mostPartitions, progressList.length);
    for (const { partition, hasBacklog, isServed } of progressList) {
      if (isServed || !hasBacklog) continue;
      const skips = (before.get(partition) ?? 0) + Math.min(1, served.length);
      this.#skips.set(partition, skips);
      if (skips <= SKIPS_PER_PARTITION * this.#mostPartitions) continue;
      this.#report(
        'starved-partition',
        `${this.#reader}: ${partition} has a backlog, but got nothing in ${skips} responses in a row; the last one served ${served.join(', ')}`,
      );
    }
  }
}
