// Transactions of a real Kafka client in a cluster of three brokers. The coordinators and the partitions are
// on different brokers.
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { expect } from 'chai';
import { Kafka, logLevel, type EachMessagePayload, type Producer } from 'kafkajs';
import { PreparedTransactionEnded, Producer as TidemarkProducer } from '@tidemark/client';
import { Interruption, makeProgram } from '@tidemark/cli';
import { eventually } from '../../eventually.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';

const TOPICS = ['debits', 'credits'];
const GROUP = 'clearing';

describe('transactions in a cluster @extended', () => {
  let cluster: Cluster;
  let kafka: Kafka;
  let producer: Producer;

  before(async () => {
    cluster = await Cluster.start({
      nodes: [{ id: 1 }, { id: 2 }, { id: 3 }],
      settings: {
        ...ONLY_KILLS_FAIL_OVER,
        'group.initial.rebalance.delay.ms': '0',
        'offsets.topic.num.partitions': '3',
        'transaction.state.log.num.partitions': '3',
      },
      hasKafka: true,
    });
    for (const topic of TOPICS) await cluster.admin().topics.create({ name: topic, partitions: 3 });
    const brokers = cluster.nodes.map(({ server }) => server.listeners.KAFKA!);
    kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { initialRetryTime: 50, retries: 20 } });
    producer = kafka.producer({ transactionalId: 'clearing-1', maxInFlightRequests: 1, idempotent: true });
    await producer.connect();
    // kafkajs does not wait until the coordinator of a new group is ready.
    await cluster.admin().groups.listOffsets(GROUP);
  });
  after(async () => {
    await producer.disconnect();
    await cluster.dispose();
  });

  /** Writes a record to each partition of both topics, and an offset. */
  const transfer = async (
    value: string,
    offset: number,
    outcome: 'abort' | 'commit',
    before: () => Promise<void> = () => Promise.resolve(),
  ): Promise<void> => {
    const transaction = await producer.transaction();
    for (const topic of TOPICS) {
      // If one of several brokers fails, kafkajs can send the records of the others again, with new sequence
      // numbers.
      for (const partition of [0, 1, 2]) await transaction.send({ topic, messages: [{ partition, value }] });
    }
    await transaction.sendOffsets({
      consumerGroupId: GROUP,
      topics: [{ topic: 'debits', partitions: [{ partition: 0, offset: String(offset) }] }],
    });
    await before();
    await transaction[outcome]();
  };

  it('commit or abort records in all partitions, and offsets, also if the coordinator is killed in between', async () => {
    await transfer('a', 1, 'commit');
    await transfer('b', 2, 'abort');
    await transfer('c', 3, 'commit', async () => {
      const { coordinatorId } = await cluster.admin().transactions.describe('clearing-1');
      await cluster.node(coordinatorId).server.kill();
      // kafkajs does not repeat EndTxn while the next coordinator is loading.
      await eventually('the next coordinator', () => cluster.admin().transactions.describe('clearing-1'));
    });
    /** Values by partition and offset, because a consumer may get a record again after a rebalance. */
    const seen = new Map<string, Map<string, string>>();
    const consumer = kafka.consumer({ groupId: 'audit', readUncommitted: false });
    await consumer.connect();
    await consumer.subscribe({ topics: TOPICS, fromBeginning: true });
    await consumer.run({
      eachMessage: ({ topic, partition, message }: EachMessagePayload) => {
        const place = `${topic}-${partition}`;
        seen.set(
          place,
          (seen.get(place) ?? new Map<string, string>()).set(message.offset, message.value!.toString()),
        );
        return Promise.resolve();
      },
    });
    const isComplete = (): true | undefined =>
      seen.size === 6 && [...seen.values()].every((values) => values.size >= 2) ? true : undefined;
    await eventually('two records in each partition', isComplete);
    await consumer.disconnect();
    const values = [...seen.values()].map((each) => [...each.values()].join(''));
    expect([...new Set(values)]).to.deep.equal(['ac']);
    const admin = kafka.admin();
    await admin.connect();
    const [offsets] = await admin.fetchOffsets({ groupId: GROUP, topics: ['debits'] });
    await admin.disconnect();
    expect(offsets!.partitions.find(({ partition }) => partition === 0)!.offset).to.equal('3');
  });

  it('are listed, described and aborted with the command line', async () => {
    const other = kafka.producer({ transactionalId: 'stuck', maxInFlightRequests: 1, idempotent: true });
    await other.connect();
    const transaction = await other.transaction();
    await transaction.send({ topic: 'debits', messages: [{ partition: 0, value: 'x' }] });
    const listed = await cluster.cli(['transaction', 'list', '--state', 'Ongoing']);
    expect(listed.stdout).to.match(/^stuck +Ongoing +\S+ m?s /m);
    const hanging = await cluster.cli(['transaction', 'find-hanging', '--longer-than', '0s', '-o', 'jsonl']);
    const [only, ...others] = hanging.stdout.trim().split('\n');
    expect(others).to.deep.equal([]);
    expect(JSON.parse(only!)).to.have.all.keys(
      ...['transactionalId', 'state', 'producerId', 'coordinatorId', 'startTimestampMs'],
    );
    const described = await cluster.cli(['transaction', 'describe', 'stuck']);
    expect(described.stdout).to.match(/^PARTITIONS +debits 0$/m);
    const aborted = await cluster.cli(['transaction', 'abort', 'stuck', '-y']);
    expect(aborted.code, aborted.stderr).to.equal(0);
    const again = await cluster.cli(['transaction', 'abort', 'clearing-1', '-y']);
    expect(again.code).to.not.equal(0);
    expect(again.stderr).to.match(/clearing-1 has no open transaction \(state CompleteCommit\)/);
    const rejected = await transaction.commit().catch((error: unknown) => error);
    expect(rejected).to.be.an('error');
    await other.disconnect();
  });

  it('are not committed if they began while the command waited for confirmation', async () => {
    const client = new TidemarkProducer({
      brokers: cluster.addresses(),
      config: { 'transactional.id': 'busy' },
    });
    const prepare = () => client.prepareTransaction((tx) => tx.send({ topic: 'credits', value: 'z' }));
    const terminal = () => Object.assign(new PassThrough(), { isTTY: true });
    const io = { stdin: terminal(), stdout: terminal(), stderr: terminal(), environment: {} };
    const program = makeProgram({ io, interruption: new Interruption(), setExitCode: () => undefined });
    const first = await prepare();
    const args = ['transaction', 'commit', 'busy', '--brokers', cluster.addresses().join()];
    const ended = program.parseAsync(args, { from: 'user' }).catch(String);
    await once(io.stderr, 'data');
    await first.abort();
    const second = await prepare();
    io.stdin.write('y\n');
    await ended;
    expect(await cluster.admin().transactions.describe('busy')).to.include({ state: 'Prepared' });
    await second.abort();
    await client.close();
  });

  it('are committed with the command line if they are prepared and their application is gone', async () => {
    const client = new TidemarkProducer({
      brokers: cluster.addresses(),
      config: { 'transactional.id': 'orphan' },
    });
    await client.prepareTransaction((tx) => tx.send({ topic: 'credits', value: 'y' }));
    await client.close();
    const listed = await cluster.cli(['transaction', 'list', '--state', 'Prepared']);
    expect(listed.stdout).to.match(/^orphan +Prepared +\S+ m?s /m);
    const committed = await cluster.cli(['transaction', 'commit', 'orphan', '-y']);
    expect(committed.code, committed.stderr).to.equal(0);
    const again = await cluster
      .admin()
      .transactions.commit('orphan')
      .catch((error: unknown) => error);
    expect(String(again)).to.include('Only prepared transactions can be committed without their producer');
  });

  it('notify their application if an operator has aborted them although they were prepared', async () => {
    const client = new TidemarkProducer({
      brokers: cluster.addresses(),
      config: { 'transactional.id': 'shop' },
    });
    const prepared = await client.prepareTransaction((tx) => tx.send({ topic: 'credits', value: 'z' }));
    const aborted = await cluster.cli(['transaction', 'abort', 'shop', '-y']);
    expect(aborted.code, aborted.stderr).to.equal(0);
    const late = await prepared.commit().catch((error: unknown) => error);
    expect(late).to.be.instanceOf(PreparedTransactionEnded);
    await client.transaction((tx) => tx.send({ topic: 'credits', value: 'z' }));
    await client.close();
  });
});
