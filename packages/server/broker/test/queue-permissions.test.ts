// The permissions and the quota for declaring a queue, and those of its dead letters.

import { expect } from 'chai';
import { connect, UnrecoverableError } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { adminService, logService, securityService } from '@tidemark/grpc';
import type { EnsureQueueRequest, JobEventStreamResponseOutput } from '@tidemark/messages';
import { until } from '../../../../test/eventually.ts';
import { streamed } from '../../../../test/streamed-calls.ts';
import { batchOf } from './harness.ts';
import { group, GROUP, topic, TOPIC } from './rpc-cases.ts';
import { SecuredBroker, type Binding, type TestCaller } from './security-harness.ts';

describe('the permissions of a queue', () => {
  let secured: SecuredBroker;
  let ann: TestCaller;
  before(async () => {
    secured = await SecuredBroker.start({
      'offsets.topic.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
    });
    ann = await secured.as('ann');
  });
  after(() => secured.stop());

  const declare = async (request: EnsureQueueRequest): Promise<string> => {
    const { error, optionsError, isCreated } = await ann.call(adminService.EnsureQueue, request);
    return error?.name ?? (optionsError ? `kept: ${optionsError.name}` : isCreated ? 'created' : 'exists');
  };

  it('let a user create it with create on the topic and alter-configs on the group', async () => {
    expect(await declare({ queue: 'new' })).to.equal(TOPIC);
    await secured.allow(topic('write', 'new'));
    expect(await declare({ queue: 'new' })).to.equal(TOPIC);
    await secured.allow(topic('create', 'new'));
    expect(await declare({ queue: 'new' })).to.equal(GROUP);
    await secured.allow(group('alter-configs', 'new'));
    expect(await declare({ queue: 'new' })).to.equal('created');
  });

  it('keep a user from taking the topic of another one', async () => {
    await secured.broker.createTopic('taken-dead');
    await secured.allow(topic('all', 'taken'), group('all', 'taken'));
    expect(await declare({ queue: 'taken', adopt: true })).to.equal(TOPIC);
    await secured.allow(topic('alter-configs', 'taken-dead'));
    expect(await declare({ queue: 'taken', adopt: true })).to.equal('created');
  });

  it('let a producer share the declaration, but not change it', async () => {
    await secured.admin.call(adminService.EnsureQueue, {
      queue: 'shared',
      options: { attempts: 3 },
      createOnly: true,
    });
    await secured.allow(topic('write', 'shared'));
    expect(await declare({ queue: 'shared', options: { attempts: 3 } })).to.equal('exists');
    expect(await declare({ queue: 'shared', options: { attempts: 9 } })).to.equal(`kept: ${GROUP}`);
    const { results } = await ann.call(adminService.DescribeQueues, { queue: 'shared' });
    expect(results[0]!.options!.attempts).to.equal(3);
  });

  it('hide it from lists without describe', async () => {
    await secured.admin.call(adminService.EnsureQueue, { queue: 'secret' });
    const { results } = await ann.call(adminService.DescribeQueues, {});
    expect(results.map(({ queue }) => queue)).not.to.include('secret');
  });

  it('apply to its dead letters, except for writing and unless an ACL denies that topic', async () => {
    await secured.admin.call(adminService.EnsureQueue, { queue: 'mails' });
    const dead = { topic: 'mails-dead', partition: 0 };
    const read = async () =>
      (await ann.call(streamed.Fetch, { partitions: [{ ...dead, fetchOffset: 1 }] })).results[0]!.error?.name;
    expect(await read()).to.equal(TOPIC);
    await secured.allow(topic('read', 'mails'), topic('write', 'mails'));
    await until(async () => (await read()) === 'OFFSET_OUT_OF_RANGE');
    const partitions = [{ ...dead, batches: batchOf(['forged']) }];
    expect((await ann.call(streamed.Produce, { partitions })).results[0]!.error?.name).to.equal(TOPIC);
    await secured.allow({ ...topic('read', 'mails-dead'), permission: 'deny' });
    expect(await read()).to.equal(TOPIC);
  });

  it('do not let a user delete it together with a topic for which an ACL denies that', async () => {
    for (const queue of ['audited', 'free']) await secured.admin.call(adminService.EnsureQueue, { queue });
    const denial = { ...topic('delete', 'audited-dead'), permission: 'deny' } as const;
    await secured.allow(denial, topic('delete', 'audited'), topic('delete', 'free'));
    const remove = async (queue: string) => (await ann.call(adminService.RemoveQueue, { queue })).error;
    expect(await remove('free')).to.equal(null);
    expect((await remove('audited'))?.message).to.contain('audited-dead');
  });

  it('are enough as the reference lists them', async () => {
    const errors: unknown[] = [];
    const as = async (user: string, ...acls: readonly Binding[]) => {
      await secured.createUser(user, 'password');
      await secured.allow(
        ...acls.map((acl) => ({ ...acl, resourceName: 'jobs', principal: `User:${user}` })),
      );
      const config = {
        'security.protocol': 'SASL_PLAINTEXT',
        'sasl.mechanism': 'SCRAM-SHA-256',
        'sasl.username': user,
        'sasl.password': 'password',
      } as const;
      const onError = (error: unknown) => error instanceof UnrecoverableError || errors.push(error);
      return connect(`127.0.0.1:${secured.port('CLIENT_SASL')}`, { config, onError });
    };
    const clients = await Promise.all([
      as('owner', topic('create'), group('alter-configs')),
      as('producer', topic('write')),
      as('worker', topic('read'), group('read')),
      as('operator', topic('read'), topic('write'), topic('delete'), group('read')),
    ]);
    try {
      const [owner, producer, worker, operator] = clients.map((each) => each.queue<string>('jobs'));
      await owner!.pause();
      await owner!.resume();
      for (const id of ['own', 'other']) await producer!.add(id, { id, delay: '1h' });
      for (const id of ['a', 'b']) await producer!.add(id, { id });
      const running = worker!.process(() => Promise.reject(new UnrecoverableError('no')));
      await until(async () => (await worker!.counts()).dead === 2);
      await running.close();
      expect(await worker!.list('delayed')).to.have.length(2);
      const denied = await worker!.runNow('other').catch(String);
      expect(denied).to.contain(TOPIC);
      const dead = [await worker!.find('a'), await worker!.find('b')];
      expect([await producer!.cancel('own'), await operator!.cancel('other')]).to.deep.equal([
        'cancelled',
        'cancelled',
      ]);
      expect([await operator!.resend(dead[0]!), await operator!.discard(dead[1]!)]).to.deep.equal([
        true,
        true,
      ]);
      await producer!.add('later', { id: 'later', delay: '1h' });
      expect(await operator!.runNow('later')).to.equal(true);
      expect(errors).to.deep.equal([]);
    } finally {
      await Promise.all(clients.map((each) => each.close()));
    }
  });

  it('let a user read results with read on its topic or on its event log, until that is denied', async () => {
    const { error } = await secured.admin.call(adminService.EnsureQueue, { queue: 'results' });
    expect(error).to.equal(null);
    const { path, requestSerialize, responseDeserialize } = logService.JobEventStream;
    const open = () => {
      const stream = ann.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
      const responses = stream[Symbol.asyncIterator]();
      return async (): Promise<string> => {
        stream.write({ queue: 'results', queries: [{}] });
        const { value } = (await responses.next()) as IteratorYieldResult<JobEventStreamResponseOutput>;
        return value.error?.name ?? 'read';
      };
    };
    await secured.allow(topic('write', 'results'));
    expect(await open()()).to.equal(TOPIC);
    await secured.allow(topic('read', 'results-job-events'));
    const query = open();
    expect(await query()).to.equal('read');
    await secured.allow({ ...topic('read', 'results'), permission: 'deny' });
    expect(await query()).to.equal(TOPIC);
  });

  it('let a user without access to its group wait for a job whose dead letter is not stored yet', async () => {
    const queue = 'waits';
    await secured.admin.call(adminService.EnsureQueue, { queue, options: { attempts: 1 } });
    await secured.allow(topic('write', queue), topic('read', `${queue}-job-events`));
    const brokers = [`127.0.0.1:${secured.port('CLIENT')}`];
    const admin = new Admin({ brokers });
    const worker = connect(brokers, { onError: () => undefined });
    const producer = connect(`127.0.0.1:${secured.port('CLIENT_SASL')}`, {
      config: {
        'security.protocol': 'SASL_PLAINTEXT',
        'sasl.mechanism': 'SCRAM-SHA-256',
        'sasl.username': 'ann',
        'sasl.password': 'ann-password',
      },
    });
    try {
      const resource = { type: 'topic', name: `${queue}-dead` } as const;
      await admin.configs.alter({ resource, changes: { 'max.message.bytes': '100' } });
      const { id } = await producer.queue(queue).add('too large for a dead letter'.repeat(10));
      worker.queue(queue).process(() => new Error('no'));
      for (const client of [worker, producer])
        expect(await client.queue(queue).wait(id).catch(String)).to.equal('HandlerError: no');
    } finally {
      await Promise.all([admin, worker, producer].map((each) => each.close()));
    }
  });

  it('let a user list the children of a flow only with write on it, and read on their queues', async () => {
    for (const queue of ['parents', 'children'])
      await secured.admin.call(adminService.EnsureQueue, { queue });
    const parents = [{ id: 'root', token: 'too short', children: [{ queue: 'children', id: 'a' }] }];
    const request = { queue: 'parents', parents, transaction: { transactionalId: 'flows' } };
    const add = async () => (await ann.call(logService.AddParents, request)).error?.message;
    expect(await add()).to.match(/write.*parents/);
    await secured.allow(topic('write', 'parents'), topic('write', 'children'));
    expect(await add()).to.match(/read.*children/);
    await secured.allow(topic('read', 'children'));
    expect(await add()).to.match(/write.*flows/);
    await secured.allow({ ...topic('write', 'flows'), resourceType: 'transactional-id' });
    expect(await add()).to.contain('a token must have');
  });

  it('count its partitions against the quota for mutations', async () => {
    const bob = await secured.as('bob');
    const all = [topic('all', 'big'), group('all', 'big')];
    await secured.allow(
      ...all.map((acl) => ({ ...acl, principal: 'User:bob', patternType: 'prefixed' as const })),
    );
    const values = [{ name: 'controller_mutation_rate', value: 0.01 }];
    await secured.admin.call(securityService.AlterClientQuotas, {
      alterations: [{ entity: { user: 'bob' }, changes: values }],
    });
    const create = async (queue: string) => (await bob.call(adminService.EnsureQueue, { queue })).error?.name;
    expect([await create('big1'), await create('big2'), await create('big1')]).to.deep.equal([
      undefined,
      'THROTTLING_QUOTA_EXCEEDED',
      undefined,
    ]);
  });
});
