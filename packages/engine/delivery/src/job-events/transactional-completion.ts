// Accepts a job in the transaction of its worker.

import { failure, isFailure, type Failure } from '@tidemark/core';
import type { Acknowledgement, JobTransaction } from '@tidemark/queue';
import type { LeaderState } from '../share-partition/leader-state.ts';

type Completion = Acknowledgement & { readonly transaction: JobTransaction };

const NO_QUEUE = failure('INVALID_REQUEST', 'only the jobs of a queue can be completed in a transaction');

/**
 * Writes a job's completion as part of the worker's transaction, and resolves when the worker may commit. The
 * call is idempotent, and the state must be loaded.
 *
 * Fails with the errors of `SharePartition.acknowledge` or of a transactional write, and with the retriable
 * CONCURRENT_TRANSACTIONS while another transaction is completing the job.
 */
export async function completeInTransaction(
  state: LeaderState,
  member: string,
  accept: Completion,
): Promise<Failure | undefined> {
  const { store, time } = state;
  const records = state.records!;
  const { journal } = store;
  if (journal === undefined || records.settings.isQueue !== true) return NO_QUEUE;
  const { firstOffset: offset, transaction } = accept;
  let pin = journal.findPin(offset);
  if (pin?.producerId !== transaction.producerId || pin.producerEpoch !== transaction.producerEpoch) {
    const failed =
      store.admit([accept]) ?? records.acknowledge(member, store.withoutRevoked(member, [accept]), time);
    if (failed !== undefined) return failed;
    // A successful acknowledgement does not always pin the job to the transaction: the job may have been
    // cancelled or deleted, or a seek may have revoked its lock.
    pin = pin === undefined && records.isPinned(offset) ? journal.pinned(offset, transaction) : undefined;
    state.changed();
  }
  const unstored = await store.stored();
  if (pin === undefined)
    return failure('INVALID_RECORD_STATE', `the member does not hold the lock of record ${offset} any more`);
  return isFailure(pin.state) ? pin.state : unstored;
}
