// IDs, receipts and references from a history that the cluster has lost, and whose offsets it uses again.
import { expect } from 'chai';
import { Producer, UnrecoverableError } from '@tidemark/client';
import { failureOf } from '../fixtures/client-fixture.ts';
import { BackedUpCluster } from '../fixtures/lost-cluster.ts';

type Step = (cluster: BackedUpCluster) => Promise<unknown>;

/**
 * The cluster keeps what `kept` has written to the queue `jobs`, loses what `lost` has written, and runs
 * `later`.
 */
interface Story {
  readonly kept?: Step;
  readonly lost: Step;
  readonly later: Step;
}

const LONG = { maxEvents: 1_000_000 };

async function restoreTwice({ kept, lost, later }: Story): Promise<void> {
  const original = await BackedUpCluster.run(async (cluster) => {
    await cluster.createQueue('jobs');
    await kept?.(cluster);
    await cluster.backUp();
  });
  const backup = original.backups.at(-1)!.split('/').at(-2);
  let previous = original;
  for (const step of [lost, later])
    previous = await previous.restored(async (cluster) => {
      await step(cluster);
    }, backup);
}

async function startTwiceFromSnapshot({ kept, lost, later }: Story): Promise<void> {
  await BackedUpCluster.run(
    async (cluster) => {
      const { fixture } = cluster;
      // With one replica, both starts have the same number of elections.
      await cluster.admin.queues.create('jobs', { partitions: 1, replicationFactor: 1 });
      await kept?.(cluster);
      await fixture.pause(500);
      const snapshots = fixture.hosts.map((host) => host.snapshot());
      fixture.allowDataLoss();
      for (const step of [lost, later]) {
        for (const revert of snapshots) revert();
        for (const host of fixture.hosts) host.start();
        await fixture.pause(3_000);
        await step(cluster);
      }
    },
    { ...LONG, hasStore: false },
  );
}

/**
 * Only the jobs are lost. Their states, schedules, events and dead letters are in other partitions, and stay.
 */
async function electUncleanly({ kept, lost, later }: Story): Promise<void> {
  await BackedUpCluster.run(
    async (cluster) => {
      const { fixture, admin } = cluster;
      const partition = { topic: 'jobs', partition: 0 };
      const described = async () => (await admin.topics.describe('jobs')).partitions[0]!;
      await admin.queues.create('jobs', { partitions: 1, replicationFactor: 3 });
      await fixture.configureTopic('jobs', { 'min.insync.replicas': '1' });
      await admin.cluster.reassignPartitions([{ ...partition, brokerIds: [1, 2] }]);
      await fixture.until(async () => (await described()).replicas.length === 2);
      await kept?.(cluster);
      const [ahead, behind] = [fixture.hosts[0]!, fixture.hosts[1]!];
      fixture.allowDataLoss();
      behind.end('kill');
      await fixture.pause(2_000);
      await lost(cluster);
      ahead.end('kill');
      behind.start();
      await fixture.pause(3_000);
      await admin.cluster.electLeaders('unclean', [partition]);
      await later(cluster);
    },
    { ...LONG, hasStore: false },
  );
}

const EVENTS = {
  'a restore': restoreTwice,
  'a start from older volumes': startTwiceFromSnapshot,
  'an unclean election': electUncleanly,
};

const offsetIn = (id: string): string => id.split(':')[2]!;

async function addDeadJob({ tidemark, fixture }: BackedUpCluster, data: string) {
  const queue = tidemark.queue('jobs');
  const worker = queue.process(() => Promise.reject(new UnrecoverableError('no')));
  await queue.add(data);
  const listed = async () => (await queue.list('dead')).find((job) => job.data === data);
  await fixture.until(listed);
  await worker.close();
  return (await listed())!;
}

