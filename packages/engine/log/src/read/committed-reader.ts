// Reads batches together with the aborted transactions that a reader of committed data must skip
// (`isolation.level=read_committed`). Contract: both are from the same state of the log. Otherwise a
// compaction or truncation between the two reads could hide an aborted transaction whose records were already
// read.

import { DiskError, failure, TidemarkError, type Failure } from '@tidemark/core';
import { isDataLossError } from '../disk/disk-failure.ts';
import type { LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';
import { findAbortedTransactions } from '../producer/aborted-transaction-search.ts';
import type { AbortedTransaction } from '../indexes/aborted-transaction.ts';
import type { LogReader, ReadBatches, ReadOptions, ReadResult } from './log-reader.ts';

export interface CommittedBatches extends ReadBatches {
  /**
   * The aborted transactions that overlap the returned batches. They can begin below the requested offset.
   */
  readonly aborted: readonly AbortedTransaction[];
}

export type CommittedResult = CommittedBatches | Failure;

const withAborted = (
  { parts, sizeBytes, nextOffset }: ReadBatches,
  aborted: readonly AbortedTransaction[],
): CommittedBatches => ({ ok: true, parts, sizeBytes, nextOffset, aborted });

export class CommittedReader {
  readonly #context: LogContext;
  readonly #state: LogState;
  readonly #reader: LogReader;

  constructor(context: LogContext, state: LogState, reader: LogReader) {
    this.#context = context;
    this.#state = state;
    this.#reader = reader;
  }

  /** Synchronous if both the batches and the aborted transactions are in memory. */
  read(offset: number, options: ReadOptions): CommittedResult | Promise<CommittedResult> {
    const { truncations } = this.#state;
    const result = this.#reader.read(offset, options);
    if (!(result instanceof Promise)) return this.#complete(offset, options, result, truncations);
    return result.then((read) => this.#complete(offset, options, read, truncations));
  }

  #complete(
    offset: number,
    options: ReadOptions,
    result: ReadResult,
    truncations: number,
  ): CommittedResult | Promise<CommittedResult> {
    if (!result.ok) return result;
    if (result.sizeBytes === 0) return withAborted(result, []);
    if (this.#state.truncations !== truncations) return this.read(offset, options);
    const range = { from: offset, upTo: result.nextOffset };
    const aborted = findAbortedTransactions(this.#context, this.#state, range);
    if (!(aborted instanceof Promise)) return withAborted(result, aborted);
    return aborted.then(
      (found) =>
        this.#state.truncations === truncations ? withAborted(result, found) : this.read(offset, options),
      (error: unknown) => this.#failed(offset, options, truncations, error),
    );
  }

  #failed(
    offset: number,
    options: ReadOptions,
    truncations: number,
    error: unknown,
  ): CommittedResult | Promise<CommittedResult> {
    if (isDataLossError(error)) this.#state.isDamageSuspected = true;
    if (error instanceof TidemarkError) return failure(error.error, error.detail);
    if (!(error instanceof DiskError)) throw error;
    // Retry if the disk error may be due to a segment that was removed or compacted during the read.
    const { truncations: now, logStartOffset, name } = this.#state;
    if (now !== truncations || offset < logStartOffset) return this.read(offset, options);
    const message = `The aborted transactions of ${name} cannot be read: ${error.message}.`;
    return failure('KAFKA_STORAGE_ERROR', message);
  }
}
