// The users of namespaces on a broker without ACLs: their limits, the command line, and what is left after a
// deletion.
import { connect, Consumer, Producer, UnrecoverableError } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { clusterService, groupService, logService, scheduleService } from '@tidemark/grpc';
import { expect } from 'chai';
import { batchOf } from '../../../packages/server/broker/test/harness.ts';
import { fetch } from '../../../packages/server/kafka/src/generated/apis.ts';
import { until } from '../../eventually.ts';
import { runInProcess } from '../start-server.ts';
import { streamed } from '../../streamed-calls.ts';
import { loginOf, NamespaceBroker } from './namespace-broker.ts';
import { populate } from './victim.ts';

const failureOf = (promise: Promise<unknown>): Promise<string> => promise.then(() => 'no error', String);

describe('users of namespaces, without ACLs @extended', () => {
  let broker: NamespaceBroker;
  const operatorCli = (line: string) => runInProcess([...line.split(' '), '--brokers', broker.brokers[0]!]);
  const userBrokers = () => [`127.0.0.1:${broker.secured.port('CLIENT_SASL')}`];

  before(async () => {
    broker = await NamespaceBroker.start({
      'auto.create.topics.enable': 'true',
      'log.retention.check.interval.ms': '200',
    });
    await broker.operator.topics.create({ name: 'outside', partitions: 3 });
  });
  afterEach(() => broker.closeClients());
  after(() => broker.stop());

  it('are not created unnoticed where clients need no authentication', async () => {
    const { code, stderr } = await operatorCli('namespace create open');
    expect([code, stderr.includes('CLIENT have access without authentication')], stderr).to.deep.equal([
      1,
      true,
    ]);
    await operatorCli('namespace create open --allow-anonymous');
    expect((await operatorCli('namespace list')).stdout).to.include('not isolated');
    expect(await failureOf(broker.operator.namespaces.alter('open', { addUsers: ['ANONYMOUS'] }))).to.include(
      'cannot be confined',
    );
  });

  it('see only their own topics and counts', async () => {
    await broker.create('own', { limits: { maxPartitions: 1 } });
    const user = await broker.secured.as('own');
    await user.call(clusterService.GetMetadata, {
      topics: ['own.a', 'own.b', 'owner.c'].map((name) => ({ name })),
    });
    expect(
      (await broker.operator.topics.list()).map(({ name }) => name).filter((name) => name.startsWith('own')),
    ).to.deep.equal(['own.a']);
    expect(await user.call(clusterService.DescribeCluster, {})).to.include({
      topicCount: 1,
      partitionCount: 1,
    });
  });

  it('are confined on streams that were open before', async () => {
    await broker.secured.createUser('early', 'early-password');
    const producer = broker.own(new Producer({ brokers: userBrokers(), config: loginOf('early') }));
    await producer.send({ topic: 'outside', value: 'before' });
    await broker.create('late', { users: ['late', 'early'] });
    expect(await failureOf(producer.send({ topic: 'outside', value: 'after' }))).to.include(
      'TOPIC_AUTHORIZATION_FAILED',
    );
    expect(await failureOf(broker.create('second', { users: ['early'] }))).to.include('is in namespace late');
  });

  it('cannot use the fetch session of another user', async () => {
    await Promise.all([broker.create('one'), broker.create('two')]);
    await broker.operator.topics.create({ name: 'one.a' });
    const [one, two] = [await broker.kafka('one'), await broker.kafka('two')];
    const topics = [
      { topic: 'one.a', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 100 }] },
    ] as never;
    const { sessionId } = await one.call(fetch, 8, { sessionEpoch: 0, topics });
    expect((await two.call(fetch, 8, { sessionId, sessionEpoch: 1 })).errorCode).to.equal(70);
    expect((await one.call(fetch, 8, { sessionId, sessionEpoch: 1 })).errorCode).to.equal(0);
  });

  it('share the throughput of their namespace, which their own quotas do not raise', async () => {
    await broker.create('slow', {
      users: ['slow', 'slower'],
      limits: { producerByteRate: 1_000, consumerByteRate: 1_000 },
    });
    await broker.operator.security.alterQuotas({ user: 'slower' }, { producer_byte_rate: 1e9 });
    await broker.operator.topics.create({ name: 'slow.a' });
    const [first, second] = [await broker.secured.as('slow'), await broker.secured.as('slower')];
    const request = {
      acks: 'ACKS_ALL' as const,
      partitions: [{ topic: 'slow.a', batches: batchOf(['x'.repeat(920)]) }],
    };
    expect((await first.call(streamed.Produce, request)).throttleMs).to.equal(0);
    expect((await second.call(streamed.Produce, request)).throttleMs).to.be.above(0);
    await first.call(streamed.Fetch, {
      partitions: [{ topic: 'slow.a' }],
      minBytes: 1_500,
      maxWaitMs: 60_000,
    });
    const page = await globalThis.fetch(`http://127.0.0.1:${broker.secured.port('HTTP')}/metrics`);
    expect(await page.text()).to.match(/throttled.*consumer_byte_rate.* [1-9]/);
    await broker.operator.namespaces.alter('slow', { limits: { producerByteRate: null } });
    expect((await second.call(streamed.Produce, request)).throttleMs).to.equal(0);
  });

  it('are throttled for moving scheduled records, also in a read-only topic @extended', async () => {
    const options = await broker.create('mover');
    const { offset } = await broker
      .own(new Producer(options))
      .send({ topic: 'a', value: 'x'.repeat(1_000), delayMs: 3_600_000 });
    await operatorCli('topic alter mover.a --set access.mode=read-only');
    await broker.operator.namespaces.alter('mover', { limits: { producerByteRate: 1 } });
    const user = await broker.secured.as('mover');
    const records = [{ topic: 'mover.a', offset, deliverAtMs: Date.now() + 7_200_000 }];
    const move = async () =>
      (await user.call(scheduleService.RescheduleRecords, { records })).results[0]!.error?.name;
    expect([await move(), await move()]).to.deep.equal([undefined, 'THROTTLING_QUOTA_EXCEEDED']);
  });

  it('can free the storage of a full namespace by deleting records', async () => {
    const options = await broker.create('full', { limits: { maxStorageBytes: 100 } });
    const [producer, admin] = [broker.own(new Producer(options)), broker.own(new Admin(options))];
    const send = () => failureOf(producer.send({ topic: 'a', partition: 0, value: 'x'.repeat(100) }));
    await send();
    expect((await admin.namespaces.describe('full')).storageBytes).to.be.above(100);
    expect(await send()).to.include('POLICY_VIOLATION');
    await broker.secured.admin.call(logService.DeleteRecords, {
      partitions: [{ topic: 'full.a', beforeOffset: 1 }],
    });
    await until(async () => (await admin.namespaces.describe('full')).storageBytes === 0);
    expect(await send()).to.equal('no error');
  });

  it('share a limit on connections over both protocols', async () => {
    await broker.create('few', { users: ['few', 'fewer'], limits: { maxConnections: 1 } });
    const first = await broker.kafka('few');
    await (
      await broker.kafka('few')
    ).closed;
    const other = await broker.secured.as('fewer');
    const call = () => failureOf(other.call(clusterService.DescribeCluster, {}));
    expect(await call()).to.include('has 1 connections to this broker and a limit of 1');
    first.socket.destroy();
    await until(async () => (await call()) === 'no error');
  });

  it('are found by topic above the limit of topic names per connection', async () => {
    const options = await broker.create('wide');
    const names = Array.from({ length: 33 }, (_, at) => `t${at}`);
    await broker.own(new Admin(options)).topics.createMany(names.map((name) => ({ name, partitions: 1 })));
    const producer = broker.own(new Producer(options));
    await Promise.all(names.slice(1).map((topic) => producer.send({ topic, value: 'x' })));
    await producer.send({ topic: 't0', value: 'x' });
    const { connections } = await broker.operator.cluster.listConnections({ topic: 'wide.t0' });
    expect(connections.map(({ principal }) => principal)).to.deep.equal(['User:wide']);
  });

  it('have groups whose patterns are not evaluated for other topics', async () => {
    // The operator may describe all topics, so only the namespace of the group keeps them out.
    const { admin } = broker.secured;
    const groupId = 'narrow.g';
    const member = { groupId, memberId: 'x', rebalanceTimeoutMs: 60_000, ownedPartitions: {} };
    const join = () =>
      admin.call(groupService.ConsumerGroupHeartbeat, { ...member, subscribedPattern: '.*' });
    await admin.call(groupService.FindCoordinator, { groupIds: [groupId] });
    await broker.create('narrow');
    await until(async () => (await join()).error === null);
    await broker.operator.topics.createMany([{ name: 'narrower.a' }, { name: 'narrow.a' }]);
    const assigned = async () => (await join()).assignment?.partitions.map(({ topic }) => topic) ?? [];
    await until(async () => (await assigned()).includes('narrow.a'));
    expect(await assigned()).to.deep.equal(['narrow.a']);
  });

  it('cannot learn that a foreign partition exists by declining it', async () => {
    await broker.create('curious');
    await broker.operator.topics.createMany([{ name: 'hidden.a' }, { name: 'curious.a' }]);
    const user = await broker.secured.as('curious');
    const member = { groupId: 'curious.g', memberId: 'x', rebalanceTimeoutMs: 60_000, ownedPartitions: {} };
    await user.call(groupService.FindCoordinator, { groupIds: [member.groupId] });
    const join = async (...topics: readonly string[]) => {
      const found = await Promise.all(topics.map((name) => broker.operator.topics.describe(name)));
      const partitions = found.map(({ topicId }) => ({ topicId, partition: 0 }));
      const request = {
        ...member,
        subscribedTopics: { names: ['curious.a'] },
        declinedPartitions: { partitions },
      };
      return user.call(groupService.ConsumerGroupHeartbeat, request);
    };
    await until(async () => ((await join()).assignment?.partitions.length ?? 0) > 0);
    const { memberEpoch } = await join();
    expect((await join('hidden.a')).memberEpoch).to.equal(memberEpoch);
    expect((await join('curious.a')).memberEpoch).to.be.above(memberEpoch);
  });

  it('cannot exceed their limit on groups with a burst of commits', async () => {
    await broker.create('burst');
    await operatorCli('namespace alter burst --max-groups 3');
    await broker.operator.topics.create({ name: 'burst.a' });
    const user = await broker.secured.as('burst');
    const offsets = [{ topic: 'burst.a', partition: 0, offset: 0 }];
    const commit = async (at: number) =>
      (await user.call(groupService.CommitOffsets, { groupId: `burst.${at}`, generationId: -1, offsets }))
        .error === null;
    await user.call(groupService.FindCoordinator, { groupIds: ['burst.0'] });
    await until(async () => (await commit(0)) && commit(1));
    const accepted = await Promise.all(Array.from({ length: 20 }, (_, at) => commit(at)));
    expect(accepted.filter(Boolean)).to.have.length(3);
  });

  it('share a classic group with clients that use full names', async () => {
    const options = await broker.create('mixed');
    await broker.operator.topics.create({ name: 'mixed.a', partitions: 2 });
    const config = { ...options.config, 'group.protocol': 'classic', 'heartbeat.interval.ms': 50 } as const;
    const short = broker.own(new Consumer({ ...options, config, groupId: 'g' }));
    const full = broker.own(new Consumer({ brokers: options.brokers, config, groupId: 'mixed.g' }));
    short.subscribe(/^a$/);
    full.subscribe(['mixed.a']);
    await until(async () => {
      await Promise.all([short, full].map((each) => each.poll({ timeoutMs: 20 })));
      return (
        [short, full].flatMap((each) => each.assignment.map(({ topic }) => topic)).join() === 'a,mixed.a'
      );
    });
  });

  it('work with the command line @extended', async () => {
    const created = await operatorCli(
      'namespace create team --user ann --allow-anonymous --max-storage 1GiB --topic-default retention.ms=2d',
    );
    const config = loginOf('ann', /: (\w+)\n/.exec(created.stdout)![1]);
    const cli = async (line: string, input?: string): Promise<string> => {
      const login = Object.entries(config).flatMap((entry) => ['-X', entry.join('=')]);
      const scope = line.startsWith('namespace') ? [] : ['--namespace', 'team'];
      const { code, stdout, stderr } = await runInProcess(
        [...line.split(' '), ...scope, '--brokers', userBrokers()[0]!, ...login],
        input,
      );
      expect(code, `${line}: ${stderr}`).to.equal(0);
      expect(stdout, line).not.to.match(/team\.|outside/);
      return stdout;
    };
    await cli('queue create jobs -p 1');
    await cli('produce jobs', '"first"\n');
    const queue = broker
      .own(connect(userBrokers(), { namespace: 'team', config, onError: () => undefined }))
      .queue('jobs');
    const worker = queue.process(() => Promise.reject(new UnrecoverableError('no')));
    await until(async () => (await cli('dlq list jobs').catch(() => '')).includes('jobs:0:0'));
    await worker.close();
    expect(await cli('consume jobs --from start -e')).to.include('first');
    expect(await cli('namespace describe team')).to.include('jobs, jobs-dead');
    for (const line of [
      'topic list',
      'topic describe jobs',
      'topic export',
      'group list',
      'group describe jobs',
      'queue list',
      'queue describe jobs',
      'message trace jobs:0:0',
      'dlq redeliver jobs jobs:0:0',
    ]) {
      expect(await cli(line), line).to.include('jobs');
    }
    await cli('transaction list');
    await cli('schedule list jobs');
    await broker.operator.queues.delete('team.jobs');
  });

  it('get suggestions that stay in their namespace', async () => {
    const { config } = await broker.create('hint');
    const missing = await operatorCli('group describe none --namespace hint');
    expect(missing.stderr).to.include('tidemark group list --namespace hint');
    const login = Object.entries(config).flatMap((entry) => ['-X', entry.join('=')]);
    for (const line of ['topic describe outside', 'quota list']) {
      const { stderr } = await runInProcess([...line.split(' '), '--brokers', userBrokers()[0]!, ...login]);
      expect(stderr).to.include('confined to namespace hint').and.not.include('acl add');
    }
  });

  it('are locked by a deletion, after which a new namespace with that name is empty', async () => {
    const { operator, secured } = broker;
    const options = await broker.create('gone', { limits: { maxPartitions: 9 } });
    await populate(broker, options, 'old');
    await secured.allow({
      resourceType: 'topic',
      resourceName: 'gone.orders',
      principal: 'User:partner',
      operation: 'read',
    });
    const idle = await broker.kafka('gone');
    const asked = await operatorCli('namespace delete gone');
    expect(asked.stderr).to.match(/old, orders[^]*billing, old, orders[^]*old, tx[^]*confirmation needed/);
    expect(await operatorCli('namespace delete gone -y')).to.include({ stdout: 'deleted namespace gone\n' });
    await idle.closed;
    expect(await operator.security.describeCredentials(['gone'])).to.deep.equal([]);
    expect(await operator.security.describeAcls()).to.deep.equal([]);

    // Without `adopt`, this fails if any name is left.
    await operator.namespaces.create('gone', { allowAnonymous: true });
    expect(await operator.namespaces.describe('gone')).to.deep.include({
      users: [],
      limits: {},
      topicCount: 0,
    });
    // The new password stands for a certificate that is still valid.
    await secured.createUser('gone', 'gone-password');
    const former = broker.own(new Admin({ ...options, namespace: undefined }));
    expect(await former.topics.list()).to.deep.equal([]);
    expect(await failureOf(former.topics.create({ name: 'gone.a' }))).to.include('the user is locked');
    await operatorCli('user unlock gone');
    expect(await former.topics.list()).not.to.deep.equal([]);
  });
});
