import { EventEmitter, once } from 'node:events';
import {
  connect as connectHttp2,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type ServerHttp2Session,
} from 'node:http2';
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
  OpenCalls,
  reflectionHandlers,
  type GrpcLimits,
} from '@tidemark/grpc';
import { ReceiveMemory } from '@tidemark/net';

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

  const start = async (limits: Partial<GrpcLimits>, received?: ReceiveMemory): Promise<void> => {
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

  for (const [heap, spareCount, admittedCount, allowed] of [
    ['has room for three more', 3, 0, 8],
    ['is too full for any call', -100, 0, 6],
    ['is too full, but four have their own limit', -100, 4, 10],
    ['has room for more than the maximum', 100, 0, 20],
  ] as const) {
    it(`allow ${allowed} open calls if five are open and the heap ${heap}`, async () => {
      const openCalls = new OpenCalls(6, 20);
      await start({ openCalls });
      const session = connectHttp2(`http://127.0.0.1:${port}`).on('error', () => undefined);
      const open = async (count: number): Promise<void> => {
        for (let opened = openCalls.count; opened < count; opened++) request(session);
        while (openCalls.count < count && openCalls.abandonedCount === 0) await new Promise(setImmediate);
      };
      await open(5);
      openCalls.limitGrowth(spareCount, () => admittedCount);
      await open(allowed);
      expect(openCalls.abandonedCount).to.equal(0);
      await open(openCalls.count + 1);
      expect(openCalls.abandonedCount).to.equal(1);
      while (openCalls.count > 0) await new Promise(setImmediate);
      await new Promise(setImmediate);
      session.destroy();
    });
  }

  it('limit how much connections grow while aborted calls exceed the limit', () => {
    const openCalls = new OpenCalls(4, 20);
    const connect = (remoteAddress: string): (() => EventEmitter) => {
      const session = Object.assign(new EventEmitter(), { socket: { remoteAddress }, destroyed: true });
      openCalls.watch(session as unknown as ServerHttp2Session);
      return () => {
        const stream = new EventEmitter();
        session.emit('stream', stream);
        return stream;
      };
    };
    const [greedy, steady, growing, bystander] = ['a', 'a', 'a', 'b'].map(connect);
    for (const stream of Array.from({ length: 21 }, greedy!)) stream.emit('close');
    expect(openCalls).to.include({ count: 21, abandonedCount: 1 });

    for (let calls = 0; calls < 10; calls++) steady!().emit('close');
    growing!();
    for (let calls = 0; calls < 8; calls++) bystander!();
    expect(openCalls.abandonedCount).to.equal(1);
    growing!();
    expect(openCalls.abandonedCount).to.equal(2);
    bystander!();
    expect(openCalls.abandonedCount).to.equal(3);
  });

  it('close the connection with the most open calls at their limit, and serve the others', async () => {
    const openCalls = new OpenCalls(10, 10);
    await start({ openCalls });
    const greedy = connectHttp2(`http://127.0.0.1:${port}`).on('error', () => undefined);
    const closed = new Promise((resolve) => greedy.once('close', resolve));
    for (let count = 0; count < 10; count++) request(greedy);
    while (openCalls.count < 10) await new Promise(setImmediate);

    const modest = connectHttp2(`http://127.0.0.1:${port}`);
    const check = request(modest).resume().end(Buffer.alloc(5));
    expect((await once(check, 'trailers'))[0]).to.include({ 'grpc-status': '0' });
    await closed;
    while (openCalls.count > 0) await new Promise(setImmediate);
    expect(openCalls.abandonedCount).to.equal(1);
    await new Promise(setImmediate);
    modest.destroy();
  });

  it('end the call that uses the most receive memory when it runs out', async () => {
    const received = new ReceiveMemory(1_000_000);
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
    while (received.usedBytes < 100_000) await new Promise(setImmediate);
    greedy!.write(Buffer.concat([declared(0xff_ffff), Buffer.alloc(1_040_000)]));
    const [headers] = (await once(greedy!, 'response')) as [Record<string, string>];
    expect(Number(headers['grpc-status'])).to.equal(status.RESOURCE_EXHAUSTED);
    expect(received.abandonedCount).to.equal(1);
    expect(received.usedBytes).to.be.within(100_000, 200_005);
    expect(modest!.closed).to.equal(false);
    // A complete message gets its response in the meantime and releases its memory.
    const whole = send(sessions[1]!);
    whole.end(Buffer.alloc(5));
    const [response] = (await once(whole, 'response')) as [Record<string, string>];
    expect(response[':status']).to.equal(200);
    for (const session of sessions) session.destroy();
    while (received.usedBytes > 0) await new Promise(setImmediate);
  });

  it('do not tell a call whose handler has begun that nothing was done', async () => {
    await start({}, new ReceiveMemory(1_000_000));
    const session = connectHttp2(`http://127.0.0.1:${port}`);
    const watch = (nameBytes: number): ClientHttp2Stream => {
      const { path, requestSerialize } = healthService.Watch;
      const frame = Buffer.concat([Buffer.alloc(5), requestSerialize({ service: 'x'.repeat(nameBytes) })]);
      frame.writeUInt32BE(frame.length - 5, 1);
      return session
        .request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' })
        .end(frame);
    };
    const running = watch(150_000);
    await once(running, 'data');
    watch(90_000);
    const [trailers] = (await once(running, 'trailers')) as [Record<string, string>];
    expect(Number(trailers['grpc-status'])).to.equal(status.UNAVAILABLE);
    session.destroy();
  });

  it('end a call that never half-closes, and count its message until then', async () => {
    const received = new ReceiveMemory(1_000_000);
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
    while (received.usedBytes < 60_000) await new Promise(setImmediate);
    const [headers] = await responded;
    expect(Number(headers['grpc-status'])).to.equal(status.DEADLINE_EXCEEDED);
    expect(received.usedBytes).to.equal(0);
    session.destroy();
  });

  it('count the decompressed size of messages @extended', async () => {
    const received = new ReceiveMemory(1_000_000);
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
    expect([received.abandonedCount, received.usedBytes]).to.deep.equal([1, 0]);
    session.destroy();
  });

  it('stop decompressing all messages of a call that was ended', async () => {
    const limitBytes = 1_000_000;
    const received = new ReceiveMemory(limitBytes);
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
      expect(received.usedBytes).to.equal(0);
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
