// Pausing, rate limits, a single attempt and retention, for the queues of `connect()`.
import { expect } from 'chai';
import {
  connect,
  Producer,
  ShareConsumer,
  type Queue,
  type QueueOptions,
  type Tidemark,
} from '@tidemark/client';
import { ClientFixture, failureOf, type ClientProcess } from '@tidemark/simulation/fixtures';

const connected = ({ options: { brokers, clock, random, transport } }: ClientProcess): Tidemark =>
  connect(brokers, { clock, random, transport, onError: () => undefined });

/** The queue in a process of its own. */
const queueIn = (fixture: ClientFixture, name: string, options: QueueOptions<number> = {}): Queue<number> =>
  connected(fixture.process(name)).queue<number>('jobs', options);

/** Adds `counts[partition]` jobs to each partition, whose data is the partition. */
async function addTo(fixture: ClientFixture, counts: readonly number[]): Promise<void> {
  const producer = new Producer(fixture.main.options);
  await Promise.all(
    counts.flatMap((length, partition) =>
      Array.from({ length }, () => producer.send({ topic: 'jobs', partition, value: `${partition}` })),
    ),
  );
  await producer.close();
}

async function restartAll(fixture: ClientFixture): Promise<void> {
  for (const host of fixture.hosts) host.end('kill');
  for (const host of fixture.hosts) host.start();
  await fixture.pause(3_000);
}

async function settingsOf(fixture: ClientFixture, type: 'group' | 'topic', name: string) {
  const [described] = await fixture.admin.configs.describeMany([{ type, name }]);
  return Object.fromEntries(described!.entries.map((entry) => [entry.name, entry.value]));
}

async function deny(fixture: ClientFixture, operation: string, resourceType = 'topic'): Promise<void> {
  const acl = {
    resourceType,
    resourceName: 'jobs',
    patternType: 'literal',
    principal: 'User:ANONYMOUS',
    host: '*',
  };
  await fixture.admin.security.createAcls([
    { ...acl, operation: 'all', permission: 'allow' },
    { ...acl, operation, permission: 'deny' },
  ]);
  await fixture.pause(200);
}

/** The shortest time in which more than `max` jobs have started. */
const shortestMs = (startsMs: readonly number[], max: number): number =>
  Math.min(...startsMs.slice(max).map((ms, at) => ms - startsMs[at]!));

describe('a paused queue @extended', () => {
  it('hands out no job until it is resumed, also after a restart and a new deployment', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueIn(fixture, 'first', { partitions: 3 });
      const started: number[] = [];
      let isFinished = false;
      await fixture.configureGroup('jobs', { 'share.record.lock.duration.ms': '1000' });
      const handler = async ({ data, signal }: { data: number; signal: AbortSignal }): Promise<void> => {
        started.push(data);
        if (data !== 9) return;
        await fixture.pause(2_000);
        isFinished = !signal.aborted;
      };
      await queue.add(9);
      queue.process(handler, { concurrency: 5 });
      await fixture.until(() => started.length === 1);
      await queue.pause();
      await addTo(fixture, [1, 1, 1]);
      await fixture.until(() => isFinished);
      await fixture.pause(200);
      await restartAll(fixture);
      const redeployed = queueIn(fixture, 'second', { attempts: 3 });
      redeployed.process(handler);
      await fixture.pause(2_000);
      expect([started, await redeployed.isPaused()]).to.deep.equal([[9], true]);
      await redeployed.resume();
      await fixture.pause(100);
      expect([started.length, await queue.isPaused()]).to.deep.equal([4, false]);
    }));

  it('is not changed by a user who may not alter the group', () =>
    ClientFixture.run(async (fixture) => {
      await queueIn(fixture, 'first').add(1);
      await deny(fixture, 'alter-configs', 'group');
      expect(await failureOf(queueIn(fixture, 'second').pause())).to.contain(
        'may not alter the configuration',
      );
    }));

  it('is not confirmed while a broker can still hand out jobs', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueIn(fixture, 'application');
      await queue.add(1);
      const { leaderId } = await fixture.admin.cluster.describeQuorum();
      const slow = fixture.hosts.findLast(({ id }) => id !== leaderId)!;
      const address = fixture.network.addresses[fixture.hosts.indexOf(slow)]!;
      fixture.network.cut('operator', address);
      const operator = queueIn(fixture, 'operator');
      await operator.isPaused();
      slow.pause();
      let isConfirmed = false;
      void operator.pause().then(() => (isConfirmed = true));
      await fixture.pause(300);
      expect(isConfirmed).to.equal(false);
      slow.resume();
      await fixture.until(() => isConfirmed);
    }));
});

