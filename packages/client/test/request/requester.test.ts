// A requester whose broker accepts connections, but does not respond.
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { expect } from 'chai';
import { Requester } from '@tidemark/client';
import { TestClock, seededRandom, until } from '../fakes/test-clock.ts';
import { rejection } from '../fixture.ts';

describe('the first request of a requester that cannot read its replies yet', () => {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.on('error', () => undefined)));
  let clock: TestClock;
  let requester: Requester;

  before(() => new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve)));
  after(() => void server.close());
  beforeEach(() => {
    clock = new TestClock(0);
    const brokers = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
    requester = new Requester({ brokers, clock, random: seededRandom() });
  });
  afterEach(async () => {
    for (const socket of sockets.splice(0)) socket.destroy();
    await requester.close();
  });

  it('times out after its own time', async () => {
    const failed = rejection(requester.request({ topic: 'prices', value: 'tea' }, { timeoutMs: 100 }));
    await until(() => sockets.length > 0);
    clock.advance(100);
    expect((await failed).message).to.contain('the request got no reply within 100 ms');
  });

  it('is rejected when the requester is closed, which leaves no timers', async () => {
    const failed = rejection(requester.request({ topic: 'prices', value: 'tea' }));
    await until(() => sockets.length > 0);
    await requester.close();
    expect((await failed).message).to.contain('the requester is closed');
    await until(() => clock.pending === 0);
  });
});
