// Calls that name a partition created after the client's last metadata refresh. Each call waits for it, up to
// its own timeout.
import { expect } from 'chai';
import { stringDeserializer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { batchOf } from '../batches.ts';
import { until } from '../fakes/test-clock.ts';
import { numbered, pollValues, rejection, startFixture, type Fixture } from '../fixture.ts';

const one = { topic: 'orders', partition: 1 };

describe('a partition that is not in the metadata of the client yet', () => {
  let fixture: Fixture;
  beforeEach(async () => {
    fixture = await startFixture();
    fixture.cluster.addTopic('orders', 1);
  });
  afterEach(() => fixture.stop());

  const retries = async (): Promise<void> => {
    const before = fixture.cluster.metadataRequests;
    await until(() => fixture.cluster.metadataRequests > before + 1);
  };

  it('receives waiting records in order once it exists, without delaying other partitions', async () => {
    const producer = fixture.producer();
    await producer.send({ topic: 'orders', partition: 0, value: 'first' });
    const waiting = numbered(3).map((value) => producer.send({ ...one, value }));
    await producer.send({ topic: 'orders', partition: 0, value: 'second' });
    fixture.cluster.topic('orders').grow(2);
    const later = producer.send({ ...one, value: 'later' });
    await Promise.all([...waiting, later]);
    expect(fixture.cluster.partition('orders', 1).values()).to.deep.equal([...numbered(3), 'later']);
    expect(fixture.cluster.partition('orders', 0).values()).to.deep.equal(['first', 'second']);
  });

  it('fails each record after its own max.block.ms, with the partition, the count and the time', async () => {
    const producer = fixture.producer({ config: { 'max.block.ms': 5000 } });
    const first = rejection(producer.send({ ...one, value: 'a' }));
    await retries();
    fixture.clock.advance(3000);
    const second = producer.send({ ...one, value: 'b' });
    fixture.clock.advance(2100);
    expect((await first).message).to.match(
      /UNKNOWN_TOPIC_OR_PARTITION.*orders-1 does not exist: topic "orders" has 1 partition \(waited 5000 ms\)/,
    );
    fixture.cluster.topic('orders').grow(2);
    expect((await second).offset).to.equal(0);
  });

  it('fails each record for a missing topic after its own max.block.ms', async () => {
    const config = { 'max.block.ms': 5000, 'unknown.topic.timeout.ms': -1 };
    const producer = fixture.producer({ config });
    const first = rejection(producer.send({ topic: 'soon', value: 'a' }));
    await retries();
    fixture.clock.advance(3000);
    const second = producer.send({ topic: 'soon', value: 'b' });
    fixture.clock.advance(2100);
    expect((await first).message).to.match(/"soon" does not exist \(waited 5000 ms\)/);
    fixture.cluster.addTopic('soon');
    expect((await second).offset).to.equal(0);
  });

  it('is read once it exists, and reported once until then', async () => {
    fixture.cluster.partition('orders').place(batchOf(['a']));
    const consumer = fixture.consumer({
      valueDeserializer: stringDeserializer,
      config: { 'request.timeout.ms': 5000 },
    });
    consumer.assign([
      { topic: 'orders', partition: 0, position: 'start' },
      { ...one, position: 'start' },
    ]);
    expect(await pollValues(consumer, 1)).to.deep.equal(['a']);
    const polling = rejection(consumer.poll({ timeoutMs: 100_000 }));
    await retries();
    fixture.clock.advance(5001);
    expect((await polling).message).to.match(/orders-1 does not exist: topic "orders" has 1 partition/);
    await retries();
    fixture.clock.advance(5001);
    await retries();
    expect(await consumer.poll(), 'already reported').to.deep.equal([]);
    fixture.cluster.topic('orders').grow(2);
    fixture.cluster.partition('orders', 1).place(batchOf(['b']));
    expect(await pollValues(consumer, 1)).to.deep.equal(['b']);
  });

  it('is awaited by admin and consumer lookups for up to default.api.timeout.ms', async () => {
    const { bootstrap: brokers } = fixture.cluster;
    const admin = new Admin({ brokers, clock: fixture.clock, config: { 'default.api.timeout.ms': 7000 } });
    const consumer = fixture.consumer({ config: { 'default.api.timeout.ms': 7000 } });
    const uses = [
      () => admin.topics.listOffsets([{ ...one, spec: 'end' }]),
      () => admin.topics.deleteRecords([{ ...one, beforeOffset: 0 }]),
      () => consumer.endOffsets([one]),
      () => consumer.beginningOffsets([one]),
      () => consumer.offsetsForTime([one], 0),
    ];
    const zero = { topic: 'orders', partition: 0 };
    await Promise.all([admin.topics.listOffsets([{ ...zero, spec: 'end' }]), consumer.endOffsets([zero])]);
    const rejected = uses.map((use) => rejection(use()));
    await retries();
    fixture.clock.advance(7001);
    for (const { message } of await Promise.all(rejected)) {
      expect(message).to.match(/orders-1 does not exist: topic "orders" has 1 partition \(waited 7000 ms\)/);
    }
    const waiting = uses.map((use) => use());
    await retries();
    fixture.cluster.topic('orders').grow(2);
    for (const response of await Promise.all(waiting)) expect(response).to.have.length(1);
    await admin.close();
  });
});
