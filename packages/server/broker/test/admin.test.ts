import { expect } from 'chai';
import { adminService, clusterService } from '@tidemark/grpc';
import type { ConfigResource, WatchMetadataResponseOutput } from '@tidemark/messages';
import { batchOf, TestBroker, TestStream } from './harness.ts';

const topic = (name: string): ConfigResource => ({ type: 'CONFIG_RESOURCE_TYPE_TOPIC', name });
const broker1: ConfigResource = { type: 'CONFIG_RESOURCE_TYPE_BROKER', name: '1' };

describe('AdminService', () => {
  let broker: TestBroker;
  beforeEach(async () => {
    broker = await TestBroker.start({ 'num.partitions': '3' });
  });
  afterEach(() => broker.stop());

  it('creates topics that accept records immediately', async () => {
    const created = await broker.createTopic('fresh', 0);
    expect(created).to.deep.include({ error: null, partitionCount: 3, replicationFactor: 1 });
    for (const partition of [0, 1, 2]) {
      const { error } = await broker.produce({ topic: 'fresh', partition, batches: batchOf(['x']) });
      expect(error).to.equal(null);
    }
    expect((await broker.createTopic('fresh')).error?.name).to.equal('TOPIC_ALREADY_EXISTS');
    expect((await broker.createTopic('../x')).error?.name).to.equal('INVALID_TOPIC_EXCEPTION');
    expect((await broker.createTopic('odd', 1, { 'retention.ms': 'soon' })).error?.name).to.equal(
      'INVALID_CONFIG',
    );
  });

  it('CreateTopics with validateOnly creates nothing', async () => {
    const { results } = await broker.call(adminService.CreateTopics, {
      topics: [{ name: 'maybe' }],
      validateOnly: true,
    });
    expect(results[0]?.error).to.equal(null);
    const { topics } = await broker.call(clusterService.GetMetadata, { topics: [{ name: 'maybe' }] });
    expect(topics[0]?.error?.name).to.equal('UNKNOWN_TOPIC_OR_PARTITION');
  });

  it('deletes a topic, and creates a new, empty one with the same name', async () => {
    const { topicId } = await broker.createTopic('again', 1);
    await broker.produce({ topic: 'again', batches: batchOf(['old']) });
    const { results } = await broker.call(adminService.DeleteTopics, {
      topics: [{ topicId }, { name: 'never' }, { topicId: 'no id' }],
    });
    expect(results.map((each) => each.error?.name)).to.deep.equal([
      undefined,
      'UNKNOWN_TOPIC_OR_PARTITION',
      'INVALID_REQUEST',
    ]);
    const gone = await broker.fetch({ topicId });
    expect(gone.error?.name).to.equal('UNKNOWN_TOPIC_ID');
    const second = await broker.createTopic('again', 1);
    expect(second.topicId).to.not.equal(topicId);
    expect((await broker.endOffset({ topic: 'again' })).offset).to.equal(0);
  });

  it('adds partitions, and rejects a lower count', async () => {
    await broker.createTopic('wide', 1);
    const grow = async (totalCount: number): Promise<string | undefined> => {
      const { results } = await broker.call(adminService.CreatePartitions, {
        topics: [{ name: 'wide', totalCount }],
      });
      return results[0]?.error?.name;
    };
    expect(await grow(3)).to.equal(undefined);
    expect((await broker.produce({ topic: 'wide', partition: 2, batches: batchOf(['x']) })).error).to.equal(
      null,
    );
    expect(await grow(2)).to.equal('INVALID_PARTITIONS');
  });

  it('returns the source of each config, and applies changes immediately', async () => {
    await broker.createTopic('tuned', 1, { 'retention.ms': '777' });
    const describe = async (resource: ConfigResource, key: string) => {
      const { results } = await broker.call(adminService.DescribeConfigs, {
        resources: [resource],
        keys: [key],
      });
      expect(results[0]?.error).to.equal(null);
      return results[0]?.entries[0];
    };
    const alter = async (resource: ConfigResource, name: string, value?: string) => {
      const change = value === undefined ? { name } : { name, value };
      const { results } = await broker.call(adminService.AlterConfigs, {
        resources: [{ resource, changes: [change] }],
      });
      return results[0]?.error?.name;
    };
    expect(await describe(topic('tuned'), 'retention.ms')).to.deep.include({
      value: '777',
      source: 'CONFIG_SOURCE_DYNAMIC_TOPIC',
    });
    expect(await describe(topic('tuned'), 'max.message.bytes')).to.deep.include({
      source: 'CONFIG_SOURCE_DEFAULT',
    });
    expect(await describe(broker1, 'num.partitions')).to.deep.include({
      value: '3',
      source: 'CONFIG_SOURCE_STATIC_BROKER',
      readOnly: true,
    });
    const big = batchOf(['x'.repeat(2_000)]);
    expect(await alter(topic('tuned'), 'max.message.bytes', '1000')).to.equal(undefined);
    expect((await broker.produce({ topic: 'tuned', batches: big })).error?.name).to.equal(
      'MESSAGE_TOO_LARGE',
    );
    expect(await alter(topic('tuned'), 'max.message.bytes')).to.equal(undefined);
    expect((await broker.produce({ topic: 'tuned', batches: big })).error).to.equal(null);
    // The cluster-wide setting applies to every topic without its own.
    const everyBroker: ConfigResource = { type: 'CONFIG_RESOURCE_TYPE_BROKER', name: '' };
    expect(await alter(everyBroker, 'message.max.bytes', '1500')).to.equal(undefined);
    expect((await broker.produce({ topic: 'tuned', batches: big })).error?.name).to.equal(
      'MESSAGE_TOO_LARGE',
    );
    expect(await describe(broker1, 'message.max.bytes')).to.deep.include({
      value: '1500',
      source: 'CONFIG_SOURCE_DYNAMIC_BROKER',
    });
    expect(await alter(topic('tuned'), 'retention.msec', '5')).to.equal('INVALID_CONFIG');
    expect(await alter(topic('missing'), 'retention.ms', '5')).to.equal('UNKNOWN_TOPIC_OR_PARTITION');
  });

  it('returns offsets and sizes of replicas', async () => {
    await broker.createTopic('sized', 1);
    const batch = batchOf(['a', 'b']);
    await broker.produce({ topic: 'sized', batches: batch });
    const { replicas } = await broker.call(adminService.DescribeReplicas, { topics: ['sized', 'missing'] });
    expect(replicas[0]).to.deep.include({
      topic: 'sized',
      brokerId: 1,
      isLeader: true,
      inSync: true,
      highWatermark: 2,
      logEndOffset: 2,
      flushedOffset: 2,
      sizeBytes: batch.length,
      segmentCount: 1,
    });
    expect(replicas[1]?.error?.name).to.equal('UNKNOWN_TOPIC_OR_PARTITION');
  });

  it('limits min.insync.replicas to the replication factor', async () => {
    const { error } = await broker.createTopic('lonely', 1, { 'min.insync.replicas': '2' });
    expect(error).to.equal(null);
    const produced = await broker.produce({ topic: 'lonely', batches: batchOf(['x']) });
    expect(produced.error).to.equal(null);
  });
});

