// Reading the results, histories and events of jobs.
import { expect } from 'chai';
import { connect, HandlerError, UnrecoverableError, type JobEvent, type Tidemark } from '@tidemark/client';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

type Connect = (name: string) => Tidemark;

const scenario = (body: (fixture: ClientFixture, app: Connect) => Promise<void>) => (): Promise<void> =>
  ClientFixture.run(async (fixture) => {
    const clients: Tidemark[] = [];
    await body(fixture, (name) => {
      const { brokers, clock, random, transport } = fixture.process(name).options;
      clients.push(connect(brokers, { clock, random, transport, onError: () => undefined }));
      return clients.at(-1)!;
    });
    await Promise.all(clients.map((client) => client.close({ timeout: 0 })));
  });

async function collect(events: AsyncIterable<JobEvent>, into: JobEvent[] = []): Promise<JobEvent[]> {
  for await (const event of events) into.push(event);
  return into;
}

async function killLeader(fixture: ClientFixture, topic: string): Promise<void> {
  const { leaderId } = (await fixture.admin.topics.describe(topic)).partitions[0]!;
  const host = fixture.hosts.find(({ id }) => id === leaderId)!;
  host.end('kill');
  await fixture.pause(1_000);
  host.start();
}

describe('find', () => {
  it(
    'has the result and the history of a job, also after a restart of all brokers',
    scenario(async (fixture, app) => {
      const queue = app('app').queue<string, string>('jobs', { attempts: 2, backoff: '20s' });
      const { id } = await queue.add('tea');
      queue.process(async (job) => {
        job.log(`attempt ${job.attempt}`);
        job.progress(job.attempt);
        await fixture.pause(500);
        if (job.attempt === 1) throw new RangeError('too hot');
        return 'done';
      });
      await fixture.until(async () => (await queue.find(id))!.failures.length === 1);
      await fixture.restartBrokers();
      expect((await queue.list('retrying')).map((job) => job.lastError)).to.deep.equal(['too hot']);
      expect(await queue.find(id)).to.include({ state: 'retrying', progress: 1, lastError: 'too hot' });
      expect(await app('other').queue('jobs').wait(id)).to.equal('done');
      const job = (await queue.find(id))!;
      expect(job).to.include({ state: 'completed', data: 'tea', result: 'done', attempts: 2, progress: 2 });
      expect(job.failures[0]!.stack).to.contain('RangeError: too hot');
      expect(job.logs.map(({ line }) => line)).to.deep.equal(['attempt 1', 'attempt 2']);
      expect(job.finishedAt!.getTime() - job.startedAt!.getTime()).to.be.within(450, 700);
      expect(await queue.find('unknown')).to.equal(undefined);
    }),
  );

  it(
    'has the stacks of the causes of a failure, also if they form a cycle',
    scenario(async (_, app) => {
      const queue = app('app').queue('jobs', { attempts: 1 });
      const cause = Object.assign(new RangeError('too hot'), { stack: 'RangeError: too hot\n    at boil' });
      const error = new TypeError('no tea', { cause });
      cause.cause = error;
      queue.process(() => Promise.reject(error));
      const { id } = await queue.add('tea');
      expect(await queue.wait(id).catch((thrown: unknown) => thrown)).to.include({ errorName: 'TypeError' });
      const { failures } = (await queue.find(id))!;
      expect(failures[0]!.stack).to.equal(`${error.stack!}\nCaused by: ${cause.stack}`);
    }),
  );

  it(
    'never loses sight of a job while it ends @extended',
    scenario(async (fixture, app) => {
      const queue = app('app').queue<number>('jobs', { deduplicationWindow: 0 });
      queue.process(async ({ data }) => {
        await fixture.pause(20 + data);
        if (data % 4 > 1) throw new UnrecoverableError('no');
      });
      for (let data = 0; data < 24; data++) {
        const { id } = await queue.add(data, { id: data % 2 === 0 ? undefined : `job-${data}` });
        const last = data % 4 > 1 ? 'dead' : 'completed';
        const watchers = [0, 1, 2].map(async (delayMs) => {
          await fixture.pause(delayMs);
          for (let state: string | undefined; state !== last;) {
            state = (await queue.find(id))?.state;
            expect(state).to.be.oneOf(['waiting', 'active', last]);
          }
        });
        await Promise.all(watchers);
      }
      const first = await queue.list('completed', { limit: 5 });
      const rest = await queue.list('completed', { after: first.at(-1) });
      expect([first.length, new Set([...first, ...rest].map(({ id }) => id)).size]).to.deep.equal([5, 12]);
    }),
  );

  it(
    'has the dead letter of a job that has just died, so that it can be discarded @extended',
    scenario(async (fixture, app) => {
      const queue = app('app').queue('jobs', { attempts: 1 });
      queue.process(() => new Error('no'));
      for (const from of fixture.hosts) for (const to of fixture.hosts) fixture.slowDown(from, to, 10);
      for (const own of ['a', undefined, 'b', undefined]) {
        const { id } = await queue.add(1, { id: own });
        await failureOf(queue.wait(id));
        expect(await queue.discard(id), id).to.equal(true);
      }
    }),
  );

  it(
    'reports a job as dead while its dead letter cannot be written @extended',
    scenario(async (fixture, app) => {
      const tidemark = app('app');
      await fixture.admin.queues.create('jobs', { attempts: 1, deduplicationWindow: 0 });
      await fixture.configureTopic('jobs-dead', { 'max.message.bytes': '100' });
      const queue = tidemark.queue('jobs');
      queue.process(() => new Error('no'));
      await tidemark.addFlow({ queue, id: 'root', children: [{ queue, id: 'a' }] });
      await failureOf(queue.wait('a'));
      expect(await queue.find('a')).to.include({ state: 'dead', lastError: 'no' });
      expect(await failureOf(queue.resend('a'))).to.contain('its dead letter is paused');
      expect((await queue.find('root'))!.children!.waitingFor).to.deep.equal([
        { queue: 'jobs', id: 'a', state: 'dead', lastError: 'no' },
      ]);
    }),
  );
});

