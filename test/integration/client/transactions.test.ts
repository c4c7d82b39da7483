// A copy job with the client library: it reads, transforms, and writes the results together with its offsets,
// in transactions.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'chai';
import { Consumer, Producer, stringDeserializer, type Transaction } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { startCluster, type TestCluster } from '@tidemark/testing';
import { ROOT } from '../docs/installed-project.ts';
import { examplesIn } from '../docs/markdown-examples.ts';

describe('transactions of the client library', () => {
  let cluster: TestCluster;
  const closing: (() => Promise<unknown>)[] = [];

  before(async () => {
    cluster = await startCluster();
    const admin = new Admin({ brokers: cluster.brokers });
    for (const name of ['orders', 'invoices', 'totals', 'shipments', 'parcels', 'receipts'])
      await admin.topics.create({ name, partitions: 1 });
    await admin.close();
  });
  after(async () => {
    for (const close of closing) await close();
    await cluster.stop();
  });

  const reader = (groupId?: string): Consumer<Uint8Array, string> => {
    const config = {
      'isolation.level': 'read_committed',
      'enable.auto.commit': false,
      'auto.offset.reset': 'earliest',
    } as const;
    const { brokers } = cluster;
    const consumer = new Consumer({ brokers, groupId, config, valueDeserializer: stringDeserializer });
    closing.push(() => consumer.close());
    return consumer;
  };
  const writer = (transactionalId?: string): Producer<string, string> => {
    const config = transactionalId === undefined ? {} : { 'transactional.id': transactionalId };
    const producer = new Producer<string, string>({ brokers: cluster.brokers, config });
    closing.push(() => producer.close());
    return producer;
  };
  /** Returns what consumers with read_committed see now. */
  const visible = async (topic: string): Promise<string[]> => {
    const consumer = reader();
    const [end] = await consumer.endOffsets([{ topic, partition: 0 }]);
    consumer.assign([{ topic, partition: 0, position: 'start' }]);
    const values: string[] = [];
    while ((await consumer.position({ topic, partition: 0 })) < end!.offset) {
      values.push(...(await consumer.poll({ timeoutMs: 100 })).map(({ value }) => value!));
    }
    return values;
  };

  it('copy each record exactly once, although a transaction fails and another worker takes over', async () => {
    const orders = writer();
    for (const value of ['a', 'b', 'c']) await orders.send({ topic: 'orders', value });
    const first = reader('billing');
    first.subscribe(['orders']);
    const producer = writer('billing-1');
    const copy = async (
      consumer: Consumer<Uint8Array, string>,
      target: Producer<string, string>,
      check: () => void = () => undefined,
    ): Promise<void> => {
      const records = await consumer.poll({ maxRecords: 1, timeoutMs: 20_000 });
      const work = async (tx: Transaction<string, string>): Promise<void> => {
        for (const { value } of records) {
          void tx.send({ topic: 'invoices', value: value!.toUpperCase() });
          void tx.send({ topic: 'totals', value: value!.repeat(2) });
        }
        await tx.sendOffsets(consumer);
        check();
      };
      await target.transaction(work, { waitUntilVisible: true });
    };
    await copy(first, producer);
    expect(await visible('invoices')).to.deep.equal(['A']);
    let failure: unknown;
    const fail = (): never => {
      throw new Error('no paper');
    };
    await copy(first, producer, fail).catch((error: unknown) => (failure = error));
    expect(String(failure)).to.include('no paper');
    first.seekToCommitted();
    await copy(first, producer);
    // The next worker uses the same transactional ID. The first one has read a record, but can no longer copy
    // it.
    const rest = await first.poll({ maxRecords: 1, timeoutMs: 20_000 });
    expect(rest.map(({ value }) => value)).to.deep.equal(['c']);
    const successor = writer('billing-1');
    await successor.initTransactions();
    await producer.transaction((tx) => tx.sendOffsets(first)).catch((error: unknown) => (failure = error));
    expect(String(failure)).to.include('PRODUCER_FENCED');
    await first.close();
    const second = reader('billing');
    second.subscribe(['orders']);
    await copy(second, successor);
    expect(await visible('invoices')).to.deep.equal(['A', 'B', 'C']);
    expect(await visible('totals')).to.deep.equal(['aa', 'bb', 'cc']);
  });

  it('wait for a database once they are prepared, although their producer fails', async () => {
    const first = writer('shop-1');
    const { token } = await first.prepareTransaction((tx) => tx.send({ topic: 'shipments', value: 'a' }));
    await first.close();
    const requested: string[] = [];
    const second = new Producer<string, string>({
      brokers: cluster.brokers,
      config: { 'transactional.id': 'shop-1' },
      onPreparedTransaction: (transaction) => {
        requested.push(transaction.token);
        return 'commit';
      },
    });
    closing.push(() => second.close());
    const send = (tx: Transaction<string, string>) => tx.send({ topic: 'shipments', value: 'b' });
    await second.transaction(send, { waitUntilVisible: true });
    const last = await second.prepareTransaction((tx) => tx.send({ topic: 'shipments', value: 'c' }));
    expect(await visible('shipments')).to.deep.equal(['a', 'b']);
    await last.commit({ waitUntilVisible: true });
    expect(await visible('shipments')).to.deep.equal(['a', 'b', 'c']);
    expect(requested).to.deep.equal([token]);
  });

  it('continue at once after a crash in the example of the documentation, which stops cleanly @extended', async () => {
    const page = await readFile(join(ROOT, 'docs/reference/node.md'), 'utf8');
    const example = examplesIn('node.md', page)
      .find(({ code }) => code.includes('tx.sendOffsets'))!
      .code.replace("'localhost:9290'", JSON.stringify(cluster.brokers[0]))
      .replaceAll("'orders'", "'parcels'")
      .replaceAll("'invoices'", "'receipts'")
      .replaceAll("'billing", "'post");
    const start = (code: string): ChildProcess => {
      const child = spawn(process.execPath, ['--input-type=module', '-e', code], {
        cwd: ROOT,
        stdio: ['ignore', 'ignore', 'inherit'],
      });
      closing.push(() => Promise.resolve(child.kill('SIGKILL')));
      return child;
    };
    await writer().send({ topic: 'parcels', value: 'a' });
    // The open transaction has records and offsets.
    const offsetsSent = 'await tx.sendOffsets(consumer);';
    expect(example).to.include(offsetsSent);
    const failing = start(
      example.replace(offsetsSent, `${offsetsSent} process.kill(process.pid, 'SIGKILL');`),
    );
    expect(await once(failing, 'exit')).to.deep.equal([null, 'SIGKILL']);
    const running = start(example);
    const audit = reader();
    audit.assign([{ topic: 'receipts', partition: 0, position: 'start' }]);
    // Shorter than transaction.timeout.ms and session.timeout.ms.
    const written = await audit.poll({ timeoutMs: 30_000 });
    expect(written.map(({ value }) => value)).to.deep.equal(['invoice for a']);
    running.kill('SIGINT');
    expect(await once(running, 'exit')).to.deep.equal([0, null]);
    await writer().send({ topic: 'parcels', value: 'b' });
    start(example);
    const next = await audit.poll({ timeoutMs: 30_000 });
    expect(next.map(({ value }) => value)).to.deep.equal(['invoice for b']);
  });
});
