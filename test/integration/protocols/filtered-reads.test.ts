// Bindings as gRPC clients and operators see them.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { nodeCodecs } from '@tidemark/compression';
import { groupService, logService } from '@tidemark/grpc';
import type { FetchRequest } from '@tidemark/messages';
import { RecordCursor } from '@tidemark/record';
import { SecuredBroker } from '../../../packages/server/broker/test/security-harness.ts';
import { eventually, until } from '../../eventually.ts';
import { runCommand } from '../start-server.ts';
import { recordsOf, streamed } from '../../streamed-calls.ts';
import { Member, valuesOf } from './record-client.ts';

const SETTINGS = {
  listeners: 'CLIENT://127.0.0.1:0,CLIENT_SASL://127.0.0.1:0,PEER://127.0.0.1:0,HTTP://127.0.0.1:0',
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'group.initial.rebalance.delay.ms': '0',
};
const topic = 'logs';
const partitions = [{ topic, partition: 0 }];

describe('reading with bindings @extended', () => {
  let broker: SecuredBroker;
  let brokers: string[];
  let admin: Admin;

  before(async () => {
    broker = await SecuredBroker.start(SETTINGS);
    brokers = [`127.0.0.1:${broker.port('CLIENT')}`];
    admin = new Admin({ brokers });
    await admin.topics.create({ name: topic, partitions: 1 });
    for (const group of ['ordered', 'shared', 'idle']) await admin.groups.bind(group, topic, 'error');
    await admin.groups.bind('unmatched', topic, 'fatal');
    const producer = new Producer({
      brokers,
      config: { 'compression.type': 'gzip', 'batch.size': 1_000_000 },
    });
    // The second batch is large enough for the worker thread.
    for (const keyBytes of [10, 200_000]) {
      const key = new Uint8Array(keyBytes);
      await Promise.all(
        ['info', 'error', 'info'].map((value) => producer.send({ topic, key, routingKey: value, value })),
      );
    }
    await producer.close();
  });
  after(async () => {
    await admin.close();
    await broker.stop();
  });

  it('sends the member of a share group only its records', async () => {
    const member = { groupId: 'shared', memberId: 'm' };
    await broker.admin.call(groupService.FindCoordinator, { groupIds: ['shared'] });
    const batches = await eventually('records', async () => {
      await broker.admin.call(streamed.ShareGroupHeartbeat, {
        ...member,
        subscribedTopics: { names: [topic] },
      });
      const { results } = await broker.admin.call(streamed.ShareFetch, { ...member, partitions });
      return results.find(({ acquired }) => acquired.length > 0)?.batches;
    });
    const cursor = new RecordCursor({ codecs: nodeCodecs() });
    const offsets = [];
    cursor.load(batches);
    while (cursor.next()) offsets.push(cursor.offset);
    expect(offsets).to.deep.equal([1, 4]);
    expect((await admin.groups.listShareOffsets('shared'))[0]).to.include({ isUpperBound: true });
  });

  it('commits past filtered records for a gRPC stream', async () => {
    const member = new Member(broker.admin.client, {
      join: { group: 'ordered', topics: [topic], start: { latest: {} } },
    });
    const records = await member.take(2);
    expect(valuesOf(records)).to.deep.equal(['error', 'error']);
    member.acknowledge(records);
    await until(async () => (await admin.groups.listOffsets('ordered'))[0]?.offset === 6);
    await member.leave();
  });

  it('shows the lag as an upper bound', async () => {
    await admin.groups.alterOffsets('idle', [{ topic, partition: 0, offset: 0 }]);
    const { stdout, stderr } = await runCommand(['group', 'lag', 'idle', '--brokers', brokers[0]!]);
    expect(stdout).to.include('<=6');
    expect(stderr).to.include('total lag <=6');
    const page = await (await fetch(`http://127.0.0.1:${broker.port('HTTP')}/metrics`)).text();
    expect(page).to.include('tidemark_group_lag_is_upper_bound{consumergroup="idle"} 1');
  });

  it('needs a permission for the group, and counts filtered records against the quota', async () => {
    const ann = await broker.as('ann');
    const read = (rest: FetchRequest) => ann.call(streamed.Fetch, { partitions, ...rest });
    const principal = 'User:ann';
    await broker.allow({ principal, operation: 'read', resourceType: 'topic', resourceName: topic });
    expect((await read({ groupId: 'idle' })).results[0]?.error?.name).to.equal('GROUP_AUTHORIZATION_FAILED');
    const listed = await ann.call(logService.ListOffsets, { partitions, groupId: 'idle' });
    expect(listed.results[0]?.error?.name).to.equal('GROUP_AUTHORIZATION_FAILED');
    // The first batch alone exceeds this quota.
    await admin.security.alterQuotas({ user: 'ann' }, { consumer_byte_rate: 20 });
    const { results } = await read({ inlineBindings: { bindings: [] } });
    expect([recordsOf(results[0]!), results[0]!.filtered]).to.deep.equal([[], true]);
    const page = await (await fetch(`http://127.0.0.1:${broker.port('HTTP')}/metrics`)).text();
    expect(page).to.match(/throttled.*consumer_byte_rate.* [1-9]/);
  });

  it('counts the records that a share group skips against the quota', async () => {
    const bob = await broker.as('bob');
    const reader = { principal: 'User:bob', operation: 'read' } as const;
    await broker.allow({ ...reader, resourceType: 'topic', resourceName: topic });
    await broker.allow({ ...reader, resourceType: 'group', resourceName: 'unmatched' });
    await admin.security.alterQuotas({ user: 'bob' }, { consumer_byte_rate: 200 });
    const member = { groupId: 'unmatched', memberId: 'm' };
    await until(async () => {
      await bob.call(streamed.ShareGroupHeartbeat, { ...member, subscribedTopics: { names: [topic] } });
      const { throttleMs } = await bob.call(streamed.ShareFetch, {
        ...member,
        partitions,
        maxWaitMs: 30_000,
      });
      return throttleMs > 0;
    });
  });
});