for (const [name, run] of Object.entries(EVENTS)) {
  describe(`after ${name} @extended`, () => {
    it('the ID of a lost job names no other job with the same offset and data', async () => {
      const add = async ({ tidemark }: BackedUpCluster): Promise<string[]> => [
        (await tidemark.queue('jobs').add('same')).id,
        (await tidemark.queue('jobs').add('same', { delay: '1h' })).id,
      ];
      let [keptIds, lostIds]: [string[], string[]] = [[], []];
      await run({
        kept: async (cluster) => (keptIds = await add(cluster)),
        lost: async (cluster) => (lostIds = await add(cluster)),
        later: async (cluster) => {
          const queue = cluster.tidemark.queue('jobs');
          const ids = await add(cluster);
          expect(ids.map(offsetIn)).to.deep.equal(lostIds.map(offsetIn));
          for (const id of lostIds)
            expect([await queue.find(id), await queue.runNow(id), await queue.cancel(id)]).to.deep.equal([
              undefined,
              false,
              'not-found',
            ]);
          queue.process(({ id }) => id);
          for (const id of [...keptIds, ...ids]) {
            await queue.runNow(id);
            expect(await queue.wait(id)).to.equal(id);
          }
          for (const id of lostIds) expect(await failureOf(queue.wait(id))).to.include('RESOURCE_NOT_FOUND');
        },
      });
    });

    it('a job does not inherit the end of a lost job with its offset', async () => {
      let completedId: string;
      await run({
        kept: ({ tidemark }) => tidemark.queue('jobs').add('kept'),
        lost: async ({ tidemark }) => {
          const queue = tidemark.queue('jobs');
          await queue.cancel((await queue.add('cancelled')).id);
          const worker = queue.process(({ data }) => data);
          await queue.wait((completedId = (await queue.add('completed')).id));
          await worker.close();
        },
        later: async ({ tidemark }) => {
          const queue = tidemark.queue('jobs');
          const jobs = await Promise.all([queue.add('a'), queue.add('b')]);
          queue.process(({ data }) => data);
          expect(await Promise.all(jobs.map(({ id }) => queue.wait(id, { timeout: '20s' })))).to.deep.equal([
            'a',
            'b',
          ]);
          expect((await queue.find(completedId))?.data).not.to.equal('b');
        },
      });
    });

    it('the receipt of a lost scheduled record changes no other one', async () => {
      const send = async ({ fixture }: BackedUpCluster) => {
        const producer = new Producer(fixture.main.options);
        const receipt = await producer.send({ topic: 'jobs', value: '1', delayMs: 3_600_000 });
        await producer.close();
        return receipt;
      };
      let stale: Awaited<ReturnType<typeof send>>;
      await run({
        kept: (cluster) => send(cluster),
        lost: async (cluster) => (stale = await send(cluster)),
        later: async (cluster) => {
          const { schedules } = cluster.admin;
          const receipt = await send(cluster);
          expect(receipt.offset).to.equal(stale.offset);
          expect([await schedules.reschedule(stale, 0), await schedules.cancel(stale)]).to.deep.equal([
            'NOT_FOUND',
            'NOT_FOUND',
          ]);
          expect(await schedules.reschedule(receipt, receipt.timestampMs + 7_200_000)).to.equal(
            'RESCHEDULED',
          );
          expect(await schedules.cancel(receipt)).to.equal('CANCELLED');
        },
      });
    });

    it('a stale list of dead jobs discards no other job', async () => {
      let stale: Awaited<ReturnType<typeof addDeadJob>>;
      await run({
        kept: (cluster) => addDeadJob(cluster, 'kept'),
        lost: async (cluster) => (stale = await addDeadJob(cluster, 'lost')),
        later: async (cluster) => {
          const queue = cluster.tidemark.queue('jobs');
          expect(offsetIn((await addDeadJob(cluster, 'later')).id)).to.equal(offsetIn(stale.id));
          expect(await queue.discard(stale)).to.equal(run === electUncleanly);
          expect((await queue.list('dead')).map(({ data }) => data)).to.deep.equal(['kept', 'later']);
        },
      });
    });

    // The clients of a simulated cluster end with it.
    if (run === restoreTwice) return;

    it('a worker that has a lost job does not complete another one', async () => {
      let finish: ((result: string) => void) | undefined;
      await run({
        kept: ({ fixture }) => fixture.configureGroup('jobs', { 'share.record.lock.duration.ms': '30000' }),
        lost: async ({ tidemark, fixture }) => {
          const queue = tidemark.queue('jobs');
          queue.process(
            ({ data }) =>
              data === 'lost'
                ? new Promise((resolve) => (finish = resolve))
                : fixture.pause(2_000).then(() => data),
            { concurrency: 2 },
          );
          await queue.add('lost');
          await fixture.until(() => finish);
        },
        later: async ({ tidemark, fixture }) => {
          const queue = tidemark.queue('jobs');
          const { id } = await queue.add('later');
          await fixture.until(async () => (await queue.find(id))?.state !== 'waiting');
          finish!('lost');
          expect(await queue.wait(id)).to.equal('later');
        },
      });
    });
  });
}
