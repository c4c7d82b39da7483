import { expect } from 'chai';
import { adminService, CLIENT_ID_HEADER } from '@tidemark/grpc';
import type { DescribeTrafficRequest } from '@tidemark/messages';
import { streamed } from '../../../../test/streamed-calls.ts';
import { batchOf, TestBroker } from './harness.ts';
import { TestCaller } from './security-harness.ts';

describe('DescribeTraffic and DescribeLogDirs', () => {
  let broker: TestBroker;
  let loader: TestCaller;
  before(async () => {
    broker = await TestBroker.start();
    for (const topic of ['small', 'large']) await broker.createTopic(topic, 2);
    loader = new TestCaller(broker.port, { [CLIENT_ID_HEADER]: 'loader' });
  });
  after(async () => {
    loader.client.close();
    await broker.stop();
  });

  const traffic = async (request: DescribeTrafficRequest) =>
    (await broker.call(adminService.DescribeTraffic, request)).entries;

  it('report traffic per topic, partition and client, busiest first', async () => {
    const large = batchOf(['a', 'b', 'c']);
    await broker.produce({ topic: 'small', partition: 0, batches: batchOf(['x']) });
    const stream = broker.produceStream();
    for (const partition of [0, 1]) {
      stream.send({
        correlationId: partition,
        request: { partitions: [{ topic: 'large', partition, batches: large }] },
      });
      await stream.next();
    }
    stream.cancel();
    const topics = await traffic({});
    expect(topics.map(({ topic, partition }) => [topic, partition])).to.deep.equal([
      ['large', -1],
      ['small', -1],
    ]);
    expect(topics[0]!.recordsInPerSecond / topics[1]!.recordsInPerSecond).to.be.closeTo(6, 1e-6);
    expect(topics[0]).to.include({ bytesOutPerSecond: 0, recordsOutPerSecond: 0 });

    const partitions = await traffic({ grouping: 'TRAFFIC_GROUPING_PARTITION', limit: 2 });
    expect(partitions.map(({ topic, partition }) => `${topic}-${partition}`)).to.have.members([
      'large-0',
      'large-1',
    ]);

    const named = { partitions: [{ topic: 'small', partition: 0 }], maxWaitMs: 1000 };
    await loader.call(streamed.Fetch, named);
    const reader = broker.fetchStream();
    reader.send({ add: [{ topic: 'large', partition: 0 }], creditBytes: 1_000_000 });
    await reader.next();
    reader.cancel();
    const [first, second] = await traffic({ order: 'TRAFFIC_ORDER_RECORDS_OUT' });
    expect([first!.topic, second!.topic]).to.deep.equal(['large', 'small']);
    expect(first!.recordsOutPerSecond / second!.recordsOutPerSecond).to.be.closeTo(3, 1e-6);
    expect(first!.bytesOutPerSecond).to.be.greaterThan(second!.bytesOutPerSecond);

    const clients = await traffic({ grouping: 'TRAFFIC_GROUPING_CLIENT', order: 'TRAFFIC_ORDER_BYTES_OUT' });
    expect(clients.map(({ principal, clientId }) => [principal, clientId])).to.deep.equal([
      ['User:ANONYMOUS', ''],
      ['User:ANONYMOUS', 'loader'],
    ]);
    expect(clients[1]).to.deep.include({ topic: '', partition: -1, bytesInPerSecond: 0 });
  });

  it('reject a limit above 10,000', async () => {
    const rejected = await traffic({ limit: 10_001 }).then(
      () => 'accepted',
      (error: unknown) => String(error),
    );
    expect(rejected).to.include('limit is 10001; it must be 0 to 10000');
  });

  it('report the free space of the log directory', async () => {
    const { logDirs } = await broker.call(adminService.DescribeLogDirs, {});
    expect(logDirs.map(({ path, error }) => ({ path, error }))).to.deep.equal([
      { path: broker.folder, error: null },
    ]);
    expect(logDirs[0]!.usableBytes).to.be.greaterThan(0).and.at.most(logDirs[0]!.totalBytes);
  });
});
