// BatchWorker: the port for work on a batch that would block the event loop for too long.

import type { Failure } from '@tidemark/core';
import type { BatchTask, BatchTaskName, BatchTaskResult } from '@tidemark/record';

/** The default of `BatchWorker.inlineBytes`. Validating this many bytes takes about 2 ms. */
export const DEFAULT_INLINE_BYTES = 1024 * 1024;

export interface FinishedTask<N extends BatchTaskName = BatchTaskName> {
  /** UNKNOWN_SERVER_ERROR if the worker has failed or was closed. */
  readonly result: BatchTaskResult<N> | Failure;
  readonly workedMs: number;
}

export interface BatchWorker {
  /**
   * The largest batch that callers process on the event loop instead of passing it to the worker. The unit is
   * decompressed bytes of LZ4, and `EventLoopBudget` lowers the limit for slower codecs.
   */
  readonly inlineBytes: number;
  /**
   * Runs `runBatchTask` outside the event loop. Never rejects. The batch must stay valid until the promise
   * resolves, and is never modified or detached. Waiting tasks hold no copy of it, so the caller's limit for
   * the memory of its batches also limits the queue.
   */
  run<N extends BatchTaskName>(task: BatchTask<N>): Promise<FinishedTask<N>>;
}
