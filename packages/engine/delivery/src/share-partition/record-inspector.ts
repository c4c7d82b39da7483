// Looks at records before a share group gets them, if the group has a filter, an order or priorities, or if
// its records expire.
//
// Contract: yields to other work after a limited time or number of records. The records of a batch that
// cannot be decoded are delivered, so that the consumer reports the error.

import { sleep } from '@tidemark/async';
import type { Clock, ShardTime } from '@tidemark/core';
import type { SharePartition } from '@tidemark/queue';
import type { Codecs } from '@tidemark/record';
import type { LogRead, ScanMeter } from '@tidemark/replica';
import { checkedBatchCursor } from '../scan/scanned-records.ts';
import { InspectionResults, type InspectionRules } from './inspection-results.ts';

export interface RecordInspectorOptions {
  readonly clock: Clock;
  readonly codecs: Codecs;
}

/**
 * Maximum number of records to inspect before yielding to the event loop. This many take about a millisecond.
 */
const RECORDS_PER_STEP = 5_000;
/**
 * Maximum time to inspect before yielding to the event loop. It matters for groups with expensive filters.
 */
const MAX_STEP_MS = 5;
const RECORDS_PER_CLOCK_READ = 32;

export class RecordInspector {
  readonly #options: RecordInspectorOptions;

  constructor(options: RecordInspectorOptions) {
    this.#options = options;
  }

  /**
   * Inspects the batches of a read from `records.window.inspectFrom` on, and passes the results to `records`.
   * Returns the number of records that the filter skipped, and whether a job was debounced.
   *
   * `meter` is charged for the time spent, and for batches without a matching record. Batches with a match
   * are charged when they are delivered.
   */
  async inspect(
    records: SharePartition,
    rules: InspectionRules,
    { firstOffset: readFrom, endOffset, batches }: LogRead,
    meter?: ScanMeter,
  ): Promise<Pick<InspectionResults, 'filteredCount' | 'hasDebouncedJob'>> {
    const begin = records.window.inspectFrom;
    // Do nothing unless this read contains the next offset to inspect. A change of the group's settings
    // during the read can move that offset back.
    if (begin === undefined || begin < readFrom || begin >= endOffset)
      return { filteredCount: 0, hasDebouncedJob: false };
    const { clock, codecs } = this.#options;
    const cursor = checkedBatchCursor(codecs);
    const findings = new InspectionResults(rules, begin, clock);
    let step = new InspectionStep(clock);
    for (const { part, from, to, firstOffset, lastOffset } of batches) {
      if (lastOffset < begin) continue;
      cursor.load(part.subarray(from, to), begin);
      let hasMatch = false;
      while (cursor.next()) {
        if (findings.add(cursor)) hasMatch = true;
        if (step.countRecord()) continue;
        step.charge(meter);
        const isCurrent = records.inspected(findings.take(cursor.offset + 1), this.#time);
        // Check the partition's memory limits after every step, because one read of compressed batches can
        // contain more records than they allow.
        if (!isCurrent || isAtLimit(records)) return findings;
        await sleep(clock, 0);
        step = new InspectionStep(clock);
      }
      if (!hasMatch) step.removedBytes += to - from;
      if (cursor.failure !== undefined) {
        findings.deliver(Math.max(begin, firstOffset, cursor.nextOffset), lastOffset);
      }
      // Priority aging needs a timestamp per batch, so each batch is reported separately. The last batch is
      // reported after the loop.
      if (rules.agingMs !== undefined && lastOffset + 1 < endOffset)
        records.inspected(findings.take(lastOffset + 1), this.#time);
    }
    step.charge(meter);
    records.inspected(findings.take(endOffset), this.#time);
    return findings;
  }

  get #time(): ShardTime {
    const { clock } = this.#options;
    return { nowMs: clock.monotonicMs(), timestampMs: clock.wallMs() };
  }
}

/** Measures the inspection work between two yields to the event loop. */
class InspectionStep {
  removedBytes = 0;
  readonly #clock: Clock;
  readonly #startedMs: number;
  #recordCount = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startedMs = clock.monotonicMs();
  }

  /** Returns whether the step may continue. */
  countRecord(): boolean {
    if (++this.#recordCount >= RECORDS_PER_STEP) return false;
    return this.#recordCount % RECORDS_PER_CLOCK_READ !== 0 || this.#workedMs < MAX_STEP_MS;
  }

  charge(meter: ScanMeter | undefined): void {
    meter?.charge(this.#workedMs, this.removedBytes);
  }

  get #workedMs(): number {
    return this.#clock.monotonicMs() - this.#startedMs;
  }
}

const isAtLimit = ({ window }: SharePartition): boolean => window.inspectFrom === undefined;
