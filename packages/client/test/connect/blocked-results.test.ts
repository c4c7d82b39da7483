// A limit of the cluster makes a job that has succeeded wait. It uses no attempt, and its handler does not
// run again.
import { expect } from 'chai';
import { addMail, CommitScenario, commitScenario, LOCK_MS, range } from '@tidemark/simulation/fixtures';

describe('a job whose next queue is full @extended', () => {
  commitScenario('waits visibly, beyond its lock and its timeouts', async (s, fixture) => {
    const makeSpace = await s.fillMails();
    await s.orders.add('a', { id: 'a', timeout: 100 });
    s.work();
    expect(await s.blocked('a')).to.include('queue mails is full');
    await fixture.pause(2 * LOCK_MS);
    expect((await s.orders.find('a'))!.logs).to.have.length(1);
    expect(s.errors.join()).to.match(/^[^\n]*waits without using an attempt: .*mails is full/);
    makeSpace();
    await s.expectCompletedOnce('a');
  });

  commitScenario('keeps waiting through a restart of the brokers', async (s, fixture) => {
    const makeSpace = await s.fillMails();
    await s.orders.add('a', { id: 'a', timeout: 100 });
    s.work((job, tidemark) => (job.signal.throwIfAborted(), addMail(job, tidemark)));
    await s.blocked('a');
    await fixture.restartBrokers();
    await fixture.pause(10_000);
    await s.blocked('a');
    makeSpace();
    await s.expectCompletedOnce('a');
  });

  commitScenario('uses no attempt if its workers are closed, killed or cut off', async (s, fixture) => {
    const makeSpace = await s.fillMails();
    const blockedAgain = async (runCount: number): Promise<void> => {
      await fixture.until(() => s.runs.length === runCount);
      await s.blocked('a');
    };
    await s.add('a');
    const closed = s.work();
    await blockedAgain(1);
    await closed.tidemark.close({ timeout: 100 });
    const killed = s.work(addMail, { name: 'second' });
    await blockedAgain(2);
    killed.process.kill();
    const { call } = s.workOnStream();
    await blockedAgain(3);
    call.stream.cancel();
    await fixture.pause(10_000);
    makeSpace();
    s.work(addMail, { name: 'last' });
    await s.expectCompleted('a');
  });

  commitScenario('takes a slot of a stream, which gets a warning', async (s, fixture) => {
    const makeSpace = await s.fillMails();
    await s.add('a', 'b');
    s.workOnStream();
    await s.blocked('b');
    await s.add('c');
    await fixture.pause(2 * LOCK_MS);
    expect(s.runs).to.have.members(['a', 'b']);
    expect(s.errors.join()).to.include('mails is full');
    makeSpace();
    await s.expectCompletedOnce('a', 'b', 'c');
  });

  commitScenario('delays no other commit, and can be cancelled', async (s, fixture) => {
    await s.fillMails();
    await s.add(...range(40).map(String));
    s.work(
      ({ id, transaction }, tidemark) =>
        void tidemark.queue(id === 'other' ? 'bills' : 'mails').add(1, { transaction }),
      { concurrency: 40 },
    );
    await s.blocked('39');
    await s.orders.cancel('39');
    await s.add('other');
    expect(await s.tookMs(() => s.orders.wait('other'))).to.be.below(1_500);
    await fixture.until(async () => (await s.orders.counts()).active === 39);
  });

  for (const { names, isCycle } of [
    { names: ['a'], isCycle: true },
    { names: ['a', 'b', 'c'], isCycle: true },
    { names: ['a', 'b', 'c'], isCycle: false },
  ]) {
    const title = isCycle ? 'does not deadlock in a cycle' : 'slows down a whole chain';
    commitScenario(`${title} of ${names.length} full queues`, async (s, fixture) => {
      let endCount = 0;
      const queues = names.map((name) => s.tidemark.queue<number>(name, { maxBacklog: { jobs: 2 } }));
      for (const queue of queues)
        await s.tidemark.transaction((transaction) => range(4).map(() => void queue.add(2, { transaction })));
      for (const [at, name] of (isCycle ? names : names.slice(0, -1)).entries()) {
        const { tidemark } = s.start(`worker-${name}`);
        const next = tidemark.queue(names[(at + 1) % names.length]!);
        tidemark
          .queue<number>(name)
          .process(({ data, transaction }) =>
            data === 0 ? endCount++ : void next.add(data - 1, { transaction }),
          );
      }
      if (isCycle) return fixture.until(() => endCount === 4 * names.length);
      await fixture.pause(5_000);
      for (const queue of queues.slice(0, -1))
        expect(await queue.counts()).to.include({ waiting: 3, active: 1 });
    });
  }
});

