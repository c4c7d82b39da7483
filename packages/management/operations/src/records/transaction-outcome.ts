// Finds out whether the transaction of a record is open, committed or aborted.
import { RESPONSE_TIMEOUT_MS, undefinedOnError, type OperationContext } from '../operation-context.ts';
import type { RecordAddress } from '../partitions/partition-names.ts';
import { readRecord, type StoredRecord } from './read-record.ts';

export interface RecordTransaction {
  /**
   * `ended`: committed or aborted. Consumers learn the outcome when an earlier transaction in the partition
   * has ended.
   */
  readonly outcome: 'open' | 'ended' | 'committed' | 'aborted';
  /** Undefined if the producer has a new ID since, or the user must not see it. */
  readonly transactionalId: string | undefined;
}

/** Undefined if the record was written without a transaction. */
export async function transactionOf(
  context: OperationContext,
  name: RecordAddress,
  { isTransactional, producerId }: StoredRecord['batch'],
): Promise<RecordTransaction | undefined> {
  const { admin } = context;
  if (!isTransactional) return undefined;
  const listed = await undefinedOnError(admin.transactions.list({}, { timeoutMs: RESPONSE_TIMEOUT_MS }));
  const known = listed?.transactions.find((each) => each.producerId === producerId);
  return {
    outcome: await outcomeOf(context, name, producerId),
    transactionalId: known?.transactionalId,
  };
}

async function outcomeOf(
  context: OperationContext,
  name: RecordAddress,
  producerId: number,
): Promise<RecordTransaction['outcome']> {
  const { admin } = context;
  const { topic, partition, offset } = name;
  const [stable] = await admin.topics.listOffsets([{ topic, partition, spec: 'end' }], {
    isolationLevel: 'read_committed',
  });
  if (offset < stable!.offset) {
    return (await readRecord(context, name, 'read_committed')) === undefined ? 'aborted' : 'committed';
  }
  const [described] = (await undefinedOnError(admin.topics.describeProducers([{ topic, partition }]))) ?? [];
  const producer = described?.producers.find((each) => each.producerId === producerId);
  const startOffset = producer?.transactionStartOffset ?? 0;
  return startOffset >= 0 && startOffset <= offset ? 'open' : 'ended';
}
