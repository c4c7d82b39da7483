// What the data and headers of jobs and records mean, and what a failing deserializer causes.
import { expect } from 'chai';
import { jsonDeserializer, Postpone, RetryAfter, TOMBSTONE } from '@tidemark/client';
import { rejection } from '../fixture.ts';
import { collected, connectScenario } from './connect-scenario.ts';

const BIG = 2n ** 63n + 1n;

describe('data of connect()', () => {
  connectScenario('is a tombstone only for TOMBSTONE and undefined', async ({ tidemark }) => {
    const topic = tidemark.topic('prices', { partitions: 1 });
    for (const data of [TOMBSTONE, undefined, null]) await topic.send(data, { key: 'tea' });
    const read = (await collected(topic.read())).map(({ data, isTombstone }) => [data, isTombstone]);
    expect(read).to.deep.equal([
      [undefined, true],
      [undefined, true],
      [null, false],
    ]);
    expect((await rejection(tidemark.queue('jobs').add(TOMBSTONE))).message).to.contain('only for topics');
    expect((await rejection(topic.send(1, { key: '\ud800' }))).message).to.contain('lone surrogate');
  });

  connectScenario('has exact integers in jobs, results and progress', async ({ tidemark }) => {
    const queue = tidemark.queue<bigint>('jobs');
    queue.process(({ data, progress }) => (progress(data + 1n), [data + 2n, undefined]));
    const { id } = await queue.add(BIG);
    expect(await queue.wait(id)).to.deep.equal([BIG + 2n, null]);
    expect(await queue.find(id)).to.include({ data: BIG, progress: BIG + 1n });
  });

  connectScenario("has headers without Tidemark's own", async ({ tidemark }) => {
    const queue = tidemark.queue('jobs');
    queue.process(({ headers }) => Object.entries(headers).map(([key, value]) => [key, value && [...value]]));
    const headers = { bytes: Uint8Array.of(255), none: null };
    await queue.add(1, { id: 'a', name: 'named', attempts: 2, headers });
    expect(await queue.wait('a')).to.deep.equal([
      ['bytes', [255]],
      ['none', null],
    ]);
    const asMap = queue.add(1, { headers: new Map([['a', 'b']]) as never });
    expect((await rejection(asMap)).message).to.contain('Object.fromEntries');
  });
});

describe('a deserializer that says "later"', () => {
  for (const kind of ['job', 'record'])
    connectScenario(`delays a ${kind} without using an attempt`, async ({ fixture, tidemark, errors }) => {
      const outages = [new Postpone('2s'), new RetryAfter('2s'), new RetryAfter('2s')];
      const deserializer = (bytes: Uint8Array): unknown => {
        if (outages.length > 0) throw outages.shift()!;
        return jsonDeserializer(bytes);
      };
      const attempts: number[] = [];
      const handler = ({ attempt }: { readonly attempt: number }) => attempts.push(attempt);
      const startMs = fixture.nowMs;
      if (kind === 'job') {
        const queue = tidemark.queue('jobs', { deserializer, attempts: 1 });
        await queue.add(1);
        queue.process(handler);
      } else {
        const topic = tidemark.topic('orders', { deserializer });
        await topic.send(1);
        topic.process('billing', handler, { attempts: 1 });
      }
      await fixture.until(() => attempts.length + errors.length > 0);
      expect({ attempts, errors }).to.deep.equal({ attempts: [1], errors: [] });
      expect(fixture.nowMs - startMs).to.be.at.least(6_000);
    });
});

describe('the handler of a topic', () => {
  connectScenario('can postpone its record, or choose the backoff', async ({ fixture, tidemark }) => {
    const topic = tidemark.topic('orders');
    await topic.send(1);
    const thrown = [new Postpone('3s'), new RetryAfter('5s')];
    const calls: { attempt: number; atMs: number }[] = [];
    const handler = ({ attempt }: { readonly attempt: number }): void => {
      calls.push({ attempt, atMs: fixture.nowMs });
      if (thrown.length > 0) throw thrown.shift()!;
    };
    topic.process('billing', handler, { attempts: 2, backoff: '1h' });
    await fixture.until(() => calls.length === 3);
    expect(calls.map(({ attempt }) => attempt)).to.deep.equal([1, 1, 2]);
    expect(calls[1]!.atMs - calls[0]!.atMs).to.be.within(3_000, 4_000);
    expect(calls[2]!.atMs - calls[1]!.atMs).to.be.within(5_000, 6_000);
  });
});

describe('addMany', () => {
  connectScenario('adds the jobs in order, and none if one is invalid', async ({ fixture, tidemark }) => {
    const queue = tidemark.queue('jobs', { partitions: 1 });
    for (const invalid of [{ data: NaN }, { data: 1, priority: 10 }, { to: 'ann' }, 'text'])
      await rejection(queue.addMany([{ data: 0 }, invalid as never]));
    const added = await queue.addMany([{ data: 1, id: 'a' }, { data: 2, id: 'a' }, { data: 3 }]);
    expect(added.map(({ isDuplicate }) => isDuplicate)).to.deep.equal([false, true, false]);
    expect(await queue.addMany([])).to.deep.equal([]);
    await rejection(
      tidemark.transaction(
        (transaction) => void queue.addMany([{ data: 4 }, { data: NaN }], { transaction }),
      ),
    );
    const [committed] = await tidemark.transaction((transaction) =>
      queue.addMany([{ data: 5 }], { transaction }),
    );
    expect(await queue.find(committed!.id)).to.include({ data: 5 });
    expect(await fixture.values('jobs')).to.deep.equal(['1', '3', '5']);
  });
});
