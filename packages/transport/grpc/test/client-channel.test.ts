import { createServer, type AddressInfo, type Socket } from 'node:net';
import { Server, ServerCredentials, status } from '@grpc/grpc-js';
import { expect } from 'chai';
import { TidemarkError, type Clock, type Timer } from '@tidemark/core';
import {
  Channel,
  clusterService,
  errorFromStatus,
  failureFromDetail,
  logService,
  nodeClock,
} from '@tidemark/grpc';
import { until } from '../../../../test/eventually.ts';
import { HeldLookups } from './held-lookups.ts';

/** A clock whose timers run only when the test fires them, and whose monotonic time only the test changes. */
class HandClock implements Clock {
  readonly timers = new Set<{ readonly delayMs: number; readonly callback: () => void }>();

  nowMs = 0;

  wallMs(): number {
    return nodeClock.wallMs();
  }

  monotonicMs(): number {
    return this.nowMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const timer = { delayMs, callback };
    this.timers.add(timer);
    return { cancel: () => void this.timers.delete(timer) };
  }

  fire(delayMs: number): void {
    for (const timer of this.timers) {
      if (timer.delayMs !== delayMs) continue;
      this.timers.delete(timer);
      timer.callback();
    }
  }
}

async function rejection(promise: Promise<unknown>): Promise<TidemarkError> {
  try {
    await promise;
  } catch (error) {
    if (error instanceof TidemarkError) return error;
    throw error;
  }
  throw new Error('expected a rejection');
}

interface Mute {
  readonly address: string;
  readonly port: number;
  readonly sockets: Socket[];
  /** Stops accepting connections. Existing ones stay open. */
  readonly stopListening: () => Promise<void>;
  readonly stop: () => void;
}

/** Accepts TCP connections and never sends anything. */
async function startMute(port = 0): Promise<Mute> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    socket.on('error', () => socket.destroy());
  });
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  const bound = (server.address() as AddressInfo).port;
  // The callback of `close` waits for open sockets, but the port is free immediately.
  const stopListening = (): Promise<void> => {
    server.close();
    return new Promise((resolve) => setImmediate(resolve));
  };
  const stop = (): void => {
    for (const socket of sockets) socket.destroy();
    server.close();
  };
  return { address: `127.0.0.1:${bound}`, port: bound, sockets, stopListening, stop };
}

