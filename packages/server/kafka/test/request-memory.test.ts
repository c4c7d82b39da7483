// The memory that requests hold while they wait.

import { mock } from 'node:test';
import { expect } from 'chai';
import { ANONYMOUS_CALLER, type BrokerContext } from '@tidemark/api';
import { SMALL_MESSAGE } from '@tidemark/async';
import { WireReader } from '@tidemark/codec';
import { BufferPool, releaseBytes } from '@tidemark/core';
import { until } from '../../../../test/eventually.ts';
import { TestMemory } from '../../../transport/grpc/test/test-memory.ts';
import { batchOf, type TestBroker } from '../../broker/test/harness.ts';
import { apiVersions, describeGroups, fetch, produce, syncGroup } from '../src/generated/apis.ts';
import { handlers } from '../src/requests/index.ts';
import type { OutgoingMessage } from '../src/server/byte-stream.ts';
import { Connection } from '../src/server/connection.ts';
import { FetchSessionCache } from '../src/server/fetch-session-cache.ts';
import { ShareSessionCache } from '../src/server/share-session-cache.ts';
import { TransactionLimits } from '../src/server/transaction-limits.ts';
import type { ResponseOf } from '../src/wire/api.ts';
import { responseHeader } from '../src/wire/header.ts';
import { startWithContext } from './kafka-client.ts';
import { encoded, framed } from './raw-client.ts';

const produceOf = (value: string, acks = -1): Buffer =>
  encoded(produce, 9, {
    acks,
    timeoutMs: 60_000,
    transactionalId: null,
    topicData: [{ name: 'orders', topicId: '', partitionData: [{ index: 0, records: batchOf([value]) }] }],
  });

/** The memory of 20,000 received bytes. */
const ARRIVED_BYTES = new BufferPool().acquire(20_000).buffer.byteLength - SMALL_MESSAGE.bufferBytes;

