// The IDs of jobs that are added without one.
import { expect } from 'chai';
import { connect, UnrecoverableError, type Tidemark } from '@tidemark/client';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

const scenario = (body: (fixture: ClientFixture, tidemark: Tidemark) => Promise<void>) => (): Promise<void> =>
  ClientFixture.run(async (fixture) => {
    const { brokers, clock, random, transport } = fixture.process('application').options;
    const tidemark = connect(brokers, { clock, random, transport, onError: () => undefined });
    await body(fixture, tidemark);
    await tidemark.close();
  });

describe('a derived job ID', () => {
  it(
    'stays the same when the job becomes due, dies and is resent @extended',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue('jobs', { partitions: 3 });
      const { id } = await queue.add('late', { delay: '1s' });
      const state = async () => (await queue.find(id))?.state;
      expect(await state()).to.equal('delayed');
      await fixture.until(async () => (await state()) === 'waiting');
      const seen: string[] = [];
      for (let round = 1; round <= 2; round++) {
        const worker = queue.process((job) => {
          seen.push(job.id);
          throw new UnrecoverableError('no');
        });
        await fixture.until(async () => (await queue.list('dead')).length === 1);
        await worker.close();
        expect(await queue.resend((await queue.find(id))!)).to.equal(true);
        expect((await queue.list('waiting')).map((job) => job.id)).to.deep.equal([id]);
        expect(await state()).to.equal('waiting');
      }
      expect(seen).to.deep.equal([id, id]);
      expect(await queue.cancel(id)).to.equal('cancelled');
    }),
  );

  it(
    'cancels a waiting or delayed job for good, also before the first worker @extended',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue('jobs');
      const jobs = [await queue.add('waiting'), await queue.add('delayed', { delay: '3s' })];
      const kept = await queue.add('kept');
      for (const { id } of jobs)
        expect([await queue.cancel(id), await queue.cancel(id)]).to.deep.equal(['cancelled', 'not-found']);
      await fixture.restartBrokers();
      const seen: unknown[] = [];
      queue.process(({ data }) => void seen.push(data));
      await fixture.pause(10_000);
      expect([seen, await queue.cancel(kept.id)]).to.deep.equal([['kept'], 'finished']);
    }),
  );

  it(
    'is known after the commit of a transaction, names jobs of bound topics, and cannot be chosen @extended',
    scenario(async (_fixture, tidemark) => {
      const queue = tidemark.queue('jobs');
      const { id } = await tidemark.transaction(async (transaction) => {
        const added = await queue.add('own', { transaction });
        expect(() => added.id).to.throw('no ID until its transaction is committed');
        return added;
      });
      await queue.bind('orders', '#');
      await tidemark.topic('orders').send('bound', { routingKey: 'paid' });
      const listed = await queue.list('waiting');
      expect([listed.length, listed[0]!.id]).to.deep.equal([2, id]);
      for (const job of listed) expect(await queue.find(job.id)).to.include({ data: job.data });
      expect(await queue.find(`${id}7`)).to.equal(undefined);
      expect(await failureOf(queue.add('other', { id }))).to.contain('add a prefix');
    }),
  );
});
