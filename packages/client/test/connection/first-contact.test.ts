// Clients that have never reached a broker, and clients that have.
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createConnection, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { expect } from 'chai';
import { BrokersUnreachable, connect, Consumer, Producer, type ClientOptions } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { NO_LIMIT } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import { errorFromStatus, type AddressFinding, type AddressState } from '@tidemark/grpc';
import { FirstContact } from '../../src/connection/first-contact.ts';
import { TestClock, quiet, seededRandom, until } from '../fakes/test-clock.ts';
import { rejection, startFixture } from '../fixture.ts';

async function listen(server: Server): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe('a client that cannot reach any broker', () => {
  const clock = new TestClock();
  let absent: string;
  const cleanUp: (() => unknown)[] = [];

  // The local port of a connection refuses others. Unlike a port that was freed, no other test can get it.
  const server = createServer();
  let socket: Socket;
  before(async () => {
    await listen(server);
    const { port } = server.address() as AddressInfo;
    socket = createConnection({ host: '127.0.0.1', port, localAddress: '127.0.0.1' });
    await once(socket, 'connect');
    absent = `127.0.0.1:${socket.localPort}`;
  });
  after(async () => {
    socket.end();
    await new Promise((resolve) => server.close(resolve));
  });
  afterEach(async () => {
    for (const step of cleanUp.splice(0)) await step();
  });

  const options = (brokers: readonly string[] = [absent]) => ({ brokers, clock, random: seededRandom() });

  function consumerAt(brokers?: readonly string[], more: Partial<ClientOptions> = {}): Consumer {
    const consumer = new Consumer({ ...options(brokers), groupId: 'billing', ...more });
    cleanUp.push(() => consumer.close({ timeoutMs: 0 }));
    return consumer;
  }
  function producerAt(brokers?: readonly string[], more: Partial<ClientOptions> = {}): Producer {
    const producer = new Producer({ ...options(brokers), ...more });
    cleanUp.push(() => producer.close({ timeoutMs: 0 }));
    return producer;
  }
  function adminAt(brokers?: readonly string[]): Admin {
    const admin = new Admin(options(brokers));
    cleanUp.push(() => admin.close());
    return admin;
  }

  function queueAt() {
    const { brokers, ...others } = options();
    const tidemark = connect(brokers, { ...others, onError: () => undefined });
    cleanUp.push(() => tidemark.close({ timeout: 0 }));
    return tidemark.queue('emails');
  }

  /** Advances time in steps, so that probes can complete. */
  async function pass(ms: number): Promise<void> {
    for (let leftMs = ms; leftMs > 0; leftMs -= 1000) {
      await quiet();
      clock.advance(1000);
    }
    await quiet();
  }

  /** Returns the error with which `call` rejects after `ms`. */
  async function failureAfter(ms: number, call: Promise<unknown>): Promise<BrokersUnreachable> {
    const failed = rejection(call);
    await pass(ms);
    const error = await failed;
    if (!(error instanceof BrokersUnreachable)) throw error;
    return error;
  }

  const ways: readonly (readonly [string, () => Promise<unknown>])[] = [
    ['send()', () => producerAt().send({ topic: 'orders', value: 'a' })],
    ['partitionsFor()', () => producerAt().partitionsFor('orders')],
    ['an admin request that reads', () => adminAt().topics.list()],
    ['an admin request that changes the cluster', () => adminAt().topics.create({ name: 'orders' })],
    [
      'an offset lookup',
      () => adminAt().topics.listOffsets([{ topic: 'orders', partition: 0, spec: 'end' }]),
    ],
    ['describeGroup', () => adminAt().groups.describe('billing')],
    ['events()', () => queueAt().events()[Symbol.asyncIterator]().next()],
    ['wait()', () => queueAt().wait('a')],
    ['assignAll()', () => consumerAt().assignAll(['orders'])],
    ['committed()', () => consumerAt().committed([{ topic: 'orders', partition: 0 }])],
    [
      'poll() after assign()',
      () => {
        const consumer = consumerAt();
        consumer.assign([{ topic: 'orders', partition: 0 }]);
        return consumer.poll({ timeoutMs: 100_000 });
      },
    ],
    [
      'poll() after subscribe()',
      () => {
        const consumer = consumerAt();
        consumer.subscribe(['orders']);
        return consumer.poll({ timeoutMs: 100_000 });
      },
    ],
    [
      'run()',
      () => {
        const consumer = consumerAt();
        consumer.subscribe(/^orders/);
        return consumer.run({ eachMessage: () => undefined });
      },
    ],
    [
      'an iteration',
      () => {
        const consumer = consumerAt();
        consumer.subscribe(['orders']);
        return consumer.records().next();
      },
    ],
  ];
  for (const [name, call] of ways) {
    it(`fails ${name} after 3 s, with the address and the cause`, async () => {
      const { message, error, addresses } = await failureAfter(3000, call());
      expect(error).to.equal('NETWORK_EXCEPTION');
      expect(message).to.contain(`no broker listens at ${absent} (connection refused); tried for 3000 ms`);
      expect(addresses).to.deep.equal([
        { address: absent, state: 'unreachable', cause: 'connection refused' },
      ]);
    });
  }

  it('reports a server with another protocol earlier, with all addresses and a hint', async () => {
    const one = createHttpServer((_, response) => response.end('metrics'));
    const other = createHttpServer((_, response) => response.end('metrics'));
    cleanUp.push(
      () => one.close(),
      () => other.close(),
    );
    const brokers = [await listen(one), await listen(other)];
    const { message } = await failureAfter(1500, producerAt(brokers).send({ topic: 'orders', value: 'a' }));
    for (const address of brokers) expect(message).to.contain(`${address} speaks HTTP/1.1, not gRPC`);
    expect(message).to.contain('use the CLIENT listener, 9290 by default');
  });

  it('uses a reachable broker even if the other addresses are wrong', async () => {
    const fixture = await startFixture();
    cleanUp.push(() => fixture.stop());
    fixture.cluster.addTopic('orders');
    const producer = producerAt([absent, ...fixture.cluster.bootstrap]);
    expect((await producer.send({ topic: 'orders', value: 'a' })).offset).to.equal(0);
  });

  it('reports the current findings if a call times out earlier', async () => {
    const strict = new TestClock(-1);
    const config = { 'default.api.timeout.ms': 2500, 'bootstrap.timeout.ms': -1 };
    const admin = new Admin({ ...options(), clock: strict, config });
    cleanUp.push(() => admin.close());
    const failed = rejection(admin.topics.list());
    for (let passedMs = 0; passedMs < 2500; passedMs += 500) {
      await quiet();
      strict.advance(500);
    }
    const { message } = (await failed) as Error;
    expect(message).to.match(/^NETWORK_EXCEPTION: no broker listens at .* \(connection refused\)$/);
  });

  it('waits for bootstrap.timeout.ms @extended', async () => {
    const config = { 'bootstrap.timeout.ms': 20_000, 'max.block.ms': Number.MAX_SAFE_INTEGER };
    const sent = producerAt([absent], { config }).send({ topic: 'orders', value: 'a' });
    expect((await failureAfter(20_000, sent)).message).to.contain('tried for 20000 ms');
  });

  it('keeps retrying if it has reached a broker before', async () => {
    const fixture = await startFixture();
    cleanUp.push(() => fixture.stop());
    fixture.cluster.addTopic('orders');
    const producer = fixture.producer();
    await producer.send({ topic: 'orders', value: 'a' });
    fixture.cluster.addTopic('payments');
    fixture.cluster.broker(1).stop();
    const sent = producer.send({ topic: 'payments', value: 'b' });
    await quiet();
    fixture.clock.advance(10_000);
    await quiet();
    await fixture.cluster.broker(1).start();
    expect((await sent).offset).to.equal(0);
  });
});

