import { once } from 'node:events';
import { connect, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import { status, type ServerDuplexStream } from '@grpc/grpc-js';
import { expect } from 'chai';
import {
  defaultGrpcLimits,
  directCallOf,
  GrpcListener,
  logService,
  type RequestSource,
} from '@tidemark/grpc';
import { MIN_WINDOW_BYTES } from '@tidemark/net';
import { TestMemory } from './test-memory.ts';

const MESSAGE = Buffer.alloc(10_000);
MESSAGE.writeUInt32BE(MESSAGE.length - 5, 1);
const method = { ...logService.ProduceStream, requestDeserialize: (bytes: Buffer) => bytes };

describe('flow control of uploads', () => {
  let memory: TestMemory;
  let listener: GrpcListener;
  let session: ClientHttp2Session;
  let calls: RequestSource[];
  let received: number;

  const until = async (isDone: () => boolean): Promise<void> => {
    while (!isDone()) await new Promise(setImmediate);
  };
  const windowBytes = (): number => session.remoteSettings.initialWindowSize ?? 0;
  const write = (stream: ClientHttp2Stream, bytes: Buffer): Promise<unknown> =>
    new Promise((resolve) => stream.write(bytes, resolve));
  const openPaused = (): ClientHttp2Stream =>
    session
      .request({ ':method': 'POST', ':path': method.path, 'content-type': 'application/grpc' })
      .on('error', () => undefined);

  /** A session must not be destroyed from within one of its own events. */
  const disconnect = async (): Promise<void> => {
    await new Promise(setImmediate);
    session.destroy();
  };

  beforeEach(async () => {
    [memory, calls, received] = [new TestMemory(8_000_000), [], 0];
    listener = new GrpcListener(defaultGrpcLimits, undefined, memory);
    const port = await listener.listen('127.0.0.1', 0);
    const handler = (call: ServerDuplexStream<unknown, unknown>): void => {
      const { requests } = directCallOf(call);
      requests.onMessage(() => void (received += 1), false);
      requests.onHalfClose(() => call.end());
      requests.pause();
      calls.push(requests);
    };
    listener.serve([[{ method }, { method: handler }]]);
    session = connect(`http://127.0.0.1:${port}`);
  });

  afterEach(async () => {
    await disconnect();
    await listener.close(0);
  });

  it('enlarges the window of a busy client, and shrinks it instead of ending paused calls', async () => {
    const busy = openPaused();
    await until(() => calls.length === 1);
    calls[0]!.resume();
    let sent = 0;
    for (; windowBytes() < 8 * MIN_WINDOW_BYTES; sent++) await write(busy, MESSAGE);
    await until(() => received === sent);

    const upload = Buffer.concat(Array.from({ length: 60 }, () => MESSAGE));
    const paused = Array.from({ length: 6 }, () => openPaused().end(upload));
    await until(() => windowBytes() === MIN_WINDOW_BYTES);
    expect(memory.messageBytes).to.be.above(8 * MIN_WINDOW_BYTES);
    for (const call of calls) call.resume();
    await Promise.all([busy.end(upload), ...paused].map((stream) => once(stream, 'response')));
    expect([received - sent, memory.shortageCount]).to.deep.equal([7 * 60, 0]);
    await until(() => memory.messageBytes === 0);
  });

  it('ends paused calls whose unread data exceeds the memory', async () => {
    const streams = Array.from({ length: 150 }, () => openPaused().end(Buffer.alloc(60_000)));
    const [headers] = (await Promise.race(streams.map((each) => once(each, 'response')))) as [
      Record<string, string>,
    ];
    expect(Number(headers['grpc-status'])).to.equal(status.RESOURCE_EXHAUSTED);
    await disconnect();
    await until(() => memory.messageBytes === 0);
  });

  it('counts the objects of tiny frames', async () => {
    const stream = openPaused();
    for (let sent = 0; sent < 100; sent++) await write(stream, Buffer.alloc(1));
    await until(() => memory.heapBytes > 60_000);
  });
});
