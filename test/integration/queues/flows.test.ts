// Flows with real logs: their size, retention, and the offset from which a new leader reads them.
import { expect } from 'chai';
import { connect, type Tidemark } from '@tidemark/client';
import { TestBroker } from '../../../packages/server/broker/test/harness.ts';
import { until } from '../../eventually.ts';

const SETTINGS = {
  'log.retention.check.interval.ms': '100',
  'share.coordinator.state.topic.num.partitions': '1',
};

describe('a flow on a real broker @extended', function () {
  this.timeout(120_000);
  let broker: TestBroker;
  let tidemark: Tidemark;

  /** A parent returns the sum of the results of its children, which return their data. */
  async function start(age: string, folder?: string) {
    broker = await TestBroker.start(SETTINGS, folder);
    tidemark = connect(`127.0.0.1:${broker.port}`);
    const parents = tidemark.queue<number, number>('parents', { keepFinished: { age } });
    const children = tidemark.queue<number, number>('children', { keepFinished: { age } });
    parents.process(async (job) =>
      (await job.children<number>()).reduce((sum, { result }) => sum + result, 0),
    );
    children.process(({ data }) => data, { concurrency: 100 });
    const add = (id: string, count: number) =>
      tidemark.addFlow({
        queue: parents,
        id,
        children: [
          { queue: children, id: `last of ${id}`, data: 1, delay: '1h' },
          ...Array.from({ length: count - 1 }, () => ({ queue: children, data: 1 })),
        ],
      });
    const untilEnded = (id: string, count: number) =>
      until(async () => (await parents.find(id))!.children!.ended === count);
    return { parents, children, add, untilEnded };
  }

  afterEach(async () => {
    await tidemark.close();
    await broker.stop();
  });

  it('has 10,000 children, and continues after a restart', async () => {
    const before = await start('1d');
    await before.add('small', 2);
    await before.add('large', 10_000);
    await before.untilEnded('large', 9_999);
    await Promise.all(Array.from({ length: 6_000 }, () => before.parents.add(0)));
    await until(async () => (await before.parents.counts()).waiting === 0);
    await tidemark.close();
    await broker.stop(true);
    const { parents, children } = await start('1d', broker.folder);
    for (const id of ['small', 'large']) await children.runNow(`last of ${id}`);
    expect([await parents.wait('small'), await parents.wait('large')]).to.deep.equal([2, 10_000]);
  });

  it('keeps the results of its children beyond keepFinished, until their parent ends', async () => {
    const { parents, children, add, untilEnded } = await start('1s');
    await add('root', 3);
    await untilEnded('root', 2);
    // Retention passes over both event logs.
    for (let round = 0; round < 2; round++) {
      const { id } = await children.add(0);
      await until(async () => (await children.find(id)) === undefined);
    }
    const result = parents.wait('root');
    await children.runNow('last of root');
    expect(await result).to.equal(3);
    await until(async () => (await parents.find('root')) === undefined);
  });
});
