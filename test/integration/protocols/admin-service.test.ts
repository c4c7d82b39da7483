// The public AdminService on one broker. any-broker.test.ts calls it in a cluster.
import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { publicAdminService, securityService, type CallDefinition } from '@tidemark/grpc';
import { batchOf } from '../../../packages/server/broker/test/harness.ts';
import { group as onGroup, topic as onTopic } from '../../../packages/server/broker/test/rpc-cases.ts';
import { SecuredBroker, type Binding } from '../../../packages/server/broker/test/security-harness.ts';
import { until } from '../../eventually.ts';
import { PUBLIC_FOLDER, statusName, Stubs, type RpcName, type RpcRequest } from './generated-stubs.ts';

describe('the public AdminService', () => {
  let secured: SecuredBroker;
  let address: string;
  let stubs: Stubs;
  let admin: Admin;

  before(async () => {
    secured = await SecuredBroker.start({
      'offsets.topic.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
    });
    address = `127.0.0.1:${secured.port('CLIENT')}`;
    stubs = new Stubs(address);
    admin = new Admin({ brokers: [address] });
  });
  after(async () => {
    stubs.close();
    await admin.close();
    await secured.stop();
  });

  async function ends<Name extends RpcName>(code: string, name: Name, ...requests: RpcRequest<Name>[]) {
    for (const request of requests)
      expect(await statusName(stubs.call(name, request)), `${name} ${JSON.stringify(request)}`).to.equal(
        code,
      );
  }

  /** The topic has three records, and the group with the same name has read one. */
  async function createGroup(topic: string): Promise<void> {
    await stubs.call('CreateTopic', { topic, partitionCount: 1 });
    await secured.broker.produce({ topic, partition: 0, batches: batchOf(['a', 'b', 'c']) });
    await admin.groups.alterOffsets(topic, [{ topic, partition: 0, offset: 1 }]);
  }

  it('creates, grows, describes and deletes a topic', async () => {
    const topic = 'orders';
    const { topicId } = await stubs.call('CreateTopic', { topic, partitionCount: 1 });
    await ends('ALREADY_EXISTS', 'CreateTopic', { topic });
    await ends(
      'INVALID_ARGUMENT',
      'CreateTopic',
      {},
      { topic: 'a b' },
      { topic: 'a', configs: { no: '1' } },
      { topic: 'a', partitionCount: -2 },
      { topic: 'a', replicationFactor: 2 },
    );
    await ends('OK', 'AddPartitions', { topic, totalCount: 2 }, { topic, totalCount: 2 });
    await ends('INVALID_ARGUMENT', 'AddPartitions', { topic, totalCount: 1 }, { topic });
    await secured.broker.produce({ topic, partition: 1, batches: batchOf(['a', 'b']) });
    const { partitions } = await stubs.call('DescribeTopic', { topic });
    expect(partitions[1]).to.deep.include({
      partition: 1,
      inSyncReplicas: [partitions[1]!.leader],
      startOffset: 0,
      endOffset: 2,
      error: null,
    });
    await ends('OK', 'DeleteTopic', { topic, topicId });
    await ends('NOT_FOUND', 'DescribeTopic', { topic }, { topic });
    await ends('OK', 'CreateTopic', { topic });
    await ends('NOT_FOUND', 'DeleteTopic', { topic, topicId }, { topic: 'none' });
  });

  it('continues a list after the last name of a page, even if that was deleted', async () => {
    for (const topic of ['page-c', 'page-a', 'page-b']) await stubs.call('CreateTopic', { topic });
    const request = { prefix: 'page-', pageSize: 2 };
    const first = await stubs.call('ListTopics', request);
    await stubs.call('DeleteTopic', { topic: 'page-b' });
    const last = await stubs.call('ListTopics', { ...request, pageToken: first.nextPageToken });
    expect([...first.topics, ...last.topics].map(({ topic }) => topic)).to.deep.equal([
      'page-a',
      'page-b',
      'page-c',
    ]);
    expect(last.nextPageToken).to.equal('');
    await ends('INVALID_ARGUMENT', 'ListTopics', { pageSize: -1 }, { pageSize: 1_001 }, { pageToken: 'x' });
  });

  it('changes all settings of a request or none', async () => {
    const [topic, names, configs] = ['tuned', ['retention.ms'], { 'retention.ms': '60000' }];
    const read = async () => (await stubs.call('DescribeConfig', { topic, names })).configs['retention.ms'];
    await stubs.call('CreateTopic', { topic });
    await ends(
      'INVALID_ARGUMENT',
      'AlterConfig',
      { configs },
      { topic, configs: { ...configs, no: '1' } },
      { topic, configs, removeConfigs: names },
      { topic, removeConfigs: ['no'] },
    );
    await ends('INVALID_ARGUMENT', 'DescribeConfig', {}, { topic, names: ['no'] });
    expect(await read()).to.include({ overridden: false });
    await stubs.call('AlterConfig', { topic, configs });
    expect(await read()).to.deep.equal({ value: '60000', overridden: true });
    await stubs.call('AlterConfig', { topic, removeConfigs: names });
    expect(await read()).to.include({ overridden: false });
  });

  it('manages a queue, and refuses a declaration that it cannot honor', async () => {
    const queue = 'mails';
    const maxBacklog = { jobs: 9, bytes: 0, overflow: 'QUEUE_OVERFLOW_DEAD_LETTER' } as const;
    const declaration = { queue, partitionCount: 1, options: { attempts: 2, maxBacklog } };
    expect(await stubs.call('DeclareQueue', declaration)).to.include({ created: true });
    await stubs.call('AlterQueue', { queue, options: { attempts: 7 } });
    expect(await stubs.call('DeclareQueue', declaration)).to.include({ created: false });
    await ends('FAILED_PRECONDITION', 'DeclareQueue', { queue, partitionCount: 2, options: { attempts: 3 } });
    for (const options of [{ attempts: 0 }, { jitter: NaN }, { backoff: { initialMs: 1, delaysMs: [1] } }])
      await ends('INVALID_ARGUMENT', 'AlterQueue', { queue, options });
    const described = (await stubs.call('DescribeQueue', { queue })).queue!;
    expect(described.options).to.deep.include({ attempts: 7, maxBacklog });
    expect((await stubs.call('ListQueues', { prefix: queue })).queues).to.deep.equal([described]);
    await ends('OK', 'DeleteQueue', { queue, queueId: described.queueId });
    await ends('NOT_FOUND', 'DescribeQueue', { queue });
  });

  it('shows the lag of a group, moves the group and deletes it', async () => {
    const [group, topic] = ['billing', 'billing'];
    await createGroup(topic);
    const progress = async () => (await stubs.call('DescribeConsumerGroup', { group })).partitions[0];
    expect(await progress()).to.include({ topic, committedOffset: 1, endOffset: 3, lag: 2 });
    const to = (partition: number, offset: number) => ({
      group,
      topic,
      offsets: { byPartition: { [partition]: offset } },
    });
    for (const [target, lag] of [
      [{ edge: 'TOPIC_EDGE_LATEST' }, 0],
      [{ timestampMs: 0 }, 3],
      [to(0, 2), 1],
      [{ edge: 'TOPIC_EDGE_EARLIEST' }, 3],
    ] as const) {
      await stubs.call('ResetConsumerGroup', { group, topic, ...target });
      expect(await progress()).to.include({ lag });
    }
    await ends('INVALID_ARGUMENT', 'ResetConsumerGroup', { group, topic }, to(0, -1), {
      group,
      topic,
      timestampMs: -1,
    });
    await ends('OUT_OF_RANGE', 'ResetConsumerGroup', to(0, 4));
    await ends('NOT_FOUND', 'ResetConsumerGroup', to(1, 0), to(-1, 0));
    await ends('OK', 'DeleteConsumerGroup', { group });
    await ends('NOT_FOUND', 'DescribeConsumerGroup', { group });
  });

  it('does not treat a queue as a consumer group', async () => {
    await using tidemark = connect(address);
    const group = 'reports';
    tidemark.queue(group).process(() => undefined);
    await until(async () => (await admin.groups.list()).groups.some(({ groupId }) => groupId === group));
    expect((await stubs.call('ListConsumerGroups', { prefix: group })).groups).to.deep.equal([]);
    await ends('NOT_FOUND', 'ResetConsumerGroup', { group, topic: group, edge: 'TOPIC_EDGE_LATEST' });
    await ends('NOT_FOUND', 'DeleteConsumerGroup', { group });
  });

  it('needs the permissions that the proto names, for every call', async () => {
    const ann = await secured.as('ann');
    const [topic, group, queue] = ['guarded', 'guarded', 'guarded-jobs'];
    await createGroup(topic);
    const needs: Readonly<Record<string, readonly Binding[]>> = {
      ListTopics: [onTopic('describe', topic)],
      DescribeTopic: [onTopic('describe', topic)],
      AddPartitions: [onTopic('alter', topic)],
      DescribeConfig: [onTopic('describe-configs', topic)],
      AlterConfig: [onTopic('alter-configs', topic)],
      DeclareQueue: [onTopic('create', queue), onGroup('alter-configs', queue)],
      AlterQueue: [onGroup('alter-configs', queue)],
      ListQueues: [onTopic('describe', queue)],
      DescribeQueue: [onTopic('describe', queue)],
      DeleteQueue: [onTopic('delete', queue)],
      ListConsumerGroups: [onGroup('describe', group)],
      DescribeConsumerGroup: [onGroup('describe', group)],
      ResetConsumerGroup: [onTopic('describe', topic), onGroup('read', group), onTopic('read', topic)],
      DeleteConsumerGroup: [onGroup('describe', group), onGroup('delete', group)],
      DeleteTopic: [onTopic('delete', topic)],
      CreateTopic: [onTopic('create', topic)],
    };
    expect(needs).to.have.all.keys(Object.keys(publicAdminService));
    for (const [name, acls] of Object.entries(needs)) {
      const request = {
        topic,
        queue,
        totalCount: 1,
        timestampMs: 0,
        ...(name.includes('Group') && { group }),
      };
      const call = () => ann.call(publicAdminService[name] as CallDefinition<object, object>, request);
      const isList = name.startsWith('List');
      for (const acl of acls) {
        if (isList) expect(JSON.stringify(await call()), name).not.to.contain('guarded');
        else expect(await statusName(call()), name).to.equal('PERMISSION_DENIED');
        await secured.allow(acl);
      }
      const response = JSON.stringify(await call());
      if (isList) expect(response, name).to.contain('guarded');
      if (name === 'DescribeConsumerGroup') expect(response).not.to.contain(topic);
      await secured.admin.call(securityService.DeleteAcls, { filters: [{}] });
    }
  });

  it('applies the quota for mutations, with a status that the service config repeats', async () => {
    const changes = [{ name: 'controller_mutation_rate', value: 0.001 }];
    await secured.admin.call(securityService.AlterClientQuotas, {
      alterations: [{ entity: { user: 'ANONYMOUS' }, changes }],
    });
    await ends('OK', 'CreateTopic', { topic: 'first' });
    await ends('RESOURCE_EXHAUSTED', 'CreateTopic', { topic: 'second' });
    await ends('NOT_FOUND', 'DescribeTopic', { topic: 'second' });
    // gRPC does not repeat a call whose response has begun, so the broker must send the status alone.
    const config = readFileSync(`${PUBLIC_FOLDER}/service-config.json`, 'utf8');
    const patient = new Stubs(address, { 'grpc.service_config': config });
    const outcome = await statusName(patient.call('CreateTopic', { topic: 'second' }, 300));
    patient.close();
    await secured.admin.call(securityService.AlterClientQuotas, {
      alterations: [{ entity: { user: 'ANONYMOUS' }, changes: [{ name: 'controller_mutation_rate' }] }],
    });
    expect(outcome).to.equal('DEADLINE_EXCEEDED');
  });
});
