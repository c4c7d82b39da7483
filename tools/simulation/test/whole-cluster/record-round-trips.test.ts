// Limits the round trips of operations on records and topics, to the brokers and between them. A new
// connection takes two. The last broker leads the topic, so no client meets its leader first.
import { expect } from 'chai';
import { connect, Consumer, Producer, type ProducerOptions } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { publicAdminService, recordService, type CallDefinition } from '@tidemark/grpc';
import { ClientFixture } from '../fixtures/client-fixture.ts';
import { PlainCaller, write } from '../fixtures/plain-caller.ts';

const topic = 'in';
const record = { topic, value: 'x' };
const ROUND_TRIP_MS = { clientMs: 200, nodesMs: 40 };

type Operation = () => Promise<unknown>;
/** Runs without distance, and returns the operation to measure. */
type Prepare = (fixture: ClientFixture) => Operation | Promise<Operation>;

async function elapsedMs(prepare: Prepare, distance: Partial<typeof ROUND_TRIP_MS>): Promise<number> {
  let tookMs = 0;
  await ClientFixture.run(
    async (fixture) => {
      const assignments = [fixture.hosts.map(({ id }) => id).reverse()];
      await fixture.admin.topics.create({ name: topic, assignments });
      await new Producer(fixture.main.options).send(record);
      const operation = await prepare(fixture);
      await fixture.pause(200);
      fixture.setRoundTrips(distance);
      const startMs = fixture.nowMs;
      await operation();
      tookMs = fixture.nowMs - startMs;
    },
    { segmentBytes: 10_000_000, maxEvents: 1_000_000 },
  );
  return tookMs;
}

function limit(title: string, most: { client: number; nodes: number }, prepare: Prepare): void {
  it(title, async () => {
    const { clientMs, nodesMs } = ROUND_TRIP_MS;
    const nearMs = await elapsedMs(prepare, {});
    const client = ((await elapsedMs(prepare, { clientMs })) - nearMs) / clientMs;
    const nodes = ((await elapsedMs(prepare, { nodesMs })) - nearMs) / nodesMs;
    expect(Math.round(client), 'to the brokers').to.be.at.most(most.client);
    expect(Math.round(nodes), 'between the brokers').to.be.at.most(most.nodes);
  });
}

/** Measures the second run. */
const again =
  (prepare: Prepare): Prepare =>
  async (fixture) => {
    const operation = await prepare(fixture);
    await operation();
    return operation;
  };

describe('round trips of the Node client', () => {
  const topicSend: Prepare = ({ main }) => {
    const { brokers, ...options } = main.options;
    const orders = connect(brokers, options).topic(topic);
    return () => orders.send(1);
  };
  const send =
    (config: ProducerOptions['config'] = {}, count = 1): Prepare =>
    ({ main }) => {
      const producer = new Producer({ ...main.options, config });
      const value = 'x'.repeat(1_000);
      return () => Promise.all(Array.from({ length: count }, () => producer.send({ topic, value })));
    };
  const poll = async (consumer: Consumer): Promise<void> =>
    void expect(await consumer.poll({ timeoutMs: 20_000 })).to.have.length.above(0);
  const member = async ({ main }: ClientFixture, group: string): Promise<Consumer> => {
    const config = {
      'group.id': group,
      'auto.offset.reset': 'earliest',
      'enable.auto.commit': false,
    } as const;
    const consumer = new Consumer({ ...main.options, config });
    consumer.subscribe([topic]);
    await poll(consumer);
    return consumer;
  };

  limit('the first record of connect()', { client: 4, nodes: 1 }, topicSend);
  // Simulated brokers have a replication window of less than one batch.
  limit('500 records of 1 KB', { client: 1, nodes: 5 }, again(send({}, 500)));

  describe('@extended', () => {
    it('does not wait for a producer ID from a silent bootstrap address', () =>
      ClientFixture.run(async (fixture) => {
        await fixture.admin.topics.create({
          name: topic,
          assignments: [fixture.hosts.map(({ id }) => id).reverse()],
        });
        fixture.network.cut('ann', fixture.network.addresses[0]!);
        const startMs = fixture.nowMs;
        await new Producer(fixture.process('ann').options).send(record);
        expect(fixture.nowMs - startMs).to.be.below(2_000);
      }));
    it('splits grown batches for a topic with a small limit, and then keeps below it', () =>
      ClientFixture.run(
        async (fixture) => {
          await fixture.admin.topics.create({
            name: topic,
            partitions: 1,
            configs: { 'max.message.bytes': '20000' },
          });
          const producer = new Producer(fixture.main.options);
          const values = Array.from({ length: 300 }, (_, at) => `${at}`.padEnd(1_000));
          const sendAll: Operation = () =>
            Promise.all(values.map((value) => producer.send({ topic, value })));
          await sendAll();
          const { batchesSplit } = producer.metrics;
          await sendAll();
          expect(producer.metrics.batchesSplit).to.equal(batchesSplit).and.be.above(0);
          expect(await fixture.values(topic)).to.deep.equal([...values, ...values]);
        },
        { segmentBytes: 10_000_000 },
      ));
    limit('a later record of connect()', { client: 1, nodes: 1 }, again(topicSend));
    limit('the first record of a producer', { client: 4, nodes: 1 }, send());
    limit(
      'the first record with one bootstrap address',
      { client: 6, nodes: 1 },
      ({ main }) =>
        () =>
          new Producer({ ...main.options, brokers: main.options.brokers.slice(0, 1) }).send(record),
    );
    limit('500 records of 1 KB with acks=1', { client: 1, nodes: 0 }, again(send({ acks: 1 }, 500)));
    limit('the last of 300 records, sent every 10 ms', { client: 2, nodes: 1 }, async (fixture) => {
      const sendOne = await again(topicSend)(fixture);
      return () => Promise.all(Array.from({ length: 300 }, (_, at) => fixture.pause(10 * at).then(sendOne)));
    });
    limit('the first poll without a group', { client: 5, nodes: 0 }, ({ main }) => () => {
      const consumer = new Consumer(main.options);
      consumer.assign([{ topic, partition: 0, position: 'start' }]);
      return poll(consumer);
    });
    limit('the first poll in a group', { client: 7, nodes: 1 }, async (fixture) => {
      await member(fixture, 'earlier');
      return () => member(fixture, 'billing');
    });
    limit('a commit', { client: 1, nodes: 1 }, async (fixture) => {
      const consumer = await member(fixture, 'billing');
      return () => consumer.commit();
    });
    limit('describing a topic on a new connection', { client: 3, nodes: 0 }, ({ main }) => {
      const admin = new Admin(main.options);
      return () => admin.topics.describe(topic);
    });
    limit(
      'creating a topic on a new connection',
      { client: 4, nodes: 4 },
      ({ admin }) =>
        () =>
          admin.topics.create({ name: 'out' }),
    );
  });
});

