// Finding and tracing single records on the command line, with a real server. The commands run in this
// process, which is faster.
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import { Interruption, makeProgram, type CommandFailure } from '@tidemark/cli';
import { Producer, ShareConsumer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { eventually } from '../../eventually.ts';
import { startServer, type ServerProcess } from '../start-server.ts';

interface Outcome {
  readonly code: number;
  readonly stdout: string;
  /** What the command has written to stderr, and the message of its error. */
  readonly stderr: string;
}

describe('tidemark message @extended', () => {
  let server: ServerProcess;
  let admin: Admin;
  let producer: Producer;

  before(async () => {
    server = await startServer({ settings: { 'group.initial.rebalance.delay.ms': '0' } });
    admin = new Admin({ brokers: [server.address] });
    producer = new Producer({ brokers: [server.address] });
  });

  after(async () => {
    await producer.close();
    await admin.close();
    await server.dispose();
  });

  async function message(...args: readonly string[]): Promise<Outcome> {
    const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new PassThrough()];
    let code = 0;
    const program = makeProgram({
      io: { stdin, stdout, stderr, environment: { TIDEMARK_BROKERS: server.address } },
      interruption: new Interruption(),
      setExitCode: (responded) => (code = responded),
    });
    try {
      await program.parseAsync(['node', 'tidemark', 'message', ...args]);
      return { code, stdout: await text(stdout.end()), stderr: await text(stderr.end()) };
    } catch (error) {
      // The commands are loaded with their own copy of the class.
      const { exitCode, message: why } = error as CommandFailure;
      return { code: exitCode, stdout: await text(stdout.end()), stderr: (await text(stderr.end())) + why };
    }
  }

  describe('find', () => {
    const find = (...args: readonly string[]) => message('find', ...args, '-f', '%p:%o %v\\n');

    before(async () => {
      await admin.topics.create({ name: 'orders', partitions: 3 });
      const send = (key: string, value: string, at = {}) =>
        producer.send({ topic: 'orders', key, value, headers: { trace: value }, ...at });
      // The default partitioner assigns both keys to partition 1.
      await Promise.all([send('dave', 'first'), send('frank', 'other'), send('dave', 'second')]);
      await send('dave', 'elsewhere', { partition: 2 });
    });

    it('searches the partition of a key, and others on request', async () => {
      const found = await find('orders', '--key', 'dave');
      expect(found).to.include({ code: 0, stdout: '1:0 first\n1:2 second\n' });
      expect(found.stderr).to.include('searched orders:1, where').and.include('--all-partitions');
      const all = await find('orders', '--key', 'dave', '--all-partitions');
      expect(all.stdout.split('\n').sort()).to.deep.equal(['', '1:0 first', '1:2 second', '2:0 elsewhere']);
      expect(all.stderr).to.equal('');
    });

    it('finds records by header, by condition and by ID', async () => {
      const found = await find('orders', '--header', 'trace=second', '--key', 'dave', '-n', '1');
      expect(found).to.deep.equal({ code: 0, stdout: '1:2 second\n', stderr: '' });
      const selected = await find('orders', '--selector', "trace LIKE 'f%' OR trace = 'else'");
      expect(selected).to.deep.equal({ code: 0, stdout: '1:0 first\n', stderr: '' });
      expect((await find('orders', '--selector', 'trace =')).stderr).to.include(
        'Invalid filter at character 8',
      );
      expect(await find('--id', 'orders:1:1')).to.include({ code: 0, stdout: '1:1 other\n' });
    });

    it('says what was searched if there is no match, and what was deleted', async () => {
      const none = await find('orders', '--header', 'trace=8');
      expect(none).to.include({ code: 4, stdout: '' });
      expect(none.stderr).to.equal(
        'no record with header trace="8" in 3 partitions of orders: 4 records searched',
      );
      expect((await find('--id', 'orders:1:9')).stderr).to.include('the next offset of orders:1 is 3');
      await admin.topics.deleteRecords([{ topic: 'orders', partition: 1, beforeOffset: 1 }]);
      const deleted = await find('--id', 'orders:1:0');
      expect(deleted.code).to.equal(4);
      expect(deleted.stderr).to.match(
        /^orders:1:0 was deleted: orders:1 starts at offset 1 \(2.*Z\); .*retention\.ms=\d/,
      );
      const range = await find('orders', '--key', 'dave', '--to', '1');
      expect(range.stderr).to.include(
        'the range has no records. Earlier records were deleted: orders:1 starts',
      );
    });

    it('skips what the index of an earlier search rules out', async () => {
      await admin.topics.create({ name: 'logs', partitions: 1, configs: { 'segment.bytes': '1048576' } });
      const value = 'x'.repeat(100_000);
      for (let number = 0; number < 25; number++)
        await producer.send({ topic: 'logs', key: `k${number}`, value });
      const search = () => message('find', 'logs', '--key', 'k3', '-f', '%o %k\\n');
      expect(await search()).to.deep.equal({ code: 0, stdout: '3 k3\n', stderr: '' });
      const absent = await eventually('indexes of two segments', async () => {
        const { stderr } = await message('find', 'logs', '--key', 'absent');
        return stderr.includes(': 5 records searched') ? stderr : undefined;
      });
      expect(absent).to.match(/, 1\.\d+ MiB skipped by index$/);
      expect(await search()).to.deep.equal({ code: 0, stdout: '3 k3\n', stderr: '' });
    });
  });

  describe('trace', () => {
    const trace = (...args: readonly string[]) => message('trace', ...args);

    interface Traced {
      readonly transaction?: { readonly outcome: string; readonly transactionalId: string };
      readonly groups: readonly Readonly<Record<string, unknown>>[];
    }
    const traced = async (record: string): Promise<Traced> =>
      JSON.parse((await trace(record, '-o', 'json')).stdout) as Traced;

    before(() => admin.topics.create({ name: 'payments', partitions: 1 }));

    it('shows the producer, the transaction and the replicas', async () => {
      const config = { 'transactional.id': 'payer' };
      const payer = new Producer({ brokers: [server.address], config });
      const pay = (value: string) => payer.send({ topic: 'payments', key: 'k', value });
      const outcome = async (offset: number) => (await traced(`payments:0:${offset}`)).transaction?.outcome;
      await payer.transaction(() => pay('kept'), { waitUntilVisible: true });
      await payer.beginTransaction();
      await pay('withdrawn');
      expect(await outcome(2)).to.equal('open');
      await payer.abortTransaction();
      // The marker is written in the background.
      let last = await outcome(2);
      while (last === 'open') last = await outcome(2);
      expect(last).to.equal('aborted');
      await payer.close();
      const { stdout } = await trace('payments:0:0');
      expect(stdout).to.match(
        /^RECORD +payments:0:0\nKEY +k\nCREATED +2.*Z\nPRODUCER +ID \d+, epoch 0, sequence 0\n/,
      );
      expect(stdout).to.match(/^TRANSACTION +committed \(payer\)$/m);
      expect(stdout).to.match(/^REPLICAS +committed, on broker 1; high watermark 4$/m);
      expect(stdout).to.include('No group reads payments:0.');
      expect((await trace('payments:0:1')).stderr).to.include('is a transaction marker');
    });

    it('shows how far each group is', async () => {
      await admin.groups.alterOffsets('billing', [{ topic: 'payments', partition: 0, offset: 2 }]);
      await admin.topics.create({ name: 'dead', partitions: 1 });
      const changes = { 'errors.deadletterqueue.topic.name': 'dead', 'share.auto.offset.reset': 'earliest' };
      await admin.configs.alterMany([{ resource: { type: 'group', name: 'workers' }, changes }]);
      const queue = new ShareConsumer({
        brokers: [server.address],
        groupId: 'workers',
        topics: ['payments'],
      });
      for await (const job of queue) {
        if (job.record.offset === 2) break;
        await job.reject({ reason: 'no account' });
      }
      const [billing, workers] = (await traced('payments:0:2')).groups;
      expect(billing).to.include({ groupId: 'billing', state: 'pending', committedOffset: 2 });
      expect(workers).to.include({ groupId: 'workers', state: 'acquired', deliveryCount: 1 });
      // The broker writes dead letters in the background.
      let first: Traced;
      do first = await traced('payments:0:0');
      while (first.groups[1]?.['deadLetter'] === undefined);
      expect(first.groups[0]).to.include({ state: 'passed' });
      const { stdout } = await trace('payments:0:0');
      expect(stdout).to.match(/^workers +share +passed +- +dead letter dead:0:0: .*no account$/m);
      await queue.close();
    });
  });
});
