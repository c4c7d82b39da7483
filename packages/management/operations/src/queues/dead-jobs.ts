// Resends or discards the dead jobs of a queue.
import type { Admin } from '@tidemark/client/admin';
import { formatRecordAddress, type RecordAddress } from '../partitions/partition-names.ts';
import { requireQueue } from './queues.ts';

/** `notOpen` names the records and IDs that are not dead jobs, or were already resent or discarded. */
export async function closeDeadJobs(
  admin: Admin,
  queue: string,
  action: 'discard' | 'resend',
  jobs: 'all' | { readonly locations: readonly RecordAddress[]; readonly ids: readonly string[] },
): Promise<{ readonly count: number; readonly notOpen: readonly string[] }> {
  await requireQueue(admin, queue);
  if (jobs === 'all') return { count: await admin.queues.closeDeadJobs(queue, action), notOpen: [] };
  const { locations, ids } = jobs;
  const notOpen: string[] = [];
  let closed = 0;
  for (const record of locations) {
    if (await admin.queues.closeDeadJob(queue, action, { record })) closed++;
    else notOpen.push(formatRecordAddress(record));
  }
  for (const id of new Set(ids)) {
    const job = await admin.queues.findJob(queue, id);
    if (job?.state === 'dead' && (await admin.queues.closeDeadJob(queue, action, job))) closed++;
    else notOpen.push(id);
  }
  return { count: closed, notOpen };
}
