// Operations on clients that keep running: listing and closing their connections, and moving their groups.
import { Client, credentials } from '@grpc/grpc-js';
import { expect } from 'chai';
import { Kafka, logLevel } from 'kafkajs';
import { connect, Consumer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { VERSION } from '@tidemark/core';
import { until } from '../../eventually.ts';
import { Member, valuesOf } from '../protocols/record-client.ts';
import { startServer, type ServerProcess } from '../start-server.ts';

describe('running clients @extended', () => {
  const orders = { topic: 'orders', partition: 0 };
  const cleanups: (() => unknown)[] = [];
  const ignore = (): void => undefined;
  let server: ServerProcess;
  let admin: Admin;

  before(async () => {
    const listeners = 'CLIENT://127.0.0.1:0,KAFKA://127.0.0.1:0,PEER://127.0.0.1:0,HTTP://127.0.0.1:0';
    server = await startServer({ settings: { listeners, 'group.initial.rebalance.delay.ms': '0' } });
    admin = new Admin({ brokers: [server.address] });
    await admin.topics.create({ name: 'orders', partitions: 1 });
    await server.cli(['produce', 'orders', '-f', '%v\\n'], '0\n1\n2\n');
  });
  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  });
  after(async () => {
    await admin.close();
    await server.dispose();
  });

  async function cli(command: string): Promise<string> {
    const { code, stdout, stderr } = await server.cli(command.split(' '));
    expect(code, stderr).to.equal(0);
    return stdout;
  }

  async function expectSeen(seen: unknown[], expected: readonly unknown[]): Promise<void> {
    await until(() => seen.length >= expected.length);
    expect(seen.splice(0)).to.deep.equal(expected);
  }

  /** Closes the connections of a client, and waits until it has a new one. */
  async function disconnect(clientId: string): Promise<void> {
    const ids = async () =>
      (await admin.cluster.listConnections({ clientId })).connections.map(({ id }) => id);
    const closed = await ids();
    await cli(`connection close ${closed[0]!}`);
    await until(async () => (await ids()).some((id) => !closed.includes(id)));
    expect((await server.cli(['connection', 'close', closed[0]!])).stderr).to.include('has no connection');
  }

  function open() {
    const tidemark = connect(server.address, { onError: ignore });
    cleanups.push(() => tidemark.close());
    return tidemark;
  }

  for (const protocol of ['classic', 'consumer'] as const) {
    it(`lists, disconnects and moves a consumer with the ${protocol} protocol`, async () => {
      const heartbeats = protocol === 'classic' ? { 'heartbeat.interval.ms': 50 } : {};
      const config = {
        'client.id': protocol,
        'group.protocol': protocol,
        'auto.offset.reset': 'earliest',
        ...heartbeats,
      } as const;
      const consumer = new Consumer({
        brokers: [server.address],
        groupId: protocol,
        config,
        onError: ignore,
      });
      cleanups.push(() => consumer.close());
      const seen: number[] = [];
      const lostGenerations: unknown[] = [];
      consumer.subscribe(['orders'], {
        onLost: () => void lostGenerations.push(consumer.groupMetadata().generationId),
      });
      void (async () => {
        for await (const { offset } of consumer.records()) seen.push(offset);
      })();
      await expectSeen(seen, [0, 1, 2]);
      const table = await cli(`connection list --client ${protocol} --principal ANONYMOUS`);
      expect(table)
        .to.include(`tidemark-js ${VERSION}`)
        .and.match(/127\.0\.0\.1:\d+ .* orders \(\d+ B\)/);
      await disconnect(protocol);
      await cli(`group seek ${protocol} --to 1 -y`);
      await expectSeen(seen, [1, 2]);
      expect(lostGenerations).to.deep.equal([0]);
      expect(await cli(`group explain ${protocol}`)).to.include('an operator moved');
      await consumer.close();
      await until(
        async () => (await admin.cluster.listConnections({ clientId: protocol })).connections.length === 0,
      );
    });
  }

  it('lists, moves and disconnects a Kafka consumer', async () => {
    const kafka = new Kafka({
      clientId: 'js',
      brokers: [server.listeners.KAFKA!],
      logLevel: logLevel.NOTHING,
    });
    const consumer = kafka.consumer({ groupId: 'js', heartbeatInterval: 50, maxWaitTimeInMs: 50 });
    cleanups.push(() => consumer.disconnect());
    const seen: string[] = [];
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    await consumer.run({ eachMessage: ({ message }) => Promise.resolve(void seen.push(message.offset)) });
    await expectSeen(seen, ['0', '1', '2']);
    await admin.groups.seek('js', [{ ...orders, to: { timestampMs: 0 } }]);
    await expectSeen(seen, ['0', '1', '2']);
    const { connections } = await admin.cluster.listConnections({ clientId: 'js', topic: 'orders' });
    expect(connections[0]).to.include({ protocol: 'kafka', principal: 'User:ANONYMOUS' });
    await disconnect('js');
  });

  it('does not move a group while a consumer with manual assignment could undo that', async () => {
    const consumer = new Consumer({
      brokers: [server.address],
      groupId: 'manual',
      config: { 'client.id': 'own' },
    });
    cleanups.push(() => consumer.close());
    await admin.groups.alterOffsets('manual', [{ ...orders, offset: 3 }]);
    await consumer.assignAll(['orders']);
    const seek = () => server.cli('group seek manual --to 1 -y'.split(' '));
    await until(async () => /clients first: own \(/.test((await seek()).stderr));
    await consumer.close();
    await until(async () => (await seek()).code === 0);
  });

  it('skips the record at which a gRPC stream is stuck', async () => {
    const client = new Client(server.address, credentials.createInsecure());
    cleanups.push(() => client.close());
    const member = new Member(client, { join: { group: 'stream', topics: ['orders'] } });
    const stale = await member.take(3);
    await cli('group skip stream orders:0:0 -y');
    member.acknowledge(stale);
    expect(valuesOf(await member.take(2))).to.deep.equal(['1', '2']);
    // The acknowledgements are lost, unless the broker had sent the records again before they arrived.
    await member.until(() => member.lost.length + member.acknowledged.length === stale.length);
    const offset = member.lost.length > 0 ? 1 : 3;
    expect((await admin.groups.listOffsets('stream'))[0]).to.include({ offset });
    const { connections } = await admin.cluster.listConnections({ groupId: 'stream' });
    expect(connections.map(({ topics }) => topics)).to.deep.equal([
      [{ topic: 'orders', readBytes: 5, writtenBytes: 0 }],
    ]);
    await member.leave();
  });

  it('skips an event whose handler waits for a retry', async () => {
    const seen: unknown[] = [];
    open()
      .topic('orders')
      .process(
        'failing',
        ({ data }) => {
          seen.push(data);
          if (data === 1) throw new Error('cannot process it');
        },
        { backoff: '1m' },
      );
    await expectSeen(seen, [0, 1]);
    await until(async () => (await admin.groups.listOffsets('failing'))[0]?.offset === 1);
    await admin.groups.skip('failing', { ...orders, offset: 1 });
    await expectSeen(seen, [2]);
  });

  it('drains a queue before its first worker and while a job runs, and replays it', async () => {
    const queue = open().queue<string>('mails', { partitions: 1, deduplicationWindow: 0 });
    await queue.add('early');
    await queue.drain();
    const seen: string[] = [];
    let finish = ignore;
    const finished = new Promise<void>((resolve) => (finish = resolve));
    cleanups.push(finish);
    queue.process(async ({ data }) => {
      seen.push(data);
      await finished;
    });
    await queue.add('active', { key: 'k' });
    await expectSeen(seen, ['active']);
    await queue.add('waiting', { key: 'k', id: 'id' });
    await cli('queue drain mails -y');
    expect(await queue.counts()).to.include({ active: 1, waiting: 0 });
    expect(await queue.add('later', { key: 'k', id: 'id' })).to.include({ isDuplicate: false });
    finish();
    await expectSeen(seen, ['later']);
    await cli('group seek mails --to start -y');
    await expectSeen(seen, ['early', 'active', 'waiting', 'later']);
  });
});
