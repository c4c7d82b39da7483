import { expect } from 'chai';
import type { BrokerContext } from '@tidemark/api';
import { nodeCodecs } from '@tidemark/compression';
import { encodeUtf8, errorName, type PartitionIndex, type TopicId } from '@tidemark/core';
import type { ShareMemberVerifier } from '@tidemark/delivery';
import { adminService } from '@tidemark/grpc';
import { BatchBuilder, batchLastOffset, batchBaseOffset } from '@tidemark/record';
import { batchOf, type TestBroker } from '../../broker/test/harness.ts';
import { incrementalAlterConfigs } from '../src/generated/apis.ts';
import { KafkaClient, startWithContext } from './kafka-client.ts';
import { recordsOf, ShareClient, textOf } from './share-client.ts';
import { TransactionalProducer } from './transactional-producer.ts';

const GAP = 0;
const ACCEPT = 1;
const RELEASE = 2;
const REJECT = 3;
const RENEW = 4;
/** The type of a resource with group settings. */
const GROUP = 32;

describe('share groups over the Kafka protocol', () => {
  let broker: TestBroker;
  let context: BrokerContext;
  const clients: KafkaClient[] = [];
  let topicId = '' as TopicId;
  let topic = '';

  before(async () => {
    const settings = {
      'share.coordinator.state.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
      'group.share.record.lock.duration.ms': '600000',
    };
    const started = await startWithContext(settings);
    ({ broker } = started);
    // The members do not send heartbeats here.
    const shareMembers = { check: () => Promise.resolve(undefined) } as unknown as ShareMemberVerifier;
    context = { ...started.context, shareMembers };
  });

  after(async () => {
    await broker.stop();
  });

  /** Every test has a topic of its own, with three batches of four records. */
  beforeEach(async function () {
    topic = `t${this.currentTest!.title.length}-${clients.length}`;
    topicId = (await broker.createTopic(topic)).topicId as TopicId;
    expect(await initialize('workers')).equal(undefined);
    for (let batch = 0; batch < 3; batch++) await produce(4);
  });

  afterEach(() => {
    for (const client of clients) client.close();
  });

  const initialize = (groupId: string, startOffset = 0, stateEpoch = 1): Promise<unknown> =>
    context.shareStates.initialize({
      groupId,
      topicId,
      partition: 0 as PartitionIndex,
      startOffset,
      stateEpoch,
    });

  const produce = (count: number): Promise<unknown> =>
    broker.produce({ topic, batches: batchOf(Array.from({ length: count }, (_, at) => `v${at}`)) });

  const member = async (
    memberId: string,
    groupId?: string,
    changed: Partial<BrokerContext> = {},
  ): Promise<ShareClient> => {
    const client = await KafkaClient.connect({ ...context, ...changed });
    clients.push(client);
    return new ShareClient(client, topicId, memberId, groupId);
  };

  it('deliver each record to one member, with the batches that contain it', async () => {
    const [a, b] = [await member('a'), await member('b')];
    const fetched = await a.fetch({ maxRecords: 5 });
    expect(textOf(fetched)).equal('0-7 #1');
    expect(batchBaseOffset(recordsOf(fetched))).equal(0);
    expect(fetched.acquisitionLockTimeoutMs).equal(600_000);
    expect(await b.take()).equal('8-11 #1');
    expect(await b.take()).equal('');
    expect(await b.acknowledge([8, 11, ACCEPT])).equal('ok');
    expect(await a.acknowledge([0, 3, ACCEPT, RELEASE, REJECT, GAP], [4, 7, ACCEPT])).equal('ok');
    const again = await b.fetch();
    expect(textOf(again)).equal('1-1 #2');
    expect(batchLastOffset(recordsOf(again))).equal(3);
  });

  it('divide the records into ranges of the requested size, between batches', async () => {
    expect(await (await member('a')).take({ batchSize: 5 })).equal('0-7 #1, 8-11 #1');
  });

  it('apply acknowledgements before they fetch, and report them apart from the records', async () => {
    const a = await member('a');
    expect(await a.take({ maxRecords: 1 })).equal('0-3 #1');
    expect(await a.take({ maxRecords: 1 }, [[0, 3, RELEASE]])).equal('0-3 #2');
    const late = await a.fetch({ maxRecords: 1 }, [[4, 7, ACCEPT]]);
    expect(textOf(late)).equal('4-7 #1');
    expect(errorName(late.responses[0]!.partitions[0]!.acknowledgeErrorCode)).equal('INVALID_REQUEST');
  });

  it('deliver a transaction marker once, and finish it if it comes back', async () => {
    const a = await member('a');
    const producer = new TransactionalProducer(clients.at(-1)!, topic);
    await producer.init();
    expect(await producer.send(topic, ['in a transaction'])).equal('ok');
    expect(await producer.end('commit')).equal('ok');
    expect(await a.take({ maxRecords: 13 })).equal('0-12 #1');
    expect(await a.take({ maxWaitMs: 120_000 }, [[0, 12, ACCEPT]])).equal('13-13 #1');
    expect(await a.acknowledge([13, 13, RELEASE])).equal('ok');
    await produce(1);
    expect(await a.take()).equal('14-14 #1');
    expect(await a.acknowledge([14, 14, ACCEPT])).equal('ok');
    const id = { groupId: 'workers', topicId, partition: 0 as PartitionIndex };
    expect(await context.shareStates.summary(id)).include({ startOffset: 15 });
  });

  it('follow the filter and the order of the group', async () => {
    const admin = await KafkaClient.connect(context);
    clients.push(admin);
    const alter = async (configs: Readonly<Record<string, string>>): Promise<string> => {
      const changes = Object.entries(configs).map(([name, value]) => ({ name, value, configOperation: 0 }));
      const resources = [{ resourceType: GROUP, resourceName: 'picky', configs: changes }];
      const response = await admin.send(incrementalAlterConfigs, 1, { resources, validateOnly: false });
      return response.responses[0]!.errorMessage ?? 'ok';
    };
    expect(await alter({ 'share.filter.selector': 'region = "EU"' })).includes("Write 'EU' for text");
    expect(await alter({ 'share.filter.selector': "region = 'EU'", 'share.order': 'key' })).equal('ok');
    await initialize('picky');
    const builder = new BatchBuilder({ capacityBytes: 1024 });
    for (const [key, region] of ['aEU', 'bUS', 'aEU', 'cEU'].map(
      (text) => [text[0], text.slice(1)] as const,
    )) {
      builder.append(Date.now(), encodeUtf8(key!), null, [{ key: 'region', value: encodeUtf8(region) }]);
    }
    await broker.produce({ topic, batches: builder.build({ compression: 'gzip', codecs: nodeCodecs() }) });
    const a = await member('a', 'picky');
    expect(await a.take({ maxWaitMs: 120_000 })).equal('12-12 #1, 15-15 #1');
    expect(await a.take({ maxWaitMs: 120_000 }, [[12, 12, ACCEPT]])).equal('14-14 #1');
  });

  it('wake a waiting member when records are released or arrive', async () => {
    const [a, b] = [await member('a'), await member('b')];
    expect(await a.take()).equal('0-11 #1');
    const wait = { maxWaitMs: 120_000 };
    let waiting = b.take(wait);
    await a.acknowledge([2, 2, RELEASE]);
    expect(await waiting).equal('2-2 #2');
    waiting = b.take(wait, [[2, 2, ACCEPT]]);
    await produce(2);
    expect(await waiting).equal('12-13 #1');
  });

  it('wake a waiting member when a lock expires @extended', async () => {
    const resource = { type: 'CONFIG_RESOURCE_TYPE_GROUP', name: 'hasty' } as const;
    const changes = [{ name: 'share.record.lock.duration.ms', value: '1000' }];
    await broker.call(adminService.AlterConfigs, { resources: [{ resource, changes }] });
    await initialize('hasty');
    const [a, b] = [await member('a', 'hasty'), await member('b', 'hasty')];
    const startedMs = context.clock.monotonicMs();
    expect(await a.take()).equal('0-11 #1');
    expect(await b.take({ maxWaitMs: 120_000 })).equal('0-0 #1');
    expect(context.clock.monotonicMs() - startedMs).above(900);
  });

  it('renew a lock without fetching', async () => {
    const a = await member('a');
    await a.fetch({ maxRecords: 1 });
    const renewal = { isRenewAck: true, maxRecords: 0, maxBytes: 0, minBytes: 0 };
    expect(await a.take(renewal, [[0, 3, RENEW]])).equal('');
    expect(await a.acknowledge([0, 3, ACCEPT])).equal('ok');
  });

  it('count and release the records of a client that disconnects', async () => {
    const [a, b] = [await member('a'), await member('b')];
    expect(await a.take()).equal('0-11 #1');
    const waiting = b.take({ maxWaitMs: 120_000 });
    a.client.close();
    // One of the records may have crashed the client.
    expect(await waiting).equal('0-0 #1');
  });

  it('end a session with the last acknowledgements, and release the rest', async () => {
    const [a, b] = [await member('a'), await member('b')];
    await a.fetch();
    a.epoch = -1;
    expect(await a.acknowledge([0, 3, ACCEPT])).equal('ok');
    expect(await b.take()).equal('4-11 #2');
    a.epoch = 2;
    expect(await a.take()).equal('SHARE_SESSION_NOT_FOUND');
  });

  it('reject an unexpected epoch without using it up', async () => {
    const a = await member('a');
    expect(await a.acknowledge()).equal('INVALID_SHARE_SESSION_EPOCH');
    await a.fetch({ maxRecords: 1 });
    a.epoch = 5;
    expect(await a.take()).equal('INVALID_SHARE_SESSION_EPOCH');
    a.epoch = 1;
    expect(await a.take({ maxRecords: 1 })).equal('4-7 #1');
    // Epoch 0 begins a new session, and the member keeps its records.
    a.epoch = 0;
    expect(await a.take()).equal('8-11 #1');
    expect(await a.acknowledge([0, 7, ACCEPT])).equal('ok');
  });

  it('reject clients that may not read the group, without touching the records of its members', async () => {
    const authorizer = {
      ...context.authorizer,
      allows: (_: unknown, __: unknown, type: string) => type !== 'group',
    };
    const [a, other] = [await member('a'), await member('a', 'workers', { authorizer })];
    await a.fetch();
    expect(await other.take()).equal('GROUP_AUTHORIZATION_FAILED');
    other.epoch = -1;
    expect(await other.acknowledge()).equal('GROUP_AUTHORIZATION_FAILED');
    other.client.close();
    expect(await a.acknowledge([0, 11, ACCEPT])).equal('ok');
  });

  it('reject invalid group IDs', async () => {
    expect(await (await member('a', '')).take()).equal('INVALID_GROUP_ID');
    expect(await (await member('a', 'g'.repeat(40_000))).take()).equal('INVALID_GROUP_ID');
  });

  it('deliver an exact number of records if the client wants that', async () => {
    const a = await member('a');
    expect(await a.take({ shareAcquireMode: 1, maxRecords: 5 })).equal('0-4 #1');
    expect(await a.take({ shareAcquireMode: 1, maxRecords: 5 })).equal('5-9 #1');
  });

  it('continue where the group was when its offsets are stored, and anew after a reset', async () => {
    const a = await member('a');
    await a.fetch();
    await a.acknowledge([0, 5, ACCEPT]);
    const id = { groupId: 'workers', topicId, partition: 0 as PartitionIndex };
    expect(await context.shareStates.summary(id)).deep.include({
      startOffset: 6,
      completeCount: 0,
      stateEpoch: 1,
    });
    expect(await initialize('workers', 2, 2)).equal(undefined);
    expect(await a.acknowledge([6, 11, ACCEPT])).equal('FENCED_STATE_EPOCH');
    expect(await a.take()).equal('2-11 #1');
  });

  it('let clients retry if the group does not consume the partition yet', async () => {
    const a = await member('a', 'others');
    expect(await a.take()).equal('NOT_LEADER_OR_FOLLOWER');
    await initialize('others', 9);
    expect(await a.take()).equal('9-11 #1');
  });
});
