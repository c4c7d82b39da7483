// Counts the jobs in the part of a log that a share group has not read. The difference of two offsets would include transaction markers, aborted
// and filtered records, and the control records of scheduled ones.
//
// Contract: each part of the log is read once, and its count is kept. A later call reads only the part in which its range begins, and new records.

import { Mutex } from '@tidemark/async';
import { isFailure, type Clock, type Failure } from '@tidemark/core';
import { batchRecordCount, RecordCursor, type Codecs } from '@tidemark/record';
import { CpuThrottle, type Partition, type RecordSelector } from '@tidemark/replica';
import { readJobBatches, type JobBatches } from '../job-batches.ts';

export interface BacklogRange {
  readonly isCommitted: boolean;
  /** Undefined if all records count. */
  readonly filter: RecordSelector | undefined;
  readonly from: number;
  readonly to: number;
  /** From this monotonic time on, offsets that were not read count as jobs. The next call continues there. */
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

const READ_BYTES = 512 * 1024;
/** Takes 4 MB, and is enough for 32 GB. */
const MAX_CHUNKS = 65_536;

export class BacklogCounter {
  readonly #partition: Partition;
  readonly #clock: Clock;
  readonly #codecs: Codecs;
  /** Without gaps. */
  #chunks: Chunk[] = [];
  #isCommitted = false;
  #filter: RecordSelector | undefined;
  readonly #mutex = new Mutex();

  constructor(partition: Partition, { clock, codecs }: { readonly clock: Clock; readonly codecs: Codecs }) {
    this.#partition = partition;
    this.#clock = clock;
    this.#codecs = codecs;
  }

  count(range: BacklogRange): Promise<BacklogCount | Failure> {
    return this.#mutex.run(() => this.#count(range));
  }

  async #count({ isCommitted, filter, from, to, deadlineMs }: BacklogRange): Promise<BacklogCount | Failure> {
    const kept = this.#chunks.filter((chunk) => chunk.to > from);
    const isUsable =
      isCommitted === this.#isCommitted && filter === this.#filter && (kept[0]?.from ?? from) <= from;
    const chunks = (this.#chunks = isUsable ? kept : []);
    this.#isCommitted = isCommitted;
    this.#filter = filter;
    const pace = new CpuThrottle(this.#clock);
    let [at, count, index] = [from, 0, 0];
    while (at < to) {
      const chunk = chunks[index];
      if (chunk?.from === at && chunk.to <= to) {
        [at, count, index] = [chunk.to, count + chunk.count, index + 1];
        continue;
      }
      if (chunk === undefined && this.#clock.monotonicMs() >= deadlineMs) {
        return { ok: true, count: count + to - at, isUpperBound: true };
      }
      pace.begin();
      const read = await readJobBatches(this.#partition, isCommitted, at, READ_BYTES);
      if (isFailure(read)) return read;
      if (read.nextOffset <= at) break;
      const end = Math.min(read.nextOffset, to, chunk?.to ?? Infinity);
      const found = recordsIn(read, { first: at, end, filter }, this.#codecs);
      if (chunk === undefined && read.isFinal) {
        this.#remember({ from: at, to: end, count: found, sizeBytes: read.sizeBytes });
        index = chunks.length;
      } else if (end === chunk?.to) index += 1;
      [at, count] = [end, count + found];
      await pace.keep();
    }
    // Compaction may have removed records since they were counted.
    return { ok: true, count, isUpperBound: count > 0 && this.#partition.settings.requiresKeys };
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

export function recordsIn(
  { batches }: JobBatches,
  { first, end, filter }: { readonly first: number; readonly end: number } & Pick<BacklogRange, 'filter'>,
  codecs: Codecs,
): number {
  let count = 0;
  for (const { firstOffset, lastOffset, part, from, to } of batches) {
    const overlap = Math.min(lastOffset + 1, end) - Math.max(firstOffset, first);
    const [size, recordCount] = [lastOffset + 1 - firstOffset, batchRecordCount(part, from)];
    if (overlap <= 0) continue;
    if (filter === undefined && (overlap === size || recordCount === size)) {
      count += Math.min(overlap, recordCount);
      continue;
    }
    // Duplicates and delayed jobs leave gaps. The log has checked the batch.
    const cursor = new RecordCursor({ codecs, checkCrcs: false });
    cursor.load(part.subarray(from, to), first);
    while (cursor.next() && cursor.offset < end) if (filter?.matches(cursor) !== false) count += 1;
  }
  return count;
}
