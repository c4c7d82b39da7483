// Each message here takes longer than the timeouts of both sides.
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import type { sendUnaryData } from '@grpc/grpc-js';
import { expect } from 'chai';
import { Channel, defaultGrpcLimits, GrpcListener } from '@tidemark/grpc';

const TIMEOUT_MS = 1_000;
const TICK_MS = 50;
const message = Buffer.alloc(120_000);
const same = (bytes: Buffer): Buffer => bytes;
const method = {
  path: '/test.Link/Call',
  requestStream: false,
  responseStream: false,
  requestSerialize: same,
  requestDeserialize: same,
  responseSerialize: same,
  responseDeserialize: same,
};

describe('a call on a slow link @extended', () => {
  let bytesPerTick: number;
  let channel: Channel;
  let close: () => Promise<void>;

  function forward(from: Socket, to: Socket): void {
    let queue = Buffer.alloc(0);
    const timer = setInterval(() => {
      to.write(queue.subarray(0, bytesPerTick));
      queue = queue.subarray(bytesPerTick);
    }, TICK_MS);
    from.on('data', (chunk: Buffer) => (queue = Buffer.concat([queue, chunk])));
    from.on('error', () => undefined);
    from.on('close', () => {
      clearInterval(timer);
      to.destroy();
    });
  }

  beforeEach(async () => {
    bytesPerTick = 1_200;
    const listener = new GrpcListener({
      ...defaultGrpcLimits,
      beginTimeoutMs: TIMEOUT_MS,
    });
    const port = await listener.listen('127.0.0.1', 0);
    listener.serve([
      [{ Call: method }, { Call: (_: unknown, respond: sendUnaryData<Buffer>) => respond(null, message) }],
    ]);
    const proxy = createServer({ noDelay: true }, (client) => {
      const server = connect({ port, host: '127.0.0.1', noDelay: true });
      forward(client, server);
      forward(server, client);
    }).listen(0, '127.0.0.1');
    await once(proxy, 'listening');
    channel = new Channel(`127.0.0.1:${(proxy.address() as AddressInfo).port}`, {
      silenceMs: 4 * TIMEOUT_MS,
    });
    close = async () => {
      channel.close();
      proxy.close();
      await listener.close(0);
    };
  });
  afterEach(() => close());

  it('continues while its request and its response arrive', async () => {
    expect(await channel.unary(method, message)).to.have.length(message.length);
  });

  it('fails if its request only trickles', async () => {
    bytesPerTick = 100;
    expect(await channel.unary(method, message).catch(String)).to.include('the request is incomplete');
  });

  it('fails when no byte arrives any more', async () => {
    bytesPerTick = Infinity;
    await channel.unary(method, message);
    bytesPerTick = 0;
    expect(await channel.unary(method, message).catch((error: unknown) => error)).to.include({
      error: 'NETWORK_EXCEPTION',
    });
  });
});
