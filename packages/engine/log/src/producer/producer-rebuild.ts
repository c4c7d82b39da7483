// Rebuilds the producer state at an offset from the latest snapshot at or below it and the batch headers
// after it. Contract: the result is the same as if exactly the batches below the offset had been appended.

import { TidemarkError } from '@tidemark/core';
import {
  batchBaseSequence,
  batchIsControl,
  batchIsTransactional,
  batchLastOffsetDelta,
  batchMaxTimestamp,
  batchProducerEpoch,
  batchProducerId,
  isScheduledBatch,
} from '@tidemark/record';
import { replayHeaders, type HeaderVisitor } from '../segment/header-replay.ts';
import type { LogContext } from '../log-context.ts';
import type { ProducerState } from './producer-state.ts';
import type { SegmentList } from '../segment/segment-list.ts';
import { newestSnapshot } from './snapshot-files.ts';
import type { AbortedTransaction } from '../indexes/aborted-transaction.ts';
import { endTransaction } from './transaction-end.ts';

/** Adds the batch at `at`. Returns the transaction that it aborts, if any. */
export function replayProducer(
  producers: ProducerState,
  bytes: Uint8Array,
  at: number,
  baseOffset: number,
  lastOffset: number,
): AbortedTransaction | undefined {
  producers.advance(baseOffset, lastOffset + 1);
  const producerId = batchProducerId(bytes, at);
  const isControl = batchIsControl(bytes, at);
  const baseSequence = batchBaseSequence(bytes, at);
  if (isScheduledBatch({ isControl, producerId, baseSequence })) {
    producers.addScheduled(baseOffset, lastOffset, batchMaxTimestamp(bytes, at), baseOffset);
  } else if (isControl) return endTransaction(producers, bytes, at, baseOffset, baseOffset);
  if (producerId < 0) return undefined;
  const batch = {
    producerId,
    producerEpoch: batchProducerEpoch(bytes, at),
    baseSequence,
    lastOffsetDelta: batchLastOffsetDelta(bytes, at),
    maxTimestamp: batchMaxTimestamp(bytes, at),
    isTransactional: batchIsTransactional(bytes, at),
  };
  producers.add(batch, baseOffset, lastOffset, baseOffset);
  return undefined;
}

interface RebuiltLog {
  readonly directory: string;
  readonly segments: SegmentList;
  readonly producers: ProducerState;
}

/**
 * Rebuilds the state at `offset` from disk. Resolves with the offset from which batches were read. See
 * `newestSnapshot` for `listed`.
 */
export async function rebuildProducers(
  context: LogContext,
  log: RebuiltLog,
  offset: number,
  listed?: readonly number[],
): Promise<number> {
  // Start at the first segment, not at the log start offset. Batches below the log start offset are not
  // readable, but their producers continue with the next sequence. A snapshot older than the first segment
  // lacks batches that were removed since. An unknown producer can continue, but one known with an old
  // sequence would be rejected forever.
  const firstOffset = log.segments.first.baseOffset;
  const newest = await newestSnapshot(context.disk, log.directory, offset, listed);
  const snapshot = newest !== undefined && newest.offset >= firstOffset ? newest : undefined;
  if (snapshot === undefined) log.producers.clear();
  else log.producers.restore(snapshot, snapshot.offset);
  const from = snapshot?.offset ?? firstOffset;
  if (from >= offset) return offset;
  await replayHeaders(context, log.segments, from, offset, (bytes, at, baseOffset, lastOffset) => {
    replayProducer(log.producers, bytes, at, baseOffset, lastOffset);
  });
  await endPurgedTransactions(context, log, offset);
  return from;
}

/**
 * Call this after the batches up to `offset` were replayed. A transaction can be open in a snapshot although
 * the cleaner has since purged its marker, and would then block the last stable offset forever. The cleaner
 * keeps a marker while the transaction has a batch, so this ends the transactions that began before a gap and
 * have no batch left.
 */
export async function endPurgedTransactions(
  context: LogContext,
  { segments, producers }: Omit<RebuiltLog, 'directory'>,
  offset: number,
): Promise<void> {
  const open = producers.openAcrossGap(offset);
  if (open.length === 0) return;
  const purged = new Map(open.map((entry) => [entry.producerId, entry]));
  const keepOpen: HeaderVisitor = (bytes, at, baseOffset) => {
    const entry = purged.get(batchProducerId(bytes, at));
    if (entry !== undefined && baseOffset >= entry.currentTxnFirstOffset) purged.delete(entry.producerId);
  };
  try {
    await replayHeaders(
      context,
      segments,
      open[0]!.currentTxnFirstOffset,
      offset,
      keepOpen,
      () => purged.size === 0,
    );
  } catch (error) {
    // A damaged batch may belong to these transactions, so they stay open. Readers find and report the
    // damage.
    if (error instanceof TidemarkError && error.error === 'CORRUPT_MESSAGE') return;
    throw error;
  }
  for (const { producerId, epoch, coordinatorEpoch, lastTimestamp } of purged.values())
    producers.end({ producerId, producerEpoch: epoch, coordinatorEpoch }, offset - 1, lastTimestamp, offset);
}
