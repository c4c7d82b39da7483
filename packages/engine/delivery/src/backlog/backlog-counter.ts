// Counts the jobs in the part of a log that a share group has not read. The difference of two offsets would
// include transaction markers, aborted and filtered records, and the control records of scheduled ones.
//
// Contract: each part of the log is read once, and its count is kept. A later call reads only the part in
// which its range begins, and new records.

import { Mutex } from '@tidemark/async';
import { invariant, isFailure, type Failure } from '@tidemark/core';
import type { JobSelection } from '../scan/job-selection.ts';
import { READ_BYTES, scanRecords, type ScanRange, type ScanSource } from '../scan/scan-records.ts';

export interface BacklogRange {
  readonly selection: JobSelection;
  readonly from: number;
  readonly to: number;
  /**
   * Monotonic time at which reading stops. Each unread offset then counts as one job, and the next call
   * continues the read.
   */
  readonly deadlineMs: number;
}

export interface BacklogCount {
  readonly ok: true;
  readonly count: number;
  readonly isUpperBound: boolean;
}

interface Chunk {
  readonly from: number;
  to: number;
  count: number;
  sizeBytes: number;
}

/** Maximum number of cached counts. They take 4 MB of memory, and cover 32 GB of log. */
const MAX_CHUNKS = 65_536;

export class BacklogCounter {
  readonly #source: ScanSource;
  /** Cached job counts for consecutive offset ranges, without gaps between the ranges. */
  #chunks: Chunk[] = [];
  #selection: JobSelection | undefined;
  #thinningPasses = 0;
  readonly #mutex = new Mutex();

  constructor(source: ScanSource) {
    this.#source = source;
  }

  count(range: BacklogRange): Promise<BacklogCount | Failure> {
    return this.#mutex.run(() => this.#count(range));
  }

  async #count({ selection, from, to, deadlineMs }: BacklogRange): Promise<BacklogCount | Failure> {
    const { clock, partition } = this.#source;
    const kept = this.#chunks.filter((chunk) => chunk.to > from);
    const { passes } = partition.localLog.thinning;
    const isUsable =
      (passes.count === this.#thinningPasses || from >= passes.endOffset) &&
      selection.isCommitted === this.#selection?.isCommitted &&
      selection.filter === this.#selection.filter &&
      (kept[0]?.from ?? from) <= from;
    this.#chunks = isUsable ? kept : [];
    this.#selection = selection;
    this.#thinningPasses = passes.count;
    let [at, count] = [from, 0];
    for (const chunk of this.#chunks) {
      if (at >= to) break;
      invariant(chunk.from <= at && at < chunk.to, 'the counted parts of a log have no gaps');
      const end = Math.min(chunk.to, to);
      const isWhole = chunk.from === at && chunk.to === end;
      const found = isWhole ? chunk.count : await this.#countPart({ selection, from: at, to: end });
      if (isFailure(found)) return found;
      [at, count] = [end, count + found];
    }
    if (at < to && clock.monotonicMs() < deadlineMs) {
      const scanned = await scanRecords(
        this.#source,
        { selection, from: at, to },
        { deadlineMs },
        (records) => {
          const { firstOffset, endOffset, sizeBytes, isFinal } = records;
          const found = records.countJobs();
          if (isFinal) this.#remember({ from: firstOffset, to: endOffset, count: found, sizeBytes });
          count += found;
          return 'continue';
        },
      );
      if (isFailure(scanned)) return scanned;
      at = scanned.nextOffset;
    }
    if (at < to) return { ok: true, count: count + to - at, isUpperBound: true };
    // In a compacted topic the count is only an upper bound, because compaction may have removed records
    // since they were counted.
    return { ok: true, count, isUpperBound: count > 0 && partition.settings.requiresKeys };
  }

  /** Counts a range by reading the log. This is needed if the range covers only a part of a cached chunk. */
  async #countPart(range: ScanRange): Promise<number | Failure> {
    let count = 0;
    const scanned = await scanRecords(this.#source, range, {}, (records) => {
      count += records.countJobs();
      return 'continue';
    });
    return isFailure(scanned) ? scanned : count;
  }

  #remember(chunk: Chunk): void {
    const last = this.#chunks.at(-1);
    if (last !== undefined && last.to !== chunk.from) return;
    if (last !== undefined && last.sizeBytes + chunk.sizeBytes <= READ_BYTES) {
      last.to = chunk.to;
      last.count += chunk.count;
      last.sizeBytes += chunk.sizeBytes;
    } else if (this.#chunks.length < MAX_CHUNKS) this.#chunks.push(chunk);
  }
}
