// The schedules of a queue. Each is a recurring record in the partition of its key, or in partition 0.
import type { Admin } from '../admin-client.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { partitionForKey } from '../producer/partitioner.ts';
import type { SharedClients } from './shared-clients.ts';
import type { BufferedWrite } from './transaction-buffer.ts';

/** A schedule that `Queue.cron` has created. */
export interface RecurringJob {
  readonly name: string;
  /** The cron expression. In one with six fields, `?` has replaced the `*` of a day field. */
  readonly expression: string;
  /** An IANA name, such as `Europe/Berlin`. */
  readonly timeZone: string;
  /** When the next job is added. */
  readonly nextAt: Date;
}

/**
 * Converts a six-field cron expression from BullMQ's style to Quartz's, which needs `?` in one of the two day
 * fields. Only `*` and named weekdays are converted, because the two styles number weekdays differently.
 */
const withQuartzDays = (expression: string): string =>
  expression
    .replace(/^(\s*(?:[^\s?]+\s+){5})\*\s*$/, '$1?')
    .replace(/^(\s*(?:\S+\s+){3})\*(\s+\S+\s+[a-z]{3}(?:[,-][a-z]{3})*\s*)$/i, '$1?$2');

/** Stores a schedule that adds `record`, once `ensureQueue` has resolved. Resolves with the next time. */
export async function putRecurringJob(
  clients: SharedClients,
  { name, expression, timeZone = 'UTC' }: { name: string; expression: string; timeZone: string | undefined },
  { topic, key = null, value = null, headers }: BufferedWrite['record'],
  ensureQueue: () => Promise<void>,
): Promise<Date> {
  const { admin } = clients.provisioner;
  const deadline = clients.sendDeadline();
  const setUp = ensureQueue().then(async () => {
    const all = await partitionsOf(admin, topic);
    const own = key === null ? 0 : partitionForKey(key, all.length);
    // First remove the schedule from all other partitions, in case its key has changed. If the removal came
    // after the write, two concurrent deployments with different keys could delete each other's schedule and
    // leave none.
    await removeFrom(admin, all.toSpliced(own, 1), name);
    return own;
  });
  await deadline.waitForSetUp(topic, setUp);
  const cron = withQuartzDays(expression);
  const record = { topic, partition: await setUp, name, cron, timeZone, key, value, headers };
  return new Date(await admin.schedules.putRecurring(record, { timeoutMs: deadline.leftMs }));
}

/** Removes a schedule from whichever partition has it. Resolves with false if none has. */
export async function removeRecurringJob(admin: Admin, queue: string, name: string): Promise<boolean> {
  return removeFrom(admin, await partitionsOf(admin, queue), name);
}

/** Lists the schedules of a queue by name. */
export async function listRecurringJobs(admin: Admin, queue: string): Promise<RecurringJob[]> {
  const records = await admin.schedules.listRecurring(await partitionsOf(admin, queue));
  return records
    .map(({ name, cron, timeZone, nextAtMs }) => ({
      name,
      expression: cron,
      timeZone,
      nextAt: new Date(nextAtMs),
    }))
    .sort((one, other) => (one.name < other.name ? -1 : Number(one.name > other.name)));
}

async function partitionsOf({ queues }: Admin, topic: string): Promise<TopicPartition[]> {
  const { partitions } = await queues.describe(topic, { allowStale: true });
  return Array.from({ length: partitions }, (_, partition) => ({ topic, partition }));
}

async function removeFrom(
  { schedules }: Admin,
  partitions: readonly TopicPartition[],
  name: string,
): Promise<boolean> {
  const outcomes = await Promise.all(partitions.map((each) => schedules.cancelRecurring(each, name)));
  return outcomes.includes('CANCELLED');
}
