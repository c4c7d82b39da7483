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

/** The first `limit` schedules whose names sort after `after`. */
export interface RecurringJobPage {
  readonly after: string;
  readonly limit: number;
}

/** Brokers run this code for QueueService, so the memory of a call must not grow with the queue. */
const PARTITIONS_AT_ONCE = 32;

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

/** Lists the schedules of a queue by name. It keeps only the page in memory, and one group of partitions. */
export async function listRecurringJobs(
  admin: Admin,
  queue: string,
  { after, limit }: RecurringJobPage,
): Promise<RecurringJob[]> {
  let page: RecurringJob[] = [];
  for (const group of inGroups(await partitionsOf(admin, queue))) {
    for (const { name, cron, timeZone, nextAtMs } of await admin.schedules.listRecurring(group))
      if (name > after) page.push({ name, expression: cron, timeZone, nextAt: new Date(nextAtMs) });
    page = page
      .sort((one, other) => (one.name < other.name ? -1 : Number(one.name > other.name)))
      .slice(0, limit);
  }
  return page;
}

function* inGroups(partitions: readonly TopicPartition[]): Generator<TopicPartition[]> {
  for (let at = 0; at < partitions.length; at += PARTITIONS_AT_ONCE)
    yield partitions.slice(at, at + PARTITIONS_AT_ONCE);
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
  let isFound = false;
  for (const group of inGroups(partitions)) {
    const outcomes = await Promise.all(group.map((each) => schedules.cancelRecurring(each, name)));
    isFound ||= outcomes.includes('CANCELLED');
  }
  return isFound;
}
