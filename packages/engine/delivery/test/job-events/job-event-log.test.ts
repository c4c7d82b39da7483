// What brokers write to the event log of a queue, and the completion of a job in a transaction.
import { expect } from 'chai';
import { connect, Consumer, Producer, type QueueJob } from '@tidemark/client';
import { decodeUtf8, type PartitionIndex } from '@tidemark/core';
import { decodeJobEvent, type JobEvent } from '@tidemark/queue';
import {
  ClientFixture,
  failureOf,
  sendHeartbeatsInstead,
  type ClientProcess,
} from '@tidemark/simulation/fixtures';

const LOCK_MS = 2_000;
const ignore = (): void => undefined;

/**
 * Whether the event log has an open transaction. Its other commits have the lock and the start of the job.
 */
const isPinned = ({ hosts }: ClientFixture): boolean =>
  hosts.some(({ node }) => {
    const log = node?.replicas?.partition('jobs-job-events', 0 as PartitionIndex);
    return log !== undefined && log.lastStableOffset < log.highWatermark;
  });

function connected({ options: { brokers, clock, random, transport } }: ClientProcess) {
  return connect(brokers, { clock, random, transport, onError: ignore });
}

async function prepare(fixture: ClientFixture, attempts = 2) {
  await fixture.admin.queues.create('jobs', { attempts, backoff: 0, partitions: 1 });
  await fixture.configureGroup('jobs', { 'share.record.lock.duration.ms': `${LOCK_MS}` });
  const tidemark = connected(fixture.main);
  return { tidemark, queue: tidemark.queue<string>('jobs') };
}

async function eventsOf({ main }: ClientFixture): Promise<(JobEvent & { readonly id: string })[]> {
  const config = { 'isolation.level': 'read_committed', 'auto.offset.reset': 'earliest' } as const;
  const consumer = new Consumer({ ...main.options, config });
  await consumer.assignAll(['jobs-job-events']);
  const events: (JobEvent & { readonly id: string })[] = [];
  for (let polled; (polled = await consumer.poll({ timeoutMs: 500 })).length > 0;)
    events.push(
      ...polled
        .filter(({ key }) => key !== null)
        .map(({ key, value }) => ({ ...(decodeJobEvent(value!) as JobEvent), id: decodeUtf8(key!) })),
    );
  await consumer.close();
  return events.filter(({ type }) => type !== 'cancelling');
}

function detailOf(event: JobEvent): string {
  if (event.type === 'completed') return decodeUtf8(event.result);
  if (event.type === 'progress') return decodeUtf8(event.progress);
  if (event.type === 'log') return event.line;
  return event.type === 'cancelled' ? event.reason : 'error' in event ? event.error : '';
}

const linesOf = async (fixture: ClientFixture): Promise<string[]> =>
  (await eventsOf(fixture)).map((event) =>
    `${event.id} ${event.type} ${event.attempt} ${detailOf(event)}`.trim(),
  );