describe('round trips of plain gRPC @extended', () => {
  const { ConsumeRecords, ProduceRecords, ProduceRecordStream, ReadRecords } = recordService;
  const start = { earliest: {} };
  const call =
    <Request>(method: CallDefinition<Request, unknown>, request: NoInfer<Request>, broker = 0): Prepare =>
    (fixture) => {
      const connection = new PlainCaller(fixture).process.options.transport!(
        fixture.network.addresses[broker]!,
      );
      return () => connection.unary(method, request, { timeoutMs: 30_000 });
    };
  /** Returns a function that sends a request, and resolves with the next message of a kind. */
  function open<Request, Response>(fixture: ClientFixture, method: CallDefinition<Request, Response>) {
    const { stream } = new PlainCaller(fixture).open(method);
    return <Kind extends keyof Response>(request: Request, kind: Kind) =>
      new Promise<NonNullable<Response[Kind]>>((resolve) => {
        stream.on('data', ({ [kind]: message }) => {
          if (message != null) resolve(message);
        });
        stream.write(request);
      });
  }
  async function producer(fixture: ClientFixture): Promise<Operation> {
    const ask = open(fixture, ProduceRecordStream);
    await ask({ start: { topics: [topic] } }, 'started');
    return () => ask({ write: write(topic, 'x') }, 'result');
  }
  async function consumer(fixture: ClientFixture, group = 'billing'): Promise<Operation> {
    const ask = open(fixture, ConsumeRecords);
    const { records } = await ask({ join: { group, topics: [topic], start } }, 'records');
    return () =>
      ask({ acknowledge: { deliveryIds: records.map(({ deliveryId }) => deliveryId) } }, 'acknowledged');
  }

  limit('the first ProduceRecords', { client: 3, nodes: 2 }, call(ProduceRecords, write(topic, 'x')));
  limit('a later one', { client: 1, nodes: 2 }, again(call(ProduceRecords, write(topic, 'x'))));
  limit(
    'a later one at the leader',
    { client: 1, nodes: 1 },
    again(call(ProduceRecords, write(topic, 'x'), 2)),
  );
  limit(
    'the first write of a stream',
    { client: 4, nodes: 2 },
    (fixture) => async () => (await producer(fixture))(),
  );
  limit('a later write', { client: 1, nodes: 2 }, again(producer));
  limit(
    'the first record of a reader',
    { client: 3, nodes: 3 },
    (fixture) => () => open(fixture, ReadRecords)({ topic, start }, 'records'),
  );
  limit('the first record of a consumer', { client: 3, nodes: 9 }, async (fixture) => {
    await consumer(fixture, 'earlier');
    return () => consumer(fixture);
  });
  limit('an acknowledgement', { client: 1, nodes: 2 }, consumer);
  limit('DescribeTopic', { client: 1, nodes: 2 }, again(call(publicAdminService.DescribeTopic, { topic })));
  limit(
    'CreateTopic on a new connection',
    { client: 3, nodes: 6 },
    call(publicAdminService.CreateTopic, { topic: 'out' }),
  );
});
