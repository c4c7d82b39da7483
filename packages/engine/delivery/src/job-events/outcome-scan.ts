// Reads the jobs of outcomes from the log. That is needed for jobs that this leader has not delivered.

import { Backoff, type Sleeper } from '@tidemark/async';
import { isFailure, OffsetSet } from '@tidemark/core';
import type { JobOutcome } from '@tidemark/queue';
import type { RecordCursor } from '@tidemark/record';
import { CpuThrottle } from '@tidemark/replica';
import { COMMITTED_RECORDS, isSelected, type JobSelection } from '../scan/job-selection.ts';
import { READ_BYTES, scanRecords, type ScanSource } from '../scan/scan-records.ts';

/** `record` is undefined if it cannot be read. */
export type OutcomeVisitor = (outcome: JobOutcome, offset: number, record: RecordCursor | undefined) => void;

/** A seek can pass over a whole topic. An event log would not keep the events of more jobs anyway. */
const MAX_CANCELLED = 2_000_000;
const RETRY = { firstMs: 5, maxMs: 500 };

export class OutcomeScan {
  readonly #source: ScanSource & { readonly sleeper: Sleeper };
  readonly #selection: JobSelection;
  /** The outcomes that the scan has not reached, the first one last. `order` is that in which they have happened. */
  readonly #ahead: (JobOutcome & { readonly order: number })[];
  /** The outcomes whose first offset the scan has reached, by `order`. */
  #current: (JobOutcome & { readonly order: number })[] = [];
  readonly #endOffset: number;
  readonly #offsets: OffsetSet;
  readonly #backoff = new Backoff(RETRY);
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

  /** Reads a part of the log. Visits the outcomes of a job in their order, and passes over offsets without a job. */
  async step(visit: OutcomeVisitor): Promise<void> {
    const { clock, sleeper } = this.#source;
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
    if (!isFailure(scanned)) this.#offset = Math.max(this.#offset, scanned.nextOffset);
    // A damaged record must not stop the queue.
    else if (this.#backoff.isAtMax && !this.isDone) this.#visit(this.#next(this.#offset), undefined, visit);
    if (this.#offset === from) await sleeper.sleep(this.#backoff.next());
    else if (!isFailure(scanned)) this.#backoff.reset();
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

  /** The first offset of an outcome from `offset` on. Calls must be in ascending order. */
  #next(offset: number): number {
    const { length } = this.#ahead;
    while (this.#ahead.length > 0 && this.#ahead.at(-1)!.firstOffset <= offset)
      this.#current.push(this.#ahead.pop()!);
    this.#current = this.#current.filter(({ lastOffset }) => lastOffset >= offset);
    if (this.#ahead.length < length) this.#current.sort((one, other) => one.order - other.order);
    return this.#current.length > 0 ? offset : (this.#ahead.at(-1)?.firstOffset ?? Infinity);
  }
}
