// What became of a record that neither waits in `__schedules` nor was cancelled. The coordinator does not remember delivered records, and never
// sees those of aborted transactions, so only the log of the topic has that information.

import { failure, TidemarkError, type Failure, type Offset } from '@tidemark/core';
import { readBatchHeader } from '@tidemark/record';
import type { UnifiedLog } from '@tidemark/replica';

/** NOT_WAITING: the log no longer has the batch. The caller must have waited until `__schedules` has accepted everything up to `offset`. */
export async function deliveryOutcome(
  log: UnifiedLog,
  offset: Offset,
): Promise<{ readonly result: 'ALREADY_DELIVERED' | 'NOT_FOUND' | 'NOT_WAITING' } | Failure> {
  // Not the high watermark, which a new leader learns later.
  const { logEndOffset: upTo } = log;
  if (offset >= upTo) return { result: 'NOT_FOUND' };
  if (offset < log.logStartOffset) return { result: 'NOT_WAITING' };
  try {
    // Before the read, because compaction removes an aborted transaction from the index only after its batches.
    const aborted = await log.abortedTransactions(offset, (offset + 1) as Offset);
    const read = await log.read(offset, { maxBytes: 1, upTo, atLeastOne: true });
    if (!read.ok) return read.error === 'OFFSET_OUT_OF_RANGE' ? { result: 'NOT_WAITING' } : read;
    const batch = read.parts[0] && readBatchHeader(read.parts[0]);
    if (batch === undefined || batch.baseOffset > offset || batch.recordCount === 0)
      return { result: 'NOT_WAITING' };
    const isAborted =
      batch.isTransactional && aborted.some(({ producerId }) => producerId === batch.producerId);
    return { result: isAborted ? 'NOT_FOUND' : 'ALREADY_DELIVERED' };
  } catch (cause) {
    if (cause instanceof TidemarkError) return failure(cause.error, cause.detail);
    throw cause;
  }
}
