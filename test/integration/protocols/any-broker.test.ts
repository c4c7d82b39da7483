// Every public call works on every broker. Each call goes to the next broker, without retries, so it must
// also see what the previous one has done through another broker.
import { expect } from 'chai';
import { until } from '../../eventually.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';
import { publicMethods, statusName, Stubs } from './generated-stubs.ts';

type Balancer = Pick<Stubs, 'call' | 'open'>;

const BROKERS = [1, 2, 3];
const value = Buffer.from('1');

async function useTopic({ call, open }: Balancer, topic: string): Promise<void> {
  const group = topic;
  const write = (partition: number) => ({ topic, partition, records: [{ value }] });
  await call('CreateTopic', { topic, partitionCount: 2 });
  await call('ProduceRecords', write(0));
  await call('AddPartitions', { topic, totalCount: 3 });
  const producer = open('ProduceRecordStream', { start: { topics: [topic] } });
  await producer.next('started');
  producer.send({ write: write(2) });
  expect((await producer.next('result'))!.receipts[0]).to.include({ error: null, offset: 0 });
  await producer.end();
  const { partitions } = await call('DescribeTopic', { topic });
  expect(partitions.map(({ endOffset }) => endOffset)).to.deep.equal([1, 0, 1]);
  expect((await call('ListTopics', {})).topics.map((each) => each.topic)).to.deep.equal([topic]);
  await call('AlterConfig', { topic, configs: { 'retention.ms': '9000000' } });
  expect((await call('DescribeConfig', { topic })).configs['retention.ms']).to.include({ value: '9000000' });
  const reader = open('ReadRecords', { topic, partitions: [2] });
  expect((await reader.next('records'))!.records).to.have.length(1);
  await reader.end();

  const consumer = open('ConsumeRecords', { join: { group, topics: [topic] } });
  const { resumeToken } = (await consumer.next('joined'))!;
  const deliveryIds = [(await consumer.next('records'))!.records[0]!.deliveryId];
  await call('CommitTransaction', { writes: [write(1)], consumed: { resumeToken, deliveryIds } });
  expect((await call('ListConsumerGroups', {})).groups.map((each) => each.group)).to.deep.equal([group]);
  const described = await call('DescribeConsumerGroup', { group });
  expect(described.partitions.map(({ memberId }) => memberId)).to.deep.equal(
    partitions.map(() => described.members[0]!.memberId),
  );
  expect(await statusName(call('DeleteConsumerGroup', { group }))).to.equal('FAILED_PRECONDITION');
  await call('ResetConsumerGroup', { group, topic, edge: 'TOPIC_EDGE_EARLIEST' });
  await consumer.end();
  await call('DeleteConsumerGroup', { group });
  await call('DeleteTopic', { topic });
  expect(await statusName(call('DescribeTopic', { topic }))).to.equal('NOT_FOUND');
}

