import { expect } from 'chai';
import { RecordWriter } from '../../src/connect/record-writer.ts';
import { SendDeadline } from '../../src/connect/send-deadline.ts';
import { WriteStallDetector } from '../../src/connect/write-stall-detector.ts';
import { numbered, startFixture } from '../fixture.ts';

describe('the writer of connect()', () => {
  it('keeps the order with acks=1 when the leader refuses some batches', async () => {
    const fixture = await startFixture();
    const { cluster, clock } = fixture;
    cluster.addTopic('orders', 1);
    let turn = 0;
    cluster.onProduce = () => (++turn % 2 === 1 ? 'KAFKA_STORAGE_ERROR' : 'store');
    const stalls = new WriteStallDetector(clock, () => undefined);
    stalls.close();
    const writer = new RecordWriter({ brokers: cluster.bootstrap, clock }, stalls, 120_000);
    const ready = Promise.resolve();
    const send = (text: string): Promise<unknown> => {
      // Each record needs a batch of its own.
      const record = { topic: 'orders', value: Buffer.from(text.padEnd(300_000)), headers: [] };
      return writer.write({ record, acks: 1, setUp: () => ready }, new SendDeadline(clock, 120_000));
    };
    try {
      await Promise.all(numbered(10).map(send));
      expect(
        cluster
          .partition('orders')
          .values()
          .map((value) => value.trim()),
      ).to.deep.equal(numbered(10));
    } finally {
      await writer.close(0);
      await fixture.stop();
    }
  });
});
