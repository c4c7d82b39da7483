// What became of a record that neither waits in `__schedules` nor was cancelled. The coordinator does not
// remember delivered records, and never sees those of aborted transactions, so only the log of the topic has
// that information.

import { failure, TidemarkError, type Failure, type Offset } from '@tidemark/core';
import { readBatchHeader } from '@tidemark/record';
import type { UnifiedLog } from '@tidemark/replica';

/**
 * Looks up the scheduled record at `offset` in the log of its topic. The result is NOT_FOUND if the offset is
 * beyond the log or its transaction was aborted, NOT_WAITING if the log no longer has the batch, and
 * otherwise ALREADY_DELIVERED. The caller must have waited until `__schedules` has accepted everything up to
 * `offset`.
 */
export async function deliveryOutcome(
  log: UnifiedLog,
  offset: Offset,
): Promise<{ readonly result: 'ALREADY_DELIVERED' | 'NOT_FOUND' | 'NOT_WAITING' } | Failure> {
  // Read up to the log end instead of the high watermark, because a new leader's high watermark can still be
  // behind.
  const { logEndOffset: upTo } = log;
  if (offset >= upTo) return { result: 'NOT_FOUND' };
  if (offset < log.logStartOffset) return { result: 'NOT_WAITING' };
  try {
    // Get the aborted transactions before reading the batch. Compaction removes an aborted transaction from
    // the index only after its batches, so if the read still finds an aborted batch, this list contains its
    // transaction.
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
