// What the log of a dead-letter topic says about the dead letters of one group. Each call reads only what was appended since the last one.

import { withTimeout } from '@tidemark/async';
import type { Clock, Failure } from '@tidemark/core';
import { OpenDeadLetters } from '@tidemark/queue';
import { batchIsTransactional, RecordCursor, type Codecs } from '@tidemark/record';
import { fetchedBatches, type Partition, CpuThrottle } from '@tidemark/replica';
import { readLog } from '../job-batches.ts';
import {
  readDeadLetterClosure,
  type DeadLetterClosure,
  type ResendProducer,
} from './dead-letter-closures.ts';
import { readDeadLetterOrigin } from './stored-dead-letters.ts';

/** A resend whose copies may not be stored yet. */
export interface PendingResend {
  readonly closure: DeadLetterClosure;
  readonly producer: ResendProducer;
}

/** Takes up to 15 MB. */
export const MAX_OPEN_DEAD_LETTERS = 250_000;
const READ_BYTES = 256 * 1024;
/** The number of closed dead letters whose request is remembered. */
const MAX_REMEMBERED = 50_000;
const REQUEST_SIZE = 16;

export class DeadLetterScan {
  readonly open = new OpenDeadLetters(MAX_OPEN_DEAD_LETTERS);
  /** By the offsets of their closures. */
  readonly pending = new Map<number, PendingResend>();
  readonly #partition: Partition;
  readonly #groupId: string;
  readonly #clock: Clock;
  readonly #cursor: RecordCursor;
  /** The dead letters that the latest requests have closed. */
  readonly #requests = new Map<string, ReadonlySet<number>>();
  #remembered = 0;
  #endOffset = 0;

  constructor(partition: Partition, groupId: string, clock: Clock, codecs: Codecs) {
    this.#partition = partition;
    this.#groupId = groupId;
    this.#clock = clock;
    // The log has checked the batches.
    this.#cursor = new RecordCursor({ codecs, checkCrcs: false, showControlRecords: true });
  }

  /** The offset after everything that was read. */
  get endOffset(): number {
    return this.#endOffset;
  }

  closedBy(requestId: string): readonly number[] {
    return [...(this.#requests.get(requestId) ?? [])];
  }

  /** Reads at least up to `endOffset`, which must be committed, unless `deadlineMs` comes first. Calls must not overlap. */
  async readTo(endOffset: number, deadlineMs: number): Promise<Failure | undefined> {
    const { log } = this.#partition;
    const pace = new CpuThrottle(this.#clock);
    for (let reads = 0; ; reads++) {
      this.open.logStartMoved(log.logStartOffset);
      if (Math.max(this.#endOffset, log.logStartOffset) >= endOffset) {
        this.#endOffset = Math.min(this.#endOffset, this.open.rewind());
      }
      this.#endOffset = Math.max(this.#endOffset, log.logStartOffset);
      if (this.#endOffset >= endOffset || (reads > 0 && this.#clock.monotonicMs() >= deadlineMs))
        return undefined;
      const outcome = await readLog(this.#partition, this.#endOffset, READ_BYTES, { mayDefer: true });
      if (outcome.failure !== undefined) return outcome.failure;
      if (outcome.download !== undefined) {
        const leftMs = Math.max(0, Math.ceil(deadlineMs - this.#clock.monotonicMs()));
        await withTimeout(
          this.#clock,
          leftMs,
          () => outcome.download,
          () => undefined,
        );
        continue;
      }
      pace.begin();
      for (const batch of fetchedBatches(outcome)) {
        // Brokers do not write dead letters in transactions.
        const error = batchIsTransactional(batch) ? undefined : this.#apply(batch);
        if (error !== undefined) return error;
      }
      this.#endOffset = outcome.sizeBytes === 0 ? endOffset : outcome.nextOffset;
      await pace.keep();
    }
  }

  #apply(batch: Uint8Array): Failure | undefined {
    const cursor = this.#cursor;
    cursor.load(batch, this.#endOffset);
    while (cursor.next()) {
      this.#endOffset = cursor.offset + 1;
      const origin = cursor.isControl ? undefined : readDeadLetterOrigin(cursor.headers(), this.#groupId);
      if (origin !== undefined) this.open.add(origin, cursor.offset);
      const record = cursor.isControl ? readDeadLetterClosure(cursor) : undefined;
      if (record?.type === 'completion') this.pending.delete(record.offset);
      else if (record?.closure.groupId === this.#groupId) this.#close(record.closure);
    }
    return cursor.failure;
  }

  #close(closure: DeadLetterClosure): void {
    const { source, offsets, recordOffsets, endOffset, requestId, target } = closure;
    this.open.close(source, recordOffsets, endOffset);
    const { producerId, producerEpoch } = this.#cursor.batch();
    if (target !== undefined) {
      this.pending.set(this.#cursor.offset, { closure, producer: { producerId, producerEpoch } });
    }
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
