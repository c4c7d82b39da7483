// Accepts a job in the transaction of its worker.

import { failure, isFailure, type Failure, type ShardTime } from '@tidemark/core';
import type { Acknowledgement, JobTransaction, SharePartition } from '@tidemark/queue';
import type { ShareStateStore } from '../share-partition/share-state-store.ts';

export type Completion = Acknowledgement & { readonly transaction: JobTransaction };

const NO_QUEUE = failure('INVALID_REQUEST', 'only the jobs of a queue can be completed in a transaction');

/** See `SharePartitionLeader.complete`. `onChange` is called after the records have changed. */
export async function completeInTransaction(
  store: Pick<ShareStateStore, 'admit' | 'journal' | 'stored' | 'withoutRevoked'>,
  records: SharePartition,
  member: string,
  accept: Completion,
  time: ShardTime,
  onChange: () => void,
): Promise<Failure | undefined> {
  const { journal } = store;
  if (journal === undefined || records.settings.isQueue !== true) return NO_QUEUE;
  const { firstOffset: offset, transaction } = accept;
  let pin = journal.pinOf(offset);
  if (pin?.producerId !== transaction.producerId || pin.producerEpoch !== transaction.producerEpoch) {
    const failed =
      store.admit([accept]) ?? records.acknowledge(member, store.withoutRevoked(member, [accept]), time);
    if (failed !== undefined) return failed;
    // The acknowledgement has no error, but pins nothing, if the job was cancelled or deleted, or a seek has revoked its lock.
    pin = pin === undefined && records.isPinned(offset) ? journal.pinned(offset, transaction) : undefined;
    onChange();
  }
  const unstored = await store.stored();
  if (pin === undefined)
    return failure('INVALID_RECORD_STATE', `the member does not hold the lock of record ${offset} any more`);
  return isFailure(pin.state) ? pin.state : unstored;
}
