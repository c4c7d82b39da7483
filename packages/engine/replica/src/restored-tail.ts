// A cluster restore takes offsets and states from the moment of the backup, but records as far as they were
// uploaded. The records after that moment are the tail. Some of them result from work that the restored
// cluster will repeat, so they are rolled back: readers get blank batches in their place. The stored objects
// stay unchanged.

import type { RestoredTail } from '@tidemark/controller';
import { FIRST_INTERNAL_PRODUCER_ID, isFailure, totalByteLength } from '@tidemark/core';
import type { ReadBatches } from '@tidemark/log';
import {
  batchEndTxnMarker,
  isScheduledBatch,
  readBatchHeader,
  toBlankBatch,
  type Codecs,
} from '@tidemark/record';
import { readStagedRecords } from '@tidemark/schedule';
import { fetchedBatches } from './fetch/read-batches.ts';

/**
 * Replaces the rolled-back batches of a read that began at `offset` with blank batches. Returns `read` itself
 * if there are none.
 */
export function withoutRolledBack<R extends ReadBatches>(
  read: R,
  offset: number,
  tails: readonly RestoredTail[],
  codecs: Codecs,
): R {
  const touched = tails.filter(
    ({ fromOffset, endOffset }) => fromOffset < read.nextOffset && offset < endOffset,
  );
  if (touched.length === 0) return read;
  const batches = [...fetchedBatches(read)];
  const parts = batches.map((batch) =>
    touched.some((tail) => isRolledBack(batch, tail, codecs)) ? toBlankBatch(batch) : batch,
  );
  if (parts.every((part, at) => part === batches[at])) return read;
  return { ...read, parts, sizeBytes: totalByteLength(parts) };
}

type Rollback = Pick<RestoredTail, 'cutOffset' | 'endOffset' | 'isProgress' | 'undecided'>;

export function isRolledBack(batch: Uint8Array, tail: Rollback, codecs: Codecs): boolean {
  const header = readBatchHeader(batch);
  const { baseOffset, producerId } = header;
  if (baseOffset >= tail.endOffset || batchEndTxnMarker(batch) !== undefined) return false;
  if (header.isTransactional) return isUndecided(tail, producerId, baseOffset);
  const isLater = baseOffset >= tail.cutOffset;
  if (isLater && (tail.isProgress || producerId >= FIRST_INTERNAL_PRODUCER_ID)) return true;
  if (!header.isControl) return false;
  // A control batch that is neither a transaction marker nor a batch of scheduled records closes dead
  // letters.
  if (!isScheduledBatch(header)) return isLater;
  // If a transactional batch mixes scheduled and ordinary records, the scheduled ones are stored before it in
  // a non-transactional control batch. That batch is rolled back with the transaction that its records name.
  const staged = readStagedRecords(batch, codecs);
  const [first] = isFailure(staged) ? [] : staged;
  return first?.transactionOf !== undefined && isUndecided(tail, first.transactionOf, first.offset);
}

/** Whether the transaction with a record at `offset` was not committed at the moment of the backup. */
const isUndecided = ({ cutOffset, undecided }: Rollback, producerId: number, offset: number): boolean =>
  offset >= cutOffset ||
  undecided.some((each) => each.producerId === producerId && each.firstOffset <= offset);
