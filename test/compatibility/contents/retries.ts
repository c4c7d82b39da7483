// What the calls of `tidemark.v1` and the workers of topics store about retries, and recurring jobs.
import { expect } from 'chai';
import { until } from '../../eventually.ts';
import type { Content } from '../content.ts';
import { DAY_MS, HOUR_MS, WRITTEN_AT_MS, type FixtureNode } from '../fixture-node.ts';
import { addDebounced, dataOf, tier, work } from '../queue-steps.ts';

export const jobsWithBothIds: Content = {
  name: 'jobs with both an ID and a retry ID',
  since: '0.2.0',
  isInBucket: true,
  async write(node) {
    await node.admin.queues.create('debounced', { partitions: 1 });
    await tier(node.admin, 'debounced');
    for (const retryId of ['older', 'newer']) await addDebounced(node, retryId);
  },
  // Retry IDs have expired by now, so `crashed-node.ts` checks that they are recognized.
  async check({ tidemark }) {
    const queue = tidemark.queue('debounced');
    expect(await queue.find('report')).to.include({ data: 'newer', state: 'delayed' });
    expect(await queue.counts()).to.include({ delayed: 1 });
  },
};

const addFlow = (node: FixtureNode, retryId: string) =>
  node.callQueueService('AddFlow', {
    jobs: [
      { queue: 'retried-flows', job: { id: 'root', retryId } },
      { queue: 'retried-flows', job: { id: 'child' }, parent: 0 },
    ],
  });

export const flowWithRetryId: Content = {
  name: 'the retry ID of a flow',
  since: '0.2.0',
  async write(node) {
    await node.admin.queues.create('retried-flows', { partitions: 1, deduplicationWindow: DAY_MS });
    await addFlow(node, 'first');
  },
  async check(node) {
    expect(await addFlow(node, 'first'))
      .to.include({ id: 'root' })
      .and.not.include({ duplicate: true });
    expect(await addFlow(node, 'another')).to.include({ id: 'root', duplicate: true });
  },
};

const RETRIES = { attempts: 5, backoff: HOUR_MS };

async function noteOf({ admin }: FixtureNode): Promise<string> {
  const [committed] = await admin.groups.listOffsets('attempting');
  return committed?.metadata ?? '';
}

export const attempts: Content = {
  name: "the attempts of a record in its group's offset",
  since: '0.2.0',
  isInBucket: true,
  async write(node) {
    const topic = node.tidemark.topic<string>('attempted', { partitions: 1 });
    await topic.send('failing');
    await tier(node.admin, 'attempted');
    let hasFailed = false;
    const fail = (): never => {
      hasFailed = true;
      throw new Error('try again');
    };
    const worker = topic.process('attempting', fail, RETRIES);
    await until(async () => hasFailed && (await noteOf(node)).includes('"delayMs"'));
    await worker.close();
  },
  async check(node) {
    expect(await noteOf(node)).to.include('"attempts":1');
  },
  async checkLater({ tidemark }) {
    const seen: number[] = [];
    tidemark.topic('attempted').process('attempting', ({ attempt }) => void seen.push(attempt), RETRIES);
    await until(() => seen.length > 0);
    expect(seen).to.deep.equal([2]);
  },
};

/** The day after the fixtures were written, at 07:30 in Berlin. */
const RECURRING = { name: 'weekly', cron: '30 7 * * TUE', timeZone: 'Europe/Berlin' };

export const recurringJobs: Content = {
  name: 'a recurring job of QueueService',
  since: '0.2.0',
  isInBucket: true,
  async write(node) {
    await node.admin.queues.create('recurring', { partitions: 1 });
    await node.callQueueService('PutRecurringJob', {
      queue: 'recurring',
      ...RECURRING,
      job: { key: 'ann', data: dataOf('recurring') },
    });
  },
  async check(node) {
    expect(await node.callQueueService('ListRecurringJobs', { queue: 'recurring' })).to.deep.include({
      schedules: [{ ...RECURRING, nextAtMs: `${WRITTEN_AT_MS + DAY_MS + 6.5 * HOUR_MS}` }],
    });
  },
  async checkLater(node) {
    expect(await work(node, 'recurring', 1)).to.deep.equal(['recurring']);
  },
};