describe('the commit of a job @extended', () => {
  commitScenario(
    'waits for an offline partition without stopping the readers of other topics',
    async (s, fixture) => {
      await fixture.admin.topics.create({ name: 'audit', partitions: 1, replicationFactor: 1 });
      const mails = s.tidemark.queue('mails');
      mails.process(() => 'sent');
      s.work(
        (job, tidemark) => (
          addMail(job, tidemark),
          void tidemark.topic('audit').send(1, { transaction: job.transaction })
        ),
      );
      await s.add('warm');
      await s.expectCompleted('warm');
      const { leaderId } = (await fixture.admin.topics.describe('audit')).partitions[0]!;
      const host = fixture.hosts.find(({ id }) => id === leaderId)!;
      host.end('kill');
      await fixture.pause(10_000);
      await s.add('a');
      expect(await s.blocked('a')).to.include('audit-0');
      for (let round = 0; round < 5; round++) {
        expect(await s.tookMs(() => mails.request(round))).to.be.below(500);
        await fixture.pause(700);
      }
      host.start();
      await s.expectCompletedOnce('a');
    },
  );

  commitScenario('creates its next queue again if that was deleted', async (s, fixture) => {
    s.work();
    await s.add('a');
    await s.expectCompleted('a');
    await fixture.admin.queues.delete('mails');
    await s.add('b');
    await s.expectCompletedOnce('b');
  });

  commitScenario('fails at once and alone if it can never succeed', async (s, fixture) => {
    await fixture.admin.queues.create('mails');
    await fixture.configureTopic('mails', { 'max.message.bytes': '500' });
    await s.orders.add('x'.repeat(600), { id: 'large', attempts: 5 });
    await s.add('a');
    const { tidemark } = s.work();
    await s.expectCompletedOnce('a');
    await tidemark.close();
    await s.orders.add('', { id: 'invalid', attempts: 5 });
    s.workOnStream('no name');
    await fixture.pause(1_500);
    for (const [id, reason] of [
      ['large', 'max.message.bytes'],
      ['invalid', 'no name'],
    ] as const) {
      const job = await s.orders.find(id);
      expect(job).to.include({ state: 'dead', attempts: 1 });
      expect(job!.lastError).to.include(reason);
    }
  });

  commitScenario('gets a transactional ID after any number of deployments', async (_, fixture) => {
    await fixture.admin.namespaces.create('shop', {
      allowAnonymous: true,
      limits: { maxTransactionalIds: 3 },
    });
    const s = new CommitScenario(fixture, 'shop');
    for (const round of range(4)) {
      const ids = range(4).map((at) => `${round}-${at}`);
      await s.add(...ids);
      const { process, tidemark } = s.work(addMail, { name: `worker-${round}` });
      expect(await s.tookMs(() => s.expectCompletedOnce(...ids))).to.be.below(8_000);
      if (round > 0) process.kill();
      else {
        await tidemark.close();
        expect((await fixture.admin.transactions.list()).transactions).to.deep.equal([]);
      }
      await fixture.pause(1_100);
    }
  });
});

describe('a throttled worker @extended', () => {
  const large = 'x'.repeat(70_000);
  const throttle = ({ fixture }: CommitScenario, rate: number) =>
    fixture.admin.security.alterQuotas({ user: 'gateway-node' }, { producer_byte_rate: rate });

  commitScenario('keeps its locks and its quota, and completes jobs without a result', async (s, fixture) => {
    await throttle(s, 10_000);
    await s.add('long', 'a');
    s.work(({ id }) => (id === 'long' ? fixture.pause(2 * LOCK_MS) : large));
    await s.expectCompleted('a');
    const startedMs = fixture.nowMs;
    await s.add('b');
    await s.expectCompletedOnce('long');
    expect(await s.blocked('b')).to.include('producer_byte_rate');
    await s.expectCompletedOnce('b');
    expect(fixture.nowMs - startedMs).to.be.above(5_000);
    await s.add('c');
    await s.blocked('c');
    await throttle(s, 1_000_000);
    expect(await s.tookMs(() => s.expectCompletedOnce('c'))).to.be.below(2_000);
  });

  commitScenario('uses no attempt if it is closed', async (s) => {
    await throttle(s, 1_000);
    await s.add('a');
    const { tidemark } = s.work(() => large);
    await s.expectCompleted('a');
    await s.add('b');
    await s.blocked('b');
    await tidemark.close({ timeout: 0 });
    s.work(() => 1, { name: 'next' });
    await s.expectCompleted('b');
  });

  commitScenario('waits between its transactions, and not inside of them', async (s, fixture) => {
    await throttle(s, 400_000);
    const mails = s.tidemark.queue('mails');
    await mails.add('first');
    await s.add('a', 'b');
    s.work(
      ({ transaction }, tidemark) => {
        for (let count = 0; count < 40; count++) void tidemark.queue('mails').add(large, { transaction });
        return large;
      },
      { concurrency: 1 },
    );
    expect(await s.tookMs(() => s.expectCompleted('a'))).to.be.below(2_000);
    expect(await s.blocked('b')).to.include('quota');
    const { transactions } = await fixture.admin.transactions.list();
    expect(transactions.map(({ state }) => state)).to.deep.equal(['CompleteCommit']);
    expect(await s.tookMs(() => s.expectCompletedOnce('b'))).to.be.above(4_000);
  });
});
