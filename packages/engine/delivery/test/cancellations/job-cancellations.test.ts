// A job has the event `cancelled` once if it was cancelled, and otherwise not, wherever the brokers crash.
import { expect } from 'chai';
import { connect, UnrecoverableError, type AddOptions, type Queue } from '@tidemark/client';
import { ClientFixture, crashAtCommit, failureOf } from '@tidemark/simulation/fixtures';

async function setUp(fixture: ClientFixture) {
  const { brokers, clock, random, transport } = fixture.main.options;
  const tidemark = connect(brokers, { clock, random, transport, onError: () => undefined });
  await fixture.admin.queues.create('jobs', { partitions: 1, deduplicationWindow: 0 });
  const queue = tidemark.queue<string>('jobs');
  const ends: string[] = [];
  const events = queue.events();
  await events.ready;
  const listen = async (): Promise<void> => {
    for await (const { id, type } of events) if (id === 'x' && type !== 'failed') ends.push(type);
  };
  void failureOf(listen());
  const work = () =>
    queue.process(({ data }) => {
      if (data === 'bad') throw new UnrecoverableError('no');
    });
  const crashAt = (topic: string, act: (queue: Queue) => Promise<unknown>) =>
    crashAtCommit(fixture, topic, (operator) => act(operator.queue('jobs')));
  return { fixture, queue, ends, work, crashAt };
}

const scenario = (test: (app: Awaited<ReturnType<typeof setUp>>) => Promise<void>) => () =>
  ClientFixture.run(async (fixture) => test(await setUp(fixture)));

const cancel = (queue: Pick<Queue, 'cancel'>) => queue.cancel('x');

describe('the final event of a cancelled job', () => {
  const cases: readonly (readonly [string, AddOptions, string, (queue: Queue) => Promise<unknown>])[] = [
    ['a waiting job is cancelled', {}, '__share_group_state', cancel],
    ['a delayed job is cancelled @extended', { delay: '1h' }, '__schedules', cancel],
    [
      'a delayed job is drained @extended',
      { delay: '1h' },
      '__schedules',
      (queue) => queue.drain({ delayed: true }),
    ],
    [
      'a job is replaced @extended',
      {},
      '__share_group_state',
      (queue) => queue.add('b', { id: 'x', debounce: '1h' }),
    ],
  ];
  for (const [what, options, topic, act] of cases) {
    it(
      `is written once after a crash while ${what}`,
      scenario(async ({ fixture, queue, ends, crashAt }) => {
        await queue.add('a', { id: 'x', ...options });
        await crashAt(topic, act);
        await fixture.until(() => ends.length > 0);
        await fixture.restartBrokers();
        await fixture.pause(10_000);
        expect(ends).to.deep.equal(['cancelled']);
      }),
    );
  }

  for (const [when, topic, expected] of [
    ['after', 'jobs-dead', ['dead', 'cancelled']],
    ['before', 'jobs-job-events', ['dead']],
  ] as const) {
    it(
      `agrees with the list of dead jobs after a crash ${when} a discard is stored @extended`,
      scenario(async ({ fixture, queue, ends, work, crashAt }) => {
        work();
        await queue.add('bad', { id: 'x' });
        await crashAt(topic, (each) => each.discardAll());
        await fixture.pause(15_000);
        expect(ends).to.deep.equal(expected);
        expect(await queue.discardAll()).to.equal(2 - expected.length);
        await fixture.pause(35_000);
        expect(ends).to.deep.equal(['dead', 'cancelled']);
      }),
    );
  }

  it(
    'is not written for a job that has run after its cancellation was only announced @extended',
    scenario(async ({ fixture, queue, ends, work, crashAt }) => {
      await queue.add('a', { id: 'x' });
      await crashAt('jobs-job-events', cancel);
      work();
      await queue.wait('x');
      await queue.add('again', { id: 'x' });
      await fixture.pause(35_000);
      await fixture.restartBrokers();
      await fixture.pause(10_000);
      expect(ends).to.deep.equal(['completed', 'completed']);
    }),
  );

  it(
    'is written once if several callers cancel the job, also after a restart @extended',
    scenario(async ({ fixture, queue, ends }) => {
      await queue.add('a', { id: 'x', delay: '1h' });
      const { record } = (await queue.find('x'))!;
      await Promise.all([cancel(queue), cancel(queue), fixture.admin.schedules.cancel(record)]);
      await fixture.restartBrokers();
      await fixture.admin.schedules.cancel(record);
      await fixture.pause(5_000);
      expect(ends).to.deep.equal(['cancelled']);
    }),
  );
});
