// The pool overwrites released frames, so a release that comes too early changes the bytes that the server
// receives.
import { EventEmitter, once } from 'node:events';
import type { ServerDuplexStream } from '@grpc/grpc-js';
import { expect } from 'chai';
import { BufferPool, TidemarkError } from '@tidemark/core';
import {
  Channel,
  defaultGrpcLimits,
  encodeProduceStreamRequest,
  GrpcListener,
  logService,
  nodeClock,
  type decodeProduceStreamRequest,
} from '@tidemark/grpc';
import { ProduceConnection } from '../../src/producer/produce-connection.ts';

type Request = ReturnType<typeof decodeProduceStreamRequest>;
type Call = ServerDuplexStream<Request, object>;

const IDS = [1, 2, 3];
const batchOf = (id: number): Buffer => Buffer.alloc(200_000, id);

describe('ProduceConnection', () => {
  const events = new EventEmitter();
  let frames: BufferPool;
  let listener: GrpcListener;
  let channel: Channel;
  let connection: ProduceConnection<number>;

  beforeEach(async () => {
    frames = new BufferPool({ poison: true });
    listener = new GrpcListener(defaultGrpcLimits);
    channel = new Channel(`127.0.0.1:${await listener.listen('127.0.0.1', 0)}`);
    const { ProduceStream } = logService;
    listener.serve([[{ ProduceStream }, { ProduceStream: (call: Call) => void events.emit('call', call) }]]);
    connection = new ProduceConnection({
      channel,
      clock: nodeClock,
      frames,
      requestTimeoutMs: 30_000,
      window: IDS.length,
      onResponse: () => void events.emit('answer'),
      onBroken: () => undefined,
      onSlow: () => undefined,
      onThrottle: () => undefined,
    });
  });

  afterEach(async () => {
    connection.close();
    channel.close();
    await listener.close(0);
  });

  async function sendAll(acks: 0 | 1): Promise<Call> {
    for (const id of IDS) {
      const entry = { topic: 't', topicId: '', partition: 0, currentLeaderEpoch: -1, batches: [batchOf(id)] };
      connection.send(
        id,
        encodeProduceStreamRequest(id, acks, 1_000, [entry], () => undefined),
        id,
        acks !== 0,
      );
    }
    const [call] = (await once(events, 'call')) as [Call];
    return call;
  }

  async function expectIntact(call: Call): Promise<void> {
    const requests = call[Symbol.asyncIterator]();
    for (const id of IDS) {
      const { request } = (await requests.next()).value as Request;
      expect(batchOf(id).equals(request!.partitions[0]!.batches)).to.equal(true);
    }
  }

  it('reuses the frame of a request after its response', async () => {
    const call = await sendAll(1);
    await expectIntact(call);
    expect([frames.usedCount, frames.idleBytes]).to.deep.equal([IDS.length, 0]);
    for (const correlationId of IDS) call.write({ correlationId, response: {} });
    while (connection.inFlight > 0) await once(events, 'answer');
    expect(frames.usedCount).to.equal(0);
    expect(frames.idleBytes).to.be.above(600_000);
  });

  it('does not reuse frames with acks=0', async () => {
    await expectIntact(await sendAll(0));
    expect([frames.usedCount, frames.idleBytes]).to.deep.equal([0, 0]);
  });

  it('does not reuse the frames of a broken stream', async () => {
    const call = await sendAll(1);
    connection.abandon(new TidemarkError('REQUEST_TIMED_OUT', 'no response'));
    await once(call.resume(), 'cancelled');
    expect(frames.idleBytes).to.equal(0);
  });
});
