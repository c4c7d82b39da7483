// Workers of `Queue` fetch ahead only while their jobs are short.
import { expect } from 'chai';
import { connect, type Queue } from '@tidemark/client';
import { ClientFixture } from '@tidemark/simulation/fixtures';

const JOBS = 1_000;
/** The times of a round trip are those of nodes that can run two syncs at a time. */
const TWO_SYNCS = { maxOpenFiles: 16 };

function queueOf(fixture: ClientFixture, name: string): Queue<number> {
  const { brokers, clock, random, transport } = fixture.process(name).options;
  return connect(brokers, { clock, random, transport }).queue<number>('jobs', { partitions: 1 });
}

async function fill(queue: Queue<number>): Promise<void> {
  await Promise.all(Array.from({ length: JOBS }, (_, at) => queue.add(at)));
}

describe('a worker of a queue', () => {
  it('needs no round trip for each short job @extended', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueOf(fixture, 'worker');
      await fill(queue);
      const startsMs: number[] = [];
      queue.process(() => startsMs.push(fixture.nowMs));
      await fixture.until(() => startsMs.length === JOBS);
      expect(new Set(startsMs).size).to.be.below(30);
    }));

  it('fetches ahead while jobs of 10 ms end every millisecond @extended', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueOf(fixture, 'worker');
      await fill(queue);
      const startsMs: number[] = [];
      const work = (): Promise<void> => {
        startsMs.push(fixture.nowMs);
        return fixture.pause(10);
      };
      queue.process(work, { concurrency: 10 });
      await fixture.until(() => startsMs.length === JOBS);
      // The work takes 1 s. With a round trip between two jobs of a slot, all of them take 2.4 s.
      expect(startsMs.at(-1)! - startsMs[0]!).to.be.below(2_000);
    }, TWO_SYNCS));

  it('leaves the jobs behind a long one to others, without using their attempts @extended', () =>
    ClientFixture.run(async (fixture) => {
      const first = queueOf(fixture, 'first');
      await fill(first);
      const attempts: number[] = [];
      first.process(async ({ data, attempt }) => {
        attempts.push(attempt);
        if (data === 300) await fixture.pause(60_000);
      });
      await fixture.until(() => attempts.length === 301);
      const stuckMs = fixture.nowMs;
      queueOf(fixture, 'second').process(({ attempt }) => attempts.push(attempt));
      await fixture.until(() => attempts.length === JOBS);
      expect(fixture.nowMs - stuckMs).to.be.below(3_000);
      expect(new Set(attempts)).to.deep.equal(new Set([1]));
    }));

  it('fetches nothing ahead while jobs are long, so that an urgent job is next @extended', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueOf(fixture, 'worker');
      await fill(queue);
      const started: number[] = [];
      queue.process(async ({ data }) => {
        started.push(data);
        if (data === 50) await queue.add(-1, { priority: 9 });
        await fixture.pause(6);
      });
      await fixture.until(() => started.length > 52);
      expect(started.slice(50, 53)).to.deep.equal([50, -1, 51]);
    }));

  it('gets the urgent jobs of all partitions of a broker first', () =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.topics.createMany([{ name: 'jobs', assignments: [[1], [1], [1], [1]] }]);
      await fixture.admin.queues.create('jobs', {}, { adopt: true });
      const queue = queueOf(fixture, 'worker');
      for (let at = 0; at < 30; at++) {
        const priority = at < 24 ? 4 : 9;
        await queue.add(priority, { priority, key: `${at}` });
      }
      const started: number[] = [];
      queue.process(({ data }) => started.push(data));
      await fixture.until(() => started.length === 30);
      expect(started.lastIndexOf(9)).to.be.below(6);
    }));
});
