// A postponed job has not failed, so every call treats it as delayed.
import { expect } from 'chai';
import { connect, Postpone, RetryAfter } from '@tidemark/client';
import { ClientFixture } from '@tidemark/simulation/fixtures';

/**
 * The jobs `a` and `c` are postponed, `c` after a failure. `b` and `d` are added with a delay, and `e` has
 * failed.
 */
async function setUp(fixture: ClientFixture) {
  const { brokers, clock, random, transport } = fixture.main.options;
  const queue = connect(brokers, { clock, random, transport, onError: () => undefined }).queue('jobs', {
    partitions: 1,
  });
  for (const id of 'abcde') await queue.add(0, { id, delay: 'bd'.includes(id) ? '1h' : undefined });
  let runs = 0;
  const worker = queue.process(({ id, attempt }) => {
    runs += 1;
    if (id === 'e') throw new RetryAfter('1h');
    throw id === 'c' && attempt === 1 ? new RetryAfter(0) : new Postpone('1h');
  });
  await fixture.until(() => runs === 4);
  await worker.close();
  return queue;
}

describe('a postponed job', () => {
  it('is delayed, also after an earlier failure and for the next leader @extended', () =>
    ClientFixture.run(async (fixture) => {
      const queue = await setUp(fixture);
      const counts = { delayed: 4, retrying: 1, waiting: 0 };
      expect(await queue.counts()).to.include(counts);
      await fixture.restartBrokers();
      expect(await queue.counts()).to.include(counts);
      expect(await queue.find('c')).to.include({ state: 'delayed', isPostponed: true, attempts: 1 });
      const first = await queue.list('delayed', { limit: 2 });
      const pages = [
        first,
        await queue.list('delayed', { after: first.at(-1) }),
        await queue.list('retrying'),
      ];
      expect(pages.map((jobs) => jobs.map(({ id }) => id).join())).to.deep.equal(['a,b', 'c,d', 'e']);
      expect([await queue.runNow('c'), await queue.cancel('a')]).to.deep.equal([true, 'cancelled']);
      expect(await queue.counts()).to.include({ delayed: 2, retrying: 1, waiting: 1 });
      queue.process(() => Promise.reject(new RetryAfter('1h')));
      await fixture.until(async () => (await queue.find('c'))!.state === 'retrying');
    }));

  it('is drained only with the other delayed jobs', () =>
    ClientFixture.run(async (fixture) => {
      const queue = await setUp(fixture);
      await queue.drain();
      expect(await queue.counts()).to.include({ delayed: 4, retrying: 0 });
      await queue.drain({ delayed: true });
      expect(await queue.counts()).to.include({ delayed: 0 });
    }));
});
