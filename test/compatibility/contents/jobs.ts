// `__share_group_state`, the event logs and dead letters of queues, and `__schedules`.
import { expect } from 'chai';
import { UnrecoverableError } from '@tidemark/client';
import { until } from '../../eventually.ts';
import type { Content } from '../content.ts';
import { DAY_MS, HOUR_MS, WRITTEN_AT_MS } from '../fixture-node.ts';
import { tier, work } from '../queue-steps.ts';

/** The real stack has the paths of the machine that writes the fixtures. */
const withFixedStack = (error: Error): Error => Object.assign(error, { stack: 'at handler' });

const OPTIONS = {
  attempts: 3,
  backoff: HOUR_MS,
  rateLimit: { max: 100, per: HOUR_MS },
  maxActive: 5,
  deduplicationWindow: DAY_MS,
};
const STATES = {
  completed: 'completed',
  dead: 'dead',
  retrying: 'retrying',
  cancelled: 'cancelled',
  delayed: 'delayed',
  waiting: 'waiting',
};

export const queues: Content = {
  name: 'a paused queue with limits, and jobs in every state',
  since: '0.1.0',
  isInBucket: true,
  async write({ admin, tidemark }) {
    const queue = tidemark.queue<string>('mails', { ...OPTIONS, partitions: 1 });
    for (const id of ['completed', 'dead', 'discarded', 'retrying'])
      await queue.add(id, { id, name: 'mail' });
    const worker = queue.process((job) => {
      if (job.data === 'retrying') throw withFixedStack(new Error('try again'));
      if (job.data !== 'completed') throw withFixedStack(new UnrecoverableError('no such address'));
      job.progress(40);
      job.log('connected');
      return { sent: true };
    });
    await until(async () => {
      const { dead, retrying } = await queue.counts();
      return dead === 2 && retrying === 1;
    });
    await worker.close();
    await queue.discard('discarded');
    await queue.pause();
    await queue.add('waiting', { id: 'waiting', key: 'ann', priority: 9, attempts: 7, timeout: '1m' });
    await queue.add('cancelled', { id: 'cancelled' });
    await queue.cancel('cancelled');
    await queue.add('delayed', { id: 'delayed', delay: DAY_MS });
    await until(async () => (await queue.counts()).delayed === 1);
    await tier(admin, 'mails');
  },
  async check({ admin, tidemark }) {
    expect((await admin.queues.describe('mails')).options).to.deep.include({ ...OPTIONS, paused: true });
    const queue = tidemark.queue<string>('mails');
    expect(await queue.counts()).to.include({ waiting: 1, delayed: 1, active: 0, retrying: 1, dead: 1 });
    for (const [id, state] of Object.entries(STATES)) expect(await queue.find(id), id).to.include({ state });
    const completed = (await queue.find('completed'))!;
    expect(completed).to.deep.include({ name: 'mail', result: { sent: true }, progress: 40 });
    expect(completed.logs.map(({ line }) => line)).to.deep.equal(['connected']);
    expect((await queue.find('retrying'))!.failures[0]).to.include({
      error: 'try again',
      stack: 'at handler',
    });
    expect(await queue.find('dead')).to.include({ data: 'dead', lastError: 'no such address' });
    expect(await queue.find('waiting')).to.include({ data: 'waiting', key: 'ann' });
    expect(await queue.add('again', { id: 'completed' })).to.include({ isDuplicate: true });
  },
  async checkLater(node) {
    const queue = node.tidemark.queue('mails');
    expect(await queue.resend('dead')).to.equal(true);
    await queue.resume();
    expect(await work(node, 'mails', 4)).to.have.members(['waiting', 'retrying', 'delayed', 'dead']);
  },
};

export const activeJob: Content = {
  name: 'the lock of a running job',
  since: '0.1.0',
  async write({ tidemark }) {
    const queue = tidemark.queue<string>('running', { partitions: 1, maxActive: 1 });
    await queue.add('running', { id: 'running' });
    await new Promise<void>((started) => queue.process(() => new Promise(() => started())));
  },
  async check({ tidemark }) {
    // The state depends on whether the lock has expired by now.
    expect(await tidemark.queue('running').find('running')).to.include({ data: 'running', attempts: 1 });
  },
};