describe('GetMetadata', () => {
  let broker: TestBroker;
  beforeEach(async () => {
    broker = await TestBroker.start();
  });
  afterEach(() => broker.stop());

  it('returns topics by name, by ID or all of them', async () => {
    const { topicId } = await broker.createTopic('b', 2);
    await broker.createTopic('a');
    const all = await broker.call(clusterService.GetMetadata, { allTopics: true });
    expect(all.topics.map((each) => each.name)).to.deep.equal(['a', 'b']);
    expect(all.brokers).to.deep.equal([
      { id: 1, host: '127.0.0.1', port: broker.port, rack: '', fenced: false },
    ]);
    const some = await broker.call(clusterService.GetMetadata, { topics: [{ topicId }, { name: '../x' }] });
    expect(some.topics[0]?.partitions.map((each) => [each.partition, each.leaderId])).to.deep.equal([
      [0, 1],
      [1, 1],
    ]);
    expect(some.topics[1]?.error?.name).to.equal('INVALID_TOPIC_EXCEPTION');
    const none = await broker.call(clusterService.GetMetadata, {});
    expect(none.topics).to.deep.equal([]);
    const cluster = await broker.call(clusterService.DescribeCluster, {});
    expect(cluster).to.deep.include({ clusterId: broker.broker.clusterId, topicCount: 2, partitionCount: 3 });
  });

  it('creates missing topics only with auto.create.topics.enable', async () => {
    const send = async (of: TestBroker) =>
      (await of.call(clusterService.GetMetadata, { topics: [{ name: 'wanted' }, { name: '__schedules' }] }))
        .topics;
    expect((await send(broker)).map((each) => each.error?.name)).to.deep.equal([
      'UNKNOWN_TOPIC_OR_PARTITION',
      'UNKNOWN_TOPIC_OR_PARTITION',
    ]);
    const eager = await TestBroker.start({ 'auto.create.topics.enable': 'true' });
    try {
      const [wanted, inner] = await send(eager);
      expect(wanted?.partitions).to.have.length(1);
      expect(inner?.error?.name).to.equal('UNKNOWN_TOPIC_OR_PARTITION');
      expect((await eager.produce({ topic: 'wanted', batches: batchOf(['x']) })).error).to.equal(null);
    } finally {
      await eager.stop();
    }
  });

  it('WatchMetadata sends an update only if a watched topic changes', async () => {
    const { path, requestSerialize, responseDeserialize } = clusterService.WatchMetadata;
    const request = { topics: [{ name: 'watched' }] };
    const call = broker.client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, request);
    const stream = new TestStream<never, WatchMetadataResponseOutput>(call);
    expect((await stream.next())?.metadata?.topics[0]?.error).to.not.equal(null);
    await broker.createTopic('unrelated');
    await broker.createTopic('watched', 2);
    expect((await stream.next())?.metadata?.topics[0]?.partitions).to.have.length(2);
    stream.cancel();
  });

  it('WatchMetadata sends only the topics that were added to it or have changed', async () => {
    const { path, requestSerialize, responseDeserialize } = clusterService.WatchMetadata;
    const call = broker.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    const stream = new TestStream<never, WatchMetadataResponseOutput>(call);
    const next = async (): Promise<unknown> =>
      (await stream.next())?.metadata?.topics.map(({ name }) => name);
    for (const names of [['first', 'second'], ['third'], ['first']]) {
      call.write({ topics: names.map((name) => ({ name })) });
      expect(await next()).to.deep.equal(names);
    }
    await broker.createTopic('second');
    expect(await next()).to.deep.equal(['second']);
    stream.cancel();
  });

  it('WatchMetadata of all topics lists them once, and then only those that change', async () => {
    await broker.createTopic('old');
    const { path, requestSerialize, responseDeserialize } = clusterService.WatchMetadata;
    const request = { allTopics: true };
    const call = broker.client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, request);
    const stream = new TestStream<never, WatchMetadataResponseOutput>(call);
    const next = async (): Promise<unknown> => {
      const { metadata, onlyChanges } = (await stream.next())!;
      return [onlyChanges, ...metadata!.topics.map(({ name, error }) => `${name} ${error?.name ?? 'OK'}`)];
    };
    expect(await next()).to.deep.equal([false, 'old OK']);
    await broker.createTopic('new');
    expect(await next()).to.deep.equal([true, 'new OK']);
    await broker.call(adminService.DeleteTopics, { topics: [{ name: 'old' }] });
    expect(await next()).to.deep.equal([true, 'old UNKNOWN_TOPIC_OR_PARTITION']);
    stream.cancel();
  });
});
