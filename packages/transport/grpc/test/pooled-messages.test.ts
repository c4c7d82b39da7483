// The pools of these tests overwrite released buffers, so a release that comes too early changes the bytes of
// a message.
import { once } from 'node:events';
import { connect, constants, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import { gzipSync } from 'node:zlib';
import type { ServerDuplexStream } from '@grpc/grpc-js';
import { expect } from 'chai';
import { SMALL_MESSAGE } from '@tidemark/async';
import { BufferPool } from '@tidemark/core';
import { defaultGrpcLimits, directCallOf, GrpcListener, resetCall } from '@tidemark/grpc';
import { until } from '../../../../test/eventually.ts';
import { TestMemory } from './test-memory.ts';

type Call = ServerDuplexStream<Buffer, Buffer>;

const same = (bytes: Buffer): Buffer => bytes;
const method = {
  path: '/test.Pooled/Exchange',
  requestStream: true,
  responseStream: true,
  requestSerialize: same,
  requestDeserialize: same,
  responseSerialize: same,
  responseDeserialize: same,
};
const messages = [300_000, 10, 3_000, 3_000, 0, 7_000, 300_000].map((size, at) => Buffer.alloc(size, at + 1));

function framed(message: Buffer, isCompressed = false): Buffer {
  const contents = isCompressed ? gzipSync(message, { level: 0 }) : message;
  const prefix = Buffer.from([Number(isCompressed), 0, 0, 0, 0]);
  prefix.writeUInt32BE(contents.length, 1);
  return Buffer.concat([prefix, contents]);
}

const allFramed = (isCompressed = false): Buffer =>
  Buffer.concat(messages.map((each) => framed(each, isCompressed)));
const areIntact = (got: readonly Buffer[]): boolean => Buffer.concat(got).equals(Buffer.concat(messages));

describe('pooled gRPC messages', () => {
  let pool: BufferPool;
  let memory: TestMemory;
  let listener: GrpcListener;
  let session: ClientHttp2Session;
  let stream: ClientHttp2Stream;
  let call: Call;

  beforeEach(async () => {
    pool = new BufferPool({ poison: true });
    memory = new TestMemory(2_000_000, pool);
    listener = new GrpcListener(defaultGrpcLimits, undefined, memory);
    const port = await listener.listen('127.0.0.1', 0);
    const opened = new Promise<Call>((resolve) =>
      listener.serve([[{ Exchange: method }, { Exchange: resolve }]]),
    );
    session = connect(`http://127.0.0.1:${port}`);
    stream = session.request({
      ':method': 'POST',
      ':path': method.path,
      'content-type': 'application/grpc',
      'grpc-encoding': 'gzip',
    });
    stream.on('error', () => undefined);
    call = await opened;
  });

  afterEach(async () => {
    session.destroy();
    await listener.close(0);
  });

  for (const isCompressed of [false, true]) {
    it(`keeps ${isCompressed ? 'compressed' : 'plain'} requests valid in a paused stream, and reuses them after release`, async () => {
      const { requests } = directCallOf(call);
      const got: Buffer[] = [];
      requests.onMessage((message) => {
        got.push(Buffer.from(message as Buffer));
        requests.pause();
      }, true);
      const halfClosed = new Promise<void>((resolve) => requests.onHalfClose(resolve));
      stream.end(allFramed(isCompressed));
      for (let count = 1; count <= messages.length; count++) {
        await until(() => got.length >= count);
        expect(got).to.have.length(count);
        requests.resume();
      }
      await halfClosed;
      expect(areIntact(got)).to.equal(true);
      expect([pool.usedCount, memory.messageBytes]).to.deep.equal([0, SMALL_MESSAGE.bufferBytes]);
      expect(pool.idleBytes).to.be.above(300_000);
    });
  }

  it('does not pool requests unless the handler borrows them', async () => {
    stream.end(allFramed());
    expect(areIntact((await call.toArray()) as Buffer[])).to.equal(true);
    expect([pool.usedCount, pool.idleBytes]).to.deep.equal([0, 0]);
  });

  it('counts the requests that a paused stream has read, and releases them when the call is cancelled', async () => {
    const { requests } = directCallOf(call);
    requests.onMessage(() => requests.pause(), true);
    stream.write(Buffer.concat([3_000, 3_000, 3_000, 50_000].map((size) => framed(Buffer.alloc(size)))));
    await until(() => memory.messageBytes > 6_000);
    expect(pool.usedCount).to.equal(3);
    stream.close(constants.NGHTTP2_CANCEL);
    await once(call, 'cancelled');
    await until(() => memory.messageBytes === 0);
    expect(pool.usedCount).to.equal(0);
  });

  it('releases a request that exceeds the memory limit', async () => {
    directCallOf(call).requests.onMessage(() => undefined, true);
    stream.write(framed(Buffer.alloc(3_000_000)));
    await once(call, 'cancelled');
    expect([memory.shortageCount, pool.usedCount, memory.messageBytes]).to.deep.equal([1, 0, 0]);
  });

  it('reuses the frame of a response after it was written', async () => {
    for (const message of messages) call.write(message);
    call.end();
    await once(stream.end(), 'readable');
    expect(Buffer.concat((await stream.toArray()) as Buffer[]).equals(allFramed())).to.equal(true);
    expect(pool.usedCount).to.equal(0);
    expect(pool.idleBytes).to.be.within(300_000, 400_000);
  });

  it('keeps the frames of responses that are written at the same time, and ends the call after them', async () => {
    const written: Buffer[] = [];
    for (const message of messages) directCallOf(call).sendMessage(message, () => written.push(message));
    call.end();
    await once(stream.end(), 'readable');
    expect(Buffer.concat((await stream.toArray()) as Buffer[]).equals(allFramed())).to.equal(true);
    expect([areIntact(written), pool.usedCount]).to.deep.equal([true, 0]);
  });

  it('charges responses until they are written, and ends a call whose responses do not fit', async () => {
    const send = (): void => directCallOf(call).sendMessage(Buffer.alloc(700_000), () => undefined);
    send();
    expect(memory.messageBytes).to.be.above(700_000);
    for (let count = 0; count < 3; count++) send();
    expect(memory.shortageCount).to.equal(1);
    await until(() => pool.usedCount === 0);
  });

  const interruptions = {
    'the client cancels the call': () => stream.close(constants.NGHTTP2_CANCEL),
    'the connection closes': () => session.destroy(),
    'the server resets the call': () => resetCall(call),
  };
  for (const [name, interrupt] of Object.entries(interruptions)) {
    it(`does not reuse a partly written frame if ${name}`, async () => {
      call.write(Buffer.alloc(1_000_000));
      await once(stream, 'readable');
      expect(pool.usedCount).to.equal(1);
      interrupt();
      await until(() => pool.usedCount === 0);
      expect(pool.idleBytes).to.equal(0);
    });
  }
});