describe('Channel', () => {
  const clock = new HandClock();
  const closing: (() => void)[] = [];
  const channelTo = (address: string): Channel => {
    const channel = new Channel(address, { clock, requestTimeoutMs: 3000, connectTimeoutMs: 700 });
    closing.push(() => channel.close());
    return channel;
  };
  afterEach(() => {
    for (const close of closing.splice(0).reverse()) close();
    expect(clock.timers.size, 'timers left after close').to.equal(0);
  });

  type Describe = 'answer' | 'hang' | 'refuse' | 'throttle';
  async function startServer(describe: Describe = 'answer', onPort = 0): Promise<string> {
    const server = new Server({ 'grpc.max_receive_message_length': 1_000 });
    server.addService(clusterService, {
      GetMetadata: () => undefined,
      WatchMetadata: () => undefined,
      DescribeCluster: (_call: unknown, callback: (error: object | null, response?: object) => void) => {
        if (describe === 'answer') callback(null, { clusterId: 'c' });
        if (describe === 'throttle') callback({ code: status.RESOURCE_EXHAUSTED, details: 'come again' });
        if (describe === 'refuse') callback({ code: status.INVALID_ARGUMENT, details: 'no' });
      },
    });
    const port = await new Promise<number>((resolve, reject) => {
      server.bindAsync(`127.0.0.1:${onPort}`, ServerCredentials.createInsecure(), (error, bound) =>
        error === null ? resolve(bound) : reject(error),
      );
    });
    closing.push(() => server.forceShutdown());
    return `127.0.0.1:${port}`;
  }

  it('returns the response of the server', async () => {
    const response = await channelTo(await startServer()).unary(clusterService.DescribeCluster, {});
    expect(response.clusterId).to.equal('c');
  });

  it('connects before its first call, after a trial with another socket', async () => {
    const mute = await startMute();
    closing.push(mute.stop);
    channelTo(mute.address).preconnect();
    await until(() => mute.sockets.length === 2);
  });

  it('distinguishes a message that is too large from a busy server', async () => {
    const topics = Array.from({ length: 100 }, (_, n) => ({ name: `a-topic-with-a-long-name-${n}` }));
    const tooLarge = channelTo(await startServer()).unary(clusterService.GetMetadata, { topics });
    const busy = channelTo(await startServer('throttle')).unary(clusterService.DescribeCluster, {});
    const errors = [await rejection(tooLarge), await rejection(busy)];
    expect(errors.map(({ error, retriable }) => [error, retriable])).to.deep.equal([
      ['MESSAGE_TOO_LARGE', false],
      ['THROTTLING_QUOTA_EXCEEDED', true],
    ]);
  });

  it('fails a call after its timeout', async () => {
    const channel = channelTo(await startServer('hang'));
    const call = rejection(channel.unary(clusterService.DescribeCluster, {}));
    clock.fire(3000);
    const error = await call;
    expect([error.error, error.retriable]).to.deep.equal(['REQUEST_TIMED_OUT', true]);
    expect(error.message).to.match(/no response to .*DescribeCluster within 3000 ms/);
  });

  it('reports a timeout in whole milliseconds', async () => {
    const channel = channelTo(await startServer('hang'));
    const call = rejection(channel.unary(clusterService.DescribeCluster, {}, { timeoutMs: 2998.55 }));
    clock.fire(2998.55);
    expect((await call).message).to.contain('within 2999 ms');
  });

  it('reports the address if the connection is refused', async () => {
    const mute = await startMute();
    mute.stop();
    const error = await rejection(channelTo(mute.address).unary(clusterService.DescribeCluster, {}));
    expect(error.error).to.equal('NETWORK_EXCEPTION');
    expect(error.message).to.contain(mute.address);
  });

  it('keeps the reason of the server for rejecting a call', async () => {
    const error = await rejection(
      channelTo(await startServer('refuse')).unary(clusterService.DescribeCluster, {}),
    );
    expect([error.error, error.retriable]).to.deep.equal(['INVALID_REQUEST', false]);
    expect(error.message).to.contain('no (gRPC INVALID_ARGUMENT)');
  });

  it('replaces a connection whose peer accepts but never responds (grpc-node#2785)', async () => {
    const mute = await startMute();
    closing.push(mute.stop);
    const channel = channelTo(mute.address);
    const call = rejection(channel.unary(clusterService.DescribeCluster, {}));
    await until(() => mute.sockets.length === 1);
    clock.fire(700);
    expect((await call).message).to.match(/^NETWORK_EXCEPTION: .* no connection within 700 ms/);
    expect(channel.recreated).to.equal(1);
    const again = rejection(channel.unary(clusterService.DescribeCluster, {}));
    await until(() => mute.sockets.length === 2);
    clock.fire(3000);
    expect((await again).message).to.match(/^REQUEST_TIMED_OUT: .* there is no connection yet/);
  });

  it('does not count a slow DNS lookup against the time for connecting or for a probe', async () => {
    const address = (await startServer()).replace('127.0.0.1', 'slow.test');
    const dns = new HeldLookups();
    closing.push(() => dns.restore());
    const channel = channelTo(address);
    const [call, probe] = [channel.unary(clusterService.DescribeCluster, {}), channel.probe()];
    await until(() => dns.count === 2);
    clock.fire(700);
    clock.fire(2000);
    dns.release(2);
    expect((await call).clusterId).to.equal('c');
    expect((await probe).state).to.equal('http2');
    expect(channel.recreated).to.equal(0);
  });

  it('replaces an unresponsive connection after an earlier refused one', async () => {
    const gone = await startMute();
    gone.stop();
    const channel = channelTo(gone.address);
    const send = (): Promise<TidemarkError> => rejection(channel.unary(clusterService.DescribeCluster, {}));
    expect((await send()).error).to.equal('NETWORK_EXCEPTION');
    const mute = await startMute(gone.port);
    closing.push(mute.stop);
    await until(() => mute.sockets.length === 1);
    await mute.stopListening();
    await startServer('answer', gone.port);
    expect((await send()).error, 'the connection attempt hangs').to.equal('NETWORK_EXCEPTION');
    clock.fire(700);
    expect(channel.recreated).to.equal(1);
    expect((await channel.unary(clusterService.DescribeCluster, {})).clusterId).to.equal('c');
  });

  it('reaches a server that has returned with the first call, although an attempt from before still hangs', async () => {
    const gone = await startMute();
    gone.stop();
    const channel = channelTo(gone.address);
    await rejection(channel.unary(clusterService.DescribeCluster, {}));
    const mute = await startMute(gone.port);
    closing.push(mute.stop);
    await until(() => mute.sockets.length === 1);
    await mute.stopListening();
    await startServer('answer', gone.port);
    clock.nowMs += 1_000;
    expect((await channel.unary(clusterService.DescribeCluster, {})).clusterId).to.equal('c');
  });

  it('keeps a connection that was established in time', async () => {
    const channel = channelTo(await startServer());
    await channel.unary(clusterService.DescribeCluster, {});
    clock.fire(700);
    expect(channel.recreated).to.equal(0);
    expect((await channel.unary(clusterService.DescribeCluster, {})).clusterId).to.equal('c');
  });

  it('fails open calls and streams on close, and rejects new ones', async () => {
    const channel = channelTo(await startServer('hang'));
    const call = rejection(channel.unary(clusterService.DescribeCluster, {}));
    const stream = channel.stream(logService.ProduceStream);
    const ended = new Promise<unknown>((resolve) => stream.on('error', resolve));
    channel.close();
    expect(errorFromStatus(await ended, 'x').error).to.equal('NETWORK_EXCEPTION');
    expect((await call).error).to.equal('NETWORK_EXCEPTION');
    expect((await rejection(channel.unary(clusterService.DescribeCluster, {}))).message).to.contain(
      'is closed',
    );
    expect(() => channel.stream(logService.ProduceStream)).to.throw(/is closed/);
  });

  it('does not repeat an error name that the status details already contain', () => {
    const details = 'CLUSTER_AUTHORIZATION_FAILED: the principal may not do this to the cluster';
    const { message } = errorFromStatus({ code: status.PERMISSION_DENIED, details }, 'broker:9290');
    expect(message.match(/CLUSTER_AUTHORIZATION_FAILED/g)).to.have.length(1);
  });

  it('cancels a call when its signal is aborted', async () => {
    const channel = channelTo(await startServer('hang'));
    const stop = new AbortController();
    const call = channel.unary(clusterService.DescribeCluster, {}, { signal: stop.signal });
    stop.abort(new Error('enough'));
    expect(await call.catch((error: unknown) => String(error))).to.equal('Error: enough');
  });
});

describe('failureFromDetail', () => {
  it('returns the known error with the message of the server', () => {
    expect(failureFromDetail(null)).to.equal(undefined);
    const detail = { code: 6, name: 'NOT_LEADER_OR_FOLLOWER', message: 'broker 3 leads', retriable: true };
    expect(failureFromDetail(detail)).to.deep.equal({
      ok: false,
      error: 'NOT_LEADER_OR_FOLLOWER',
      message: 'broker 3 leads',
    });
  });

  it('keeps the name and code of an unknown error', () => {
    const detail = { code: 4711, name: 'TOO_MOIST', message: 'it drips', retriable: false };
    expect(failureFromDetail(detail)).to.deep.equal({
      ok: false,
      error: 'UNKNOWN_SERVER_ERROR',
      message: 'TOO_MOIST (code 4711): it drips',
    });
  });
});
