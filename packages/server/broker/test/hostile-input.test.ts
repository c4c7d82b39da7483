import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { gzipSync } from 'node:zlib';
import { Client, credentials, status, type ServiceError } from '@grpc/grpc-js';
import { expect } from 'chai';
import { nodeCodecs } from '@tidemark/compression';
import { adminService, clusterService, logService, queueService, recordService } from '@tidemark/grpc';
import { eventually } from '../../../../test/eventually.ts';
import { streamed } from '../../../../test/streamed-calls.ts';
import { batchOf, TestBroker } from './harness.ts';

const MIB = 1024 * 1024;

describe('a broker that receives hostile input', () => {
  let broker: TestBroker;
  before(async () => {
    broker = await TestBroker.start();
    await broker.createTopic('t');
  });
  after(() => broker.stop());
  // After every test, the broker must still serve requests.
  afterEach(async () => {
    const { error } = await broker.produce({ topic: 't', batches: batchOf(['fine']) });
    expect(error).to.equal(null);
  });

  const errorOf = async (batches: Buffer, topic = 't'): Promise<string | undefined> => {
    const before = (await broker.endOffset({ topic: 't' })).offset;
    const { error, baseOffset } = await broker.produce({ topic, batches });
    expect(baseOffset).to.equal(-1);
    expect((await broker.endOffset({ topic: 't' })).offset).to.equal(before);
    return error?.name;
  };
  const changed = (change: (batch: Buffer) => void): Buffer => {
    const batch = batchOf(['some', 'records']);
    change(batch);
    return batch;
  };

  it('rejects corrupt batches and batches with a wrong length', async () => {
    expect(await errorOf(changed((batch) => (batch[70]! ^= 1)))).to.equal('CORRUPT_MESSAGE');
    expect(await errorOf(batchOf(['x']).subarray(0, 40))).to.equal('CORRUPT_MESSAGE');
    expect(await errorOf(changed((batch) => batch.writeInt32BE(2 ** 30, 8)))).to.equal('MESSAGE_TOO_LARGE');
    expect(await errorOf(changed((batch) => batch.writeInt32BE(-5, 8)))).to.equal('CORRUPT_MESSAGE');
    expect(await errorOf(changed((batch) => batch.writeInt32BE(batch.length, 8)))).to.equal(
      'CORRUPT_MESSAGE',
    );
    expect(await errorOf(Buffer.alloc(0))).to.equal('INVALID_RECORD');
  });

  it('rejects a decompression bomb without decompressing it in full @extended', async () => {
    const codecs = {
      ...nodeCodecs(),
      gzip: {
        compress: () => new Uint8Array(gzipSync(Buffer.alloc(80 * MIB))),
        decompress: (bytes: Uint8Array, maxBytes: number) => nodeCodecs().gzip.decompress(bytes, maxBytes),
      },
    };
    const before = process.memoryUsage().rss;
    const name = await errorOf(batchOf(['bomb'], { compression: 'gzip', codecs }));
    expect(name).to.equal('MESSAGE_TOO_LARGE');
    expect(process.memoryUsage().rss - before).to.be.below(160 * MIB);
  });

  it('rejects compression formats that other clients cannot read', async () => {
    const linked = (bytes: Uint8Array): Uint8Array => {
      const length = Buffer.alloc(4);
      length.writeUInt32LE(2 ** 31 + bytes.length);
      return Buffer.concat([Buffer.from('04224d184040c0', 'hex'), length, bytes, Buffer.alloc(4)]);
    };
    const codecs = { ...nodeCodecs(), lz4: { ...nodeCodecs().lz4, compress: linked } };
    expect(await errorOf(batchOf(['x'], { compression: 'lz4', codecs }))).to.equal('INVALID_RECORD');
  });

  it('rejects batches that are too large or from the future, control batches, and invalid topics', async () => {
    expect(await errorOf(batchOf(['x'.repeat(1_100_000)]))).to.equal('MESSAGE_TOO_LARGE');
    expect(await errorOf(batchOf(['x'], { timestampMs: Date.now() + 7_200_000 }))).to.equal(
      'INVALID_TIMESTAMP',
    );
    expect(await errorOf(batchOf(['x'], { isControl: true }))).to.equal('INVALID_RECORD');
    expect(await errorOf(batchOf(['x']), 'unknown')).to.equal('UNKNOWN_TOPIC_OR_PARTITION');
    expect(await errorOf(batchOf(['x']), '../x')).to.equal('INVALID_TOPIC_EXCEPTION');
    expect(await errorOf(batchOf(['x']), '.')).to.equal('INVALID_TOPIC_EXCEPTION');
  });

  it('validates leader epochs, offsets and contradictory fields', async () => {
    const { leaderEpoch } = await broker.endOffset({ topic: 't' });
    const batches = batchOf(['x']);
    const produced = async (partition: object): Promise<string | undefined> =>
      (await broker.produce({ topic: 't', batches, ...partition })).error?.name;
    expect(await produced({ currentLeaderEpoch: leaderEpoch + 1 })).to.equal('UNKNOWN_LEADER_EPOCH');
    if (leaderEpoch > 0)
      expect(await produced({ currentLeaderEpoch: leaderEpoch - 1 })).to.equal('FENCED_LEADER_EPOCH');
    expect(await produced({ topicId: 'AAAAAAAAAAAAAAAAAAAAAA' })).to.equal('UNKNOWN_TOPIC_ID');
    expect(await produced({ partition: -1 })).to.equal('INVALID_REQUEST');
    const fetched = async (partition: object): Promise<string | undefined> =>
      (await broker.fetch({ topic: 't', ...partition })).error?.name;
    expect(await fetched({ fetchOffset: '9007199254740993' })).to.equal('INVALID_REQUEST');
    expect(await fetched({ fetchOffset: -1 })).to.equal('INVALID_REQUEST');
    expect(await fetched({ fetchOffset: 1_000_000 })).to.equal('OFFSET_OUT_OF_RANGE');
    const { results } = await broker.call(streamed.Produce, {
      partitions: [
        { topic: 't', batches },
        { topic: 't', batches },
      ],
    });
    expect(results.map((each) => each.error?.name)).to.deep.equal(['INVALID_REQUEST', 'INVALID_REQUEST']);
  });

  it('rejects a topic name with the ID of another topic', async () => {
    const { topicId } = await broker.createTopic('other');
    const { error } = await broker.produce({ topic: 't', topicId, batches: batchOf(['x']) });
    expect(error?.name).to.equal('INCONSISTENT_TOPIC_ID');
  });

  const codeOf = (call: Promise<unknown>): Promise<number | undefined> =>
    call.then(
      () => undefined,
      (error: unknown) => (error as ServiceError).code,
    );
  const raw = (path: string, bytes: Buffer): Promise<unknown> =>
    broker.call(
      { path, requestSerialize: (each: Buffer) => each, responseDeserialize: (each) => each },
      bytes,
    );

  it('returns a gRPC status for invalid requests and malformed protobuf', async () => {
    expect(await codeOf(broker.fetch({ topic: 't' }, { maxWaitMs: -1 }))).to.equal(status.INVALID_ARGUMENT);
    expect(await codeOf(raw(streamed.Produce.path, Buffer.from('ffffffff', 'hex')))).to.equal(
      status.INVALID_ARGUMENT,
    );
    expect(await codeOf(raw(clusterService.GetMetadata.path, Buffer.from('0aff', 'hex')))).to.equal(
      status.INVALID_ARGUMENT,
    );
    expect(await codeOf(raw('/tidemark.internal.v1.LogService/NoSuch', Buffer.alloc(0)))).to.equal(
      status.UNIMPLEMENTED,
    );
  });

  it('rejects small messages that would decode into large objects @extended', async () => {
    // 400,000 empty records of 2 bytes each, and 600,000 empty topics.
    const records = recordService.ProduceRecords.requestSerialize({ records: new Array(400_000).fill({}) });
    expect(await codeOf(raw(recordService.ProduceRecords.path, records))).to.equal(status.INVALID_ARGUMENT);
    const topics = Buffer.concat(Array.from({ length: 600_000 }, () => Buffer.from('0a00', 'hex')));
    expect(await codeOf(raw(adminService.CreateTopics.path, topics))).to.equal(status.INVALID_ARGUMENT);
  });

  it('returns each resource only once if a request repeats it', async () => {
    const { results } = await broker.call(adminService.DescribeConfigs, {
      resources: Array.from(
        { length: 500 },
        () => ({ type: 'CONFIG_RESOURCE_TYPE_BROKER', name: '1' }) as const,
      ),
      keys: Array.from({ length: 500 }, () => 'node.id'),
    });
    expect(results).to.have.length(500);
    expect(results[0]!.entries.map(({ name }) => name)).to.deep.equal(['node.id']);
    for (const { entries, error } of results.slice(1)) {
      expect([entries.length, error?.name]).to.deep.equal([0, 'INVALID_REQUEST']);
    }
    const { topicId } = (await broker.call(clusterService.GetMetadata, { topics: [{ name: 't' }] }))
      .topics[0]!;
    const topics = Array.from({ length: 500 }, (_, at) => (at % 2 === 0 ? { name: 't' } : { topicId }));
    const metadata = await broker.call(clusterService.GetMetadata, { topics });
    expect(metadata.topics.map(({ name }) => name)).to.deep.equal(['t', 't']);
  });

  it('rejects a message above socket.request.max.bytes', async () => {
    const small = await TestBroker.start({ 'socket.request.max.bytes': '2000000' });
    try {
      await small.createTopic('t');
      const code = await codeOf(small.produce({ topic: 't', batches: Buffer.alloc(2_100_000) }));
      // After RESOURCE_EXHAUSTED, a client would repeat the call for ever.
      expect(code).to.equal(status.INVALID_ARGUMENT);
    } finally {
      await small.stop();
    }
  });

  it('counts plain records and jobs by their size, and not like a request with many objects @extended', async () => {
    const small = await TestBroker.start({
      'socket.request.max.bytes': '2000000',
    });
    try {
      await small.createTopic('t');
      const value = Buffer.alloc(900_000);
      await small.call(recordService.ProduceRecords, { topic: 't', records: [{ value }, { value }] });
      await small.call(queueService.AddJobs, { queue: 'q', jobs: [{ data: value }, { data: value }] });
    } finally {
      await small.stop();
    }
  });

  it('limits the memory of streams whose clients stop reading @extended', async () => {
    await broker.createTopic('backlog');
    const batch = batchOf(['x'.repeat(1_000_000)]);
    for (let at = 0; at < 48; at++) await broker.produce({ topic: 'backlog', batches: batch });
    const client = new Client(`127.0.0.1:${broker.port}`, credentials.createInsecure(), {
      'grpc.use_local_subchannel_pool': 1,
    });
    const { path, requestSerialize, responseDeserialize } = logService.FetchStream;
    const page = async (): Promise<number> => {
      const text = await (
        await globalThis.fetch(`http://127.0.0.1:${broker.broker.ports.get('HTTP')}/metrics`)
      ).text();
      return Number(/^tidemark_client_memory_bytes\{share="fetch",kind="buffers"\} (\d+)/m.exec(text)?.[1]);
    };
    const calls = Array.from({ length: 8 }, () => {
      const call = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
      call.on('error', () => undefined);
      // Unlimited credit, but no reads.
      call.write({ add: [{ topic: 'backlog' }], creditBytes: 2 ** 40 });
      return call;
    });
    // Each stream may hold two pushes regardless of its credit: the one being sent and the next one.
    let held = 0;
    for (let attempt = 0; attempt < 40; attempt++) {
      await broker.fetch({ topic: 'backlog' }, { maxBytes: 1 });
      held = Math.max(held, await page());
    }
    expect(held).to.be.above(0);
    expect(held).to.be.at.most(8 * 2 * (batch.length + MIB));
    for (const call of calls) call.cancel();
    client.close();
    // The memory is released when the readers disconnect.
    while ((await page()) > 0) await broker.fetch({ topic: 'backlog' }, { maxBytes: 1 });
  });

  it('stops processing requests on a stream if the producer does not read the responses @extended', async () => {
    // A window size of 0 prevents the broker from sending any data to this client.
    const session = connectHttp2(`http://127.0.0.1:${broker.port}`, { settings: { initialWindowSize: 0 } });
    const stream = session.request({
      ':method': 'POST',
      ':path': logService.ProduceStream.path,
      'content-type': 'application/grpc',
    });
    stream.on('error', () => undefined);
    // 50,000 partitions without a name take 100 kB in the request. The response contains an error for each of
    // them.
    const partitions = Array.from({ length: 50_000 }, () => ({}));
    const message = logService.ProduceStream.requestSerialize({ correlationId: 1, request: { partitions } });
    const head = Buffer.alloc(5);
    head.writeUInt32BE(message.length, 1);
    const COUNT = 20;
    const onResponse = async (): Promise<number> => {
      // The listener can close the connection while these requests block the process.
      const page = await eventually('the metrics', () =>
        globalThis.fetch(`http://127.0.0.1:${broker.broker.ports.get('HTTP')}/metrics`),
      );
      const count = /^tidemark_request_latency_seconds_count\{rpc="ProduceStream"\} (\d+)/m;
      return Number(count.exec(await page.text())?.[1] ?? 0);
    };
    const before = await onResponse();
    for (let sent = 0; sent < COUNT; sent++) stream.write(Buffer.concat([head, message]));
    let seen = 0;
    await eventually('a processed request', async () => (await onResponse()) > before);
    for (let attempt = 0; attempt < 40; attempt++) seen = (await onResponse()) - before;
    session.destroy();
    expect(seen).to.be.within(1, 5);
  });

  it('serves other clients with 1,000 idle streams open @extended', async () => {
    const client = new Client(`127.0.0.1:${broker.port}`, credentials.createInsecure(), {
      'grpc.use_local_subchannel_pool': 1,
    });
    const before = process.memoryUsage().rss;
    const { path, requestSerialize, responseDeserialize } = logService.ProduceStream;
    const calls = Array.from({ length: 1_000 }, () => {
      const call = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
      call.on('error', () => undefined);
      return call;
    });
    const metadata = await broker.call(clusterService.GetMetadata, { allTopics: true });
    expect(metadata.brokers).to.have.length(1);
    // The client runs in the same process, so this includes both ends of 1,000 streams.
    expect(process.memoryUsage().rss - before).to.be.below(200 * MIB);
    for (const call of calls) call.cancel();
    client.close();
  });

  it('serves other clients while sockets do not speak HTTP/2', async () => {
    const sockets = Array.from({ length: 50 }, () => connect(broker.port, '127.0.0.1'));
    await Promise.all(sockets.map((socket) => new Promise((resolve) => socket.once('connect', resolve))));
    sockets.forEach((socket, at) => {
      socket.on('error', () => undefined);
      if (at % 2 === 0) socket.write('GET / HTTP/1.1\r\nhost: x\r\n\r\n');
    });
    expect((await broker.call(clusterService.DescribeCluster, {})).brokers).to.have.length(1);
    for (const socket of sockets) socket.destroy();
  });
});
