// Topics that do not exist. A mistyped name is reported early, but a topic that is created or recreated later
// is still used.
import { expect } from 'chai';
import { stringDeserializer } from '@tidemark/client';
import { batchOf } from '../batches.ts';
import { quiet, until } from '../fakes/test-clock.ts';
import { pollValues, rejection, startFixture, type Fixture } from '../fixture.ts';

describe('a missing topic', () => {
  let fixture: Fixture;
  beforeEach(async () => {
    fixture = await startFixture();
  });
  afterEach(() => fixture.stop());

  /** Waits for two more metadata requests. */
  const retries = async (): Promise<void> => {
    const before = fixture.cluster.metadataRequests;
    await until(() => fixture.cluster.metadataRequests > before + 1);
    await quiet();
  };

  it('fails send() and partitionsFor() after 2 s, with the command that creates it', async () => {
    const producer = fixture.producer();
    const failed = [
      rejection(producer.send({ topic: 'ordres', value: 'a' })),
      rejection(producer.partitionsFor('ordres')),
    ];
    await retries();
    fixture.clock.advance(2000);
    for (const { message } of await Promise.all(failed)) {
      expect(message).to.match(
        /^UNKNOWN_TOPIC_OR_PARTITION: topic "ordres" does not exist \(waited 2000 ms\)/,
      );
      expect(message).to.contain('tidemark topic create ordres');
    }
  });

  it('is used if it is created in time', async () => {
    const sent = fixture.producer().send({ topic: 'orders', value: 'a' });
    await retries();
    fixture.cluster.addTopic('orders');
    expect((await sent).offset).to.equal(0);
  });

  it('is awaited by a producer that has written to it before', async () => {
    const producer = fixture.producer({ config: { 'metadata.max.age.ms': 20_000 } });
    const topic = fixture.cluster.addTopic('orders');
    await producer.send({ topic: 'orders', value: 'a' });
    fixture.cluster.topics.delete('orders');
    const requested = fixture.cluster.metadataRequests;
    fixture.clock.advance(20_001);
    await until(() => fixture.cluster.metadataRequests > requested);
    await quiet();
    const sent = producer.send({ topic: 'orders', value: 'b' });
    await retries();
    fixture.clock.advance(10_000);
    await retries();
    fixture.cluster.topics.set('orders', topic);
    fixture.cluster.announce();
    expect((await sent).offset).to.equal(1);
  });

  it('is reported once to a subscribed consumer, and read when it is created', async () => {
    const consumer = fixture.consumer({
      groupId: 'billing',
      valueDeserializer: stringDeserializer,
      config: { 'auto.offset.reset': 'earliest', 'metadata.max.age.ms': 20_000 },
    });
    consumer.subscribe(['orders']);
    const reported = rejection(consumer.poll({ timeoutMs: 100_000 }));
    await retries();
    fixture.clock.advance(2000);
    expect((await reported).message).to.match(/topic "orders" does not exist/);
    fixture.cluster.addTopic('orders');
    fixture.cluster.partition('orders').place(batchOf(['a']));
    const read = pollValues(consumer, 1);
    await quiet();
    fixture.clock.advance(20_001);
    expect(await read).to.deep.equal(['a']);
  });
});
