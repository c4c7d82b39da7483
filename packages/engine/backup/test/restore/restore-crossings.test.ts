// Where the moment of a backup meets schedules, resends, retention and changes of topics.
import { expect } from 'chai';
import { Consumer, Producer, UnrecoverableError } from '@tidemark/client';
import { BackedUpCluster } from '@tidemark/simulation/fixtures';

/** The data of the jobs that a worker gets within two seconds. */
async function work({ fixture, tidemark }: BackedUpCluster, queue = 'mails'): Promise<readonly string[]> {
  const ran: string[] = [];
  const worker = tidemark.queue<string>(queue).process(({ data }) => void ran.push(data));
  await fixture.pause(2_000);
  await worker.close();
  return ran;
}

/** Freezes `frozen` in the turn in which `topic` commits up to `endOffset`, and resolves then. */
function freezeAt(cluster: BackedUpCluster, topic: string, endOffset: number, frozen: string): Promise<void> {
  const { fixture } = cluster;
  let isFrozen = false;
  fixture.onCommitted(() => {
    const ends = fixture.hosts.map(({ node }) => node!.replicas!.partition(topic, 0 as never)?.highWatermark);
    if (isFrozen || !ends.includes(endOffset as never)) return;
    isFrozen = true;
    cluster.freeze(frozen);
  });
  return fixture.until(() => isFrozen);
}