describe('wait', () => {
  it(
    'waits for the current job of an ID that is used again @extended',
    scenario(async (fixture, app) => {
      const queue = app('app').queue<number, number>('jobs', { deduplicationWindow: 0, partitions: 2 });
      queue.process(({ data }) => fixture.pause(100).then(() => data));
      for (const data of [1, 2, 3]) {
        await queue.add(data, { id: 'x', delay: data === 2 ? '2s' : undefined });
        expect([await queue.wait('x'), await queue.wait('x')]).to.deep.equal([data, data]);
      }
    }),
  );

  it(
    'says why a job has no result @extended',
    scenario(async (fixture, app) => {
      const queue = app('app').queue<string>('jobs');
      expect(await failureOf(queue.wait('x'))).to.contain('RESOURCE_NOT_FOUND');
      const add = async (data: string, delay?: number) => (await queue.add(data, { delay })).id;
      const [cancelled, delayed, drained] = [await add('a'), await add('b', 60_000), await add('c')];
      expect(await failureOf(queue.wait(drained, { timeout: '3s' }))).to.contain(
        'did not end within 3000 ms',
      );
      const waits = [cancelled, delayed, drained, 'x', `${drained}9`].map((id) => failureOf(queue.wait(id)));
      await Promise.all([queue.cancel(cancelled), queue.cancel(delayed)]);
      await queue.drain();
      const reasons = (await Promise.all(waits)).map(
        (text) => /was (cancelled|drained)|no job/.exec(text)?.[0],
      );
      expect(reasons).to.deep.equal(['was cancelled', 'was cancelled', 'was drained', 'no job', 'no job']);
      expect(await queue.find(drained)).to.include({
        state: 'cancelled',
        cancelReason: 'drained',
        data: 'c',
      });

      const dying = await add('d');
      const worker = queue.process(() => Promise.reject(new UnrecoverableError('sold out')));
      const error = await queue.wait(dying).catch((thrown: unknown) => thrown);
      expect(error).to.be.instanceOf(HandlerError).and.include({ message: 'sold out' });
      await worker.close();
      await fixture.until(async () => (await queue.resendAll()) === 1);
      const stop = new AbortController();
      const [aborted, resent] = [
        failureOf(queue.wait(dying, { signal: stop.signal })),
        failureOf(queue.wait(dying)),
      ];
      await fixture.pause(5_000);
      stop.abort(new Error('enough'));
      await fixture.admin.queues.delete('jobs');
      expect(await aborted).to.contain('enough');
      expect(await resent).to.contain('RESOURCE_NOT_FOUND');
    }),
  );

  it(
    'serves many calls with large results through a failover @extended',
    scenario(async (fixture, app) => {
      const queue = app('app').queue<number, string>('jobs');
      const resultOf = (data: number): string => `${data}`.padEnd(data % 100 === 0 ? 200_000 : 0, '.');
      const added = await Promise.all(Array.from({ length: 1_500 }, (_, data) => queue.add(data)));
      const waits = Promise.all(added.map(({ id }) => queue.wait(id)));
      queue.process(({ data }) => fixture.pause(100).then(() => resultOf(data)), { concurrency: 200 });
      await fixture.pause(500);
      await killLeader(fixture, 'jobs-job-events');
      expect((await waits).every((result, data) => result === resultOf(data))).to.equal(true);
      const again = await Promise.all(added.map(({ id }) => queue.wait(id)));
      expect(again.every((result, data) => result === resultOf(data))).to.equal(true);
    }),
  );
});