describe('the memory of waiting Kafka requests', () => {
  let broker: TestBroker;
  let context: BrokerContext;

  before(async () => {
    ({ broker, context } = await startWithContext());
    await broker.createTopic('orders');
  });
  after(() => broker.stop());

  /** A connection whose client never reads. `responded` resolves with its first response. */
  function connect() {
    const received = new TestMemory(10_000_000, new BufferPool({ poison: true }), 200_000_000);
    const ignore = (): void => undefined;
    const fail = (cause: unknown): void => expect.fail(String(cause));
    let receive!: (chunk: Buffer) => void;
    let close!: () => void;
    let write!: (messages: readonly OutgoingMessage[]) => void;
    const responded = new Promise<readonly OutgoingMessage[]>((resolve) => (write = resolve));
    const connection = new Connection({
      stream: {
        write,
        onClose: (listener) => (close = listener),
        pause: ignore,
        resume: ignore,
        end: ignore,
        destroy: ignore,
        onData: (listener) => (receive = listener),
      },
      context: { ...context, memory: received.node },
      handlers,
      received,
      caller: ANONYMOUS_CALLER,
      sasl: undefined,
      maxRequestBytes: 2_000_000,
      heapBytes: 1024 ** 3,
      fetchSessions: new FetchSessionCache(0),
      shareSessions: new ShareSessionCache(),
      transactionLimits: new TransactionLimits(context.clock),
      filterProduce: (response) => response,
      onDenied: ignore,
      onMalformed: fail,
      onFatal: fail,
    });
    return { connection, received, receive, responded, close };
  }

  function errorCodeOf([response]: readonly OutgoingMessage[]): number | undefined {
    const reader = new WireReader(Buffer.concat(response!.parts).subarray(4));
    responseHeader.read(reader, 1);
    const { responses } = produce.response.read(reader, 9) as ResponseOf<typeof produce>;
    return responses[0]!.partitionResponses[0]!.errorCode;
  }

  const large = produceOf('x'.repeat(900_000));

  it('is only what has arrived while the producer is throttled', async () => {
    const { connection, received, receive, responded } = connect();
    connection.pause();
    receive(large.subarray(0, 20_000));
    expect(received.bufferBytes).to.be.within(ARRIVED_BYTES, ARRIVED_BYTES + 1_000);
    connection.resume();
    receive(large.subarray(20_000));
    expect(errorCodeOf(await responded)).to.equal(0);
  });

  it('is only what has arrived behind a request that is being handled', () => {
    const { received, receive } = connect();
    receive(Buffer.concat([encoded(apiVersions, 0, {}), large.subarray(0, 20_000)]));
    expect(received.bufferBytes).to.be.within(ARRIVED_BYTES, ARRIVED_BYTES + 1_000);
  });

  const groups = Array.from({ length: 3_000 }, (_, at) => `group-${at}`);

  it('counts an assignment once, and small elements many times', async () => {
    const assignments = [{ memberId: 'a', assignment: Buffer.alloc(1_500_000) }];
    const syncing = connect();
    syncing.receive(encoded(syncGroup, 3, { groupId: 'g', assignments }));
    await syncing.responded;
    expect(syncing.received.bufferBytes).to.be.within(1_500_000, 1_600_000);
    const { received, receive, responded } = connect();
    const charges = mock.method(received.node.requests.heap, 'admits');
    receive(encoded(describeGroups, 5, { groups }));
    await responded;
    expect(charges.mock.calls[0]!.arguments[0]).to.be.above(500 * groups.length);
  });

  it('is only the message while its objects do not fit', async () => {
    const { received, receive, responded } = connect();
    const other = received.node.open('another client', { shares: [received.node.requests] });
    other.tryCharge(received.node.requests.heap.maxBytes);
    receive(encoded(describeGroups, 5, { groups }));
    await until(() => received.node.waiterCount === 1);
    other.close();
    expect(await responded).to.have.length(1);
  });

  /** Fills the share for batches that are being appended, until the result is closed. */
  function blockAppends() {
    const { append } = context.memoryShares.data;
    const other = context.memory.open('another client', { shares: [append] });
    expect(other.tryCharge(0, append.buffers.maxBytes)).to.equal(true);
    return other;
  }

  it('includes a Produce request that waits for memory', async () => {
    const { received, receive, responded } = connect();
    const other = blockAppends();
    receive(large);
    await until(() => received.node.waiterCount === 1);
    const { bufferBytes } = received;
    other.close();
    expect(bufferBytes).to.be.above(850_000);
    expect(errorCodeOf(await responded)).to.equal(0);
    await until(() => received.bufferBytes < 10_000);
  });

  it('is awaited for the last requests of a producer that has disconnected', async () => {
    const { connection, received, receive, close } = connect();
    const rpc = context.metrics.rpc('ProduceStream');
    const before = rpc.requestBytes;
    const other = blockAppends();
    receive(Buffer.concat([produceOf('a', 0), produceOf('b', 0)]));
    await until(() => received.node.waiterCount === 1);
    close();
    for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate);
    const { waiterCount } = received.node;
    other.close();
    expect(waiterCount).to.equal(1);
    await until(() => connection.memory.isClosed && received.node.owners.size === 0);
    expect(rpc.requestBytes - before).to.equal(2 * batchOf(['a']).length);
  });

  it('includes the batches of a Fetch until its handler has settled, if the client disconnects', async () => {
    const { received, receive, close } = connect();
    const buffers = new BufferPool({ poison: true });
    const { replicas } = context;
    const read = replicas.fetch.bind(replicas);
    const disconnectWhileReading: typeof read = (request) => {
      const batch = buffers.copy(batchOf(['x'.repeat(5_000)]));
      request.lease!.retain(batch);
      releaseBytes(batch);
      const response = read(request).response.then((result) => {
        close();
        const [outcome] = 'outcomes' in result ? result.outcomes : [];
        return { outcomes: [{ ...outcome!, parts: [batch] }], throttleMs: 0 };
      });
      return { response, cancel: () => undefined };
    };
    const reads = mock.method(replicas, 'fetch', disconnectWhileReading, { times: 1 });
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 10_000 }];
    receive(encoded(fetch, 11, { maxBytes: 10_000, topics: [{ topic: 'orders', partitions }] } as never));
    await until(() => reads.mock.callCount() === 1 && received.node.owners.size === 0);
    expect(buffers.usedCount).to.equal(0);
  });

  it('is the whole buffer of the message while its batches are written', async () => {
    const { receive, responded } = connect();
    receive(framed(Buffer.concat([produceOf('x'.repeat(20_000)).subarray(4), Buffer.alloc(40_000)])));
    expect(context.memoryShares.data.append.buffers.usedBytes).to.be.within(60_000, 120_000);
    expect(errorCodeOf(await responded)).to.equal(0);
    await until(() => context.memoryShares.data.append.buffers.usedBytes === 0);
  });

  it('does not include the bytes around small batches, which are copied', async () => {
    const { received, receive, responded } = connect();
    receive(framed(Buffer.concat([produceOf('small').subarray(4), Buffer.alloc(60_000)])));
    expect(context.memoryShares.data.append.buffers.usedBytes).to.be.within(1, 100);
    expect(received.buffers.usedCount).to.equal(0);
    expect(errorCodeOf(await responded)).to.equal(0);
  });
});