/** `poll` is for calls whose number varies. */
async function useQueue({ call, open }: Balancer, poll: Stubs, queue: string): Promise<void> {
  await call('DeclareQueue', { queue, partitionCount: 3 });
  await call('AlterQueue', { queue, options: { attempts: 1 } });
  expect((await call('DescribeQueue', { queue })).queue!.options).to.include({ attempts: 1 });
  expect((await call('ListQueues', {})).queues).to.have.length(1);
  const watcher = open('WatchJobs', { queue });
  await watcher.next('started');
  await call('AddJobs', { queue, jobs: ['a', 'b'].map((id) => ({ id, data: value, delayMs: 3_600_000 })) });
  expect((await call('FindJob', { queue, id: 'a' })).job).to.include({ id: 'a' });
  await call('CancelJob', { queue, id: 'b' });
  await call('RunJobNow', { queue, id: 'a' });
  const worker = open('ProcessJobs', { start: { queue, slots: 1 } });
  const failNext = async (): Promise<void> => {
    const { deliveryId } = (await worker.next('job'))!;
    worker.send({ update: { results: [{ deliveryId, failed: {} }] } });
    await until(async () => (await poll.call('GetJobCounts', { queue })).dead === 1);
  };
  await failNext();
  expect(await open('WaitForJob', { queue, id: 'a' }).next('ended')).to.include({ id: 'a' });
  expect(await watcher.next('event')).to.have.property('id');
  watcher.cancel();
  expect((await call('ListQueueJobs', { queue, state: 'QUEUE_JOB_STATE_DEAD' })).jobs).to.have.length(1);
  await call('ResendJobs', { queue, all: true });
  await failNext();
  await worker.end();
  await call('DiscardJobs', { queue, all: true });
  expect(await call('GetJobCounts', { queue })).to.include({ dead: 0, delayed: 0 });
  await call('AddFlow', { jobs: ['parent', 'child'].map((id) => ({ queue, job: { id, data: value } })) });
  expect((await call('GetChildren', { queue, id: 'parent' })).children).to.have.length(1);
  await call('PutRecurringJob', { queue, name: 'yearly', cron: '@yearly', job: { data: value } });
  expect((await call('ListRecurringJobs', { queue })).schedules).to.have.length(1);
  expect(await call('DeleteRecurringJob', { queue, name: 'yearly' })).to.include({ found: true });
  await call('DeleteQueue', { queue });
  expect(await statusName(call('DescribeQueue', { queue }))).to.equal('NOT_FOUND');
}

describe('the public API behind a load balancer @extended', () => {
  let cluster: Cluster;
  let brokers: readonly Stubs[];

  before(async () => {
    const nodes = [
      ...BROKERS.map((id) => ({ id, roles: 'broker' as const })),
      { id: 4, roles: 'controller' as const },
    ];
    const internal = ['offsets.topic', 'transaction.state.log', 'share.coordinator.state.topic'];
    const sizes = Object.fromEntries(internal.map((name) => [`${name}.num.partitions`, '1']));
    cluster = await Cluster.start({ nodes, settings: { ...ONLY_KILLS_FAIL_OVER, ...sizes } });
    brokers = BROKERS.map((id) => new Stubs(cluster.node(id).address));
  });
  after(async () => {
    for (const stubs of brokers) stubs.close();
    await cluster.dispose();
  });

  it('serves every call on every broker, with a dedicated controller', async () => {
    const served = brokers.map(() => new Set<string>());
    for (const first of brokers.keys()) {
      let turn = first;
      const next = (name: string): Stubs => {
        served[++turn % brokers.length]!.add(name);
        return brokers[turn % brokers.length]!;
      };
      const balancer: Balancer = {
        call: (name, request) => next(name).call(name, request),
        open: (name, request) => next(name).open(name, request),
      };
      // Each round uses the names again, so nothing of a deleted resource may remain in a cache.
      await useTopic(balancer, 'orders');
      await useQueue(balancer, brokers[0]!, 'mails');
    }
    for (const names of served) expect([...names]).to.have.members(Object.keys(publicMethods));
  });

  it('describes a topic and lists groups while a broker is down', async () => {
    await cluster.admin().topics.create({ name: 'split', assignments: [[1], [3]] });
    await cluster.node(3).server.stop();
    await brokers[1]!.call('AlterConfig', { topic: 'split', configs: { 'retention.ms': '9000000' } });
    const { partitions } = await brokers[0]!.call('DescribeTopic', { topic: 'split' });
    expect(partitions.map(({ endOffset, error }) => error?.name ?? endOffset)).to.deep.equal([
      0,
      'LEADER_NOT_AVAILABLE',
    ]);
    await until(async () => (await statusName(brokers[0]!.call('ListConsumerGroups', {}))) === 'OK');
    await cluster.node(3).start();
    await brokers[0]!.call('DeleteTopic', { topic: 'split' });
  });
});
