// One partition cannot be read. The others are still read, the application gets the error once, and reading
// starts when the cause is fixed.
import { expect } from 'chai';
import { stringDeserializer, type Consumer } from '@tidemark/client';
import { batchOf } from '../batches.ts';
import { quiet, until } from '../fakes/test-clock.ts';
import { numbered, pollValues, rejection, startFixture, type Fixture } from '../fixture.ts';

const topics = ['orders', 'secrets', 'payments'];

describe('a partition that cannot be read', () => {
  let fixture: Fixture;
  const errors: Error[] = [];
  beforeEach(async () => {
    fixture = await startFixture();
    errors.length = 0;
    for (const topic of topics) fixture.cluster.addTopic(topic, 2);
    fixture.cluster.rejectedReads.set('secrets', 'TOPIC_AUTHORIZATION_FAILED');
  });
  afterEach(() => fixture.stop());

  const write = (topic: string, partition: number, values: readonly string[]): void => {
    for (const value of values) fixture.cluster.partition(topic, partition).place(batchOf([value]));
    fixture.cluster.pumpAll();
  };
  const all = topics.flatMap((topic) => [0, 1].map((partition) => ({ topic, partition })));
  const started = (): Consumer<Uint8Array, string> => {
    const consumer = fixture.consumer<Uint8Array, string>({
      valueDeserializer: stringDeserializer,
      onError: (error) => errors.push(error as Error),
    });
    consumer.assign(all.map((at) => ({ ...at, position: 'start' })));
    return consumer;
  };
  /** Waits until the broker has rejected the partition several times. */
  const rejectedAgain = async (): Promise<void> => {
    const sendRequest = (): number =>
      fixture.cluster.fetchPositions.filter(({ topic }) => topic === 'secrets').length;
    const before = sendRequest();
    await until(() => sendRequest() > before + 4);
  };

  it('is reported once per topic by poll, and read after access is granted', async () => {
    for (const { topic, partition } of all) write(topic, partition, numbered(3, `${topic}${partition}-`));
    const consumer = started();
    const values: (string | null)[] = [];
    const thrown: Error[] = [];
    const poll = async (): Promise<void> => {
      try {
        values.push(...(await consumer.poll({ timeoutMs: 100, maxRecords: 1 })).map(({ value }) => value));
      } catch (error) {
        thrown.push(error as Error);
      }
    };
    while (values.length < 12) await poll();
    await rejectedAgain();
    await poll();
    expect(thrown.map(({ message }) => message)).to.have.length(1);
    expect(thrown[0]!.message).to.match(/TOPIC_AUTHORIZATION_FAILED: secrets: /);
    expect(consumer.metrics.partitionsInError).to.equal(2);
    fixture.cluster.rejectedReads.clear();
    while (values.length < 18) await poll();
    expect([...values].sort()).to.deep.equal(
      all.flatMap(({ topic, partition }) => numbered(3, `${topic}${partition}-`)).sort(),
    );
    expect(thrown).to.have.length(1);
    expect(consumer.metrics.partitionsInError).to.equal(0);
    fixture.cluster.rejectedReads.set('secrets', 'TOPIC_AUTHORIZATION_FAILED');
    fixture.cluster.broker(1).sever();
    expect((await rejection(consumer.poll({ timeoutMs: 100_000 }))).message).to.match(
      /TOPIC_AUTHORIZATION_FAILED: secrets/,
    );
  });

  it('is reported once per topic if the login of a running consumer is rejected', async () => {
    fixture.cluster.rejectedReads.clear();
    write('orders', 0, ['a']);
    const consumer = started();
    expect(await pollValues(consumer, 1)).to.deep.equal(['a']);
    fixture.cluster.rejectsLogins = true;
    fixture.cluster.broker(1).sever();
    const reported = new Set<string>();
    while (reported.size < topics.length) {
      const { message } = await rejection(consumer.poll({ timeoutMs: 100_000 }));
      reported.add(/^SASL_AUTHENTICATION_FAILED: (\w+): /.exec(message)![1]!);
    }
    expect([...reported].sort()).to.deep.equal([...topics].sort());
    fixture.cluster.rejectsLogins = false;
    write('orders', 0, ['b']);
    expect(await pollValues(consumer, 1)).to.deep.equal(['b']);
  });

  it('leaves the error state once the broker accepts it, even without records', async () => {
    const consumer = started();
    await rejection(consumer.poll({ timeoutMs: 100_000 }));
    fixture.cluster.rejectedReads.clear();
    await until(() => {
      fixture.clock.advance(500);
      return consumer.metrics.partitionsInError === 0;
    });
    fixture.cluster.rejectedReads.set('secrets', 'TOPIC_AUTHORIZATION_FAILED');
    fixture.cluster.broker(1).sever();
    expect((await rejection(consumer.poll({ timeoutMs: 100_000 }))).message, 'reported again').to.match(
      /secrets/,
    );
  });

  for (const way of ['records', 'batches'] as const) {
    it(`is reported once by ${way}(), and the next iteration reads the others`, async () => {
      const consumer = started();
      expect((await rejection(consumer[way]().next())).message).to.match(/TOPIC_AUTHORIZATION_FAILED/);
      await rejectedAgain();
      const reading = consumer[way]().next();
      write('payments', 1, ['a']);
      expect((await reading).value).to.include({ topic: 'payments', partition: 1 });
    });
  }

  it('is reported to onError by run(), and read after access is granted', async () => {
    const consumer = started();
    const seen: string[] = [];
    const running = consumer.run({ eachMessage: ({ value }) => void seen.push(value!) });
    await until(() => errors.length === 1);
    await rejectedAgain();
    write('orders', 0, ['a']);
    await until(() => seen.length === 1);
    write('secrets', 1, ['b']);
    fixture.cluster.rejectedReads.clear();
    await until(() => seen.length === 2);
    expect(errors.map(({ message }) => message)).to.have.length(1);
    await consumer.close();
    await running;
  });

  it('stays at a corrupt batch while run() reads the others', async () => {
    fixture.cluster.rejectedReads.clear();
    const damaged = batchOf(['b', 'c']);
    // Damages the length of the second record. The checksum is not verified.
    damaged[69] = 60;
    const consumer = fixture.consumer<Uint8Array, string>({
      valueDeserializer: stringDeserializer,
      config: { 'check.crcs': false },
      onError: (error) => errors.push(error as Error),
    });
    consumer.assign(all.map((at) => ({ ...at, position: 'start' })));
    const seen: string[] = [];
    const running = consumer.run({ eachMessage: ({ value }) => void seen.push(value!) });
    fixture.cluster.partition('orders', 0).place(damaged);
    write('orders', 0, ['d']);
    await until(() => errors.length === 1);
    write('orders', 1, ['e']);
    await until(() => seen.length === 2);
    await quiet();
    expect(seen).to.deep.equal(['b', 'e']);
    expect(errors[0]!.message).to.match(/CORRUPT_MESSAGE.*orders-0@1.*seek to 2/);
    consumer.seek({ topic: 'orders', partition: 0 }, 2);
    await until(() => seen.length === 3);
    await consumer.close();
    await running;
    expect(seen).to.deep.equal(['b', 'e', 'd']);
  });

  it('does not prevent a group from fetching its other offsets', async () => {
    fixture.cluster.rejectedReads.clear();
    for (const { topic, partition } of all) write(topic, partition, ['a']);
    // Brokers reject the whole request if the client may not describe one of the topics.
    fixture.coordinator.onRequest = ({ method, request }) => {
      if (method !== 'FetchOffsets') return undefined;
      const { partitions } = request as { partitions: { topic: string }[] };
      return partitions.some(({ topic }) => topic === 'secrets') ? 'TOPIC_AUTHORIZATION_FAILED' : undefined;
    };
    const consumer = fixture.consumer<Uint8Array, string>({
      valueDeserializer: stringDeserializer,
      groupId: 'billing',
      config: { 'auto.offset.reset': 'earliest' },
    });
    consumer.subscribe(topics);
    expect((await rejection(pollValues(consumer, 5))).message).to.match(
      /TOPIC_AUTHORIZATION_FAILED: secrets/,
    );
    const read = await pollValues(consumer, 4).catch(() => []);
    expect(read.length).to.be.at.most(4);
    fixture.coordinator.onRequest = () => undefined;
    const rest = await pollValues(consumer, 2);
    expect(rest).to.have.length(2);
  });

  for (const way of ['subscribe', 'assignAll'] as const) {
    it(`is reported by ${way} if its topic is hidden, and read once it is visible`, async () => {
      fixture.cluster.rejectedReads.clear();
      fixture.cluster.hiddenTopics.add('secrets');
      for (const { topic, partition } of all) write(topic, partition, ['a']);
      const consumer = fixture.consumer<Uint8Array, string>({
        valueDeserializer: stringDeserializer,
        config: { 'auto.offset.reset': 'earliest' },
        groupId: 'billing',
      });
      if (way === 'subscribe') consumer.subscribe(topics);
      else await consumer.assignAll(topics);
      expect((await rejection(pollValues(consumer, 5))).message).to.match(
        /TOPIC_AUTHORIZATION_FAILED: secrets/,
      );
      fixture.cluster.hiddenTopics.clear();
      fixture.cluster.announce();
      const read = new Set<string>();
      while (!read.has('secrets')) {
        for (const { topic } of await consumer.poll({ timeoutMs: 100_000 })) read.add(topic);
      }
    });
  }
});
