// Reads the records of jobs from the log, to get the IDs and names for their events. This is needed for jobs
// that are not cached in `RunningJobs`, such as jobs that this leader has not delivered.

import { BACKOFF, retryUntilDone, type Sleeper } from '@tidemark/async';
import { isFailure, OffsetSet } from '@tidemark/core';
import type { JobOutcome } from '@tidemark/queue';
import type { RecordCursor } from '@tidemark/record';
import { CpuThrottle } from '@tidemark/replica';
import { COMMITTED_RECORDS, isSelected, type JobSelection } from '../scan/job-selection.ts';
import { READ_BYTES, scanRecords, type ScanSource } from '../scan/scan-records.ts';

/** Called for each job of an outcome. `record` is undefined if the job's record cannot be read. */
export type OutcomeVisitor = (outcome: JobOutcome, offset: number, record: RecordCursor | undefined) => void;

/**
 * Only the last this many jobs of a cancelled range get events. A seek can skip a whole topic, and the event
 * log would not retain more events anyway.
 */
const MAX_CANCELLED = 2_000_000;

export class OutcomeScan {
  readonly #source: ScanSource & { readonly sleeper: Sleeper };
  readonly #selection: JobSelection;
  /**
   * Stack of the outcomes that the scan has not reached, with the lowest offset at the end. `order` is the
   * chronological position of an outcome.
   */
  readonly #ahead: (JobOutcome & { readonly order: number })[];
  /** The outcomes whose range contains the scan's position, in chronological order. */
  #current: (JobOutcome & { readonly order: number })[] = [];
  readonly #endOffset: number;
  readonly #offsets: OffsetSet;
  /** Whether reads have failed for so long that the scan skips records, until a read succeeds. */
  #isSkipping = false;
  #offset = 0;

  /** `selection` says which records are jobs. */
  constructor(
    source: ScanSource & { readonly sleeper: Sleeper },
    selection: JobSelection,
    outcomes: readonly JobOutcome[],
  ) {
    this.#source = source;
    this.#selection = selection;
    this.#ahead = outcomes
      .map((outcome, order) => ({
        ...outcome,
        order,
        firstOffset: Math.max(outcome.firstOffset, outcome.lastOffset - MAX_CANCELLED),
      }))
      .sort((one, other) => other.firstOffset - one.firstOffset);
    this.#offsets = OffsetSet.fromRanges(outcomes.map((each) => [each.firstOffset, each.lastOffset + 1]));
    this.#endOffset = outcomes.reduce((end, { lastOffset }) => Math.max(end, lastOffset + 1), 0);
  }

  get isDone(): boolean {
    return this.#next(this.#offset) === Infinity || this.#source.sleeper.isClosed;
  }

  /**
   * Reads a part of the log. Visits the outcomes of a job in their order, and passes over offsets without a
   * job.
   */
  async step(visit: OutcomeVisitor): Promise<void> {
    await retryUntilDone(this.#source.sleeper, BACKOFF.failover, (isPersistent) =>
      this.#read(visit, isPersistent),
    );
  }

  /** Resolves with whether the scan has advanced. */
  async #read(visit: OutcomeVisitor, isPersistent: boolean): Promise<boolean> {
    const { clock } = this.#source;
    const from = this.#offset;
    const range = {
      selection: COMMITTED_RECORDS,
      from,
      to: this.#endOffset,
      next: (offset: number) => (this.#offset = this.#next(offset)),
      nextNeeded: (offset: number) => this.#offsets.next(offset),
    };
    const budget = { maxBytes: READ_BYTES, throttle: new CpuThrottle(clock, 0) };
    const scanned = await scanRecords(this.#source, range, budget, (records) => {
      for (const record of records.jobs()) this.#visit(record.offset, record, visit);
      return 'continue';
    });
    this.#isSkipping = isFailure(scanned) && (this.#isSkipping || isPersistent);
    if (!isFailure(scanned)) this.#offset = Math.max(this.#offset, scanned.nextOffset);
    // After repeated read errors, continue without the record, because one corrupt record must not block the
    // queue.
    else if (this.#isSkipping && !this.isDone) this.#visit(this.#next(this.#offset), undefined, visit);
    return this.#offset > from;
  }

  #visit(offset: number, record: RecordCursor | undefined, visit: OutcomeVisitor): void {
    this.#offset = offset + 1;
    if (this.#next(offset) !== offset) return;
    for (const outcome of this.#current) {
      const isJob =
        outcome.detail.type !== 'cancelled' || (record !== undefined && isSelected(this.#selection, record));
      if (isJob) visit(outcome, offset, record);
    }
  }

  /**
   * Returns the first offset at or after `offset` that an outcome covers, or Infinity. `offset` must not
   * decrease between calls.
   */
  #next(offset: number): number {
    const { length } = this.#ahead;
    while (this.#ahead.length > 0 && this.#ahead.at(-1)!.firstOffset <= offset)
      this.#current.push(this.#ahead.pop()!);
    this.#current = this.#current.filter(({ lastOffset }) => lastOffset >= offset);
    if (this.#ahead.length < length) this.#current.sort((one, other) => one.order - other.order);
    return this.#current.length > 0 ? offset : (this.#ahead.at(-1)?.firstOffset ?? Infinity);
  }
}
