// Offsets of a consumer with manually assigned partitions, which commits for a group without being a member.
import { expect } from 'chai';
import { stringDeserializer, type Consumer, type ConsumerOptions } from '@tidemark/client';
import { batchOf } from '../batches.ts';
import { quiet } from '../fakes/test-clock.ts';
import { pollValues, startFixture, type Fixture } from '../fixture.ts';

const RETENTION_MS = 60_000;
const at = { topic: 'orders', partition: 0 };
const values = (count: number, prefix: string): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`);

describe('committed offsets of a consumer with manually assigned partitions', () => {
  let fixture: Fixture;
  beforeEach(async () => {
    fixture = await startFixture(1, { offsetsRetentionMs: RETENTION_MS });
    fixture.cluster.addTopic('orders');
  });
  afterEach(() => fixture.stop());

  const open = (config: ConsumerOptions['config'] = {}): Consumer<Uint8Array, string> =>
    fixture.consumer<Uint8Array, string>({
      valueDeserializer: stringDeserializer,
      groupId: 'billing',
      config: { 'auto.offset.reset': 'earliest', ...config },
    });

  function place(...records: string[]): void {
    fixture.cluster.partition('orders').place(batchOf(records));
    fixture.cluster.pumpAll();
  }

  const committed = (): number | undefined => fixture.coordinator.committed('billing', 'orders', 0);

  /** Advances time in steps, with the coordinator expiring offsets after each. */
  async function pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 5_000) {
      fixture.clock.advance(5_000);
      await quiet();
      fixture.coordinator.expireOffsets();
    }
  }

  for (const [how, begin] of [
    ['assign', (consumer: Consumer<Uint8Array, string>) => consumer.assign([at])],
    ['assignAll', (consumer: Consumer<Uint8Array, string>) => consumer.assignAll(['orders'])],
  ] as const) {
    it(`do not expire while the consumer is idle, but after it has stopped (${how})`, async () => {
      const consumer = open({ 'enable.auto.commit': false });
      await begin(consumer);
      place('one');
      expect(await pollValues(consumer, 1)).to.deep.equal(['one']);
      await consumer.commit();
      await pass(3 * RETENTION_MS);
      fixture.coordinator.move(1);
      await pass(2 * RETENTION_MS);
      expect(committed()).to.equal(1);
      expect(fixture.coordinator.count('CommitOffsets'), 'only the application commits').to.equal(1);
      await consumer.close();
      await pass(2 * RETENTION_MS);
      expect(committed()).to.equal(undefined);
      expect(fixture.errors).to.deep.equal([]);
    });
  }

  it('belong to the topic ID, so that a recreated topic gets its own', async () => {
    const consumer = fixture.consumer<Uint8Array, string>({
      valueDeserializer: stringDeserializer,
      groupId: 'billing',
      onTruncation: () => undefined,
      config: { 'auto.offset.reset': 'earliest' },
    });
    consumer.assign([at]);
    place(...values(10, 'old'));
    expect(await pollValues(consumer, 10)).to.have.length(10);
    const polled = consumer.poll({ timeoutMs: 6_000 });
    await quiet();
    fixture.clock.advance(6_000);
    expect(await polled).to.deep.equal([]);
    await quiet();
    expect(committed()).to.equal(10);
    const { id } = fixture.cluster.topic('orders');
    fixture.cluster.remakeTopic('orders');
    fixture.coordinator.topicDeleted('orders', id);
    fixture.cluster.announce();
    fixture.cluster.broker(1).sever();
    place(...values(10, 'new'));
    expect(await pollValues(consumer, 10)).to.deep.equal(values(10, 'new'));
    expect(committed()).to.equal(undefined);
    await consumer.poll({ timeoutMs: 1 });
    await consumer.close();
    expect(committed(), 'the same offset in the new topic').to.equal(10);
  });
});
