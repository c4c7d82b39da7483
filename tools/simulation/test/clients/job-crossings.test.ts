// Job IDs of `Queue` together with dead jobs, counts, schedules and the offsets of the group.
import { Admin, connect, Producer, UnrecoverableError, type Queue, type Tidemark } from '@tidemark/client';
import { expect } from 'chai';
import { ClientScene, failureOf } from './client-scene.ts';

const story = (body: (scene: ClientScene, tidemark: Tidemark) => Promise<void>) => (): Promise<void> =>
  ClientScene.run((scene) => {
    const { brokers, clock, random, transport } = scene.process('application').options;
    return body(scene, connect(brokers, { clock, random, transport, onError: () => undefined }));
  });

/** Rejects jobs until this many are dead. */
async function reject(scene: ClientScene, queue: Queue<string>, count: number): Promise<void> {
  const worker = queue.process(() => Promise.reject(new UnrecoverableError('no address')));
  await scene.until(async () => (await queue.counts()).dead === count);
  await worker.close();
}

describe('a resend', () => {
  it(
    'is completed without a further request if its client and the brokers crash after the decision',
    story(async (scene, tidemark) => {
      const queue = tidemark.queue<string>('jobs');
      await queue.add('rejected');
      await reject(scene, queue, 1);
      const operator = scene.process('operator');
      let restarted: Promise<void> | undefined;
      scene.onCommitted((topic) => {
        if (topic !== 'jobs-dead' || restarted !== undefined) return;
        operator.kill();
        restarted = scene.restartBrokers();
      });
      void failureOf(new Admin(operator.options).jobs.closeAll('jobs', 'resend'));
      await scene.until(() => restarted !== undefined);
      const done: string[] = [];
      queue.process(({ data }) => done.push(data));
      await scene.until(() => done.length > 0);
      expect(done).to.deep.equal(['rejected']);
    }),
  );
});

describe('job IDs with other features', () => {
  it(
    'are not given to a second unfinished job by a resend, also in a recreated topic',
    story(async (scene, tidemark) => {
      const queue = tidemark.queue<string>('jobs', { deduplicationWindow: 0 });
      for (const count of [1, 2]) {
        await queue.add(`dead ${count}`, { id: 'x' });
        await reject(scene, queue, count);
      }
      await queue.add('new', { id: 'x' });
      expect(await failureOf(queue.resendAll())).to.match(/0 dead jobs.*an unfinished job has its ID "x"/);
      await scene.admin.deleteTopic('jobs');
      await scene.admin.createTopics([{ name: 'jobs' }]);
      expect(await failureOf(queue.resendAll())).to.include('1 dead jobs of jobs were resent');
      expect(await queue.find('x')).to.include({ data: 'dead 1', state: 'waiting' });
      expect(await queue.cancel('x')).to.equal('cancelled');
      expect(await queue.counts()).to.include({ waiting: 0, dead: 1 });
      expect(await queue.resendAll()).to.equal(1);
    }),
  );

  it(
    'lead to a delayed job after a restart, and not to its finished predecessor in another partition',
    story(async (scene, tidemark) => {
      const queue = tidemark.queue<string>('jobs', { partitions: 2, deduplicationWindow: '10s' });
      await queue.add('rejected');
      const producer = new Producer(scene.main.options);
      const record = { topic: 'jobs', value: '""', headers: { 'tidemark.job.id': 'x' } };
      await producer.send({ ...record, partition: 0, delayMs: 10_000 });
      await scene.pause(10_000);
      await reject(scene, queue, 2);
      await producer.send({ ...record, partition: 1, delayMs: 3_600_000 });
      await scene.restartBrokers();
      expect(await queue.cancel('x')).to.equal('cancelled');
    }),
  );

  it(
    'leave exact counts after duplicates, and after a cancellation behind an open transaction',
    story(async (scene, tidemark) => {
      const queue = tidemark.queue<string>('jobs');
      await queue.add('rejected');
      await reject(scene, queue, 1);
      await Promise.all(['a', 'b', 'c', 'a', 'b'].map((id) => queue.add(id, { id })));
      await queue.cancel('a');
      expect(await queue.counts()).to.include({ waiting: 2 });
      const producer = new Producer({ ...scene.main.options, config: { 'transactional.id': 'open' } });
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
      await scene.restartBrokers();
      const done: string[] = [];
      queue.process(({ data }) => done.push(data));
      await queue.add('last');
      await scene.until(() => done.includes('last'));
      expect(done).to.deep.equal(['b', 'c', 'committed', 'd', 'last']);
    }),
  );

  it(
    'follow a change of the offsets of the group',
    story(async (scene, tidemark) => {
      const queue = tidemark.queue<string>('jobs');
      await queue.add('rejected', { id: 'x' });
      await reject(scene, queue, 1);
      await scene.admin.alterShareGroupOffsets('jobs', [{ topic: 'jobs', partition: 0, startOffset: 0 }]);
      expect(await queue.cancel('x')).to.equal('cancelled');
    }),
  );

  it(
    'cannot be repeated by a schedule, or get an owner from an anonymous client',
    story(async (scene, tidemark) => {
      const queue = tidemark.queue<string>('jobs');
      const cron = queue.cron('often', '* * * * *', '', { headers: { 'tidemark.job.id': 'x' } });
      expect(await failureOf(cron)).to.include('remove the header tidemark.job.id');
      await queue.add('', { id: 'x', headers: { 'tidemark.job.owner': 'User:bob' } });
      const [record] = await scene.records('jobs');
      expect(new TextDecoder().decode(record!.header('tidemark.job.owner'))).to.equal('User:ANONYMOUS');
    }),
  );

  it(
    'do not make a job too large for a resend by adding its owner',
    story(async (scene, tidemark) => {
      await scene.admin.createTopics([{ name: 'jobs', configs: { 'max.message.bytes': '300' } }]);
      const queue = tidemark.queue<string>('jobs');
      await queue.add('x'.repeat(189), { id: 'x', headers: { 'tidemark.job.owner': '?' } });
      await reject(scene, queue, 1);
      expect(await queue.resendAll()).to.equal(1);
    }),
  );
});
