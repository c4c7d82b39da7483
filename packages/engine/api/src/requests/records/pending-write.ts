// Collects the receipts for the records of one request, which the writers of several partitions report.

import { deadlineRefusal, invariant, type Failure, type ThrottledError } from '@tidemark/core';
import { failureDetail, type RecordReceipt, type ResponseError } from '@tidemark/messages';
import type { ClientConnection } from '../../connections/client-connection.ts';
import type { WriteMemory } from './write-memory.ts';

export interface PendingWriteOptions {
  readonly recordCount: number;
  /** An earlier stream may have stored the records. */
  readonly isResent: boolean;
  /** Lower bound for the wall-clock time at which any stream first received this write. */
  readonly notBeforeMs?: number;
  /**
   * When the call stops waiting for the records, on the monotonic clock. They are withdrawn if a quota would
   * delay them beyond that.
   */
  readonly deadlineMs?: number | undefined;
  readonly traceParent: string | undefined;
  readonly connection: ClientConnection | undefined;
  /** The memory reserved for the records. It is released when all records have a receipt. */
  readonly memory?: Pick<WriteMemory, 'release'>;
  readonly onSettled: () => void;
}

/**
 * After this many errors in one write, an error that repeats the previous one is sent without its message
 * text, because clients limit the size of a response.
 */
const MAX_ERROR_MESSAGES = 1_000;

export class PendingWrite {
  readonly options: PendingWriteOptions;
  /** One receipt per record, in request order. Entries are missing until the write is settled. */
  readonly receipts: RecordReceipt[];
  /**
   * The first error that interrupted the write, after which the client must resend records. The rejection of
   * an individual record is not an interruption.
   */
  interruption: Failure | undefined;
  /** The longest throttle time for which records were refused, because it ends after `deadlineMs`. */
  throttleMs = 0;
  #missing: number;
  #errorCount = 0;
  #lastFailure: Failure | undefined;

  constructor(options: PendingWriteOptions) {
    this.options = options;
    this.receipts = new Array<RecordReceipt>(options.recordCount);
    this.#missing = options.recordCount;
  }

  get isSettled(): boolean {
    return this.#missing === 0;
  }

  get errorCount(): number {
    return this.#errorCount;
  }

  /** The error for the call, if a quota would have delayed some of the records beyond `deadlineMs`. */
  quotaRefusal(): ThrottledError | undefined {
    return this.throttleMs > 0 ? deadlineRefusal('a quota of the client', this.throttleMs) : undefined;
  }

  settle(index: number, receipt: RecordReceipt): void {
    invariant(this.#missing > 0 && this.receipts[index] === undefined, 'a record gets one receipt');
    this.receipts[index] = receipt;
    if (--this.#missing > 0) return;
    this.options.memory?.release();
    this.options.onSettled();
  }

  fail(index: number, partition: number, failed: Failure): void {
    const error: ResponseError = failureDetail(failed);
    if (++this.#errorCount > MAX_ERROR_MESSAGES && failed === this.#lastFailure) error.message = '';
    this.#lastFailure = failed;
    this.settle(index, { error, partition, offset: -1 });
  }
}
