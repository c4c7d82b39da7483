// Delivers finished records to their share group again, even accepted ones. It neither needs nor closes dead
// letters.
import type { Admin, RecordsToRedeliver, ShareRecordState } from '@tidemark/client/admin';
import type { OperationContext } from '../operation-context.ts';
import { OperationError } from '../operation-error.ts';
import { formatPartition, type RecordAddress } from '../partitions/partition-names.ts';

/**
 * Number of records per request. Brokers accept 5,000, but smaller requests let a call make progress before
 * it is interrupted.
 */
const BATCH_RECORDS = 500;

export async function redeliverRecords(
  { admin, signal }: OperationContext,
  groupId: string,
  records: readonly RecordAddress[],
): Promise<void> {
  // The batches are sent sequentially, so that an error can say which records are left.
  const done: RecordsToRedeliver[] = [];
  for (const each of toBatches(records)) {
    try {
      await requireFinished(admin, groupId, each);
      // Nothing is sent after an abort. The caller may already be retrying, so the records could be delivered
      // twice.
      if (signal.aborted) throw new OperationError({ type: 'aborted' }, 'interrupted');
      await admin.groups.redeliverRecords(groupId, [each]);
    } catch (thrown) {
      throw explained(thrown, groupId, each, done);
    }
    done.push(each);
  }
}

function toBatches(records: readonly RecordAddress[]): readonly RecordsToRedeliver[] {
  const byPartition = new Map<string, { topic: string; partition: number; offsets: Set<number> }>();
  for (const { topic, partition, offset } of records) {
    const name = formatPartition({ topic, partition });
    if (!byPartition.has(name)) byPartition.set(name, { topic, partition, offsets: new Set() });
    byPartition.get(name)!.offsets.add(offset);
  }
  const batches: RecordsToRedeliver[] = [];
  for (const { offsets, ...partition } of byPartition.values()) {
    for (const left = [...offsets]; left.length > 0;)
      batches.push({ ...partition, offsets: left.splice(0, BATCH_RECORDS) });
  }
  return batches;
}

const UNFINISHED: ReadonlySet<ShareRecordState> = new Set(['available', 'acquired', 'waiting', 'blocked']);

/**
 * Throws unless the group has finished all of these records. The broker would silently ignore an unfinished
 * record, which either does not exist yet or will be delivered anyway.
 */
async function requireFinished(
  admin: Admin,
  groupId: string,
  { topic, partition, offsets }: RecordsToRedeliver,
): Promise<void> {
  for (const offset of offsets) {
    const { state } = await admin.groups.describeShareRecord(groupId, { topic, partition, offset });
    if (!UNFINISHED.has(state)) continue;
    const record = `${topic}:${partition}:${offset}`;
    throw new OperationError(
      { type: 'record-not-finished', groupId },
      `record ${record} does not exist, or group ${groupId} has not finished it`,
    );
  }
}

function explained(
  thrown: unknown,
  groupId: string,
  { topic, partition }: RecordsToRedeliver,
  done: readonly RecordsToRedeliver[],
): unknown {
  const message = thrown instanceof Error ? thrown.message : String(thrown);
  const { error } = thrown as { readonly error?: string };
  if (error === 'RESOURCE_NOT_FOUND') {
    return new OperationError(
      { type: 'unknown-share-group' },
      `no share group ${groupId} reads ${topic}:${partition}`,
      { cause: thrown },
    );
  }
  const isDeleted = error === 'OFFSET_OUT_OF_RANGE';
  const own = done.filter((each) => each.topic === topic && each.partition === partition);
  const others = new Set(done.filter((each) => !own.includes(each)).map(formatPartition)).size;
  const before = others === 0 ? '' : `; the records of ${others} other partitions were sent`;
  const sent =
    own.length === 0
      ? `no record of ${topic}:${partition} was`
      : `only the first ${own.length * BATCH_RECORDS} records of ${topic}:${partition} were`;
  return new OperationError(
    { type: isDeleted ? 'original-deleted' : 'resend-failed' },
    `${sent} sent again: ${message}${before}`,
    { cause: thrown },
  );
}
