// Replays a dead-letter partition to find one group's open dead letters and unfinished resends. Each call
// reads only the records appended since the previous call.

import { isFailure, OffsetSet, type Failure, type OffsetInterval } from '@tidemark/core';
import { OpenDeadLetters } from '@tidemark/queue';
import { batchIsTransactional, type RecordCursor } from '@tidemark/record';
import { ALL_RECORDS } from '../scan/job-selection.ts';
import { scanRecords, type ScanSource } from '../scan/scan-records.ts';
import {
  readDeadLetterResolution,
  type DeadLetterResolution,
  type ResendProducer,
} from './dead-letter-resolutions.ts';
import { readDeadLetterOrigin } from './stored-dead-letters.ts';

/** A resend whose decision is in the log, but which no `completion` record has marked as done yet. */
export interface DecidedResend {
  readonly mode: 'copy' | 'redeliver';
  readonly resolution: DeadLetterResolution;
  readonly producer: ResendProducer;
}

/**
 * Maximum number of open dead letters in one index, which then takes up to 15 MB. Further dead letters are
 * only counted.
 */
export const MAX_OPEN_DEAD_LETTERS = 250_000;
/**
 * Maximum number of closed dead letters for which the request ID is remembered, so that a retried request can
 * report them.
 */
const MAX_REMEMBERED = 50_000;
const REQUEST_SIZE = 16;

export class DeadLetterScan {
  readonly open = new OpenDeadLetters(MAX_OPEN_DEAD_LETTERS);
  /** The unfinished resends, keyed by the offset of the control record that started each. */
  readonly pending = new Map<number, DecidedResend>();
  readonly #source: ScanSource;
  readonly #groupId: string;
  /**
   * Map from the ID of each recent request to the offsets of the dead letters that it has resent or
   * discarded.
   */
  readonly #requests = new Map<string, ReadonlySet<number>>();
  #remembered = 0;
  #endOffset = 0;

  constructor(source: ScanSource, groupId: string) {
    this.#source = source;
    this.#groupId = groupId;
  }

  /** The offset after everything that was read. */
  get endOffset(): number {
    return this.#endOffset;
  }

  /**
   * The first offset that retention must keep. All dead letters before it were discarded or completely
   * resent.
   */
  get neededFrom(): number {
    let first = Math.min(this.#endOffset, this.open.firstOffset);
    for (const { resolution } of this.pending.values())
      for (const offset of resolution.offsets) first = Math.min(first, offset);
    return first;
  }

  /**
   * Returns the offsets that retention must keep: open dead letters, unfinished resends with their dead
   * letters, and the unread rest of the log.
   */
  needed(): OffsetSet {
    const ranges: OffsetInterval[] = [[this.#endOffset, Infinity]];
    for (const [decidedAt, { mode, resolution }] of this.pending) {
      // For a copy, one control record both starts the resend and closes the dead letters. A redelivery
      // closes them with a second record at an unknown later offset, so everything after its start is kept.
      ranges.push([decidedAt, mode === 'copy' ? decidedAt + 1 : Infinity]);
      for (const offset of resolution.offsets) ranges.push([offset, offset + 1]);
    }
    return this.open.offsets().union(OffsetSet.fromRanges(ranges));
  }

  closedBy(requestId: string): readonly number[] {
    return [...(this.#requests.get(requestId) ?? [])];
  }

  /**
   * Reads up to `endOffset`, which must be committed, unless `deadlineMs` comes first. Calls must not
   * overlap.
   */
  readTo(endOffset: number, deadlineMs: number): Promise<Failure | undefined> {
    const read = (): Promise<Failure | undefined> => this.#readTo(endOffset, deadlineMs);
    // The first read pauses thinning, because a thinning pass that is already running does not know what this
    // scan needs:
    // 1. The scan reads a dead letter that was resent or discarded.
    // 2. The pass removes the later control record that says so.
    // 3. The scan never sees that record, and reports the dead letter as open.
    return this.#endOffset === 0 ? this.#source.partition.localLog.thinning.pausedDuring(read) : read();
  }

  async #readTo(endOffset: number, deadlineMs: number): Promise<Failure | undefined> {
    const { log } = this.#source.partition;
    for (;;) {
      const range = { selection: ALL_RECORDS, from: this.#endOffset, to: endOffset };
      const budget = { deadlineMs, waitsForStore: 'until-deadline' } as const;
      this.open.logStartMoved(log.logStartOffset);
      const scanned = await scanRecords(this.#source, range, budget, (records) => {
        // Skip transactional batches, because brokers never write dead letters in transactions.
        const batches = records.storedBatches().filter((batch) => !batchIsTransactional(batch));
        for (const record of records.records(batches)) this.#apply(record);
        return 'continue';
      });
      this.open.logStartMoved(log.logStartOffset);
      this.#endOffset = Math.max(this.#endOffset, log.logStartOffset);
      if (isFailure(scanned)) return scanned;
      this.#endOffset = Math.max(this.#endOffset, scanned.nextOffset);
      if (this.#endOffset < endOffset) return undefined;
      // While the index is full, further dead letters are only counted. If resends or discards have freed
      // space since, go back and index those dead letters.
      this.#endOffset = Math.min(this.#endOffset, this.open.rewind());
      if (this.#endOffset >= endOffset) return undefined;
    }
  }

  #apply(cursor: RecordCursor): void {
    this.#endOffset = cursor.offset + 1;
    const origin = cursor.isControl ? undefined : readDeadLetterOrigin(cursor.headers(), this.#groupId);
    if (origin !== undefined) this.open.add(origin, cursor.offset);
    const record = cursor.isControl ? readDeadLetterResolution(cursor) : undefined;
    if (record?.type === 'completion') this.pending.delete(record.offset);
    else if (record?.resolution.groupId === this.#groupId) {
      const { type, resolution } = record;
      const { producerId, producerEpoch } = cursor.batch();
      if (type === 'resolution') this.#close(resolution);
      const mode = type === 'redelivery' ? 'redeliver' : resolution.target && 'copy';
      if (mode !== undefined)
        this.pending.set(cursor.offset, { mode, resolution, producer: { producerId, producerEpoch } });
    }
  }

  #close({ source, offsets, recordOffsets, endOffset, requestId }: DeadLetterResolution): void {
    this.open.close(source, recordOffsets, endOffset);
    const earlier = this.closedBy(requestId);
    const closed = new Set([...earlier, ...offsets]);
    this.#remembered += closed.size - earlier.length + (earlier.length === 0 ? REQUEST_SIZE : 0);
    this.#requests.set(requestId, closed);
    for (const [id, { size }] of this.#requests) {
      if (this.#remembered <= MAX_REMEMBERED) break;
      this.#requests.delete(id);
      this.#remembered -= size + REQUEST_SIZE;
    }
  }
}