/** Every second job fails, so that their states cannot be joined, and fill pages. */
const MANY = Array.from({ length: 400 }, (_, index) => index);
const FAILING = MANY.filter((index) => index % 2 === 0);

export const statePages: Content = {
  name: 'a queue with hundreds of unfinished jobs',
  since: '0.1.0',
  async write({ tidemark }) {
    const queue = tidemark.queue<number>('many', { partitions: 1, backoff: HOUR_MS });
    await Promise.all(MANY.map((index) => queue.add(index)));
    const worker = queue.process(
      ({ data }) => {
        if (FAILING.includes(data)) throw withFixedStack(new Error('try again'));
      },
      { concurrency: 50 },
    );
    await until(async () => {
      const { waiting, active } = await queue.counts();
      return waiting + active === 0;
    });
    await worker.close();
  },
  async check({ tidemark }) {
    expect(await tidemark.queue('many').counts()).to.include({ waiting: 0, retrying: FAILING.length });
  },
  async checkLater(node) {
    expect(await work(node, 'many', FAILING.length)).to.have.members(FAILING);
  },
};

export const flows: Content = {
  name: 'a flow with a completed and a waiting child',
  since: '0.1.0',
  isInBucket: true,
  async write({ admin, tidemark }) {
    for (const name of ['parents', 'early', 'late']) {
      await admin.queues.create(name, { partitions: 1 });
      await tier(admin, name);
    }
    const children = ['early', 'late'].map((queue) => ({ queue, id: queue, data: queue }));
    await tidemark.addFlow({ queue: 'parents', id: 'parent', data: 'parent', children });
    const worker = tidemark.queue('early').process(() => 'early result');
    await until(async () => (await tidemark.queue('parents').find('parent'))?.children?.ended === 1);
    await worker.close();
  },
  async check({ tidemark }) {
    const parents = tidemark.queue('parents');
    expect(await parents.find('parent')).to.nested.include({
      state: 'waiting-children',
      'children.total': 2,
    });
    tidemark.queue('late').process(() => 'late result');
    parents.process(async (job) => (await job.children()).map(({ result }) => result));
    expect(await parents.wait('parent', { timeout: '2m' })).to.deep.equal(['early result', 'late result']);
  },
};

const SCHEDULED = { topic: 'scheduled', partition: 0 };
const DUE_AT_MS = WRITTEN_AT_MS + HOUR_MS;
/** The day after the fixtures were written, at 07:30 in Berlin. */
const RECURRING = { name: 'weekly', cron: '30 7 * * TUE', timeZone: 'Europe/Berlin' };

export const schedules: Content = {
  name: 'delivered, moved, cancelled and recurring records',
  since: '0.1.0',
  isInBucket: true,
  async write(node) {
    const { topics, schedules: calls } = node.admin;
    await topics.create({ name: SCHEDULED.topic, partitions: 1 });
    const send = (value: string, delayMs: number) => node.plain.send({ ...SCHEDULED, value, delayMs });
    await send('delivered', 100);
    await calls.reschedule(await send('moved', 30 * DAY_MS), DUE_AT_MS);
    await calls.cancel(await send('cancelled', HOUR_MS));
    await calls.putRecurring({ ...SCHEDULED, ...RECURRING, value: 'recurring' });
    await node.readUntil(SCHEDULED.topic, 'delivered');
  },
  async check({ admin }) {
    expect((await admin.schedules.list(SCHEDULED)).map(({ deliverAtMs }) => deliverAtMs)).to.deep.equal([
      DUE_AT_MS,
    ]);
    const [recurring] = await admin.schedules.listRecurring(SCHEDULED);
    expect(recurring).to.include({ ...RECURRING, nextAtMs: WRITTEN_AT_MS + DAY_MS + 6.5 * HOUR_MS });
  },
  async checkLater(node) {
    expect(await node.valuesUntil(SCHEDULED.topic, 'recurring')).to.deep.equal([
      'delivered',
      'moved',
      'recurring',
    ]);
  },
};