describe('events', () => {
  it(
    'follow one job from its first event to its final one @extended',
    scenario(async (_fixture, app) => {
      const queue = app('app').queue<number>('jobs', { attempts: 2, backoff: 0, deduplicationWindow: 0 });
      queue.process((job) => {
        if (job.attempt <= job.data) throw new Error('no');
      });
      for (const [data, ...types] of [
        [2, 'failed', 'failed', 'dead'],
        [1, 'failed', 'completed'],
      ] as const) {
        await queue.add(data, { id: 'x' });
        // While the job runs, and after its end.
        for (let round = 0; round < 2; round++)
          expect((await collect(queue.events({ id: 'x' }))).map(({ type }) => type)).to.deep.equal(types);
      }
      expect(await failureOf(collect(queue.events({ id: 'y' })))).to.contain('no job with the ID y');
    }),
  );

  it(
    'miss nothing after the call, although the listener is cut off and the leader fails @extended',
    scenario(async (fixture, app) => {
      const [listener, queue] = [app('listener').queue('jobs'), app('app').queue<number>('jobs')];
      const stop = new AbortController();
      const seen: JobEvent[] = [];
      const events = listener.events({ signal: stop.signal });
      const { id } = await listener.add(0);
      const listening = collect(events, seen);
      fixture.isolate('listener');
      queue.process(() => undefined);
      const ids = [id, (await queue.add(1)).id];
      await killLeader(fixture, 'jobs-job-events');
      ids.push((await queue.add(2)).id);
      await fixture.pause(15_000);
      fixture.network.heal();
      await fixture.until(() => seen.length === 3);
      stop.abort();
      expect((await listening).map((event) => event.id)).to.have.members(ids);

      const firstAfter = async (after: string) => {
        for await (const event of queue.events({ after })) return event;
        return undefined;
      };
      expect(await firstAfter(seen[0]!.position)).to.deep.equal(seen[1]);
      const second = {
        topic: 'jobs-job-events',
        partition: 0,
        beforeOffset: Number.parseInt(seen[1]!.position),
      };
      await fixture.admin.topics.deleteRecords([second]);
      const gap = (await firstAfter(seen[0]!.position))!;
      expect([gap.type, await firstAfter(gap.position)]).to.deep.equal(['gap', seen[2]]);
      expect(await queue.find(seen[0]!.id!)).to.equal(undefined);
      await fixture.admin.queues.delete('jobs');
      await queue.add(3);
      expect(await firstAfter(seen[2]!.position)).to.include({ type: 'gap' });
    }),
  );
});

describe('a dead job whose events were deleted', () => {
  it(
    'is found by wait and by a listener, and has its result after a resend @extended',
    scenario(async (fixture, app) => {
      const queue = app('app').queue('jobs', { attempts: 1, deduplicationWindow: 0 });
      const added = [await queue.add(1), await queue.add(2, { id: 'named' })];
      let runs = 0;
      queue.process(() => (++runs > 2 ? 'done' : Promise.reject(new Error('broken'))));
      await fixture.until(async () => (await queue.counts()).dead === 2);
      const beforeOffset = Number.parseInt(await queue.events().ready, 10);
      await fixture.pause(10_000);
      await fixture.admin.topics.deleteRecords([{ topic: 'jobs-job-events', partition: 0, beforeOffset }]);
      for (const { id } of added) {
        expect((await queue.find(id))!.failures).to.deep.equal([]);
        expect(await failureOf(queue.wait(id))).to.equal('HandlerError: broken');
        const [event] = await collect(queue.events({ id }));
        expect(event).to.include({ type: 'dead', id, reason: 'deliveries exhausted', error: 'broken' });
        await queue.resend(id);
        expect(await queue.wait(id)).to.equal('done');
      }
    }),
  );
});

describe('a result that JSON would empty', () => {
  it(
    'makes its job dead after one run @extended',
    scenario(async (_, app) => {
      const queue = app('app').queue('jobs');
      queue.process(() => ({ sizes: new Map([[1, 2]]) }));
      const { id } = await queue.add(1);
      expect(await failureOf(queue.wait(id))).to.include('"sizes" is a Map');
      expect(await queue.find(id)).to.include({ state: 'dead', attempts: 1 });
    }),
  );
});

describe('a request whose handler throws @extended', () => {
  it(
    'becomes a dead letter only if its caller has left',
    scenario(async (fixture, app) => {
      const [caller, queue] = [app('caller'), app('worker').queue<number>('jobs')];
      queue.process(({ data }) => fixture.pause(data).then(() => Promise.reject(new Error(`after ${data}`))));
      expect(await failureOf(caller.queue('jobs').request(0))).to.equal('HandlerError: after 0');
      const left = failureOf(caller.queue('jobs').request(8_000, { timeout: '1m' }));
      await fixture.pause(500);
      await caller.close();
      expect(await left).to.contain('closed');
      await fixture.pause(10_000);
      expect((await queue.list('dead')).map(({ lastError }) => lastError)).to.deep.equal(['after 8000']);
    }),
  );
});
