// Counts the completed jobs and failed attempts of a queue in each minute of the last hour, from its event
// log and for one leadership.
//
// Contract: each event is read once. Nothing is read between calls. A call reads for a limited time: first
// the new events, and then earlier ones.

import { Mutex } from '@tidemark/async';
import { isFailure, type Failure } from '@tidemark/core';
import { jobEventTypeOf } from '@tidemark/queue';
import { COMMITTED_RECORDS } from '../scan/job-selection.ts';
import { scanRecords, type ScanSource } from '../scan/scan-records.ts';

export interface MinuteOfJobs {
  /** The start of the minute, in ms since the Unix epoch. */
  readonly startMs: number;
  readonly completed: number;
  readonly failed: number;
  /**
   * True if the counts may be too low, because the minute is not over, or some of its events were deleted or
   * are not read yet.
   */
  readonly isPartial: boolean;
}

const MINUTE_MS = 60_000;
const MINUTES = 60;
const READ_MS = 1_000;
/** Older events are read backwards, in chunks of this many offsets. */
const PART_OFFSETS = 10_000;

export class JobActivity {
  readonly #source: ScanSource;
  readonly #mutex = new Mutex();
  /** Map from the start time of a minute to its counts. */
  readonly #counts = new Map<number, { completed: number; failed: number }>();
  /** The counted offsets, and the times of the first and the last event among them. */
  #counted = { from: 0, to: 0, firstMs: Infinity, lastMs: -Infinity };

  constructor(source: ScanSource) {
    this.#source = source;
  }

  /** Returns the counts for each of the last 60 minutes, oldest first. */
  read(): Promise<readonly MinuteOfJobs[] | Failure> {
    return this.#mutex.run(async () => {
      const { clock, partition } = this.#source;
      const currentMs = startOfMinute(clock.wallMs());
      const firstMs = currentMs - (MINUTES - 1) * MINUTE_MS;
      const { lastStableOffset: endOffset, log } = partition;
      const failed = await this.#update(firstMs, endOffset);
      if (failed !== undefined) {
        // Discard all counts. The failed read may have counted a part of its range, which a retry would count
        // twice.
        this.#restartAt(endOffset);
        return failed;
      }
      const counted = this.#counted;
      const completeAfterMs = counted.from === 0 && log.logStartOffset === 0 ? -Infinity : counted.firstMs;
      const completeBeforeMs = counted.to < endOffset ? startOfMinute(counted.lastMs) : currentMs;
      return Array.from({ length: MINUTES }, (_, at) => {
        const startMs = firstMs + at * MINUTE_MS;
        const isPartial = startMs <= completeAfterMs || startMs >= completeBeforeMs;
        return { startMs, completed: 0, failed: 0, ...this.#counts.get(startMs), isPartial };
      });
    });
  }

  #restartAt(offset: number): void {
    this.#counts.clear();
    this.#counted = { from: offset, to: offset, firstMs: Infinity, lastMs: -Infinity };
  }

  async #update(firstMs: number, endOffset: number): Promise<Failure | undefined> {
    const { clock, partition } = this.#source;
    const deadlineMs = clock.monotonicMs() + READ_MS;
    const isOutdated = this.#counted.lastMs < firstMs || this.#counted.to < partition.log.logStartOffset;
    if (isOutdated && this.#counted.to < endOffset) this.#restartAt(endOffset);
    for (const startMs of this.#counts.keys()) if (startMs < firstMs) this.#counts.delete(startMs);
    const counted = this.#counted;
    const to = await this.#count(counted.to, endOffset, deadlineMs, firstMs);
    if (isFailure(to)) return to;
    counted.to = to;
    while (
      counted.from > partition.log.logStartOffset &&
      counted.firstMs >= firstMs &&
      clock.monotonicMs() < deadlineMs
    ) {
      const from = Math.max(0, counted.from - PART_OFFSETS);
      const read = await this.#count(from, counted.from, Infinity, firstMs);
      if (isFailure(read)) return read;
      counted.from = from;
    }
    return undefined;
  }

  /** Adds the events in the range to the counts. Returns the offset at which reading stopped. */
  async #count(from: number, to: number, deadlineMs: number, firstMs: number): Promise<number | Failure> {
    const counted = this.#counted;
    const range = { selection: COMMITTED_RECORDS, from, to };
    const scanned = await scanRecords(this.#source, range, { deadlineMs }, (records) => {
      for (const record of records.jobs()) {
        const [value, startMs] = [record.value(), startOfMinute(record.timestampMs)];
        counted.firstMs = Math.min(counted.firstMs, record.timestampMs);
        counted.lastMs = Math.max(counted.lastMs, record.timestampMs);
        const type = value === null ? undefined : jobEventTypeOf(value);
        if (startMs < firstMs || (type !== 'completed' && type !== 'failed')) continue;
        let counts = this.#counts.get(startMs);
        if (counts === undefined) this.#counts.set(startMs, (counts = { completed: 0, failed: 0 }));
        counts[type] += 1;
      }
      return 'continue';
    });
    return isFailure(scanned) ? scanned : scanned.nextOffset;
  }
}

const startOfMinute = (ms: number): number => Math.floor(ms / MINUTE_MS) * MINUTE_MS;
