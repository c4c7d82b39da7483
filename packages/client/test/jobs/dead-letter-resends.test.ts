// Copies, redeliveries and discards of dead letters, with other processes and broker failures.
import { expect } from 'chai';
import { connect, partitionForKey, Producer, UnrecoverableError, type Queue } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

const REDELIVER = { mode: 'redeliver' } as const;
const original = (offset: number) => ({ topic: 'jobs', partition: 0, offset });

const scenario =
  (partitions: number, body: (fixture: ClientFixture, queue: Queue<string>) => Promise<void>) =>
  (): Promise<void> =>
    ClientFixture.run((fixture) => {
      const { brokers, clock, random, transport } = fixture.process('application').options;
      const tidemark = connect(brokers, { clock, random, transport, onError: () => undefined });
      return body(fixture, tidemark.queue<string>('jobs', { partitions }));
    });

/** Rejects jobs until this many are dead. */
async function reject(fixture: ClientFixture, queue: Queue<string>, count: number): Promise<void> {
  const worker = queue.process(() => Promise.reject(new UnrecoverableError('no address')));
  await fixture.until(async () => (await queue.counts()).dead === count);
  await worker.close();
}

/**
 * Kills all brokers when the next record of the dead-letter topic is committed. Resolves when they run again.
 */
function crashAtNextCommit(fixture: ClientFixture, also: () => void): Promise<void> {
  let restarted: Promise<void> | undefined;
  fixture.onCommitted((topic) => {
    if (topic !== 'jobs-dead' || restarted !== undefined) return;
    also();
    restarted = fixture.restartBrokers();
  });
  return fixture.until(() => restarted !== undefined).then(() => restarted);
}

describe('the redelivery of a dead letter', () => {
  it(
    'happens once for two processes, which name the original record and its dead letter',
    scenario(1, async (fixture, queue) => {
      await queue.add('mail');
      await reject(fixture, queue, 1);
      const [dead] = await queue.list('dead');
      const other = new Admin(fixture.process('operator').options);
      const results = await Promise.all([
        fixture.admin.groups.closeDeadLetters('jobs', REDELIVER, [original(0), original(9)]),
        other.groups.closeDeadLetters('jobs', REDELIVER, [dead!.record]),
      ]);
      expect(results.map(({ count }) => count)).to.have.members([0, 1]);
      expect(results[0].notOpen).to.deep.include(original(9));
      expect(await queue.counts()).to.include({ waiting: 1, dead: 0 });
      await reject(fixture, queue, 1);
      expect(await queue.resend(dead!), 'the new dead letter is another one').to.equal(false);
      expect(await fixture.values('jobs')).to.deep.equal(['"mail"']);
    }),
  );

  it(
    'leaves it open if the original record was deleted, and delivers the others @extended',
    scenario(1, async (fixture, queue) => {
      for (const data of ['deleted', 'kept']) await queue.add(data);
      await reject(fixture, queue, 2);
      await fixture.admin.topics.deleteRecords([{ topic: 'jobs', partition: 0, beforeOffset: 1 }]);
      expect(await failureOf(fixture.admin.groups.closeDeadLetters('jobs', REDELIVER, 'all'))).to.match(
        /1 dead letters of jobs were resent, but not all: .*record 0 was deleted/,
      );
      const lists = await Promise.all([queue.list('dead'), queue.list('waiting')]);
      expect(lists.map((jobs) => jobs.map(({ data }) => data))).to.deep.equal([['deleted'], ['kept']]);
    }),
  );

  it(
    'is completed without a further request if its client and the brokers crash after the decision @extended',
    scenario(1, async (fixture, queue) => {
      await queue.add('mail');
      await reject(fixture, queue, 1);
      const operator = fixture.process('operator');
      const restarted = crashAtNextCommit(fixture, () => operator.kill());
      void failureOf(new Admin(operator.options).groups.closeDeadLetters('jobs', REDELIVER, 'all'));
      await restarted;
      const done: string[] = [];
      queue.process(({ data }) => done.push(data));
      await fixture.until(() => done.length > 0);
      await fixture.pause(2_000);
      expect([done, (await queue.counts()).dead]).to.deep.equal([['mail'], 0]);
    }),
  );
});

describe('a dead job @extended', () => {
  it(
    'stays discarded if its broker has crashed just after writing its dead letter',
    scenario(1, async (fixture, queue) => {
      await queue.add('mail');
      let restarted: Promise<void> | undefined;
      // A worker that survived would make the next leader write the dead letter again at once.
      const worker = fixture.process('worker');
      const { brokers, clock, random, transport } = worker.options;
      connect(brokers, { clock, random, transport, onError: () => undefined })
        .queue('jobs')
        .process(() => {
          restarted = crashAtNextCommit(fixture, () => worker.kill());
          throw new UnrecoverableError('no address');
        });
      await fixture.until(() => restarted !== undefined);
      await restarted;
      const record = { topic: 'jobs-dead', partition: 0, offset: 0 };
      expect(await fixture.admin.queues.closeDeadJob('jobs', 'discard', { record })).to.equal(true);
      await fixture.pause(10_000);
      expect(await fixture.values('jobs-dead'), 'it was written twice').to.have.length(2);
      expect(await queue.counts()).to.include({ waiting: 0, active: 0, dead: 0 });
    }),
  );

  it(
    'from a bound topic is copied to the partition of its key, in the order of that key',
    scenario(4, async (fixture, queue) => {
      await fixture.admin.topics.create({ name: 'events', partitions: 1 });
      await queue.bind('events', { type: 'fanout' });
      const keys = ['ann', 'bob', 'cid', 'dan', 'eve'];
      const producer = new Producer(fixture.main.options);
      for (const value of ['"1"', '"2"'])
        for (const key of keys) await producer.send({ topic: 'events', key, value });
      await reject(fixture, queue, 10);
      expect(await queue.resendAll()).to.equal(10);
      const jobs = await queue.list('waiting');
      for (const key of keys) {
        const partition = partitionForKey(Buffer.from(key), 4);
        expect(
          jobs.filter((job) => job.key === key).map(({ record, data }) => [record.partition, data]),
        ).to.deep.equal([
          [partition, '1'],
          [partition, '2'],
        ]);
      }
    }),
  );
});