describe('the rate limit of a queue @extended', () => {
  for (const counts of [
    [14, 13, 13],
    [0, 40, 0],
  ]) {
    it(`is reached but not exceeded with ${counts.join(', ')} jobs in the partitions, and counts retries @extended`, () =>
      ClientFixture.run(async (fixture) => {
        const options = { partitions: 3, backoff: 0, attempts: 2, rateLimit: { max: 10, per: '1s' } };
        const startsMs: number[] = [];
        for (const name of ['first', 'second']) {
          queueIn(fixture, name, options).process(
            async ({ attempt, record }) => {
              startsMs.push(fixture.nowMs);
              await fixture.pause(150);
              if (attempt === 1 && record.offset < 3) throw new Error('no luck');
            },
            { concurrency: 5 },
          );
        }
        await fixture.pause(2_000);
        await addTo(fixture, counts);
        const attempts = 40 + 3 * counts.filter((count) => count > 0).length;
        await fixture.until(() => startsMs.length === attempts);
        expect(shortestMs(startsMs, 10)).to.be.above(1_000);
        expect(startsMs[40]! - startsMs[0]!).to.be.below(4_300);
      }));
  }

  it('serves the partitions in turn, holds across a restart, and can be changed and removed @extended', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueIn(fixture, 'worker', { partitions: 3, rateLimit: { max: 1, per: '2s' } });
      const startsMs: number[] = [];
      const partitions: number[] = [];
      queue.process(({ data }) => {
        startsMs.push(fixture.nowMs);
        partitions.push(data);
      });
      await fixture.pause(1_000);
      await addTo(fixture, [4, 4, 4]);
      await fixture.until(() => startsMs.length === 3);
      expect(partitions).to.have.members([0, 1, 2]);
      expect(startsMs[2]! - startsMs[0]!).to.be.within(4_000, 4_200);
      await queue.setRateLimit({ max: 1, per: '8s' });
      await restartAll(fixture);
      await fixture.until(() => startsMs.length === 4);
      expect(startsMs[3]! - startsMs[2]!).to.be.within(8_000, 13_500);
      await queue.setRateLimit({ max: 3, per: '1h' });
      await fixture.pause(1_000);
      expect(startsMs).to.have.length(6);
      await queue.setRateLimit(null);
      await fixture.pause(500);
      expect(startsMs).to.have.length(12);
    }));
});

describe('a queue with one attempt @extended', () => {
  it('repeats neither a failed nor a crashed job, but runs one that was only fetched', () =>
    ClientFixture.run(async (fixture) => {
      await fixture.configureGroup('jobs', { 'share.record.lock.duration.ms': '1000' });
      const crashing = fixture.process('crashing');
      const queue = connected(crashing).queue<number>('jobs', { attempts: 1 });
      for (const data of [1, 2]) await queue.add(data);
      const started: number[] = [];
      queue.process(async ({ data }) => {
        started.push(data);
        if (data === 1) throw new Error('no luck');
        await crashing.pause(300);
        crashing.kill();
        await crashing.pause(1);
      });
      await fixture.until(
        async () => started.length === 2 && (await fixture.values('jobs-dead')).length === 2,
      );
      await queueIn(fixture, 'producer').add(3);
      await addTo(fixture, [1]);
      const prefetching = fixture.process('prefetching');
      await new ShareConsumer({ ...prefetching.options, groupId: 'jobs', topics: ['jobs'] }).records().next();
      await fixture.pause(300);
      prefetching.kill();
      queueIn(fixture, 'next').process(({ data }) => started.push(data));
      await fixture.until(async () => (await fixture.values('jobs-dead')).length === 3);
      expect([started, await fixture.values('jobs-dead')]).to.deep.equal([
        [1, 2, 0],
        ['1', '2', '3'],
      ]);
    }));
});

