// The calls of QueueService for recurring jobs.
import { expect } from 'chai';
import { encodeUtf8 } from '@tidemark/core';
import { queueService } from '@tidemark/grpc';
import type { PutRecurringJobRequest } from '@tidemark/messages';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

const queue = 'jobs';
const LONG = { timeoutMs: 20_000 };

const broker = (fixture: ClientFixture, at = 0) =>
  fixture.main.options.transport!(fixture.network.addresses[at]!);

const put = (fixture: ClientFixture, schedule: PutRecurringJobRequest, at = 0) =>
  broker(fixture, at).unary(queueService.PutRecurringJob, { queue, ...schedule }, LONG);

const list = async (fixture: ClientFixture, after = '') =>
  (await broker(fixture).unary(queueService.ListRecurringJobs, { queue, after }, LONG)).schedules;

const remove = async (fixture: ClientFixture, name: string) =>
  (await broker(fixture).unary(queueService.DeleteRecurringJob, { queue, name }, LONG)).found;

describe('a recurring job of QueueService', () => {
  it('is listed once by name, also after its key has changed, until it is deleted', () =>
    ClientFixture.run(async (fixture) => {
      expect([await list(fixture), await remove(fixture, 'a')]).to.deep.equal([[], false]);
      await fixture.admin.queues.create(queue, { partitions: 3 });
      for (const key of ['x', 'y', 'z', '']) await put(fixture, { name: 'b', cron: '@daily', job: { key } });
      const schedule = { name: 'a', cron: '0 7 1 1 *', timeZone: 'Europe/Berlin' };
      const { nextAtMs } = await put(fixture, schedule);
      const [first, ...others] = await list(fixture);
      expect(first).to.deep.equal({ ...schedule, nextAtMs });
      expect(others.map(({ name, timeZone }) => `${name} ${timeZone}`)).to.deep.equal(['b UTC']);
      expect(await list(fixture, 'a')).to.deep.equal(others);
      expect([await remove(fixture, 'b'), await remove(fixture, 'b')]).to.deep.equal([true, false]);
      expect(await list(fixture)).to.deep.equal([first]);
    }));

  it('is listed in pages and deleted in a queue with many partitions @extended', () =>
    ClientFixture.run(
      async (fixture) => {
        await fixture.admin.queues.create(queue, { partitions: 34 });
        const names = Array.from({ length: 1_002 }, (_, at) => `${10_000 + at}`);
        for (const [at, name] of names.entries())
          await fixture.admin.schedules.putRecurring({
            topic: queue,
            partition: at % 34,
            name,
            cron: '@yearly',
          });
        const listed = async (after: string) => (await list(fixture, after)).map(({ name }) => name);
        expect(await listed('')).to.deep.equal(names.slice(0, 1_000));
        expect(await listed(names[999]!)).to.deep.equal(names.slice(1_000));
        expect([await remove(fixture, names[0]!), await remove(fixture, names[33]!)]).to.deep.equal([
          true,
          true,
        ]);
        expect(await listed(''))
          .to.have.length(1_000)
          .and.include(names.at(-1));
      },
      { segmentBytes: 1_000_000, maxEvents: 2_000_000 },
    ));

  it('runs once at each time while all brokers put it again and again', () =>
    ClientFixture.run(
      async (fixture) => {
        const schedule = { name: 'tick', cron: '* * * * * *' };
        const { nextAtMs: firstMs } = await put(fixture, schedule);
        // A header that differs each time, such as that of a trace, must not matter either.
        for (let round = 0, nextMs = firstMs; nextMs < firstMs + 3_000; round++) {
          const job = { headers: [{ key: 'round', value: encodeUtf8(`${round}`) }] };
          nextMs = (await put(fixture, { ...schedule, job }, round % 3)).nextAtMs;
          await fixture.pause(40);
        }
        await remove(fixture, 'tick');
        await fixture.pause(1_500);
        expect(await fixture.admin.queues.listJobs(queue, 'waiting')).to.have.length(3);
      },
      { maxEvents: 1_000_000 },
    ));

  it('is refused with an ID, a due time or an invalid expression', () =>
    ClientFixture.run(async (fixture) => {
      for (const job of [{ id: 'a' }, { retryId: 'a' }, { delayMs: 0 }, { deliverAtMs: 1 }])
        expect(await failureOf(put(fixture, { name: 'a', cron: '@daily', job }))).to.contain(
          'each run is a new',
        );
      expect(await failureOf(put(fixture, { name: 'a', cron: 'often' }))).to.contain('INVALID_REQUEST');
    }));
});
