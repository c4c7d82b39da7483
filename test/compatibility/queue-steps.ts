// Steps that several parts of the fixtures take with their queues.
import type { Admin } from '@tidemark/client/admin';
import { until } from '../eventually.ts';
import { DAY_MS, type FixtureNode } from './fixture-node.ts';

/** The bucket has the jobs of a queue only if it is tiered. */
export const tier = (admin: Admin, name: string): Promise<void> =>
  admin.configs.alter({ resource: { type: 'topic', name }, changes: { 'remote.storage.enable': 'true' } });

/** Runs a worker until it has had `count` jobs. Returns their data. */
export async function work(node: FixtureNode, queue: string, count: number): Promise<unknown[]> {
  const seen: unknown[] = [];
  const worker = node.tidemark.queue(queue).process((job) => void seen.push(job.data), { concurrency: 50 });
  await until(() => seen.length >= count);
  await worker.close();
  return seen;
}

/** A job's `data` in the JSON of a request. */
export const dataOf = (text: string): string => Buffer.from(JSON.stringify(text)).toString('base64');

/** Adds or replaces the job `report` of the queue `debounced`. Its data is the retry ID. */
export const addDebounced = (node: FixtureNode, retryId: string): Promise<unknown> =>
  node.callQueueService('AddJobs', {
    queue: 'debounced',
    jobs: [{ id: 'report', retryId, debounceMs: DAY_MS, data: dataOf(retryId) }],
  });
