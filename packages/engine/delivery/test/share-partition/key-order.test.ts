// Jobs with the same key run one after the other, however they get into the queue.
import { expect } from 'chai';
import { connect, partitionForKey, Producer, UnrecoverableError, type Queue } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { ClientFixture } from '@tidemark/simulation/fixtures';

const PARTITIONS = 4;
const KEY = 'ann';
const OWN = partitionForKey(Buffer.from(KEY), PARTITIONS);
const OTHER = (OWN + 1) % PARTITIONS;

const scenario =
  (body: (fixture: ClientFixture, queue: Queue<string>) => Promise<void>) => (): Promise<void> =>
    ClientFixture.run((fixture) => {
      const { brokers, clock, random, transport } = fixture.process('application').options;
      const tidemark = connect(brokers, { clock, random, transport, onError: () => undefined });
      return body(fixture, tidemark.queue<string>('jobs', { partitions: PARTITIONS, backoff: 500 }));
    });

/**
 * Starts two workers whose jobs take a second. Returns a list that gets `+DATA` when a job starts, and
 * `-DATA` when it ends.
 */
function work(fixture: ClientFixture, queue: Queue<string>, end?: (data: string) => void): string[] {
  const events: string[] = [];
  const handler = async ({ data }: { readonly data: string }): Promise<void> => {
    events.push(`+${data}`);
    await fixture.pause(1_000);
    events.push(`-${data}`);
    end?.(data);
  };
  for (let count = 0; count < 2; count++) queue.process(handler, { concurrency: 4 });
  return events;
}

async function expectRuns(fixture: ClientFixture, events: string[], runs: readonly string[]): Promise<void> {
  await fixture.until(() => events.length >= 2 * runs.length);
  expect(events).to.deep.equal(runs.flatMap((data) => [`+${data}`, `-${data}`]));
}

function failOnce(failing: string, error: Error): (data: string) => void {
  let hasFailed = false;
  return (data) => {
    if (data !== failing || hasFailed) return;
    hasFailed = true;
    throw error;
  };
}

/** Lets the job `a` die, and resends it while `b` runs and `c` waits. */
async function resend(
  fixture: ClientFixture,
  queue: Queue<string>,
  action: Parameters<Admin['groups']['closeDeadLetters']>[1],
): Promise<string[]> {
  for (const data of ['a', 'b', 'c']) await queue.add(data, { key: KEY });
  const events = work(fixture, queue, failOnce('a', new UnrecoverableError('no address')));
  await fixture.until(() => events.includes('+b'));
  expect(await fixture.admin.groups.closeDeadLetters('jobs', action, 'all')).to.include({ count: 1 });
  expect(events, 'the next job still runs').not.to.include('-b');
  return events;
}

describe('the order of a key', () => {
  it(
    'places delayed jobs by their times, and then by their calls @extended',
    scenario(async (fixture, queue) => {
      const events = work(fixture, queue);
      await queue.add('last', { key: KEY, delay: 1_500, id: 'last' });
      await Promise.all(['a', 'b', 'c'].map((data) => queue.add(data, { key: KEY, delay: 500, id: data })));
      await queue.add('first', { key: KEY });
      await expectRuns(fixture, events, ['first', 'a', 'b', 'c', 'last']);
    }),
  );

  it(
    'holds while a job waits for its retry, also against a priority and a restart @extended',
    scenario(async (fixture, queue) => {
      await queue.add('a', { key: KEY });
      await queue.add('b', { key: KEY, priority: 9 });
      await fixture.admin.queues.alter('jobs', { backoff: 8_000 });
      const events = work(fixture, queue, failOnce('a', new Error('timeout')));
      await fixture.until(async () => (await queue.counts()).retrying === 1);
      await fixture.restartBrokers();
      await expectRuns(fixture, events, ['a', 'a', 'b']);
    }),
  );

  it(
    'puts the copy of a dead job behind the other jobs @extended',
    scenario(async (fixture, queue) => {
      const events = await resend(fixture, queue, { mode: 'copy', topic: 'jobs' });
      await expectRuns(fixture, events, ['a', 'b', 'c', 'a']);
    }),
  );

  it(
    'makes waiting jobs wait for a redelivered job, and for the running one @extended',
    scenario(async (fixture, queue) => {
      const events = await resend(fixture, queue, { mode: 'redeliver' });
      await fixture.until(() => events.includes('-c'));
      expect(events.slice(3, -2)).to.have.members(['+a', '-a', '-b']);
      expect(events.slice(-2)).to.deep.equal(['+c', '-c']);
    }),
  );

  it(
    'holds within the partition that another producer chooses @extended',
    scenario(async (fixture, queue) => {
      await queue.add('a', { key: KEY });
      const producer = new Producer(fixture.main.options);
      const partitions = { x: OTHER, y: OTHER, b: OWN };
      for (const [data, partition] of Object.entries(partitions))
        await producer.send({ topic: 'jobs', key: KEY, value: JSON.stringify(data), partition });
      const events = work(fixture, queue);
      await fixture.until(() => events.length >= 8);
      expect(events.filter((event) => /[ab]/.test(event))).to.deep.equal(['+a', '-a', '+b', '-b']);
      expect(events.filter((event) => /[xy]/.test(event))).to.deep.equal(['+x', '-x', '+y', '-y']);
    }),
  );
});
