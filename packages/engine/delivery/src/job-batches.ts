// Reads the batches that are jobs for a share group, up to the high watermark.

import { failure, TidemarkError, type Failure, type Offset } from '@tidemark/core';
import { batchIsTransactional, batchProducerId, type RecordCursor } from '@tidemark/record';
import {
  readPartition,
  type Partition,
  deliverableBatches,
  type ReadBatch,
  type FetchOutcome,
  type FoundRecord,
} from '@tidemark/replica';

export interface JobBatches {
  readonly ok: true;
  readonly batches: readonly ReadBatch[];
  /** The offset of the read if there is nothing more. */
  readonly nextOffset: number;
  readonly sizeBytes: number;
  /** False if open transactions can still add jobs at these offsets. */
  readonly isFinal: boolean;
}

/** For `isCommitted`, see `share.isolation.level`. Jobs behind an open transaction are included, although workers do not get them yet. */
export async function readJobBatches(
  partition: Partition,
  isCommitted: boolean,
  offset: number,
  maxBytes: number,
): Promise<JobBatches | Failure> {
  const isFinal = !isCommitted || offset < partition.lastStableOffset;
  const outcome = await readLog(partition, offset, maxBytes, { isCommitted: isCommitted && isFinal });
  if (outcome.failure !== undefined) return outcome.failure;
  const { nextOffset, sizeBytes } = outcome;
  if (isFinal) return { ok: true, batches: deliverableBatches(outcome), nextOffset, sizeBytes, isFinal };
  // Before the aborted transactions are looked up, so that one that is aborted in between is in one of both.
  const open = deliverableBatches(outcome).filter((batch) => isUndecided(partition, batch));
  const openOffsets = new Set(open.map(({ firstOffset }) => firstOffset));
  try {
    const aborted = await partition.log.abortedTransactions(offset as Offset, nextOffset);
    const batches = deliverableBatches({ ...outcome, aborted }).filter(
      ({ firstOffset }) => !openOffsets.has(firstOffset),
    );
    return { ok: true, batches, nextOffset, sizeBytes, isFinal };
  } catch (cause) {
    if (cause instanceof TidemarkError) return failure(cause.error, cause.message);
    throw cause;
  }
}

/** Returns the retriable OFFSET_NOT_AVAILABLE if retention has just deleted the offset. */
export async function readLog(
  partition: Partition,
  offset: number,
  maxBytes: number,
  { isCommitted = false, mayDefer = false } = {},
): Promise<FetchOutcome> {
  const outcome = await readPartition(partition, {
    offset: offset as Offset,
    currentLeaderEpoch: undefined,
    isolationLevel: isCommitted ? 'read_committed' : 'read_uncommitted',
    maxBytes,
    atLeastOne: true,
    mayDefer,
  });
  if (outcome.failure?.error !== 'OFFSET_OUT_OF_RANGE') return outcome;
  return { ...outcome, failure: failure('OFFSET_NOT_AVAILABLE', outcome.failure.message) };
}

/** Why this broker does not know all committed records of the partition. */
export function checkLeaderCaughtUp(partition: Partition): Failure | undefined {
  const error = partition.checkLeader(undefined) ?? partition.isolation;
  if (error !== undefined || partition.leading?.isHighWatermarkKnown === true) return error;
  return failure('OFFSET_NOT_AVAILABLE', `the new leader of ${partition.log.name} is not ready: try again`);
}

/** The current record of the cursor, without references to its batch. */
export const copyCurrentRecord = (cursor: RecordCursor): FoundRecord => ({
  offset: cursor.offset,
  timestampMs: cursor.timestampMs,
  key: copied(cursor.key()),
  value: copied(cursor.value()),
  headers: cursor.headers().map(({ key, value }) => ({ key, value: copied(value) })),
});

/** About the size in a response. */
export const sizeOfRecord = ({ key, value, headers }: FoundRecord): number =>
  headers.reduce(
    (sum, header) => sum + 16 + header.key.length + (header.value?.length ?? 0),
    64 + (key?.length ?? 0) + (value?.length ?? 0),
  );

const copied = (bytes: Uint8Array | null): Uint8Array | null => bytes && new Uint8Array(bytes);

function isUndecided({ log }: Partition, { part, from, firstOffset }: ReadBatch): boolean {
  if (!batchIsTransactional(part, from)) return false;
  const openFrom = log.producers.get(batchProducerId(part, from))?.currentTxnFirstOffset ?? -1;
  return openFrom >= 0 && openFrom <= firstOffset;
}
