// max.request.size applies to the compressed batch. Before compression, only buffer.memory limits a record.
import { randomBytes } from 'node:crypto';
import { expect } from 'chai';
import { numbered, rejection, startFixture, type Fixture } from '../fixture.ts';

const config = { 'max.request.size': 10_000, 'compression.type': 'zstd' } as const;

describe('a record above max.request.size before compression', () => {
  let fixture: Fixture;
  beforeEach(async () => {
    fixture = await startFixture();
    fixture.cluster.addTopic('orders');
  });
  afterEach(() => fixture.stop());

  const largestSent = (): number => Math.max(...fixture.cluster.attempts.map(({ bytes }) => bytes.length));

  it('is stored if the compressed batch fits', async () => {
    const producer = fixture.producer({ config });
    const value = 'x'.repeat(200_000);
    await producer.send({ topic: 'orders', value });
    expect(fixture.cluster.partition('orders').values()).to.deep.equal([value]);
    expect(largestSent()).to.be.below(10_000);
  });

  it('is rejected with its compressed size if that is too large, without affecting the next record', async () => {
    const producer = fixture.producer<string, Buffer>({ config });
    const rejected = rejection(producer.send({ topic: 'orders', value: randomBytes(20_000) }));
    const next = producer.send({ topic: 'orders', value: Buffer.from('a') });
    expect((await rejected).message).to.match(
      /MESSAGE_TOO_LARGE.*has 20\d\d\d bytes with compression\.type=zstd, above max\.request\.size \(10000\)/,
    );
    expect((await next).offset).to.equal(0);
    expect(producer.metrics).to.include({ recordsFailed: 1, bufferedBytes: 0 });
  });

  it('is rejected immediately if it exceeds buffer.memory', async () => {
    const producer = fixture.producer({ config: { ...config, 'buffer.memory': 100_000 } });
    const error = await rejection(producer.send({ topic: 'orders', value: 'x'.repeat(100_000) }));
    expect(error.message).to.match(/MESSAGE_TOO_LARGE.*buffer\.memory \(100000\)/);
  });

  for (const compression of ['none', 'zstd'] as const) {
    it(`causes a batch above the limit to be split, in order (${compression})`, async () => {
      const producer = fixture.producer({
        config: { ...config, 'compression.type': compression, 'batch.size': 100_000, 'linger.ms': 5 },
      });
      const values = numbered(40).map(
        (name) =>
          name +
          randomBytes(1500)
            .toString('latin1')
            .replace(/[^ -~]/g, '.'),
      );
      await Promise.all(values.map((value) => producer.send({ topic: 'orders', value })));
      expect(fixture.cluster.partition('orders').values()).to.deep.equal(values);
      expect(largestSent()).to.be.at.most(10_000);
      expect(producer.metrics.batchesSplit).to.be.above(0);
      expect(producer.metrics.epochBumps, 'split before the first attempt').to.equal(0);
    });
  }
});
