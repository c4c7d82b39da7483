// The result of a record whose topic is gone can have no effect, so the worker does not wait for the end of
// its lock.
import { expect } from 'chai';
import { Producer, ShareConsumer, type ShareRecord } from '@tidemark/client';
import { ClientFixture } from '@tidemark/simulation/fixtures';

describe('accepting a record', () => {
  for (const isRecreated of [false, true]) {
    it(`ends at once if its topic was ${isRecreated ? 'created again' : 'deleted'}`, () =>
      ClientFixture.run(async (fixture) => {
        const { topics } = fixture.admin;
        await topics.create({ name: 'tasks', partitions: 1 });
        await fixture.configureGroup('workers', {
          'share.auto.offset.reset': 'earliest',
          'share.record.lock.duration.ms': '30000',
        });
        await new Producer(fixture.main.options).send({ topic: 'tasks', value: 'one' });
        const { options } = fixture.process('worker');
        const consumer = new ShareConsumer({
          ...options,
          groupId: 'workers',
          topics: ['tasks'],
          onLate: () => undefined,
        });
        const received: ShareRecord<Uint8Array, Uint8Array>[] = [];
        void consumer.run((record) => new Promise(() => received.push(record)));
        await fixture.until(() => received.length > 0);
        await topics.delete('tasks');
        if (isRecreated) await topics.create({ name: 'tasks', partitions: 1 });
        await fixture.pause(200);
        const startMs = fixture.nowMs;
        expect(await received[0]!.accept()).to.equal(false);
        expect(fixture.nowMs - startMs).to.be.below(1_500);
      }));
  }
});