describe('the event log of a queue', () => {
  it('has the failures, reports and result of a job, and only brokers write to it', () =>
    ClientFixture.run(async (fixture) => {
      const { queue } = await prepare(fixture);
      let ended: QueueJob<string> | undefined;
      queue.process((job) => {
        const { log, progress } = job;
        log(`attempt ${job.attempt}`);
        if (job.attempt === 1) throw new RangeError('too wide');
        progress(50);
        job.progress({ done: true });
        ended = job;
        return { width: 640 };
      });
      await queue.add('photo', { id: 'a' });
      await fixture.until(() => ended);
      await fixture.pause(100);
      ended!.progress('too late');
      expect(await linesOf(fixture)).to.deep.equal([
        'a log 1 attempt 1',
        'a failed 1 too wide',
        'a log 2 attempt 2',
        'a progress 2 {"done":true}',
        'a completed 2 {"width":640}',
      ]);
      const failed = (await eventsOf(fixture))[1] as JobEvent<'failed'>;
      expect(failed.stack).to.match(/^RangeError: too wide\n.*job-event-log/);
      expect(failed.worker).to.equal('main');
      expect(failed.startedMs).to.be.above(0);
      const sending = new Producer(fixture.main.options).send({ topic: 'jobs-job-events', value: 'x' });
      expect(await failureOf(sending)).to.contain('only brokers can write');
    }));

  it('has an end for jobs that are cancelled, drained, dead or discarded @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { queue } = await prepare(fixture);
      for (const id of ['a', 'b']) await queue.add(id, { id });
      for (const id of ['c', 'd']) await queue.add(id, { id, delay: '1h' });
      for (const id of ['a', 'c']) await queue.cancel(id);
      await queue.drain({ delayed: true });
      const { id } = await queue.add('e');
      queue.process(() => new Map([[1, 2]]));
      await fixture.until(async () => (await queue.counts()).dead === 1);
      await queue.discardAll();
      expect(
        (await linesOf(fixture)).map((line) => line.replace(/the handler.*not JSON.*/, 'not JSON')),
      ).to.deep.equal([
        'a cancelled 0 cancelled',
        'c cancelled 0 cancelled',
        'd cancelled 0 cancelled',
        'b cancelled 0 drained',
        `${id} failed 1 not JSON`,
        `${id} dead 1 not JSON`,
        `${id} cancelled 1 discarded`,
      ]);
    }));

  it('limits progress, log lines and the result @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { queue } = await prepare(fixture);
      queue.process(async (job) => {
        for (let at = 1; at <= 1_200; at++) {
          job.progress(at);
          job.log('line');
          await fixture.pause(1);
        }
        return 'x'.repeat(1024 * 1024);
      });
      await queue.add('photo', { id: 'a' });
      await fixture.until(async () => (await queue.counts()).dead === 1);
      const lines = await linesOf(fixture);
      const [progress, logs] = ['progress', 'log'].map((type) =>
        lines.filter((line) => line.startsWith(`a ${type} `)),
      );
      expect(progress!.length).to.be.within(3, 10);
      expect(progress!.at(-1)).to.equal('a progress 1 1200');
      expect([logs!.length, logs!.at(-1)].join()).to.match(/^1001,.*Further lines are dropped/);
      expect(lines.at(-1)).to.match(/^a dead 1 .*has 1048578 bytes as JSON, above the limit of 1048576/);
    }));

  it('names the worker that has lost a lock, and knows the IDs of jobs after a restart @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { queue } = await prepare(fixture);
      const crashing = fixture.process('crashing');
      connected(crashing)
        .queue('jobs')
        .process(() =>
          crashing
            .pause(500)
            .then(() => crashing.kill())
            .then(() => new Promise(ignore)),
        );
      await queue.add('photo', { id: 'a' });
      await fixture.until(async () => (await queue.counts()).retrying === 1);
      let isDone = false;
      queue.process(() => fixture.restartBrokers().then(() => (isDone = true)));
      await fixture.until(async () => isDone && (await queue.counts()).active === 0);
      expect(await linesOf(fixture)).to.deep.equal([
        'a failed 1 the lock has expired, or the worker has left the group',
        'a completed 2 true',
      ]);
      expect((await eventsOf(fixture)).map((event) => (event as JobEvent<'failed'>).worker)).to.deep.equal([
        'crashing',
        'main',
      ]);
    }));

  it('completes a job whose leader has stopped before its checkpoint @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { queue } = await prepare(fixture);
      const worker = fixture.process('worker');
      let restarted: Promise<void> | undefined;
      let hasStarted = false;
      fixture.onCommitted((topic) => {
        if (topic !== 'jobs-job-events' || !hasStarted || restarted !== undefined) return;
        worker.kill();
        restarted = fixture.pause(0).then(() => fixture.restartBrokers());
      });
      connected(worker)
        .queue('jobs')
        .process(() => {
          hasStarted = true;
          return 'first';
        });
      await queue.add('photo', { id: 'a' });
      await fixture.until(() => restarted !== undefined);
      queue.process(() => 'second');
      await fixture.pause(5 * LOCK_MS);
      expect(await linesOf(fixture)).to.deep.equal(['a completed 1 "first"']);
    }));
});

