// Counts the work of a Node consumer that has many partitions.
import { expect } from 'chai';
import { Consumer, Producer } from '@tidemark/client';
import { ClientFixture } from '@tidemark/simulation/fixtures';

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

/** Collects the number of partitions in each request of `method`. */
function requestSizes({ network }: ClientFixture, method: string): readonly number[] {
  const sizes: number[] = [];
  network.observers.push({
    arrived: (_broker, path, request): undefined => {
      if (path.endsWith(`/${method}`)) sizes.push((request as { partitions: unknown[] }).partitions.length);
    },
  });
  return sizes;
}

describe('a consumer of many partitions @extended', () => {
  it('looks up its positions with one request to each leader', () =>
    withConsumer(async (consumer, fixture) => {
      const sizes = requestSizes(fixture, 'ListOffsets');
      await Promise.all(PARTITIONS.map((at) => consumer.position(at)));
      expect(sizes).to.deep.equal([10, 10, 10]);
    }));

  it('validates its positions with one request to each new leader', () =>
    withConsumer(async (consumer, fixture) => {
      const producer = new Producer(fixture.main.options);
      const writeAndRead = async (): Promise<void> => {
        await Promise.all(PARTITIONS.map((at) => producer.send({ ...at, value: 'x' })));
        for (let left = PARTITIONS.length; left > 0;)
          left -= (await consumer.poll({ timeoutMs: 1_000 })).length;
      };
      await writeAndRead();
      const sizes = requestSizes(fixture, 'OffsetForLeaderEpoch');
      fixture.hosts[2]!.end('kill');
      await writeAndRead();
      expect(sizes.length, 'each may be repeated once').to.be.within(1, 4);
    }));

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
