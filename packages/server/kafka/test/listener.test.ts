// The Kafka protocol on a real listener, with requests that real clients send rarely or never.

import { expect } from 'chai';
import { errorTable } from '@tidemark/core';
import { batchOf, TestBroker } from '../../broker/test/harness.ts';
import {
  apiVersions,
  createTopics,
  fetch,
  listOffsets,
  metadata,
  offsetForLeaderEpoch,
  produce,
} from '../src/generated/apis.ts';
import { RawClient } from './raw-client.ts';

const LISTENERS = 'CLIENT://127.0.0.1:0,KAFKA://127.0.0.1:0,HTTP://127.0.0.1:0';

describe('the Kafka listener', () => {
  let broker: TestBroker;
  const clients: RawClient[] = [];

  const portOf = ({ broker: { ports } }: TestBroker): number => ports.get('KAFKA')!;
  const connected = async (to = broker): Promise<RawClient> => {
    const client = await RawClient.connect(portOf(to));
    clients.push(client);
    return client;
  };

  before(async () => {
    broker = await TestBroker.start({
      listeners: LISTENERS,
      'auto.create.topics.enable': 'true',
      'socket.request.max.bytes': '2000000',
    });
    await broker.createTopic('orders');
  });
  after(async () => {
    for (const { socket } of clients) socket.destroy();
    await broker.stop();
  });

  const produceTo = (client: RawClient, records: Uint8Array, acks = -1) =>
    client.send(produce, 9, {
      acks,
      timeoutMs: 60_000,
      transactionalId: null,
      topicData: [{ name: 'orders', topicId: '', partitionData: [{ index: 0, records }] }],
    });
  const fetchFrom = (client: RawClient, fetchOffset: number, rest: object = {}) =>
    client.call(fetch, 12, {
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: 1,
      sessionEpoch: -1,
      replicaId: -1,
      clusterId: null,
      isolationLevel: 0,
      sessionId: 0,
      forgottenTopicsData: [],
      rackId: '',
      topics: [
        {
          topic: 'orders',
          topicId: '',
          partitions: [
            {
              partition: 0,
              currentLeaderEpoch: -1,
              fetchOffset,
              partitionMaxBytes: 1,
              lastFetchedEpoch: -1,
              logStartOffset: -1,
              replicaDirectoryId: '',
              highWatermark: 0,
            },
          ],
        },
      ],
      ...rest,
    });

  it('responds to an unknown version of ApiVersions with its own versions, and goes on', async () => {
    const client = await connected();
    // The body has fields that this broker does not know.
    client.sendFrame(Buffer.from('001200630000002a0001780001020304', 'hex'));
    const { correlationId, response } = await client.receive(apiVersions, 0);
    expect([correlationId, response.errorCode]).to.deep.equal([42, errorTable.UNSUPPORTED_VERSION.code]);
    const known = await client.call(apiVersions, 4, {
      clientSoftwareName: 'raw',
      clientSoftwareVersion: '1',
    });
    expect(known.errorCode).to.equal(0);
    expect(known.apiKeys).to.deep.equal(response.apiKeys);
    expect(known.apiKeys).to.deep.include({ apiKey: 0, minVersion: 0, maxVersion: 13 });
    const unnamed = await client.call(apiVersions, 4, {
      clientSoftwareName: '',
      clientSoftwareVersion: '1',
    });
    expect(unnamed.errorCode).to.equal(errorTable.INVALID_REQUEST.code);
  });

  it('responds in the order of the requests, and not at all for acks=0', async () => {
    const client = await connected();
    const sent = [produceTo(client, batchOf(['a'])), produceTo(client, batchOf(['b']))];
    produceTo(client, batchOf(['c']), 0);
    sent.push(client.send(metadata, 1, { topics: [] }), produceTo(client, batchOf(['d'])));
    const received = [];
    for (const [api, version] of [
      [produce, 9],
      [produce, 9],
      [metadata, 1],
      [produce, 9],
    ] as const) {
      received.push((await client.receive(api, version)).correlationId);
    }
    expect(received).to.deep.equal(sent);
  });

  it('handles all requests that arrived before the client disconnected', async () => {
    const [leaving, other] = [await connected(), await connected()];
    const names = ['last-1', 'last-2', 'last-3'];
    for (const name of names) {
      const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
      leaving.send(createTopics, 7, { topics: [topic], timeoutMs: 60_000, validateOnly: false });
    }
    leaving.socket.end();
    let found = 0;
    while (found < names.length) {
      const topics = names.map((name) => ({ name, topicId: '' }));
      const response = await other.call(metadata, 4, { topics, allowAutoTopicCreation: false });
      found = response.topics.filter(({ errorCode }) => errorCode === 0).length;
    }
  });

  it('closes the connection if a write with acks=0 fails, so that the client looks for the new leader', async () => {
    const client = await connected();
    produceTo(client, Buffer.from('no batch'), 0);
    await client.closed;
  });

  it('returns the first batch whole, whatever the size limits', async () => {
    const client = await connected();
    const batch = batchOf(['x'.repeat(500)]);
    produceTo(client, batch);
    const { response } = await client.receive(produce, 9);
    const { baseOffset, errorCode } = response.responses[0]!.partitionResponses[0]!;
    expect(errorCode).to.equal(0);
    const { responses } = await fetchFrom(client, baseOffset);
    expect(responses[0]!.partitions[0]!.records).to.have.length(batch.length);
  });

  it('returns a single batch if the size limits are 0, and does not wait for 0 bytes', async () => {
    await broker.createTopic('limits');
    for (const value of ['a', 'b']) await broker.produce({ topic: 'limits', batches: batchOf([value]) });
    const client = await connected();
    const sizeAt = async (fetchOffset: number): Promise<number> => {
      const partition = { partition: 0, currentLeaderEpoch: -1, fetchOffset, partitionMaxBytes: 0 };
      const rest = { lastFetchedEpoch: -1, logStartOffset: -1, replicaDirectoryId: '', highWatermark: 0 };
      const topics = [{ topic: 'limits', topicId: '', partitions: [{ ...partition, ...rest }] }];
      const { responses } = await fetchFrom(client, 0, {
        topics,
        maxWaitMs: 60_000,
        minBytes: 0,
        maxBytes: 0,
      });
      return responses[0]!.partitions[0]!.records!.length;
    };
    expect(await sizeAt(0)).to.equal(batchOf(['a']).length);
    expect(await sizeAt(2)).to.equal(0);
  });

  it('serves all partitions to clients that rotate them in their requests', async () => {
    await broker.createTopic('rotated', 2);
    for (const partition of [0, 1]) {
      await broker.produce({ topic: 'rotated', partition, batches: batchOf(['a']) });
    }
    const client = await connected();
    const served = new Set<number>();
    for (let turn = 0; turn < 10; turn++) {
      const partitions = [turn % 2, (turn + 1) % 2].map((partition) => ({
        partition,
        currentLeaderEpoch: -1,
        fetchOffset: 0,
        partitionMaxBytes: 1,
        lastFetchedEpoch: -1,
        logStartOffset: -1,
        replicaDirectoryId: '',
        highWatermark: 0,
      }));
      const topics = [{ topic: 'rotated', topicId: '', partitions }];
      const { responses } = await fetchFrom(client, 0, { topics });
      for (const { partitionIndex, records } of responses[0]!.partitions) {
        if (records!.length > 0) served.add(partitionIndex);
      }
    }
    expect(served.size).to.equal(2);
  });

  it('rejects the message formats of Kafka 0.10 and earlier', async () => {
    const client = await connected();
    for (const magic of [0, 1]) {
      // A message with neither key nor value.
      const old = Buffer.alloc(34 - 8 * (1 - magic), 0xff);
      old[16] = magic;
      produceTo(client, old);
      const { response } = await client.receive(produce, 9);
      const { errorCode, errorMessage } = response.responses[0]!.partitionResponses[0]!;
      expect(errorCode).to.equal(errorTable.INVALID_RECORD.code);
      expect(errorMessage).to.contain(`message format ${magic}`);
    }
  });

  it('returns only partitions with news in a fetch session', async () => {
    await broker.createTopic('quiet', 3);
    const client = await connected();
    const { topics } = await client.call(metadata, 12, { topics: [{ topicId: '', name: 'quiet' }] });
    const { topicId } = topics[0]!;
    const partition = (index: number) => ({
      partition: index,
      currentLeaderEpoch: -1,
      fetchOffset: 0,
      partitionMaxBytes: 1000,
      lastFetchedEpoch: -1,
      logStartOffset: -1,
      replicaDirectoryId: '',
      highWatermark: 0,
    });
    const poll = async (sessionId: number, sessionEpoch: number, rest: object) => {
      const response = await client.call(fetch, 17, {
        maxWaitMs: 0,
        minBytes: 1,
        maxBytes: 1000,
        clusterId: null,
        isolationLevel: 0,
        rackId: '',
        replicaState: { replicaId: -1, replicaEpoch: -1 },
        sessionId,
        sessionEpoch,
        topics: [],
        forgottenTopicsData: [],
        ...rest,
      });
      const updates = response.responses.map((each) => [
        each.topicId,
        ...each.partitions.map(({ partitionIndex }) => partitionIndex),
      ]);
      return { id: response.sessionId, updates, error: response.errorCode };
    };
    const all = { topics: [{ topic: '', topicId, partitions: [0, 1, 2].map(partition) }] };
    const { id, updates } = await poll(0, 0, all);
    expect(id).to.be.above(0);
    expect(updates).to.deep.equal([[topicId, 0, 1, 2]]);
    expect(await poll(id, 1, {})).to.deep.equal({ id, updates: [], error: 0 });
    await broker.produce({ topic: 'quiet', partition: 1, batches: batchOf(['a']) });
    expect((await poll(id, 2, {})).updates).to.deep.equal([[topicId, 1]]);
    const forgotten = { forgottenTopicsData: [{ topic: '', topicId, partitions: [1] }] };
    expect((await poll(id, 3, forgotten)).updates).to.deep.equal([]);
    expect((await poll(id, 3, {})).error).to.equal(errorTable.INVALID_FETCH_SESSION_EPOCH.code);
    expect(await poll(id, -1, {})).to.deep.equal({ id: 0, updates: [], error: 0 });
  });

  it('does not continue a fetch session that another broker has opened', async () => {
    const client = await connected();
    const { errorCode } = await fetchFrom(client, 0, { sessionId: 7, sessionEpoch: 3, topics: [] });
    expect(errorCode).to.equal(errorTable.FETCH_SESSION_ID_NOT_FOUND.code);
  });

  it('finds offsets by special timestamps, and the end of a leader epoch', async () => {
    const client = await connected();
    const offsetAt = async (timestamp: number) => {
      const { topics } = await client.call(listOffsets, 4, {
        replicaId: -1,
        isolationLevel: 0,
        topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp }] }],
      });
      return topics[0]!.partitions[0]!;
    };
    const end = await offsetAt(-1);
    expect([end.errorCode, end.offset! > 0, end.timestamp]).to.deep.equal([0, true, -1]);
    expect(await offsetAt(-2)).to.include({ errorCode: 0, offset: 0 });
    expect(await offsetAt(-3)).to.include({ errorCode: 0 });
    // -4: the first local offset, -5: the last offset in tiered storage, which this topic does not use.
    expect(await offsetAt(-4)).to.include({ errorCode: 0, offset: 0 });
    expect(await offsetAt(-5)).to.include({ errorCode: 0, offset: -1 });
    expect(await offsetAt(-99)).to.include({ errorCode: errorTable.INVALID_REQUEST.code });
    const { topics } = await client.call(offsetForLeaderEpoch, 3, {
      replicaId: -1,
      topics: [{ topic: 'orders', partitions: [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch: 0 }] }],
    });
    expect(topics[0]!.partitions[0]).to.include({ errorCode: 0, endOffset: end.offset });
  });

  it('creates missing topics only if the client allows it', async () => {
    const client = await connected();
    const codeOf = async (name: string, allowAutoTopicCreation: boolean): Promise<number> => {
      const topics = [{ name, topicId: '' }];
      const response = await client.call(metadata, 4, { topics, allowAutoTopicCreation });
      return response.topics[0]!.errorCode;
    };
    expect(await codeOf('new', false)).to.equal(errorTable.UNKNOWN_TOPIC_OR_PARTITION.code);
    expect(await codeOf('new', true)).to.equal(0);
  });

  it('closes connections that do not speak the protocol, and serves the others', async () => {
    const healthy = await connected();
    for (const hostile of [
      'ffffffff',
      '7fffffff',
      '00000000',
      '474554202f20485454502f312e310d0a',
      '0000000400030063',
    ]) {
      const client = await connected();
      client.socket.write(Buffer.from(hostile, 'hex'));
      await client.closed;
    }
    expect((await healthy.call(metadata, 1, { topics: [] })).brokers).to.have.length(1);
  });

  it('reserves no memory for a request that is only announced', async () => {
    const charged = async (): Promise<number> => {
      const page = await (await globalThis.fetch(`http://${broker.broker.addresses['HTTP']}/metrics`)).text();
      return Number(
        /^tidemark_client_memory_bytes\{share="clients",kind="buffers"\} (\d+)$/m.exec(page)?.[1],
      );
    };
    const client = await connected();
    client.socket.write(Buffer.from('001e0000', 'hex'));
    client.socket.write(Buffer.alloc(100_000));
    let held = 0;
    while (held < 100_000) held = await charged();
    expect(held).to.be.below(250_000);
    client.socket.destroy();
    while (held >= 100_000) held = await charged();
  });

  it('closes idle connections', async () => {
    const strict = await TestBroker.start({ listeners: LISTENERS, 'connections.max.idle.ms': '50' });
    try {
      await (
        await connected(strict)
      ).closed;
    } finally {
      await strict.stop();
    }
  });

  it('closes connections above the limit per address', async () => {
    const strict = await TestBroker.start({ listeners: LISTENERS, 'max.connections.per.ip': '1' });
    try {
      const first = await connected(strict);
      await (
        await connected(strict)
      ).closed;
      expect((await first.call(metadata, 1, { topics: [] })).brokers).to.have.length(1);
    } finally {
      await strict.stop();
    }
  });

  it('responds to pending requests before it shuts down', async () => {
    const other = await TestBroker.start({ listeners: LISTENERS });
    await other.createTopic('orders');
    const client = await connected(other);
    const responded = fetchFrom(client, 0, { maxWaitMs: 100, minBytes: 1 });
    const [{ responses }] = await Promise.all([responded, other.broker.close(120_000)]);
    await other.stop();
    expect(responses).to.have.length(1);
    await client.closed;
  });
});
