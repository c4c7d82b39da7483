// Changes and runs a recurring record without the caller knowing its content. Both need permission to read
// and write its topic.
import { Producer } from '@tidemark/client';
import type { Admin, RecurringRecord, ScheduledContent } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import type { OperationContext } from '../operation-context.ts';
import { formatPartition } from '../partitions/partition-names.ts';

type RecurringId = Pick<RecurringRecord, 'topic' | 'partition' | 'name'>;

/** Rejects with RESOURCE_NOT_FOUND for an unknown name. */
export async function requireRecurring(
  admin: Admin,
  id: RecurringId,
): Promise<RecurringRecord & { readonly content: ScheduledContent }> {
  const record = await admin.schedules.getRecurring(id, id.name);
  if (record === undefined)
    throw new TidemarkError(
      'RESOURCE_NOT_FOUND',
      `${formatPartition(id)} has no recurring record ${id.name}`,
    );
  return record;
}

/**
 * Keeps the content, and by default the time zone. The caller becomes the owner. Returns the next time, in ms
 * since the Unix epoch.
 */
export async function rescheduleRecurring(
  admin: Admin,
  id: RecurringId,
  cron: string,
  timeZone?: string,
): Promise<number> {
  const known = await requireRecurring(admin, id);
  return admin.schedules.putRecurring({
    ...id,
    ...known.content,
    cron,
    timeZone: timeZone ?? known.timeZone,
  });
}

/**
 * Writes one extra copy and returns its offset. The next and the last time of the schedule stay as they are.
 */
export async function runRecurring(context: OperationContext, id: RecurringId): Promise<number> {
  const { topic, partition, content } = await requireRecurring(context.admin, id);
  context.signal.throwIfAborted();
  const producer = new Producer(
    context.clientOptions({ 'linger.ms': 0, 'request.timeout.ms': 5_000, 'delivery.timeout.ms': 15_000 }),
  );
  try {
    return (await producer.send({ topic, partition, ...content })).offset;
  } finally {
    await producer.close();
  }
}
