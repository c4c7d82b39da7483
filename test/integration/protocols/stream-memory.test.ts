// What callers of RecordService and QueueService see of a broker's memory limits.
import { expect } from 'chai';
import { Admin } from '@tidemark/client/admin';
import {
  Channel,
  CLIENT_ID_HEADER,
  logService,
  queueService,
  recordService,
  type CallDefinition,
} from '@tidemark/grpc';
import type { ConsumeRecordsResponseOutput } from '@tidemark/messages';
import { batchOf, TestBroker } from '../../../packages/server/broker/test/harness.ts';
import { until } from '../../eventually.ts';
import { streamed } from '../../streamed-calls.ts';

const value = Buffer.from('x');
const write = { topic: 'orders', records: [{ value }] };

describe('the memory for gRPC callers, on a node without a PEER listener', () => {
  let broker: TestBroker;
  let admin: Admin;
  let channel: Channel;

  beforeEach(async () => {
    const settings = {
      listeners: 'CLIENT://127.0.0.1:0,HTTP://127.0.0.1:0',
      'offsets.topic.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
      'client.heap.max.bytes': `${32 * 1024 * 1024}`,
    };
    broker = await TestBroker.start(settings, undefined, {
      constants: { folder: { producerBytes: 16_384 } },
    });
    admin = new Admin({ brokers: [`127.0.0.1:${broker.port}`] });
    channel = new Channel(`127.0.0.1:${broker.port}`, { requestTimeoutMs: 60_000 });
    await admin.topics.create({ name: 'orders', partitions: 1 });
    await admin.queues.create('mails', { partitions: 1 });
  });
  afterEach(async () => {
    channel.close();
    await admin.close();
    await broker.stop();
  });

  /** Resolves at the first response or at the error. */
  async function open<Request>(
    method: CallDefinition<Request, unknown> & { readonly requestStream: boolean },
    first: NoInfer<Request>,
  ) {
    const stream = channel.stream(method);
    stream.write(first);
    if (!method.requestStream) stream.end();
    const error = await new Promise<string | undefined>((resolve) => {
      stream.on('data', () => resolve(undefined)).on('error', ({ message }) => resolve(message));
    });
    return { stream, error };
  }

  async function readMetric(name: string): Promise<number> {
    const page = await (await fetch(`http://${broker.broker.addresses['HTTP']!}/metrics`)).text();
    return Number.parseFloat(page.split(`\n${name} `)[1]!);
  }

  const addJob = (clientId: string, timeoutMs = 60_000) =>
    channel.unary(
      queueService.AddJobs,
      { queue: 'mails', jobs: [{ data: value }] },
      { timeoutMs, headers: { [CLIENT_ID_HEADER]: clientId } },
    );

  it('refuses idle workers visibly, and still serves writers @extended', async () => {
    const openWorker = () => open(queueService.ProcessJobs, { start: { queue: 'mails', slots: 1 } });
    const workers = await Promise.all(Array.from({ length: 50 }, openWorker));
    while (workers.at(-1)!.error === undefined) workers.push(await openWorker());
    expect(workers.filter(({ error }) => error === undefined)).to.have.length.above(30);
    expect(workers.at(-1)!.error).to.match(/RESOURCE_EXHAUSTED.*client\.heap\.max\.bytes/);

    // Each identity needs the memory of an earlier one's idle client.
    for (let at = 0; at < 8; at++) expect((await addJob(`service-${at}`)).results[0]!.error).to.equal(null);
    await channel.unary(recordService.ProduceRecords, write);
    expect((await open(recordService.ProduceRecordStream, { start: { topics: ['orders'] } })).error).to.equal(
      undefined,
    );

    expect(await readMetric('tidemark_client_memory_rejections{kind="heap"}')).to.be.above(0);
    expect((await admin.cluster.health()).reasons.map(({ what }) => what)).to.include('refused-callers');
    for (const { stream } of workers) stream.end();
    await until(async () => (await openWorker()).error === undefined);
  });

  it('gives a running consumer more partitions while it refuses new readers @extended', async () => {
    await admin.topics.create({ name: 'wide', partitions: 32 });
    const consumer = await open(recordService.ConsumeRecords, {
      join: { group: 'shop', topics: ['orders'] },
    });
    const outcome = new Promise((resolve) => {
      consumer.stream.on('error', resolve).on('data', ({ assigned }: ConsumeRecordsResponseOutput) => {
        if (assigned?.positions.some(({ partition }) => partition === 99) === true) resolve('assigned');
      });
    });
    const openReader = () => open(recordService.ReadRecords, { topic: 'wide', follow: true });
    await until(async () => {
      const readers = await Promise.all(Array.from({ length: 10 }, openReader));
      return readers.every(({ error }) => error?.includes('reading streams'));
    });

    await admin.topics.createPartitions({ name: 'orders', totalCount: 100 });
    expect(await outcome).to.equal('assigned');
  });

  it('serves calls whose deadlines exceed the range of a timer @extended', async () => {
    for (const days of [30, 365, 36_500]) await addJob('shop', days * 86_400_000);
  });

  it('gives an identity one client, whatever the deadlines of its calls', async () => {
    for (let at = 0; at < 10; at++) await addJob('shop', 60_000 + 1_000 * at);
    expect(await readMetric('tidemark_request_latency_seconds_count{rpc="InitProducerId"}')).to.equal(1);
  });

  it('refuses new producers rather than forget those that may still retry @extended', async () => {
    const produce = async (producerId: number) => {
      const batches = batchOf(['a'], { producerId, producerEpoch: 0, baseSequence: 0 });
      const { results } = await channel.unary(streamed.Produce, {
        partitions: [{ topic: 'orders', partition: 0, batches }],
      });
      return results[0]!.error?.name ?? results[0]!.baseOffset;
    };
    const ids: number[] = [];
    for (let at = 0; at < 25; at++) ids.push((await channel.unary(logService.InitProducerId, {})).producerId);
    for (const id of ids) await produce(id);
    expect([await produce(ids[0]!), await produce(ids.at(-1)!)]).to.deep.equal([
      0,
      'THROTTLING_QUOTA_EXCEEDED',
    ]);
  });
});
