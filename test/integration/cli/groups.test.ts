// Consumer groups on the command line with a real server: read as a member, describe, reset and copy offsets,
// delete.
import { expect } from 'chai';
import { connect, Consumer, Producer, ShareConsumer, UnrecoverableError } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { eventually } from '../../eventually.ts';
import { startServer, type CommandResult, type ServerProcess } from '../start-server.ts';

describe('tidemark group and consume -g @extended', () => {
  let server: ServerProcess;
  let admin: Admin;

  before(async () => {
    server = await startServer({ settings: { 'group.initial.rebalance.delay.ms': '0' } });
    admin = new Admin({ brokers: [server.address] });
    await cli(['topic', 'create', 'orders', '-p', '2']);
    const lines = Array.from({ length: 10 }, (_, at) => `v${at}\n`).join('');
    await cli(['produce', 'orders', '-f', '%v\\n', '-p', '0'], lines);
  });

  after(async () => {
    await admin.close();
    await server.dispose();
  });

  const cli = (args: readonly string[], input?: string): Promise<CommandResult> => server.cli(args, input);

  async function json<T>(args: readonly string[]): Promise<T> {
    const { code, stdout, stderr } = await cli([...args, '-o', 'json']);
    expect(code, stderr).to.equal(0);
    return JSON.parse(stdout) as T;
  }

  interface GroupStatus {
    readonly state: string;
    readonly totalLag: number;
    readonly partitions: readonly { readonly partition: number; readonly committedOffset: number }[];
  }
  const committed = async (group: string): Promise<number> =>
    (await json<GroupStatus>(['group', 'describe', group])).partitions.find(
      ({ partition }) => partition === 0,
    )!.committedOffset;

  /** Waits until the share group has this start offset in partition 0. */
  const startsAt = (group: string, offset: number): Promise<unknown> =>
    eventually(`start offset ${offset} of ${group}`, async () =>
      (await admin.groups.listShareOffsets(group)).find(
        ({ partition, startOffset }) => partition === 0 && startOffset === offset,
      ),
    );

  it('continues at the committed offset', async () => {
    const first = await cli(['consume', 'orders', '-g', 'billing', '-n', '4', '-f', '%v ']);
    expect(first).to.include({ code: 0, stdout: 'v0 v1 v2 v3 ' });
    expect(first.stderr).to.include('joined group billing: orders 0-1\n');
    expect(await committed('billing')).to.equal(4);
    const second = await cli(['consume', 'orders', '-g', 'billing', '-e', '-f', '%v ']);
    expect(second).to.include({ code: 0, stdout: 'v4 v5 v6 v7 v8 v9 ' });
    expect(await json<GroupStatus>(['group', 'describe', 'billing'])).to.include({
      state: 'Empty',
      totalLag: 0,
    });
  });

  it('moves offsets with --execute, and otherwise shows the plan', async () => {
    const planned = await cli(['group', 'seek', 'billing', '--topic', 'orders:0', '--to', '-3']);
    expect(planned.stdout).to.match(/^orders +0 +10 +7 +-3$/m);
    expect(planned.stderr).to.include('add --execute');
    expect(await committed('billing')).to.equal(10);
    expect(
      await cli(['group', 'seek', 'billing', '--topic', 'orders:0', '--to', '-3', '--execute']),
    ).to.include({
      code: 0,
    });
    expect(await committed('billing')).to.equal(7);
    expect(await cli(['group', 'clone', 'billing', 'audit'])).to.include({ code: 0 });
    expect(await committed('audit')).to.equal(7);
    const again = await cli(['group', 'clone', 'billing', 'audit']);
    expect(again).to.include({ code: 1 });
    expect(again.stderr).to.include('tidemark group seek audit --to-group billing');
    const groups = await json<{ readonly groupId: string }[]>(['group', 'list']);
    expect(groups.map(({ groupId }) => groupId)).to.deep.equal(['audit', 'billing']);
    expect((await cli(['group', 'delete', 'audit', '-y'])).stdout).to.include('deleted');
    expect(await cli(['group', 'describe', 'audit'])).to.include({ code: 4 });
  });

  it('changes the settings of a group', async () => {
    const name = 'share.auto.offset.reset';
    const altered = await cli(['group', 'alter', 'workers', '--set', `${name}=earliest`]);
    expect(altered).to.include({ code: 0 });
    const configs = async () =>
      (await json<{ readonly name: string }[]>(['group', 'configs', 'workers'])).find(
        (each) => each.name === name,
      );
    expect(await configs()).to.include({ value: 'earliest', source: 'dynamic-group' });
    await cli(['group', 'alter', 'workers', '--unset', name]);
    expect(await configs()).to.include({ value: 'latest', source: 'default' });
    expect(await cli(['group', 'alter', 'workers', '--set', `${name}=none`])).to.include({ code: 1 });
  });

  it('consumes a topic as a queue, and shows the records that the group has archived @extended', async () => {
    const brokers = [server.address];
    await admin.topics.create({ name: 'orders-dead' });
    const changes = {
      'errors.deadletterqueue.topic.name': 'orders-dead',
      'share.auto.offset.reset': 'earliest',
    };
    await admin.configs.alterMany([{ resource: { type: 'group', name: 'packers' }, changes }]);
    const consumed = await cli(['consume', 'orders', '-q', 'packers', '-f', '%v ', '-n', '4']);
    expect(consumed).to.include({ code: 0, stdout: 'v0 v1 v2 v3 ', stderr: '' });
    const queue = new ShareConsumer({ brokers, groupId: 'packers', topics: ['orders'] });
    for await (const job of queue) {
      await (job.record.offset === 4 ? job.reject({ reason: 'no address' }) : job.accept());
      if (job.record.offset === 9) break;
    }
    await queue.close();
    // The broker writes the dead letter in the background, and only then finishes the record.
    await startsAt('packers', 10);
    type Row = Readonly<Record<string, unknown>>;
    const letters = await json<readonly Row[]>(['dlq', 'list', 'packers']);
    expect(letters).to.have.length(1);
    expect(letters[0]).to.include({
      origin: 'orders:0:4',
      deliveryCount: 1,
      isOpen: true,
      reason: 'A consumer has rejected the record: no address',
    });
    const shown = await json<{ readonly copy: Row }>(['dlq', 'show', 'packers', 'orders:0:4']);
    expect(shown.copy).to.include({ topic: 'orders-dead', value: 'v4' });
    const topics = await json<readonly Row[]>(['dlq', 'list']);
    expect(topics).to.deep.equal([{ groupId: 'packers', topic: 'orders-dead', records: 1 }]);
    const mistyped = await cli(['dlq', 'redeliver', 'packers', 'orders:0:4', 'orders:0:3']);
    expect(mistyped).to.include({ code: 4, stdout: 'redelivered 1 dead letter of packers\n' });
    expect(mistyped.stderr).to.include(
      'not a dead letter of packers, or already redelivered or discarded: orders:0:3\n',
    );
    const again = await cli(['consume', 'orders', '-q', 'packers', '-n', '1', '-f', '%v\n']);
    expect(again.stdout).to.equal('v4\n');
    expect((await cli(['dlq', 'redeliver', 'packers', 'orders:0:4'])).stderr).to.include(
      'already redelivered',
    );
    const forced = await cli(['dlq', 'redeliver', 'packers', 'orders:0:3', '--force']);
    expect(forced).to.include({ code: 0, stdout: 'redelivered 1 record of packers\n' });
    expect((await cli(['consume', 'orders', '-q', 'packers', '-n', '1', '-f', '%v'])).stdout).to.equal('v3');
    expect((await cli(['dlq', 'redeliver', 'packers', 'orders:4'])).stderr).to.include(
      'TOPIC:PARTITION:OFFSET',
    );
    const missing = await cli(['dlq', 'redeliver', 'packers', 'orders:0:999', '--force']);
    expect(missing).to.include({ code: 4 });
    expect(missing.stderr).to.include('record orders:0:999 does not exist, or group packers');
    const unread = await cli(['dlq', 'redeliver', 'strangers', 'orders:0:4', '--force']);
    expect(unread).to.include({ code: 4 });
    expect(unread.stderr).to.include('no share group strangers reads orders:0');
  });

  it('does not redeliver a record of a topic that was deleted and created again @extended', async () => {
    const produce = (): Promise<unknown> => cli(['produce', 'tasks'], 'task\n');
    await admin.topics.create({ name: 'tasks-dead' });
    await admin.topics.create({ name: 'tasks', partitions: 1 });
    const changes = {
      'errors.deadletterqueue.topic.name': 'tasks-dead',
      'share.auto.offset.reset': 'earliest',
    };
    await admin.configs.alterMany([{ resource: { type: 'group', name: 'doers' }, changes }]);
    await produce();
    await cli(['consume', 'tasks', '-q', 'doers', '-n', '1', '--ack', 'reject']);
    await startsAt('doers', 1);
    const { topicId } = await admin.topics.describe('tasks');
    await admin.topics.deleteMany(['tasks']);
    await admin.topics.create({ name: 'tasks', partitions: 1 });
    await produce();
    await cli(['consume', 'tasks', '-q', 'doers', '-n', '1']);
    const resent = await cli(['dlq', 'redeliver', 'doers', 'tasks:0:0']);
    expect(resent).to.include({ code: 1 });
    expect(resent.stderr).to.include('stays open: its topic tasks was deleted');
    expect(await json(['dlq', 'discard', 'doers', 'tasks:0:0'])).to.deep.equal({
      group: 'doers',
      discarded: 1,
    });
    const records = [{ topic: 'tasks', topicId, partition: 0, offsets: [0] }];
    const thrown: unknown = await admin.groups
      .redeliverRecords('doers', records)
      .catch((error: unknown) => error);
    expect(thrown).to.include({ error: 'OFFSET_OUT_OF_RANGE' });
  });

  it('shows the jobs of a queue, resends its dead ones, and cancels by ID @extended', async () => {
    const tidemark = connect(server.address, { onError: () => undefined });
    const queue = tidemark.queue('letters');
    await queue.add('hello', { id: 'letter-1' });
    expect((await cli(['queue', 'list'])).stdout).to.match(/^letters +1 +0 +0 +0 +0 /m);
    queue.process(() => Promise.reject(new UnrecoverableError('no stamp')));
    await eventually('a dead job', async () => (await queue.counts()).dead || undefined);
    await tidemark.close();
    const [job] = await json<readonly object[]>(['queue', 'jobs', 'letters']);
    expect(job).to.include({ record: 'letters-dead:0:0', state: 'dead', value: '"hello"' });
    for (const command of ['run-now', 'cancel']) {
      const { code, stderr } = await cli(['queue', command, 'letters', 'letter-1']);
      expect(code).to.equal(1);
      expect(stderr).to.match(/is dead.*\nnext: .*`tidemark queue resend`.*`tidemark queue discard`/);
    }
    expect(await json(['queue', 'resend', 'letters', 'letter-1'])).to.include({ resent: 1 });
    expect(await cli(['queue', 'resend', 'letters', '--id', 'letter-1'])).to.include({ code: 4 });
    expect(await cli(['queue', 'discard', 'letters', 'letters-dead:0:0'])).to.include({ code: 4 });
    expect((await cli(['queue', 'list'])).stdout).to.match(/^letters +1 +0 +0 +0 +0 /m);
    expect((await cli(['queue', 'cancel', 'leters', 'a'])).stderr).to.contain('queue leters does not exist');
    expect(await cli(['queue', 'pause', 'leters'])).to.include({ code: 4 });
    for (const [command, isPaused] of [
      ['pause', true],
      ['resume', false],
    ] as const) {
      await json(['queue', command, 'letters']);
      expect(await json(['queue', 'describe', 'letters'])).to.include({ isPaused, rateLimit: null });
      const rows = await json<readonly { readonly name: string }[]>(['queue', 'list']);
      expect(rows.find(({ name }) => name === 'letters')).to.include({ isPaused });
    }
    expect(await json(['queue', 'find', 'letters', 'letter-1'])).to.include({ state: 'waiting' });
    expect((await cli(['queue', 'run-now', 'letters', 'letter-1'])).stderr).to.contain('is waiting; only');
    expect(await cli(['queue', 'cancel', 'letters', 'letter-1'])).to.include({ code: 0 });
    expect(await cli(['queue', 'cancel', 'letters', 'letter-1'])).to.include({ code: 4 });
  });

  it('changes where a share group continues @extended', async () => {
    // The group begins at the end of the topic.
    const worker = new ShareConsumer({
      brokers: [server.address],
      groupId: 'latecomers',
      topics: ['orders'],
    });
    const stop = new AbortController();
    await Promise.all([
      worker.run(() => undefined, { signal: stop.signal }),
      startsAt('latecomers', 10).finally(() => stop.abort()),
    ]);
    await worker.close();
    const seek = ['group', 'seek', 'latecomers', '--topic', 'orders:0', '--to', '3'];
    expect((await cli(seek)).stdout).to.match(/^orders +0 +10 +3 +-7$/m);
    expect(await cli([...seek, '--execute'])).to.include({ code: 0 });
    const groups = await json<{ readonly groupId: string; readonly totalLag: number }[]>(['group', 'list']);
    expect(groups.find(({ groupId }) => groupId === 'latecomers')).to.include({ totalLag: 7 });
    expect(await cli(['group', 'clone', 'latecomers', 'others'])).to.include({ code: 0 });
    for (const group of ['latecomers', 'others']) {
      const consumed = await cli(['consume', 'orders', '-q', group, '-n', '1', '-f', '%v\n']);
      expect(consumed).to.include({ code: 0, stdout: 'v3\n', stderr: '' });
    }
  });

  it('shows why dead letters are paused, and which belong to a deleted topic @extended', async () => {
    const setting = 'errors.deadletterqueue.topic.name';
    const resource = { type: 'group', name: 'mailers' } as const;
    for (const name of ['mails', 'mails-dead']) await admin.topics.create({ name });
    await admin.configs.alterMany([
      { resource, changes: { [setting]: 'mails-dead', 'share.auto.offset.reset': 'earliest' } },
    ]);
    await admin.topics.delete('mails-dead');
    await cli(['produce', 'mails'], 'hello\n');
    const queue = new ShareConsumer({ brokers: [server.address], groupId: 'mailers', topics: ['mails'] });
    for await (const job of queue) if (await job.reject()) break;
    await queue.close();
    const record = { topic: 'mails', partition: 0, offset: 0 };
    await eventually(
      'paused dead letters',
      async () => (await admin.groups.describeShareRecord('mailers', record)).pausedDeadLetters,
    );
    const { stdout } = await cli(['group', 'describe', 'mailers']);
    expect(stdout.replace(/\s+/g, ' ')).to.include(
      'PAUSED dead letters of mails:0 (1 waiting): the dead-letter topic mails-dead does not exist',
    );
    await admin.topics.create({ name: 'mails-dead' });
    await startsAt('mailers', 1);
    const { topicId } = await admin.topics.describe('mails');
    await admin.topics.delete('mails');
    await admin.topics.create({ name: 'mails' });
    expect(await json(['dlq', 'show', 'mailers', 'mails:0:0'])).to.include({ topicId, isTopicDeleted: true });
    await admin.configs.alterMany([{ resource, changes: { [setting]: '' } }]);
  });

  it('names the command for the settings of a group, and the options for its type', async () => {
    const altered = await cli(['group', 'alter', 'packers', '--set', 'share.order=random']);
    expect(altered.stderr).to.include('tidemark group configs packers');
    const both = await cli(['consume', 'orders', '-g', 'packers', '-q', 'packers']);
    expect(both.stderr).to.include('use -g for a consumer group, and -q for a share group');
    const wrong = await cli(['consume', 'orders', '-q', 'billing']);
    expect(wrong.stderr).to.include('billing is not a share group').and.not.include('is new');
  });

  it('describes members without a client.id, and when their sessions end', async () => {
    const brokers = [server.address];
    const config = {
      'auto.offset.reset': 'earliest',
      'group.protocol': 'classic',
      'session.timeout.ms': 40_000,
    } as const;
    const consumer = new Consumer({ brokers, groupId: 'nameless', config });
    try {
      consumer.subscribe(['orders']);
      await consumer.poll({ timeoutMs: 20_000 });
      const [member] = (await admin.groups.describe('nameless')).members;
      expect(member!.memberId).to.match(/^consumer-[\da-f]{8}-/);
      expect(member!.sessionRemainingMs).to.be.within(1, 40_000);
    } finally {
      await consumer.close();
    }
  });

  it('shows what waits for an open transaction, and reads up to it @extended', async () => {
    await cli(['topic', 'create', 'payments']);
    const brokers = [server.address];
    const producer = new Producer<string, string>({ brokers, config: { 'transactional.id': 'copy-1' } });
    try {
      const send = (value: string): Promise<unknown> => producer.send({ topic: 'payments', value });
      await producer.transaction(() => send('paid'), { waitUntilVisible: true });
      await producer.beginTransaction();
      await send('open');
      await cli(['produce', 'payments', '-f', '%v\\n'], 'a\nb\n');
      // The first transaction has offsets 0 and 1.
      const waiting =
        /payments 0: 3 records are waiting behind the last stable offset \(2\), because the transaction of copy-1 \(/;
      const abort = 'tidemark transaction abort copy-1';
      const committed = ['-f', '%v ', '-X', 'isolation.level=read_committed'];
      for (const extra of [[], ['-g', 'ledger']]) {
        const read = await cli(['consume', 'payments', '-e', ...extra, ...committed]);
        expect(read).to.include({ code: 0, stdout: 'paid ' });
        expect(read.stderr).to.match(waiting).and.to.include(abort);
      }
      for (const args of [
        ['group', 'describe', 'ledger'],
        ['group', 'explain', 'ledger'],
        ['partition', 'explain', 'payments:0'],
      ]) {
        const { stdout } = await cli(args);
        expect(stdout.replace(/\n +/g, ' '), args.join(' ')).to.match(waiting);
        if (args[1] === 'explain') expect(stdout).to.include(abort).and.not.include('group seek');
      }
      await producer.abortTransaction();
    } finally {
      await producer.close();
    }
  });

  it('rejects changes to a group with active members, and lists them', async () => {
    const consumer = new Consumer({
      brokers: [server.address],
      groupId: 'busy',
      config: { 'client.id': 'till-7', 'auto.offset.reset': 'earliest' },
    });
    try {
      consumer.subscribe(['orders']);
      expect(await consumer.poll({ timeoutMs: 20_000 })).to.have.length(10);
      const clone = await cli(['group', 'clone', 'billing', 'busy']);
      expect(clone).to.include({ code: 1 });
      expect(clone.stderr).to.match(/group busy has members: till-7 \(.*\)/);
      expect(await cli(['group', 'delete', 'busy', '-y'])).to.include({ code: 1 });
      const explained = await cli(['group', 'explain', 'busy']);
      expect(explained.stdout).to.match(/till-7 .* joined/);
      expect(explained.stdout).to.match(/^till-7 .* +10 {2}orders 0-1$/m);
      expect((await cli(['group', 'lag', 'busy'])).stderr).to.include('total lag 10');
    } finally {
      await consumer.close();
    }
  });
});
