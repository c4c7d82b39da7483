// Access modes and unroutable records for Kafka's clients, with retries and ACLs.

import { expect } from 'chai';
import { Admin } from '@tidemark/client/admin';
import { nodeCodecs } from '@tidemark/compression';
import { errorTable } from '@tidemark/core';
import { adminService, logService } from '@tidemark/grpc';
import { BatchBuilder, type BuildOptions } from '@tidemark/record';
import { until } from '../../../../test/eventually.ts';
import { recordsOf } from '../../../../test/streamed-calls.ts';
import { SecuredBroker, type Binding } from '../../broker/test/security-harness.ts';
import { produce } from '../src/generated/apis.ts';
import { RawClient } from './raw-client.ts';

const TARGET = 'unroutable.topic.name';

function batchOf(routingKeys: readonly string[], options: BuildOptions = {}): Buffer {
  const builder = new BatchBuilder({ capacityBytes: 1_024 });
  for (const value of routingKeys.map((key) => Buffer.from(key)))
    builder.append(Date.now(), null, value, [{ key: 'routing-key', value }]);
  return Buffer.from(builder.build({ codecs: nodeCodecs(), ...options }));
}

describe('settings of a topic that reject records', () => {
  let secured: SecuredBroker;
  let kafka: RawClient;
  let admin: Admin;
  before(async () => {
    const listeners = ['CLIENT', 'CLIENT_SASL', 'KAFKA', 'HTTP']
      .map((name) => `${name}://127.0.0.1:0`)
      .join();
    secured = await SecuredBroker.start({ listeners, 'offsets.topic.num.partitions': '1' });
    kafka = await RawClient.connect(secured.port('KAFKA'));
    admin = new Admin({ brokers: [`127.0.0.1:${secured.port('CLIENT')}`] });
  });
  after(async () => {
    kafka.socket.destroy();
    await admin.close();
    await secured.stop();
  });

  async function send(name: string, records: Buffer) {
    const topicData = [{ name, topicId: '', partitionData: [{ index: 0, records }] }];
    const { responses } = await kafka.call(produce, 9, { acks: -1, timeoutMs: 60_000, topicData });
    return responses[0]!.partitionResponses[0]!;
  }

  async function set(topic: string, name: string, value: string, caller = secured.admin) {
    const resources = [
      { resource: { type: 'CONFIG_RESOURCE_TYPE_TOPIC', name: topic } as const, changes: [{ name, value }] },
    ];
    return (await caller.call(adminService.AlterConfigs, { resources })).results[0]!.error?.message;
  }

  async function values(topic: string, count: number): Promise<readonly string[]> {
    const read = async () => recordsOf(await secured.broker.fetch({ topic }));
    await until(async () => (await read()).length >= count);
    return (await read()).map(({ value }) => Buffer.from(value!).toString());
  }

  it('name the unroutable records, and acknowledge the retry of a stored batch', async () => {
    await secured.broker.createTopic('orders', 1, { 'unroutable.policy': 'reject' });
    await admin.groups.bind('billing', 'orders', 'eu');
    const { errorCode, recordErrors } = await send(
      'orders',
      batchOf(['eu', 'us', 'eu', ''], { compression: 'gzip' }),
    );
    expect(errorCode).to.equal(errorTable.INVALID_RECORD.code);
    expect(recordErrors.map(({ batchIndex }) => batchIndex)).to.deep.equal([1, 3]);

    const { producerId } = await secured.admin.call(logService.InitProducerId, {});
    const batch = (baseSequence: number) => batchOf(['eu'], { producerId, producerEpoch: 0, baseSequence });
    await send('orders', batch(0));
    await admin.groups.unbind('billing', 'orders', 'eu');
    await set('orders', 'access.mode', 'read-only');
    expect(await send('orders', batch(0))).to.include({ errorCode: 0, baseOffset: 0 });
    expect(await send('orders', batch(1))).to.include({ errorCode: errorTable.POLICY_VIOLATION.code });
    const metrics = await (await fetch(`http://127.0.0.1:${secured.port('HTTP')}/metrics`)).text();
    expect(metrics).to.include('tidemark_unroutable_records_total{topic="orders",outcome="rejected"} 2');
  });

  it('limit routing keys only in topics with bindings', async () => {
    await secured.broker.createTopic('long');
    const batch = batchOf(['x'.repeat(255), 'x'.repeat(256)]);
    expect(await send('long', batch)).to.include({ errorCode: 0 });
    await admin.groups.bind('billing', 'long', '#');
    const { errorMessage, recordErrors } = await send('long', batch);
    expect(errorMessage).to.include('256 bytes');
    expect(recordErrors.map(({ batchIndex }) => batchIndex)).to.deep.equal([1]);
  });

  it('end a waiting fetch when the topic becomes write-only', async () => {
    await secured.broker.createTopic('idle');
    const fetching = secured.broker.fetch({ topic: 'idle' }, { maxWaitMs: 120_000 });
    // This one follows on the same connection.
    await secured.broker.endOffset({ topic: 'idle' });
    await set('idle', 'access.mode', 'write-only');
    expect((await fetching).error?.name).to.equal('TOPIC_AUTHORIZATION_FAILED');
  });

  it('forward in the order of the request, from several topics, and within a limit @extended', async () => {
    await secured.broker.createTopic('shared');
    for (const topic of ['one', 'two']) await secured.broker.createTopic(topic, 1, { [TARGET]: 'shared' });
    await admin.groups.bind('billing', 'one', 'eu');
    const many = Array.from({ length: 300 }, (_, at) => `${at}`);
    await send('one', Buffer.concat([batchOf(['first']), batchOf(['eu', ...many])]));
    await values('shared', 301);
    await send('two', batchOf(['last']));
    expect(await values('shared', 302)).to.deep.equal(['first', ...many, 'last']);
    expect(await values('one', 1)).to.deep.equal(['eu']);
    const tooMany = await send('two', batchOf(new Array<string>(20_001).fill('')));
    expect(tooMany.errorMessage).to.include('more than 20000 unroutable records');
  });

  it('forward only while the client that has named the target may move the records itself @extended', async () => {
    for (const topic of ['source', 'target']) await secured.broker.createTopic(topic);
    const ann = await secured.as('ann');
    const acl = (operation: Binding['operation'], resourceName: string): Binding => ({
      principal: 'User:ann',
      operation,
      resourceType: 'topic',
      resourceName,
    });
    await secured.allow(acl('alter-configs', 'source'), acl('all', 'own'));
    const created = await ann.call(adminService.CreateTopics, {
      topics: [{ name: 'own', configs: { [TARGET]: 'target' } }],
    });
    expect(created.results[0]!.error?.message).to.match(/may not write.* target/);
    expect(await set('source', TARGET, ' target ', ann)).to.match(/may not write.* target,/);
    await secured.allow(acl('write', 'target'));
    expect(await set('source', TARGET, 'target', ann)).to.include('may not read topic source');
    await secured.allow(acl('read', 'source'));
    await set('source', TARGET, 'target', ann);
    const error = async () => (await send('source', batchOf(['us']))).errorMessage;
    expect(await error()).to.equal(null);

    await admin.topics.delete('target');
    await secured.broker.createTopic('target');
    expect(await error()).to.include('created again by another user');
    await set('source', TARGET, 'target', ann);
    expect(await error()).to.equal(null);
    await secured.allow({ ...acl('read', 'source'), permission: 'deny' });
    expect(await error()).to.include('User:ann may not read topic source');
  });
});
