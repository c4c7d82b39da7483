// Job IDs of `Queue` together with dead jobs, counts, schedules and the offsets of the group.
import { expect } from 'chai';
import { connect, Producer, UnrecoverableError, type Queue, type Tidemark } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

const scenario = (body: (fixture: ClientFixture, tidemark: Tidemark) => Promise<void>) => (): Promise<void> =>
  ClientFixture.run((fixture) => {
    const { brokers, clock, random, transport } = fixture.process('application').options;
    return body(fixture, connect(brokers, { clock, random, transport, onError: () => undefined }));
  });

/** Rejects jobs until this many are dead. */
async function reject(fixture: ClientFixture, queue: Queue<string>, count: number): Promise<void> {
  const worker = queue.process(() => Promise.reject(new UnrecoverableError('no address')));
  await fixture.until(async () => (await queue.counts()).dead === count);
  await worker.close();
}

describe('a resend @extended', () => {
  it(
    'is completed without a further request if its client and the brokers crash after the decision',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs');
      await queue.add('rejected');
      await reject(fixture, queue, 1);
      const operator = fixture.process('operator');
      let restarted: Promise<void> | undefined;
      fixture.onCommitted((topic) => {
        if (topic !== 'jobs-dead' || restarted !== undefined) return;
        operator.kill();
        restarted = fixture.restartBrokers();
      });
      void failureOf(new Admin(operator.options).queues.closeDeadJobs('jobs', 'resend'));
      await fixture.until(() => restarted !== undefined);
      const done: string[] = [];
      queue.process(({ data }) => done.push(data));
      await fixture.until(() => done.length > 0);
      expect(done).to.deep.equal(['rejected']);
    }),
  );
});

describe('job IDs with other features @extended', () => {
  it(
    'are not given to a second unfinished job by a resend',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs', { deduplicationWindow: 0 });
      for (const count of [1, 2]) {
        await queue.add(`dead ${count}`, { id: 'x' });
        await reject(fixture, queue, count);
      }
      await queue.add('new', { id: 'x' });
      expect(await failureOf(queue.resendAll())).to.match(/0 dead jobs.*an unfinished job has its ID "x"/);
      expect(await queue.cancel('x')).to.equal('cancelled');
      expect(await failureOf(queue.resendAll())).to.include('1 dead jobs of jobs were resent');
      expect(await queue.find('x')).to.include({ data: 'dead 1', state: 'waiting' });
      expect(await queue.cancel('x')).to.equal('cancelled');
      expect(await queue.counts()).to.include({ waiting: 0, dead: 1 });
      expect(await queue.resendAll()).to.equal(1);
    }),
  );

  it(
    'lead to a delayed job after a restart, and not to its finished predecessor in another partition',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs', { partitions: 2, deduplicationWindow: '10s' });
      await queue.add('rejected');
      const producer = new Producer(fixture.main.options);
      const record = { topic: 'jobs', value: '""', headers: { 'tidemark.job.id': 'x' } };
      await producer.send({ ...record, partition: 0, delayMs: 10_000 });
      await fixture.pause(10_000);
      await reject(fixture, queue, 2);
      await producer.send({ ...record, partition: 1, delayMs: 3_600_000 });
      await fixture.restartBrokers();
      expect(await queue.cancel('x')).to.equal('cancelled');
    }),
  );

  it(
    'leave exact counts after duplicates, and after a cancellation behind an open transaction',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs');
      await queue.add('rejected');
      await reject(fixture, queue, 1);
      await Promise.all(['a', 'b', 'c', 'a', 'b'].map((id) => queue.add(id, { id })));
      await queue.cancel('a');
      expect(await queue.counts()).to.include({ waiting: 2 });
      const producer = new Producer({ ...fixture.main.options, config: { 'transactional.id': 'open' } });
      await producer.transaction(async (transaction) => {
        await transaction.send({ topic: 'jobs', value: '"committed"' });
        for (const id of ['d', 'e']) await queue.add(id, { id });
        expect(await queue.cancel('e')).to.equal('cancelled');
        expect(await queue.counts()).to.deep.equal({
          waiting: 3,
          delayed: 0,
          active: 0,
          retrying: 0,
          dead: 1,
        });
        expect((await queue.list('waiting')).map(({ id }) => id)).to.deep.equal(['b', 'c', 'd']);
      });
      await fixture.restartBrokers();
      const done: string[] = [];
      queue.process(({ data }) => done.push(data));
      await queue.add('last');
      await fixture.until(() => done.includes('last'));
      expect(done).to.deep.equal(['b', 'c', 'committed', 'd', 'last']);
    }),
  );

  it(
    'follow a change of the offsets of the group',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs');
      await queue.add('rejected', { id: 'x' });
      await reject(fixture, queue, 1);
      await fixture.admin.groups.alterShareOffsets('jobs', [{ topic: 'jobs', partition: 0, startOffset: 0 }]);
      expect(await queue.cancel('x')).to.equal('cancelled');
    }),
  );

  it(
    'cannot be repeated by a schedule, or get an owner from an anonymous client',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs');
      const cron = queue.cron('often', '* * * * *', '', { headers: { 'tidemark.job.id': 'x' } });
      expect(await failureOf(cron)).to.include('remove the header tidemark.job.id');
      await queue.add('', { id: 'x', headers: { 'tidemark.job.owner': 'User:bob' } });
      const [record] = await fixture.records('jobs');
      expect(new TextDecoder().decode(record!.header('tidemark.job.owner'))).to.equal('User:ANONYMOUS');
    }),
  );

  it(
    'do not make a job too large for a resend by adding its owner',
    scenario(async (fixture, tidemark) => {
      await fixture.admin.topics.createMany([{ name: 'jobs', configs: { 'max.message.bytes': '300' } }]);
      await fixture.admin.queues.create('jobs', {}, { adopt: true });
      const queue = tidemark.queue<string>('jobs');
      await queue.add('x'.repeat(189), { id: 'x', headers: { 'tidemark.job.owner': '?' } });
      await reject(fixture, queue, 1);
      expect(await queue.resendAll()).to.equal(1);
    }),
  );
});
