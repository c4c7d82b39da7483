// Workers of `Queue` fetch ahead only while their jobs are short.
import { connect, type Queue } from '@tidemark/client';
import { expect } from 'chai';
import { ClientScene } from './client-scene.ts';

const JOBS = 1_000;

function queueOf(scene: ClientScene, name: string): Queue<number> {
  const { brokers, clock, random, transport } = scene.process(name).options;
  return connect(brokers, { clock, random, transport }).queue<number>('jobs', { partitions: 1 });
}

async function fill(queue: Queue<number>): Promise<void> {
  await Promise.all(Array.from({ length: JOBS }, (_, at) => queue.add(at)));
}

describe('a worker of a queue', () => {
  it('needs no round trip for each short job', () =>
    ClientScene.run(async (scene) => {
      const queue = queueOf(scene, 'worker');
      await fill(queue);
      const startsMs: number[] = [];
      queue.process(() => startsMs.push(scene.nowMs));
      await scene.until(() => startsMs.length === JOBS);
      expect(new Set(startsMs).size).to.be.below(30);
    }));

  it('leaves the jobs behind a long one to others, without using their attempts', () =>
    ClientScene.run(async (scene) => {
      const first = queueOf(scene, 'first');
      await fill(first);
      const attempts: number[] = [];
      first.process(async ({ data, attempt }) => {
        attempts.push(attempt);
        if (data === 300) await scene.pause(60_000);
      });
      await scene.until(() => attempts.length === 301);
      const stuckMs = scene.nowMs;
      queueOf(scene, 'second').process(({ attempt }) => attempts.push(attempt));
      await scene.until(() => attempts.length === JOBS);
      expect(scene.nowMs - stuckMs).to.be.below(3_000);
      expect(new Set(attempts)).to.deep.equal(new Set([1]));
    }));

  it('fetches nothing ahead while jobs are long, so that an urgent job is next', () =>
    ClientScene.run(async (scene) => {
      const queue = queueOf(scene, 'worker');
      await fill(queue);
      const started: number[] = [];
      queue.process(async ({ data }) => {
        started.push(data);
        if (data === 50) await queue.add(-1, { priority: 9 });
        await scene.pause(6);
      });
      await scene.until(() => started.length > 52);
      expect(started.slice(50, 53)).to.deep.equal([50, -1, 51]);
    }));

  it('gets the urgent jobs of all partitions of a broker first', () =>
    ClientScene.run(async (scene) => {
      await scene.admin.createTopics([{ name: 'jobs', assignments: [[1], [1], [1], [1]] }]);
      const queue = queueOf(scene, 'worker');
      for (let at = 0; at < 30; at++) {
        const priority = at < 24 ? 4 : 9;
        await queue.add(priority, { priority, key: `${at}` });
      }
      const started: number[] = [];
      queue.process(({ data }) => started.push(data));
      await scene.until(() => started.length === 30);
      expect(started.lastIndexOf(9)).to.be.below(6);
    }));
});