describe('retention of a queue @extended', () => {
  const startsOf = async (fixture: ClientFixture): Promise<readonly number[]> => {
    await fixture.pause(1_500);
    return (await fixture.admin.topics.describeReplicas(['jobs'])).replicas.map(
      ({ logStartOffset }) => logStartOffset,
    );
  };
  const expireAll = (fixture: ClientFixture): Promise<unknown> =>
    fixture.admin.configs.alterMany([
      { resource: { type: 'topic', name: 'jobs' }, changes: { 'retention.bytes': '0' } },
    ]);

  it('keeps jobs on all replicas until they are finished, also without a worker and after a restart @extended', () =>
    ClientFixture.run(
      async (fixture) => {
        const queue = queueIn(fixture, 'application', { backoff: '3s' });
        for (const data of [1, 2, 3]) await queue.add(data);
        await expireAll(fixture);
        await restartAll(fixture);
        expect(await startsOf(fixture)).to.deep.equal([0, 0, 0]);
        const { replicas } = await fixture.admin.topics.describeReplicas(['jobs']);
        const [hold] = replicas.find(({ isLeader }) => isLeader)!.retentionGroups;
        expect(hold).to.include({
          groupId: 'jobs',
          offset: 0,
          reason: 'no worker of the group has started yet',
        });
        const started: number[] = [];
        queue.process(({ data, attempt }) => {
          started.push(data);
          if (data === 1 && attempt === 1) throw new Error('no luck');
        });
        await fixture.until(() => started.length === 3);
        expect(await startsOf(fixture)).to.deep.equal([0, 0, 0]);
        await fixture.until(() => started.length === 4);
        expect(await startsOf(fixture)).to.deep.equal([3, 3, 3]);
        expect(await settingsOf(fixture, 'topic', 'jobs-dead')).to.include({ 'retention.bytes': '-1' });
      },
      { hasCleanup: true },
    ));

  it('covers an existing or recreated topic, and ends with DeleteRecords', () =>
    ClientFixture.run(
      async (fixture) => {
        await fixture.admin.topics.create({ name: 'jobs', configs: { 'retention.bytes': '0' } });
        await fixture.admin.queues.create('jobs', {}, { adopt: true });
        const queue = queueIn(fixture, 'producer');
        for (const data of [1, 2, 3]) await queue.add(data);
        await fixture.admin.topics.deleteRecords([{ topic: 'jobs', partition: 0, beforeOffset: 1 }]);
        expect(await startsOf(fixture)).to.deep.equal([1, 1, 1]);
        await fixture.admin.queues.delete('jobs');
        await queue.add(4);
        expect(await settingsOf(fixture, 'topic', 'jobs')).to.include({ 'share.retention.groups': 'jobs' });
      },
      { hasCleanup: true },
    ));

  it('cannot be held back by a user who may not alter the topic', () =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.topics.create({ name: 'jobs' });
      await deny(fixture, 'alter-configs');
      expect(await failureOf(fixture.admin.queues.create('jobs', {}, { adopt: true }))).to.contain(
        'a user with alter-configs',
      );
      expect(await settingsOf(fixture, 'topic', 'jobs')).to.include({ 'share.retention.groups': '' });
    }));
});
