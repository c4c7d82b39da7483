// Decides which records of a log are jobs for a share group: those that match its bindings and its filter,
// and, for `read_committed`, are not in an open or an aborted transaction. Control records are never jobs.

import {
  failure,
  isFailure,
  TidemarkError,
  type Failure,
  type Offset,
  type ProducerId,
} from '@tidemark/core';
import { batchIsTransactional, batchProducerId, type RecordCursor } from '@tidemark/record';
import {
  deliverableBatches,
  intersectSelectors,
  type FetchOutcome,
  type Partition,
  type ReadBatch,
  type RecordSelector,
} from '@tidemark/replica';
import type { ShareGroupSettings } from '../share-partition/share-settings.ts';

export interface JobSelection {
  /**
   * True if `share.isolation.level` is `read_committed`, so records of open and aborted transactions are
   * excluded.
   */
  readonly isCommitted: boolean;
  /**
   * Selects the records that match the group's filter and bindings. Undefined if the group gets all records.
   */
  readonly filter: RecordSelector | undefined;
}

export const COMMITTED_RECORDS: JobSelection = { isCommitted: true, filter: undefined };
export const ALL_RECORDS: JobSelection = { isCommitted: false, filter: undefined };

/**
 * Returns the selection for a group. Pass the group's bindings as `route` if the settings do not include them
 * already.
 */
export const jobSelection = (
  { isolationLevel, rules }: ShareGroupSettings,
  route?: RecordSelector,
): JobSelection => ({
  isCommitted: isolationLevel === 'read_committed',
  filter: intersectSelectors(route, rules?.filter),
});

export const isSelected = ({ filter }: JobSelection, record: RecordCursor): boolean =>
  filter?.matches(record) !== false;

/** The first offset of the open transaction of a producer, or Infinity. */
export function openTransactionOffset(log: Partition['log'], producerId: ProducerId): number {
  const offset = log.producers.get(producerId)?.currentTxnFirstOffset ?? -1;
  return offset < 0 ? Infinity : offset;
}

/** The batches of a read, without control batches and aborted ones. */
export interface SelectedBatches {
  readonly ok: true;
  readonly batches: readonly ReadBatch[];
  /** The subset of `batches` whose transaction is still open. */
  readonly undecided: ReadonlySet<ReadBatch>;
}

const NONE: ReadonlySet<ReadBatch> = new Set();

/**
 * Selects the batches of a read in which open transactions do not matter: a read below the last stable
 * offset, or with `read_uncommitted`.
 */
export const stableBatches = (read: FetchOutcome): SelectedBatches => ({
  ok: true,
  batches: deliverableBatches(read),
  undecided: NONE,
});

/**
 * Selects the batches of a read that starts at `offset`, at or above the last stable offset. Such a read does
 * not report aborted transactions, so this function looks up both aborted and open ones.
 */
export async function unstableBatches(
  log: Partition['log'],
  offset: number,
  read: FetchOutcome,
): Promise<SelectedBatches | Failure> {
  const isOpen = ({ part, from, firstOffset }: ReadBatch): boolean =>
    batchIsTransactional(part, from) &&
    openTransactionOffset(log, batchProducerId(part, from)) <= firstOffset;
  // Collect open transactions before looking up aborted ones. In the opposite order, a transaction that
  // aborts in between would be in neither set, and would look committed.
  const open = new Set(
    deliverableBatches(read)
      .filter(isOpen)
      .map(({ firstOffset }) => firstOffset),
  );
  const aborted = await abortedTransactions(log, offset, read.nextOffset);
  if (isFailure(aborted)) return aborted;
  const batches = deliverableBatches({ ...read, aborted });
  return {
    ok: true,
    batches,
    undecided: new Set(batches.filter(({ firstOffset }) => open.has(firstOffset))),
  };
}

/** The aborted transactions with records from `from` to before `to`, or the storage error of the log. */
export async function abortedTransactions(
  log: Partition['log'],
  from: number,
  to: number,
): Promise<FetchOutcome['aborted'] | Failure> {
  try {
    return await log.abortedTransactions(from as Offset, to as Offset);
  } catch (cause) {
    if (cause instanceof TidemarkError) return failure(cause.error, cause.message);
    throw cause;
  }
}
