// Limits of the console that take too long in real time. The server runs on a simulated clock, without a
// cluster.
import { EventEmitter, once } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { NodeMemory } from '@tidemark/async';
import { ConsoleServer } from '@tidemark/console';
import { SimClock } from '@tidemark/simulation';
import { expect } from 'chai';
import { silent, testConfig } from '../../../packages/server/broker/test/harness.ts';
import { until } from '../../eventually.ts';
import { ConsoleClient, expectResponse } from './console-client.ts';

describe('the console over time', () => {
  const slowLogins = new EventEmitter();
  let clock: SimClock;
  let memory: NodeMemory;
  let server: ConsoleServer;
  let listener: Server;
  let client: ConsoleClient;

  beforeEach(async () => {
    clock = new SimClock();
    memory = new NodeMemory(clock, { heapBytes: 2 ** 28, bufferBytes: 2 ** 28 });
    server = new ConsoleServer({
      clock,
      memory,
      nodeId: 1,
      clusterId: 'test',
      config: testConfig('unused'),
      log: silent,
      advertisedHost: 'localhost',
      authentication: {
        methods: ['password', 'token'],
        async login({ method }) {
          if (method === 'token') await once(slowLogins, 'end');
          return { principal: 'User:ann', isValid: () => true };
        },
      },
      isMajorityLost: () => false,
      namespaceOf: () => undefined,
      connect: () => ({ brokers: ['127.0.0.1:1'] }),
    });
    listener = createServer((socket) =>
      server.accept(socket, { remoteAddress: '127.0.0.1', certificate: undefined }),
    );
    await once(listener.listen(0, '127.0.0.1'), 'listening');
    client = new ConsoleClient(`http://127.0.0.1:${(listener.address() as AddressInfo).port}`);
    await client.login('ann', 'secret');
  });
  afterEach(async () => {
    listener.close();
    await server.close();
    await until(() => memory.owners.size === 0);
  });

  it('ends a session after 12 hours', async () => {
    await clock.advance(12 * 3_600_000 - 1);
    expect((await client.get('session')).text).to.contain('User:ann');
    await clock.advance(1);
    await expectResponse(client.get('clients'), 401);
  });

  it('stops counting requests whose body has not arrived after 30 s', async () => {
    for (let count = 0; count < 16; count++) await client.beginPost('clients/close', {});
    await expectResponse(client.post('clients/close', {}), 429);
    await clock.advance(30_000);
    await until(async () => (await client.post('clients/close', {})).status === 400);
  });

  it('charges a request until it has ended', async () => {
    await client.beginPost('clients/close', {});
    await until(() => memory.total.heap.usedBytes > 2 ** 20);
    await clock.advance(30_000);
    await until(() => memory.total.heap.usedBytes < 2 ** 20);
  });

  it('checks four logins of an address at a time', async () => {
    const running = Array.from({ length: 4 }, () =>
      client.post('session', { method: 'token', token: 'slow' }),
    );
    await until(() => slowLogins.listenerCount('end') === 4);
    await expectResponse(client.login('ann', 'secret'), 429);
    slowLogins.emit('end');
    await Promise.all(running);
    await expectResponse(client.login('ann', 'secret'), 200);
  });
});