describe('the transaction of a job', () => {
  it('is committed with its completion, and dropped if the handler throws', () =>
    ClientFixture.run(async (fixture) => {
      const { tidemark, queue } = await prepare(fixture);
      let ended: QueueJob<string> | undefined;
      queue.process(async (job) => {
        await tidemark.topic('effects').send(job.attempt, { transaction: job.transaction });
        await tidemark.queue('next').add(job.attempt, { transaction: job.transaction });
        if (job.attempt === 1) throw new Error('not yet');
        job.progress(100);
        ended = job;
        return 'done';
      });
      await queue.add('photo', { id: 'a' });
      await fixture.until(async () => ended && (await queue.counts()).active === 0);
      expect([await fixture.values('effects'), await fixture.values('next')]).to.deep.equal([['2'], ['2']]);
      expect(await linesOf(fixture)).to.deep.equal([
        'a failed 1 not yet',
        'a progress 2 100',
        'a completed 2 "done"',
      ]);
      expect(await failureOf(queue.add('late', { transaction: ended!.transaction }))).to.contain('has ended');
    }));

  it('cannot be committed by a worker that has lost the job @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { tidemark, queue } = await prepare(fixture, 5);
      const slow = connected(fixture.process('slow'));
      let resume: (() => void) | undefined;
      slow.queue('jobs').process(async ({ transaction }) => {
        await slow.topic('effects').send('slow', { transaction });
        fixture.isolate('slow');
        await new Promise<void>((resolve) => (resume = resolve));
      });
      await queue.add('photo', { id: 'a' });
      await fixture.until(() => resume);
      queue.process(async ({ transaction }) => {
        fixture.network.heal();
        resume!();
        await fixture.pause(5_000);
        await tidemark.topic('effects').send('second', { transaction });
      });
      await fixture.until(
        async () => (await queue.counts()).active === 0 && (await linesOf(fixture)).length > 0,
      );
      expect(await fixture.values('effects')).to.deep.equal(['"second"']);
    }));

  it('is not committed after its job was cancelled', () =>
    ClientFixture.run(async (fixture) => {
      const { tidemark, queue } = await prepare(fixture);
      let outcome: string | undefined;
      queue.process(async (job) => {
        await tidemark.topic('effects').send('first', { transaction: job.transaction });
        outcome = await queue.cancel(job.id);
        job.log('cancelled');
      });
      await queue.add('photo', { id: 'a' });
      await fixture.until(async () => outcome !== undefined && (await queue.counts()).active === 0);
      expect([outcome, await fixture.values('effects'), await linesOf(fixture)]).to.deep.equal([
        'cancelled',
        [],
        ['a cancelled 0 cancelled'],
      ]);
    }));

  it('does not hold up the readers of its topics after its queue was deleted @extended', () =>
    ClientFixture.run(async (fixture) => {
      const tidemark = connected(fixture.main);
      const [queue, next] = [tidemark.queue('jobs'), tidemark.queue('next')];
      next.process(ignore);
      let hasReturned = false;
      queue.process(async ({ transaction }) => {
        await fixture.admin.queues.delete('jobs');
        await next.add('lost', { transaction });
        hasReturned = true;
      });
      await queue.add('photo');
      await fixture.until(() => hasReturned);
      await fixture.pause(1_000);
      await next.request('other', { timeout: '3s' });
      expect(await fixture.values('next')).to.deep.equal(['"other"']);
    }));

  it('stops waiting for a full queue when its job is cancelled @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { tidemark, queue } = await prepare(fixture);
      const full = tidemark.queue('full', { maxBacklog: { jobs: 1 } });
      await full.add('first');
      await fixture.pause(1_000);
      queue.process(({ id, transaction }) => (id === 'a' ? full.add('second', { transaction }) : 'done'));
      for (const id of ['a', 'b']) await queue.add('photo', { id });
      await fixture.pause(3_000);
      expect(await queue.cancel('a')).to.equal('cancelled');
      expect(await queue.wait('b', { timeout: '5s' })).to.equal('done');
      expect(await fixture.values('full')).to.deep.equal(['"first"']);
    }));

  for (const [ending, outcome, effects, end] of [
    ['committed', 'finished', ['"first"'], 'completed'],
    ['aborted @extended', 'cancelled', [], 'cancelled'],
  ] as const) {
    it(`makes a cancellation wait until it is ${ending}`, () =>
      ClientFixture.run(async (fixture) => {
        const { queue } = await prepare(fixture);
        let cancelling: Promise<string> | undefined;
        fixture.onCommitted((topic) => {
          if (topic !== 'jobs-job-events' || cancelling !== undefined || !isPinned(fixture)) return;
          fixture.isolate('worker');
          cancelling = queue.cancel('a');
        });
        const worker = connected(fixture.process('worker'));
        worker
          .queue('jobs')
          .process(({ transaction }) => worker.topic('effects').send('first', { transaction }));
        await queue.add('photo', { id: 'a' });
        await fixture.until(() => cancelling !== undefined);
        await fixture.pause(1_000);
        if (end === 'completed') fixture.network.heal();
        expect(await cancelling).to.equal(outcome);
        fixture.network.heal();
        await fixture.pause(5_000);
        expect(await fixture.values('effects')).to.deep.equal(effects);
        const types = (await eventsOf(fixture)).map(({ type }) => type);
        expect(types.filter((type) => type !== 'failed')).to.deep.equal([end]);
      }));
  }

  it('holds its job through the end of the lock, a drain and a restart, until it is aborted @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { tidemark, queue } = await prepare(fixture, 5);
      const worker = fixture.process('worker');
      let pinnedMs: number | undefined;
      fixture.onCommitted((topic) => {
        if (topic !== 'jobs-job-events' || pinnedMs !== undefined || !isPinned(fixture)) return;
        pinnedMs = fixture.nowMs;
        worker.kill();
      });
      const first = connected(worker);
      first.queue('jobs').process(async ({ transaction }) => {
        // The attempt counts only after the worker has reported its start.
        await worker.pause(200);
        await first.topic('effects').send('first', { transaction });
      });
      await queue.add('photo', { id: 'a' });
      await fixture.until(() => pinnedMs);
      void sendHeartbeatsInstead(fixture);
      let startedMs: number | undefined;
      queue.process(async ({ transaction }) => {
        startedMs = fixture.nowMs;
        await tidemark.topic('effects').send('second', { transaction });
      });
      await fixture.pause(LOCK_MS + 500);
      await queue.drain();
      await fixture.restartBrokers();
      await fixture.until(async () => startedMs && (await queue.counts()).active === 0);
      expect(startedMs! - pinnedMs!, 'the timeout of the transaction').to.be.above(9_000);
      expect(await fixture.values('effects')).to.deep.equal(['"second"']);
      expect((await linesOf(fixture)).filter((line) => !line.includes('failed'))).to.deep.equal([
        'a completed 2',
      ]);
    }));
});
