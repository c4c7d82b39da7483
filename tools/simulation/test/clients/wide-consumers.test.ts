// Counts the work of a Node consumer that has many partitions.
import { expect } from 'chai';
import { Consumer } from '@tidemark/client';
import { ClientFixture } from './client-fixture.ts';

const topic = 'wide';
const PARTITIONS = Array.from({ length: 30 }, (_, partition) => ({ topic, partition }));

function withConsumer(test: (consumer: Consumer, fixture: ClientFixture) => Promise<void>): Promise<void> {
  return ClientFixture.run(async (fixture) => {
    await fixture.admin.topics.create({ name: topic, partitions: PARTITIONS.length });
    await fixture.pause(1_000);
    const consumer = new Consumer(fixture.process('consumer').options);
    consumer.assign(PARTITIONS.map((at) => ({ ...at, position: 'start' })));
    await test(consumer, fixture);
  });
}

describe('a consumer of many partitions @extended', () => {
  it('wakes a call of position() only for its own partition', () =>
    withConsumer(async (consumer) => {
      let waits = 0;
      const signal = {
        aborted: false,
        addEventListener: () => waits++,
        removeEventListener: () => undefined,
      } as unknown as AbortSignal;
      await Promise.all(PARTITIONS.map((at) => consumer.position(at, { signal })));
      expect(waits).to.equal(PARTITIONS.length);
    }));

  it('ends a call of position() at a seek, at the removal of its partition, and when it closes', () =>
    withConsumer(async (consumer) => {
      consumer.pause(PARTITIONS);
      const [moved, removed, closed] = PARTITIONS.map((at) => consumer.position(at).catch(String));
      consumer.seek(PARTITIONS[0]!, 7);
      expect(await moved).to.equal(7);
      consumer.assign(PARTITIONS.slice(2));
      expect(await removed).to.include('is not assigned');
      await consumer.close();
      expect(await closed).to.include('the consumer is closed');
    }));
});
