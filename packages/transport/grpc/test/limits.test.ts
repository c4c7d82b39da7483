import { once } from 'node:events';
import { connect as connectHttp2, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { createGunzip, gzipSync, type Gunzip } from 'node:zlib';
import { status } from '@grpc/grpc-js';
import { expect } from 'chai';
import {
  defaultGrpcLimits,
  GrpcListener,
  HealthRegistry,
  healthHandlers,
  healthService,
  reflectionHandlers,
  type GrpcLimits,
} from '@tidemark/grpc';
import { TestMemory } from './test-memory.ts';

/**
 * Counts the output of all decompression streams in this process, and reports when the last one has ended.
 */
function countInflated(): { bytes(): number; idle(): Promise<void>; stop(): void } {
  const prototype = Object.getPrototypeOf(createGunzip()) as Pick<Gunzip, 'push'>;
  const inflaters = new Set<Gunzip>();
  const { push } = prototype;
  let bytes = 0;
  prototype.push = function (this: Gunzip, part: Buffer | null) {
    inflaters.add(this);
    bytes += part?.length ?? 0;
    return push.call(this, part);
  };
  return {
    bytes: () => bytes,
    idle: async () => {
      while ([...inflaters].some((each) => !each.destroyed)) await new Promise(setImmediate);
    },
    stop: () => {
      prototype.push = push;
    },
  };
}

describe('listener limits', () => {
  let listener: GrpcListener | undefined;
  let port: number;
  const sockets: Socket[] = [];

  const start = async (limits: Partial<GrpcLimits>, received?: TestMemory): Promise<void> => {
    listener = new GrpcListener({ ...defaultGrpcLimits, ...limits }, undefined, received);
    port = await listener.listen('127.0.0.1', 0);
    const health = new HealthRegistry();
    health.set('', 'SERVING');
    listener.serve([healthHandlers(health), ...reflectionHandlers(() => [])]);
  };
  const open = (localAddress = '127.0.0.1'): Socket => {
    const socket = connect({ host: '127.0.0.1', port, localAddress });
    socket.on('error', () => undefined);
    // A socket only notices that it was closed while it is reading.
    socket.resume();
    sockets.push(socket);
    return socket;
  };

  afterEach(async () => {
    for (const socket of sockets.splice(0)) socket.destroy();
    await listener?.close(0);
  });

  it('close a throttled connection after its delay, and accept others meanwhile', async () => {
    await start({});
    const throttled: string[] = [];
    listener!.throttleWith((address) => {
      throttled.push(address);
      return throttled.length === 1 ? 20 : 0;
    });
    const first = open('127.0.0.2');
    await once(first, 'connect');
    const second = open('127.0.0.3');
    await once(first, 'close');
    expect(throttled).to.deep.equal(['127.0.0.2', '127.0.0.3']);
    while (listener!.connectionCount > 1) await new Promise(setImmediate);
    expect(second.destroyed).to.equal(false);
  });

  it('close connections above the limit per IP address', async () => {
    await start({ maxConnectionsPerIp: 2 });
    const first = open('127.0.0.2');
    await once(first, 'connect');
    const second = open('127.0.0.2');
    await once(second, 'connect');
    await once(open('127.0.0.2'), 'close');
    const other = open('127.0.0.3');
    await once(other, 'connect');
    first.destroy();
    while (listener!.connectionCount > 2) await new Promise(setImmediate);
    const again = open('127.0.0.2');
    await once(again, 'connect');
    // The connection is still open after another address has been served.
    const session = connectHttp2(`http://127.0.0.1:${port}`);
    await once(session, 'remoteSettings');
    session.destroy();
    expect(again.destroyed).to.equal(false);
  });

  it('close connections that would leave too few file descriptors for files', async () => {
    const reported: string[] = [];
    const limits = { ...defaultGrpcLimits, maxDescriptor: 2 };
    listener = new GrpcListener(limits, undefined, undefined, ({ message }) => reported.push(message));
    port = await listener.listen('127.0.0.1', 0);
    await once(open(), 'close');
    expect(reported).to.have.length(1);
    expect(reported[0]).to.include('is above 2, and the rest is reserved');
  });

  it('close idle connections', async () => {
    await start({ maxIdleMs: 100 });
    const session = connectHttp2(`http://127.0.0.1:${port}`);
    await once(session, 'remoteSettings');
    await once(session, 'close');
  });

  it('close connections without a complete HTTP/2 preface, and end calls without a complete message', async () => {
    await start({ beginTimeoutMs: 50 });
    const silent = open();
    const brief = open();
    brief.write('PRI * HT');
    await Promise.all([once(silent, 'close'), once(brief, 'close')]);
    const session = connectHttp2(`http://127.0.0.1:${port}`);
    await once(session, 'remoteSettings');
    const stream = session.request({
      ':method': 'POST',
      ':path': healthService.Check.path,
      'content-type': 'application/grpc',
    });
    stream.resume();
    // Declares a message without sending it.
    stream.write(Buffer.from([0, 0, 0, 1, 0, 1]));
    // Without a preceding message, the status is in the headers.
    const [headers] = (await once(stream, 'response')) as [Record<string, string>];
    expect(Number(headers['grpc-status'])).to.equal(status.DEADLINE_EXCEEDED);
    expect(session.destroyed).to.equal(false);
    session.destroy();
  });

  const request = (session: ClientHttp2Session): ClientHttp2Stream =>
    session
      .request({ ':method': 'POST', ':path': healthService.Check.path, 'content-type': 'application/grpc' })
      .on('error', () => undefined);

  const statusOf = async (stream: ClientHttp2Stream): Promise<number> => {
    const [headers] = (await once(stream.resume(), 'response')) as [Record<string, string>];
    const ending = headers['grpc-status'] === undefined ? await once(stream, 'trailers') : [headers];
    return Number((ending[0] as Record<string, string>)['grpc-status']);
  };
  const openSession = (): ClientHttp2Session =>
    connectHttp2(`http://127.0.0.1:${port}`).on('error', () => undefined);

  it('refuse the calls of a connection that fills the heap, and serve the others', async () => {
    const memory = new TestMemory(1_000_000, undefined, 2_000_000);
    await start({}, memory);
    const greedy = openSession();
    let refused: Promise<number>;
    do {
      const before = memory.heapBytes;
      refused = statusOf(request(greedy)).catch(() => status.UNAVAILABLE);
      while (memory.heapBytes < before + 10_000 && memory.shortageCount === 0)
        await new Promise(setImmediate);
    } while (memory.shortageCount === 0);
    expect(await refused).to.equal(status.RESOURCE_EXHAUSTED);
    const modest = openSession();
    expect(await statusOf(request(modest).end(Buffer.alloc(5)))).to.equal(status.OK);
    expect(memory.node.endedCounts.heap).to.equal(0);
    await new Promise(setImmediate);
    for (const session of [greedy, modest]) session.destroy();
    while (memory.node.owners.size > 0) await new Promise(setImmediate);
    expect([memory.heapBytes, memory.bufferBytes]).to.deep.equal([0, 0]);
  });

  it('close a connection that keeps opening streams for which there is no memory', async () => {
    await start({}, new TestMemory(1_000_000, undefined, 200_000));
    const greedy = openSession();
    const closed = new Promise((resolve) => greedy.once('close', resolve));
    for (let count = 0; count < 100; count++) request(greedy);
    await closed;
  });

  it('refuse new connections before the heap is full, without ending ordinary ones', async () => {
    const memory = new TestMemory(1_000_000, undefined, 100_000);
    await start({}, memory);
    const sessions = Array.from({ length: 20 }, openSession);
    await Promise.race(sessions.map((session) => new Promise((resolve) => session.once('close', resolve))));
    expect(memory.heapBytes).to.be.within(60_000, 87_500);
    expect(memory.node.endedCounts.heap).to.equal(0);
    await new Promise(setImmediate);
    for (const session of sessions) session.destroy();
  });

  it('end the call that uses the most memory for its request when it runs out', async () => {
    const received = new TestMemory(1_000_000);
    await start({}, received);
    const send = (session: ClientHttp2Session): ClientHttp2Stream => {
      const stream = session.request({
        ':method': 'POST',
        ':path': healthService.Check.path,
        'content-type': 'application/grpc',
      });
      stream.on('error', () => undefined);
      return stream;
    };
    const sessions = [connectHttp2(`http://127.0.0.1:${port}`), connectHttp2(`http://127.0.0.1:${port}`)];
    const [greedy, modest] = sessions.map(send);
    // Both are incomplete messages, one larger than the other.
    const declared = (length: number): Buffer =>
      Buffer.from([0, 0, length >> 16, (length >> 8) & 255, length & 255]);
    modest!.write(Buffer.concat([declared(200_000), Buffer.alloc(100_000)]));
    while (received.messageBytes < 100_000) await new Promise(setImmediate);
    greedy!.write(Buffer.concat([declared(0xff_ffff), Buffer.alloc(1_040_000)]));
    const [headers] = (await once(greedy!, 'response')) as [Record<string, string>];
    expect(Number(headers['grpc-status'])).to.equal(status.RESOURCE_EXHAUSTED);
    expect(received.shortageCount).to.equal(1);
    expect(received.messageBytes).to.be.within(100_000, 203_000);
    expect(modest!.closed).to.equal(false);
    // A complete message gets its response in the meantime and releases its memory.
    const whole = send(sessions[1]!);
    whole.end(Buffer.alloc(5));
    const [response] = (await once(whole, 'response')) as [Record<string, string>];
    expect(response[':status']).to.equal(200);
    for (const session of sessions) session.destroy();
    while (received.messageBytes > 0) await new Promise(setImmediate);
  });

  it('do not tell a call whose handler has begun that nothing was done', async () => {
    const memory = new TestMemory(1_000_000);
    await start({}, memory);
    const session = connectHttp2(`http://127.0.0.1:${port}`);
    const watch = (nameBytes: number): ClientHttp2Stream => {
      const { path, requestSerialize } = healthService.Watch;
      const frame = Buffer.concat([Buffer.alloc(5), requestSerialize({ service: 'x'.repeat(nameBytes) })]);
      frame.writeUInt32BE(frame.length - 5, 1);
      return session
        .request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' })
        .end(frame);
    };
    const running = watch(700_000);
    await once(running, 'data');
    memory.node.open('another client').demand(0, 310_000);
    const [trailers] = (await once(running, 'trailers')) as [Record<string, string>];
    expect(Number(trailers['grpc-status'])).to.equal(status.UNAVAILABLE);
    session.destroy();
  });

  it('do not tell an open stream whose handler has received a message that nothing was done', async () => {
    await start({}, new TestMemory(1_000_000));
    const session = openSession();
    const path = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo';
    const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' });
    // The first message asks for the list of services. The second one exceeds the memory.
    stream.on('error', () => undefined).write(Buffer.from([0, 0, 0, 0, 2, 0x3a, 0]));
    await once(stream, 'data');
    stream.write(Buffer.concat([Buffer.from([0, 0, 0x20, 0, 0]), Buffer.alloc(1_040_000)]));
    const [trailers] = (await once(stream, 'trailers')) as [Record<string, string>];
    session.destroy();
    expect(Number(trailers['grpc-status'])).to.equal(status.UNAVAILABLE);
  });

  it('let a request wait, still encoded, until there is memory for its objects', async () => {
    const memory = new TestMemory(1_000_000, undefined, 1_000_000);
    await start({}, memory);
    const other = memory.node.open('another client', { shares: [memory.node.requests] });
    other.tryCharge(memory.node.requests.heap.maxBytes);
    const session = openSession();
    const check = (nameBytes: number): Promise<number> => {
      const frame = Buffer.concat([
        Buffer.alloc(5),
        healthService.Check.requestSerialize({ service: 'x'.repeat(nameBytes) }),
      ]);
      frame.writeUInt32BE(frame.length - 5, 1);
      return statusOf(request(session).end(frame));
    };
    const waiting = check(50_000);
    while (memory.node.waiterCount === 0) await new Promise(setImmediate);
    other.close();
    expect([await waiting, await check(300_000)]).to.deep.equal([status.NOT_FOUND, status.INVALID_ARGUMENT]);
    session.destroy();
  });

  it('end a call that never half-closes, and count its message until then', async () => {
    const received = new TestMemory(1_000_000);
    await start({ beginTimeoutMs: 200 }, received);
    const session = connectHttp2(`http://127.0.0.1:${port}`);
    const stream = session.request({
      ':method': 'POST',
      ':path': healthService.Check.path,
      'content-type': 'application/grpc',
    });
    stream.resume();
    const responded = once(stream, 'response') as Promise<[Record<string, string>]>;
    const message = Buffer.alloc(5 + 60_000);
    message.writeUInt32BE(60_000, 1);
    // An unknown field that fills the rest of the message.
    message.set([0xfa, 0x01, 0xdb, 0xd4, 0x03], 5);
    // The whole message without END_STREAM, so the server cannot respond yet.
    stream.write(message);
    while (received.messageBytes < 60_000) await new Promise(setImmediate);
    const [headers] = await responded;
    expect(Number(headers['grpc-status'])).to.equal(status.DEADLINE_EXCEEDED);
    session.destroy();
    while (received.messageBytes > 0) await new Promise(setImmediate);
  });

  it('count the decompressed size of messages @extended', async () => {
    const received = new TestMemory(1_000_000);
    await start({}, received);
    const session = connectHttp2(`http://127.0.0.1:${port}`);
    const stream = session.request({
      ':method': 'POST',
      ':path': healthService.Check.path,
      'content-type': 'application/grpc',
      'grpc-encoding': 'gzip',
    });
    stream.on('error', () => undefined);
    const bomb = gzipSync(Buffer.alloc(50_000_000));
    const head = Buffer.from([1, 0, 0, 0, 0]);
    head.writeUInt32BE(bomb.length, 1);
    stream.end(Buffer.concat([head, bomb]));
    const [headers] = (await once(stream, 'response')) as [Record<string, string>];
    expect(Number(headers['grpc-status'])).to.equal(status.RESOURCE_EXHAUSTED);
    expect([received.shortageCount, received.messageBytes]).to.deep.equal([1, 0]);
    session.destroy();
  });

  it('stop decompressing all messages of a call that was ended', async () => {
    const limitBytes = 1_000_000;
    const received = new TestMemory(limitBytes);
    await start({}, received);
    const counted = countInflated();
    const session = connectHttp2(`http://127.0.0.1:${port}`);
    const stream = session.request({
      ':method': 'POST',
      ':path': '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
      'content-type': 'application/grpc',
      'grpc-encoding': 'gzip',
    });
    stream.on('error', () => undefined);
    const packed = (plain: Buffer): Buffer => {
      const bytes = gzipSync(plain);
      const head = Buffer.from([1, 0, 0, 0, 0]);
      head.writeUInt32BE(bytes.length, 1);
      return Buffer.concat([head, bytes]);
    };
    try {
      // All messages are in one frame. The large one is still being decompressed while the small ones start
      // and finish.
      const small = packed(Buffer.alloc(0));
      stream.end(Buffer.concat([packed(Buffer.alloc(10_000_000)), small, small]));
      const [headers] = (await once(stream, 'response')) as [Record<string, string>];
      expect(Number(headers['grpc-status'])).to.equal(status.RESOURCE_EXHAUSTED);
      await counted.idle();
      expect(counted.bytes()).to.be.below(limitBytes + 100_000);
      expect(received.messageBytes).to.equal(0);
    } finally {
      counted.stop();
      session.destroy();
    }
  });

  it('close a connection that sends a message in tiny fragments', async () => {
    await start({});
    const session = connectHttp2(`http://127.0.0.1:${port}`);
    session.on('error', () => undefined);
    const stream = session.request({
      ':method': 'POST',
      ':path': healthService.Check.path,
      'content-type': 'application/grpc',
    });
    stream.on('error', () => undefined);
    const closed = once(session, 'close');
    stream.write(Buffer.from([0, 0, 0x10, 0, 0]));
    while (!session.destroyed) await new Promise((resolve) => stream.write(Buffer.alloc(1), resolve));
    await closed;
  });
});
