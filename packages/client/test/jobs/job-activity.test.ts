// What the console shows about the jobs that have ended: counts for each minute, and the latest completed
// jobs.
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { ClientFixture } from '@tidemark/simulation/fixtures';

describe('the recent jobs of a queue @extended', () => {
  it('are counted once and listed from the latest on, also by a new leader', () =>
    ClientFixture.run(async (fixture) => {
      const { brokers, clock, random, transport } = fixture.process('worker').options;
      const tidemark = connect(brokers, { clock, random, transport, onError: () => undefined });
      const queue = tidemark.queue<number, number>('jobs', { partitions: 1, attempts: 1 });
      const { queues } = fixture.admin;
      queue.process(({ data }) => (data < 0 ? Promise.reject(new Error('negative')) : data));
      const run = (numbers: readonly number[]) =>
        Promise.allSettled(numbers.map(async (data) => queue.wait((await queue.add(data)).id)));
      const totals = async (): Promise<number[]> => {
        const minutes = await queues.recentActivity('jobs');
        expect(minutes.map(({ isPartial }) => isPartial).indexOf(true)).to.equal(59);
        return (['completed', 'failed'] as const).map((type) =>
          minutes.reduce((sum, each) => sum + each[type], 0),
        );
      };
      await run([1, 2, 3]);
      expect(await totals()).to.deep.equal([3, 0]);
      await run([...new Array<number>(30).fill(-1), 4, 5]);
      expect([await totals(), await totals()]).to.deep.equal([
        [5, 30],
        [5, 30],
      ]);
      await fixture.restartBrokers();
      expect(await totals()).to.deep.equal([5, 30]);

      const pages: unknown[][] = [];
      for (let after: { readonly position: string } | undefined; pages.at(-1)?.length !== 0;) {
        const page = await queues.listCompletedJobs('jobs', { limit: 3, after, newestFirst: true });
        pages.push(page.map(({ result }) => result));
        after = page.at(-1);
      }
      expect(pages).to.deep.equal([[5, 4, 3], [2, 1], []]);
    }));
});