describe('first contact with a cluster', () => {
  const rejected = new TidemarkError('NETWORK_EXCEPTION', 'refused');

  /**
   * A client with one address that calls repeatedly. `states` are the results of its probes; the last one
   * repeats.
   */
  function begin(timeoutMs: number, ...states: AddressState[]) {
    const clock = new TestClock(-1);
    const found: (BrokersUnreachable | undefined)[] = [];
    let probes = 0;
    const probe = (): Promise<AddressFinding> => {
      const state = states[Math.min(probes, states.length - 1)]!;
      probes += 1;
      return Promise.resolve({ state, cause: `is ${state}` });
    };
    const contact = new FirstContact({ clock, bootstrap: ['one:9290'], timeoutMs, probe });
    contact.onUnreachable((error) => found.push(error));
    const call = (error: TidemarkError = rejected): Promise<unknown> =>
      contact.attempt('one:9290', () => Promise.reject(error)).catch((thrown: unknown) => thrown);
    const pass = async (ms: number): Promise<void> => {
      clock.advance(ms);
      await until(() => true);
      await quiet(3);
    };
    return { clock, contact, found, call, pass, probes: () => probes };
  }

  it('does not report a server that accepts connections but responds slowly', async () => {
    const { found, call, pass, probes } = begin(3000, 'silent');
    await call();
    await pass(1500);
    await pass(1500);
    expect([found.length, probes()]).to.deep.equal([0, 2]);
  });

  it('reports a server that starts after the timeout, but not one that starts in time', async () => {
    const late = begin(3000, 'unreachable');
    const inTime = begin(3000, 'unreachable', 'http2');
    for (const { call, pass } of [late, inTime]) {
      await call();
      await pass(1500);
      await pass(1499);
    }
    expect([late.found.length, inTime.found.length]).to.deep.equal([0, 0]);
    for (const { pass } of [late, inTime]) await pass(1);
    expect([late.found.length, inTime.found.length]).to.deep.equal([1, 0]);
  });

  it('reports a permanent rejection with its error', async () => {
    const { found, call, pass } = begin(3000, 'http2');
    await call(new TidemarkError('SASL_AUTHENTICATION_FAILED', 'one:9290: wrong password'));
    await pass(1500);
    expect(found[0]?.error).to.equal('SASL_AUTHENTICATION_FAILED');
    expect(found[0]?.message).to.contain('one:9290 rejects the client: wrong password');
  });

  it('names the listener to use if the client services are missing', async () => {
    const { call } = begin(3000, 'http2');
    const details = 'The server does not implement the method GetMetadata';
    const thrown = (await call(errorFromStatus({ code: 12, details }, 'one:9290'))) as Error;
    expect(thrown.message).to.contain(details).and.to.contain('use the CLIENT listener, 9290');
    const other = errorFromStatus({ code: 3, details: 'UNIMPLEMENTED is not a valid name' }, 'one:9290');
    expect(await begin(3000, 'http2').call(other)).to.equal(other);
  });

  it('ends pending calls, and reports the failure only to loops that started before it', async () => {
    const { contact, clock, pass } = begin(3000, 'mismatch');
    const beganMs = clock.monotonicMs();
    const pending = contact.attempt('one:9290', (signal) => {
      return new Promise((_, reject) => {
        signal.addEventListener('abort', () => reject(signal.reason as Error));
      });
    });
    const ended = rejection(pending);
    await pass(1500);
    expect(await ended).to.be.instanceOf(BrokersUnreachable);
    expect(contact.failureSince(beganMs)).to.be.instanceOf(BrokersUnreachable);
    await pass(1);
    expect(contact.failureSince(clock.monotonicMs())).to.equal(undefined);
  });

  it('ends with the first response, without timers or later reports', async () => {
    const { contact, clock, found, call } = begin(3000, 'unreachable');
    await call();
    await contact.attempt('one:9290', () => Promise.resolve('metadata'));
    expect([contact.isMade, clock.pending, found.length]).to.deep.equal([true, 0, 0]);
  });

  it('probes immediately with a timeout of 0, and never fails without a limit', async () => {
    const hasty = begin(0, 'unreachable');
    const patient = begin(NO_LIMIT, 'unreachable');
    for (const { call, pass } of [hasty, patient]) {
      await call();
      await pass(0);
    }
    expect(hasty.found.length).to.equal(1);
    for (let turns = 0; turns < 5; turns++) await patient.pass(1_000_000);
    expect(patient.found.length).to.equal(0);
  });
});
