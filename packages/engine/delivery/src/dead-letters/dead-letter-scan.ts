// What the log of a dead-letter topic says about the dead letters of one group. Each call reads only what was appended since the last one.

import { isFailure, OffsetSet, type Failure, type OffsetInterval } from '@tidemark/core';
import { OpenDeadLetters } from '@tidemark/queue';
import { batchIsTransactional, type RecordCursor } from '@tidemark/record';
import { ALL_RECORDS } from '../scan/job-selection.ts';
import { scanRecords, type ScanSource } from '../scan/scan-records.ts';
import {
  readDeadLetterClosure,
  type DeadLetterClosure,
  type ResendProducer,
} from './dead-letter-closures.ts';
import { readDeadLetterOrigin } from './stored-dead-letters.ts';

/** A resend that has no completion yet. */
export interface DecidedResend {
  readonly mode: 'copy' | 'redeliver';
  readonly closure: DeadLetterClosure;
  readonly producer: ResendProducer;
}

/** Takes up to 15 MB. */
export const MAX_OPEN_DEAD_LETTERS = 250_000;
/** The number of closed dead letters whose request is remembered. */
const MAX_REMEMBERED = 50_000;
const REQUEST_SIZE = 16;

export class DeadLetterScan {
  readonly open = new OpenDeadLetters(MAX_OPEN_DEAD_LETTERS);
  /** By the offsets of their decisions. */
  readonly pending = new Map<number, DecidedResend>();
  readonly #source: ScanSource;
  readonly #groupId: string;
  /** The dead letters that the latest requests have closed. */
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

  /** All earlier dead letters are closed, and their resends are complete. */
  get neededFrom(): number {
    let first = Math.min(this.#endOffset, this.open.firstOffset);
    for (const { closure } of this.pending.values())
      for (const offset of closure.offsets) first = Math.min(first, offset);
    return first;
  }

  /** The open dead letters, the incomplete resends with their dead letters, and all that was not read. */
  needed(): OffsetSet {
    const ranges: OffsetInterval[] = [[this.#endOffset, Infinity]];
    for (const [decidedAt, { mode, closure }] of this.pending) {
      // The decision to copy is the closure itself. The closure of a redelivery is somewhere after its decision.
      ranges.push([decidedAt, mode === 'copy' ? decidedAt + 1 : Infinity]);
      for (const offset of closure.offsets) ranges.push([offset, offset + 1]);
    }
    return this.open.offsets().union(OffsetSet.fromRanges(ranges));
  }

  closedBy(requestId: string): readonly number[] {
    return [...(this.#requests.get(requestId) ?? [])];
  }

  /** Reads up to `endOffset`, which must be committed, unless `deadlineMs` comes first. Calls must not overlap. */
  readTo(endOffset: number, deadlineMs: number): Promise<Failure | undefined> {
    const read = (): Promise<Failure | undefined> => this.#readTo(endOffset, deadlineMs);
    // A pass that began before this scan does not respect `needed`. The scan could read a closed dead letter, the
    // pass could then remove its closure, and the dead letter would stay open.
    return this.#endOffset === 0 ? this.#source.partition.localLog.thinning.pausedDuring(read) : read();
  }

  async #readTo(endOffset: number, deadlineMs: number): Promise<Failure | undefined> {
    const { log } = this.#source.partition;
    for (;;) {
      const range = { selection: ALL_RECORDS, from: this.#endOffset, to: endOffset };
      const budget = { deadlineMs, waitsForStore: 'until-deadline' } as const;
      this.open.logStartMoved(log.logStartOffset);
      const scanned = await scanRecords(this.#source, range, budget, (records) => {
        // Brokers do not write dead letters in transactions.
        const batches = records.storedBatches().filter((batch) => !batchIsTransactional(batch));
        for (const record of records.records(batches)) this.#apply(record);
        return 'continue';
      });
      this.open.logStartMoved(log.logStartOffset);
      this.#endOffset = Math.max(this.#endOffset, log.logStartOffset);
      if (isFailure(scanned)) return scanned;
      this.#endOffset = Math.max(this.#endOffset, scanned.nextOffset);
      if (this.#endOffset < endOffset) return undefined;
      // Closures may have made space for dead letters that were only counted.
      this.#endOffset = Math.min(this.#endOffset, this.open.rewind());
      if (this.#endOffset >= endOffset) return undefined;
    }
  }

  #apply(cursor: RecordCursor): void {
    this.#endOffset = cursor.offset + 1;
    const origin = cursor.isControl ? undefined : readDeadLetterOrigin(cursor.headers(), this.#groupId);
    if (origin !== undefined) this.open.add(origin, cursor.offset);
    const record = cursor.isControl ? readDeadLetterClosure(cursor) : undefined;
    if (record?.type === 'completion') this.pending.delete(record.offset);
    else if (record?.closure.groupId === this.#groupId) {
      const { type, closure } = record;
      const { producerId, producerEpoch } = cursor.batch();
      if (type === 'closure') this.#close(closure);
      const mode = type === 'redelivery' ? 'redeliver' : closure.target && 'copy';
      if (mode !== undefined)
        this.pending.set(cursor.offset, { mode, closure, producer: { producerId, producerEpoch } });
    }
  }

  #close({ source, offsets, recordOffsets, endOffset, requestId }: DeadLetterClosure): void {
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
