// The batches of a backlog grow before the producer knows what its link and its topic can take.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import type { Transport } from '@tidemark/client/internal';
import { atDistance, range, type ClientFixture } from '@tidemark/simulation/fixtures';

const topic = 'in';

/** Each message of a stream waits for the earlier ones, and for a time in proportion to its size. */
const slowUplink =
  (fixture: ClientFixture, bytesPerMs: number): Transport =>
  (address) => {
    const connection = fixture.main.options.transport!(address);
    return {
      address,
      unary: connection.unary.bind(connection),
      close: () => connection.close(),
      stream(method) {
        const stream = connection.stream({ ...method, requestSerialize: (bytes: Buffer) => bytes });
        let last = Promise.resolve();
        let isCancelled = false;
        return {
          on: stream.on.bind(stream),
          end: () => stream.end(),
          cancel() {
            isCancelled = true;
            stream.cancel();
          },
          write(request, taken) {
            const bytes = method.requestSerialize(request);
            last = last.then(async () => {
              await fixture.pause(Math.ceil(bytes.length / bytesPerMs));
              if (!isCancelled) stream.write(bytes, taken);
            });
          },
        };
      },
    };
  };

const sendAll = (sender: Pick<Producer, 'send'>, count: number) =>
  Promise.all(range(count).map((at) => sender.send({ topic, value: `${at}`.padEnd(1_000) })));

async function expectStored(fixture: ClientFixture, count: number): Promise<void> {
  fixture.setRoundTrips({});
  expect((await fixture.values(topic)).map(Number)).to.deep.equal(range(count));
}

describe('the backlog of a producer @extended', () => {
  for (const acks of ['all', 1] as const) {
    it(
      `passes a slow link without a timeout, with acks=${acks}`,
      atDistance(async (fixture) => {
        await fixture.admin.topics.create({ name: topic, partitions: 1 });
        const config = { acks, 'request.timeout.ms': 3_000, 'delivery.timeout.ms': 12_000 };
        const producer = new Producer({
          ...fixture.main.options,
          transport: slowUplink(fixture, 150),
          config,
        });
        await sendAll(producer, 1_000);
        expect(producer.metrics.batchesRetried).to.equal(0);
        await expectStored(fixture, 1_000);
      }),
    );
  }

  it(
    'sends a record once that takes longer than request.timeout.ms on its link',
    atDistance(async (fixture) => {
      await fixture.admin.topics.create({ name: topic, partitions: 1 });
      const config = { 'request.timeout.ms': 3_000, 'delivery.timeout.ms': 12_000 };
      const producer = new Producer({ ...fixture.main.options, transport: slowUplink(fixture, 50), config });
      await producer.send({ topic, value: '0'.padEnd(250_000) });
      expect(producer.metrics.batchesRetried).to.equal(0);
    }),
  );

  for (const isTransactional of [false, true]) {
    it(
      `is not refused batch by batch for max.message.bytes${isTransactional ? ' in a transaction' : ''}`,
      atDistance(async (fixture) => {
        await fixture.admin.topics.create({
          name: topic,
          partitions: 1,
          configs: { 'max.message.bytes': '20000' },
        });
        const config = isTransactional ? { 'transactional.id': 'writer' } : {};
        const producer = new Producer({ ...fixture.main.options, config });
        await (isTransactional
          ? producer.transaction((each) => sendAll(each, 1_900))
          : sendAll(producer, 1_900));
        expect(producer.metrics.bytesSent).to.be.below(8_000_000);
        await expectStored(fixture, 1_900);
      }),
    );
  }
});