describe('a restored cluster @extended', () => {
  it('does not repeat a delivery that was stored, but not yet confirmed', async () => {
    let backup = '';
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createQueue('mails');
      await cluster.tidemark.queue('mails').add('delayed', { delay: '1s' });
      await freezeAt(cluster, 'mails', 2, '__schedules');
      backup = await cluster.firstBackup();
    });
    await lost.successor(async (cluster) => {
      expect((await cluster.restore({ backup })).contents).to.include({ scheduledRecords: 1 });
      await cluster.tidemark.queue('mails').add('next', { delay: 100 });
      expect(await work(cluster)).to.deep.equal(['delayed', 'next']);
    });
  });

  it('gives a listener a gap and all new events if its position was among the lost ones', async () => {
    const complete = async ({ tidemark }: BackedUpCluster, ids: readonly string[]): Promise<void> => {
      const mails = tidemark.queue('mails');
      const worker = mails.process(() => 'sent');
      for (const id of ids) await mails.wait((await mails.add('hello', { id })).id);
      await worker.close();
    };
    const positions: string[] = [];
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createQueue('mails');
      await complete(cluster, ['kept']);
      await cluster.upload();
      await cluster.backUp();
      for (const topic of ['mails', 'mails-job-events'])
        await cluster.fixture.configureTopic(topic, { 'remote.upload.interval.ms': '3600000' });
      await complete(cluster, ['lost-1', 'lost-2']);
      const mails = cluster.tidemark.queue('mails');
      positions.push(
        ...(await mails.list('completed')).map(({ position }) => position),
        await mails.events().ready,
      );
    });
    await lost.restored(async (cluster) => {
      const added = ['new-1', 'new-2', 'new-3', 'new-4'];
      await complete(cluster, added);
      expect(positions).to.have.length(4);
      for (const [at, after] of positions.entries()) {
        const seen: string[] = [];
        for await (const { id = 'gap' } of cluster.tidemark.queue('mails').events({ after })) {
          seen.push(id);
          if (id === added.at(-1)) break;
        }
        expect(seen, after).to.deep.equal(at === 0 ? added : ['gap', ...added]);
      }
    });
  });

  it('does not repeat the resend of a dead job, whether it came during the backup or after it', async () => {
    let backup = '';
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createQueue('mails');
      const mails = cluster.tidemark.queue<string>('mails');
      const worker = mails.process(() => Promise.reject(new UnrecoverableError('no such address')));
      for (const id of ['during', 'after']) await mails.add(id, { id });
      await cluster.fixture.until(async () => (await mails.list('dead')).length === 2);
      await worker.close();
      const frozen = freezeAt(cluster, 'mails', 3, 'mails-dead');
      const resent = mails.resend('during');
      await frozen;
      backup = await cluster.firstBackup();
      await resent;
      await mails.resend('after');
      await cluster.upload();
    });
    await lost.restored(async (cluster) => {
      expect(await cluster.tidemark.queue('mails').resendAll()).to.equal(1);
      expect(await work(cluster)).to.deep.equal(['during', 'after']);
    }, backup);
  });

  it('rolls back the first deliveries of a cluster that had no schedules at the backup', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createQueue('mails');
      await cluster.backUp();
      await cluster.tidemark.queue('mails').add('delayed', { delay: 100 });
      await cluster.tidemark.addFlow({
        queue: 'mails',
        data: 'parent',
        children: [{ queue: 'mails', data: 'child' }],
      });
      expect(await work(cluster)).to.have.members(['delayed', 'child', 'parent']);
    });
    await lost.restored(async (cluster) => void expect(await work(cluster)).to.deep.equal(['delayed']));
  });

  it('has the jobs that were finished after the backup, although retention was due', async () => {
    const startOf = async ({ admin }: BackedUpCluster) =>
      (await admin.topics.listOffsets([{ topic: 'mails', partition: 0, spec: 'start' }]))[0]!.offset;
    const lost = await BackedUpCluster.run(
      async (cluster) => {
        await cluster.createQueue('mails');
        await cluster.fixture.configureTopic('mails', { 'retention.ms': '1' });
        await cluster.tidemark.queue('mails').add('old');
        await cluster.backUp();
        expect(await work(cluster)).to.deep.equal(['old']);
        await cluster.fixture.pause(4_000);
      },
      { hasCleanup: true },
    );
    await lost.successor(
      async (cluster) => {
        await cluster.restore();
        expect(await work(cluster)).to.deep.equal(['old']);
        await cluster.setInterval(500);
        await cluster.fixture.until(async () => (await startOf(cluster)) === 1);
      },
      { hasCleanup: true },
    );
  });

  it('keeps IDs, cancellations and the limit of active jobs, and frees the slots of lost workers', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createQueue('mails', { maxActive: 1 });
      await cluster.fixture.configureGroup('mails', { 'share.record.lock.duration.ms': '1000' });
      const mails = cluster.tidemark.queue<string>('mails');
      mails.process(() => new Promise(() => undefined));
      for (const id of ['active', 'cancelled', 'waiting']) await mails.add(id, { id });
      await mails.cancel('cancelled');
      await cluster.backUp();
      await mails.add('late', { id: 'late' });
      await cluster.tidemark.transaction((transaction) =>
        mails.add('rolled back', { id: 'free', transaction }),
      );
      await cluster.upload();
    });
    await lost.restored(async (cluster) => {
      const mails = cluster.tidemark.queue<string>('mails');
      expect((await mails.list('waiting')).map(({ id }) => id)).to.include.members(['waiting', 'late']);
      for (const id of ['active', 'waiting', 'late', 'free']) await mails.add('again', { id });
      const ran: string[] = [];
      mails.process(({ data }) => void ran.push(data));
      await cluster.fixture.until(() => ran.length >= 4);
      await cluster.fixture.pause(1_000);
      expect(ran).to.have.members(['active', 'waiting', 'late', 'again']);
    });
  });

  it('lets every kind of reader pass a long run of rolled back batches', async () => {
    const at = { topic: 'mails', partition: 0 };
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createQueue('mails');
      await cluster.backUp();
      const mails = cluster.tidemark.queue('mails');
      for (let count = 0; count < 40; count++)
        await cluster.tidemark.transaction((transaction) =>
          mails.add('x'.repeat(900), { key: 'key', transaction }),
        );
      await mails.add('last', { key: 'key' });
      await cluster.upload();
    });
    await lost.restored(async (cluster) => {
      const { admin, fixture, tidemark } = cluster;
      const config = { 'auto.offset.reset': 'earliest', 'max.partition.fetch.bytes': 1_024 } as const;
      for (const filter of [{}, { bindings: ['#'] }]) {
        const consumer = new Consumer({ ...fixture.main.options, config, ...filter });
        await consumer.assignAll(['mails']);
        expect((await consumer.poll({ timeoutMs: 5_000 })).map(({ offset }) => offset)).to.deep.equal([80]);
      }
      const found = await admin.topics.searchRecords({
        ...at,
        fromOffset: 0,
        endOffset: 81,
        selectors: ["JMSXGroupID = 'key'"],
      });
      expect(found.records).to.have.length(1);
      const [counted] = await admin.topics.countRecords([{ ...at, fromOffset: 0 }]);
      expect(counted!.count === 1 || counted!.isUpperBound).to.equal(true);
      expect(await tidemark.queue('mails').list('waiting')).to.have.length(1);
      expect(await work(cluster)).to.deep.equal(['last']);
    });
  });

  it('has later partitions and no deleted records', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      const { admin, tidemark } = cluster;
      await cluster.createQueue('mails');
      await cluster.createTopics(['orders']);
      for (const value of ['deleted', 'kept']) await tidemark.topic('orders').send(value);
      await cluster.upload();
      await cluster.fixture.configureTopic('orders', { 'remote.upload.interval.ms': '3600000' });
      await admin.topics.deleteRecords([{ topic: 'orders', partition: 0, beforeOffset: 1 }]);
      await cluster.backUp();
      await cluster.fixture.configureGroup('mails', { 'share.order': 'none' });
      await admin.topics.createPartitions({ name: 'mails', totalCount: 2 });
      const producer = new Producer(cluster.fixture.main.options);
      await producer.send({ topic: 'mails', partition: 1, value: '"in the new partition"' });
      await cluster.upload();
    });
    await lost.restored(async (cluster) => {
      expect(await cluster.fixture.values('orders')).to.deep.equal(['"kept"']);
      expect(await work(cluster)).to.deep.equal(['in the new partition']);
    });
  });

  it('can be restored again after it has taken over and deleted objects', async () => {
    const first = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['orders']);
      for (const value of ['a', 'b']) {
        await cluster.tidemark.topic('orders').send(value);
        await cluster.upload();
      }
      await cluster.backUp();
    });
    const second = await first.restored(async (cluster) => {
      const { topics } = cluster.admin;
      await cluster.fixture.pause(3_000);
      const { sourceCluster } = await topics.listStored();
      expect((await topics.restore('orders', { sourceCluster, takeOver: true })).result).to.equal(
        'taken-over',
      );
      await topics.deleteRecords([{ topic: 'orders', partition: 0, beforeOffset: 1 }]);
      await cluster.tidemark.topic('orders').send('c');
      await cluster.fixture.pause(5_000);
    });
    await second.restored(
      async ({ fixture }) => void expect(await fixture.values('orders')).to.deep.equal(['"b"', '"c"']),
    );
  });
});
