// Runs examples/shop in real processes while workers and a broker are killed.
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { transformSync } from 'esbuild';
import { Consumer, stringDeserializer } from '@tidemark/client';
import { startCluster, type TestCluster } from '@tidemark/testing';
import { eventually } from '../../eventually.ts';

const SHOP = fileURLToPath(new URL('../../../examples/shop/shop.ts', import.meta.url));
/** Removing the types here saves each process a loader, which would double its CPU time. */
const PROGRAM = transformSync(readFileSync(SHOP), { loader: 'ts', target: 'es2023' }).code;
/** Killed workers are replaced sooner than by default. */
const SETTINGS = {
  'group.consumer.session.timeout.ms': '4000',
  'group.consumer.heartbeat.interval.ms': '1000',
  'group.share.record.lock.duration.ms': '4000',
};

describe('the example shop @extended', () => {
  let cluster: TestCluster | undefined;
  const children: ChildProcessWithoutNullStreams[] = [];
  const lines: string[] = [];
  let warnings = '';
  after(async () => {
    for (const child of children) child.kill('SIGKILL');
    await cluster?.stop();
  });

  function start(command: 'order' | 'work'): ChildProcessWithoutNullStreams {
    const env = { ...process.env, TIDEMARK_BROKERS: cluster!.brokers.join() };
    const child = spawn(process.execPath, ['--input-type=module', '--eval', PROGRAM, SHOP, command], { env });
    createInterface({ input: child.stdout }).on('line', (line) => lines.push(line));
    child.stderr.on('data', (data) => (warnings += String(data)));
    children.push(child);
    return child;
  }
  const printed = (prefix: string): string[] =>
    lines.filter((line) => line.startsWith(prefix)).map((line) => line.slice(prefix.length));
  const until = (what: string, isTrue: () => boolean | Promise<boolean>): Promise<true> =>
    eventually(what, async () => ((await isTrue()) ? true : undefined)).catch((cause: unknown) => {
      throw new Error(`${String(cause)}\n${warnings}`, { cause });
    });

  async function committed(topic: string): Promise<readonly string[]> {
    const config = { 'isolation.level': 'read_committed' } as const;
    const consumer = new Consumer({
      brokers: cluster!.brokers,
      config,
      valueDeserializer: stringDeserializer,
    });
    const at = { topic, partition: 0 };
    const [end] = await consumer.endOffsets([at]);
    consumer.assign([{ ...at, position: 'start' }]);
    const values: string[] = [];
    for await (const batch of consumer.batches({ withEmpty: true })) {
      for (const { value } of batch) values.push(value!);
      if (batch.lastOffset + 1 >= end!.offset) break;
    }
    await consumer.close();
    return values;
  }

  it('is short and has no dotted setting', () => {
    const source = readFileSync(SHOP, 'utf8');
    expect(source.split('\n').length).to.be.below(80);
    expect(source).not.to.match(/'[a-z]+(\.[a-z]+)+'/);
  });

  it('bills each order once and mails each invoice, while workers and a broker are killed', async () => {
    cluster = await startCluster({ settings: SETTINGS });
    const customer = start('order');
    const first = start('work');
    customer.stdin.write(`coal\n${'tea\n'.repeat(30)}`);
    await until('the first mails', () => printed('mailed invoice ').length >= 5);
    first.kill('SIGKILL');

    const second = start('work');
    await until('more orders', () => printed('ordered ').length === 30);
    customer.stdin.write('jam\n'.repeat(30));
    await until('more orders', () => printed('ordered ').length >= 35);
    await cluster.broker(1).kill();
    await cluster.broker(1).restart();
    await until('orders after the restart', () => printed('ordered ').length >= 50);
    second.kill('SIGKILL');

    const third = start('work');
    customer.stdin.end('tea\n'.repeat(10));
    await until('the end of the customer', () => customer.exitCode !== null && customer.stdout.readableEnded);
    expect(customer.exitCode, warnings).to.equal(0);
    const ids = printed('ordered ').sort();
    expect(ids).to.have.length(70);
    expect(lines).to.include('we do not sell coal');
    await until('all mails', () => new Set(printed('mailed invoice ')).size === ids.length);
    third.kill('SIGTERM');
    expect(await once(third, 'exit'), warnings).to.deep.equal([0, null]);

    const billed = async (): Promise<string[]> =>
      (await committed('invoices')).map((value) => (JSON.parse(value) as { orderId: string }).orderId).sort();
    await until('all invoices', async () => (await billed()).length >= ids.length);
    expect(await billed()).to.deep.equal(ids);
    expect((await committed('mails')).filter((value) => value.includes('invoice'))).to.have.length(
      ids.length,
    );
    expect(printed('mailed reminder ')).to.deep.equal([]);
  });
});
