// Backups and restores of topics and queues that are not tiered.
import { expect } from 'chai';
import { connect, Producer, UnrecoverableError } from '@tidemark/client';
import type { PartitionIndex, ProducerId } from '@tidemark/core';
import { BackedUpCluster, failureOf } from '@tidemark/simulation/fixtures';

const CLEANING = { hasCleanup: true, maxEvents: 500_000 };
const COMPACTED = {
  'cleanup.policy': 'compact',
  'delete.retention.ms': '0',
  'max.compaction.lag.ms': '1000',
};

type Entry = readonly [key: string, value: string | null];
const entries = (count: number, key: (n: number) => string = String): readonly Entry[] =>
  Array.from({ length: count }, (_, n) => [key(n), String(n).padEnd(400)]);

async function write(
  { fixture }: BackedUpCluster,
  written: readonly Entry[],
  topic = 'accounts',
): Promise<void> {
  const producer = new Producer(fixture.main.options);
  for (const [key, value] of written) await producer.send({ topic, key, value });
  await producer.close();
}

const read = async ({ fixture }: BackedUpCluster, topic = 'accounts'): Promise<readonly Entry[]> =>
  (await fixture.records(topic)).map(({ key, value }) => [Buffer.from(key!).toString(), value]);

const objects = ({ fixture }: BackedUpCluster, suffix = ''): readonly string[] =>
  fixture.store.bucket.keys().filter((key) => key.includes('/logs/') && key.endsWith(suffix));

const storedText = (cluster: BackedUpCluster): string =>
  Buffer.concat(objects(cluster).map((key) => cluster.fixture.store.bucket.get(key)!)).toString('latin1');

const replicas = ({ fixture }: BackedUpCluster) =>
  fixture.hosts.flatMap((host) => {
    const partition = host.node?.replicas?.partition('accounts', 0 as PartitionIndex);
    return partition === undefined ? [] : { host, partition };
  });
const leader = (cluster: BackedUpCluster) => replicas(cluster).find(({ partition }) => partition.isToLead);

async function limitRate(
  { admin }: BackedUpCluster,
  direction: 'copy' | 'fetch',
  bytes: number,
): Promise<void> {
  const changes = { [`remote.log.manager.${direction}.max.bytes.per.second`]: String(bytes) };
  await admin.configs.alter({ resource: { type: 'broker', name: '' }, changes });
}

/** Writes another key until compaction has had the chance to remove earlier records and their tombstones. */
async function compact(cluster: BackedUpCluster): Promise<void> {
  for (let round = 0; round < 4; round++) {
    await write(
      cluster,
      entries(5, () => 'filler'),
    );
    await cluster.fixture.pause(2_000);
  }
}

/** Takes backups until the objects that only the current ones use are deleted. */
async function outliveBackups(cluster: BackedUpCluster): Promise<void> {
  for (let round = 0; round < 2; round++) {
    await cluster.backUp();
    await cluster.fixture.pause(4_000);
  }
}

/** The copy has two chunks, and the second one has the last record. */
async function withTwoChunks(cluster: BackedUpCluster): Promise<void> {
  await cluster.createTopics(['accounts'], {});
  for (const written of [entries(40), entries(1)]) {
    await write(cluster, written);
    await cluster.backUp();
  }
  expect(objects(cluster, '.log')).to.have.length(2);
}

describe('a cluster that has only a bucket configured', () => {
  it('gets back a compacted topic, and a queue with its results and dead jobs @extended', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['accounts'], { 'cleanup.policy': 'compact' });
      await write(cluster, entries(3));
      const mails = cluster.tidemark.queue<string>('mails');
      const worker = mails.process(({ data }) => {
        if (data === 'dead') throw new UnrecoverableError('no such address');
        return `sent ${data}`;
      });
      for (const id of ['dead', 'finished']) await failureOf(mails.wait((await mails.add(id, { id })).id));
      await worker.close();
      await mails.add('waiting', { id: 'waiting' });
      await cluster.backUp();
    });
    await lost.restored(async (cluster) => {
      expect(await read(cluster)).to.deep.equal(entries(3));
      const { image } = cluster.fixture.hosts[0]!.node!.replicas!;
      expect([...image.topicByName('accounts')!.configs]).to.deep.equal([['cleanup.policy', 'compact']]);
      const mails = cluster.tidemark.queue<string>('mails');
      expect(await mails.add('again', { id: 'waiting' })).to.include({ isDuplicate: true });
      mails.process(({ data }) => `later ${data}`);
      expect(await mails.wait('waiting')).to.equal('later waiting');
      expect(await mails.wait('finished')).to.equal('sent finished');
      expect((await mails.list('dead')).map(({ data }) => data)).to.deep.equal(['dead']);
    });
  });
});

describe('the default queues of a namespace @extended', () => {
  it('continue their delayed and repeating jobs and a half-finished flow, through two restores', async () => {
    const connectShop = ({ fixture }: BackedUpCluster) => {
      const { brokers, ...options } = fixture.process('shop').options;
      return connect(brokers, { ...options, namespace: 'shop', onError: () => undefined });
    };
    let delayedId = '';
    const first = await BackedUpCluster.run(async (cluster) => {
      await cluster.admin.namespaces.create('shop', { allowAnonymous: true });
      await cluster.admin.queues.create('shop.uploads');
      const shop = connectShop(cluster);
      const mails = shop.queue<string>('mails');
      const worker = mails.process(({ data }) => data);
      await mails.wait((await mails.add('delivered', { delay: '100ms' })).id);
      const children = ['mails', 'uploads'].map((queue) => ({ queue, id: queue, data: queue }));
      await shop.addFlow({ queue: 'uploads', id: 'parent', children });
      await mails.wait('mails');
      await worker.close();
      await mails.cancel((await mails.add('cancelled', { delay: '5s' })).id);
      await mails.add('due', { delay: '1s' });
      await mails.cron('tick', '* * * * *', 'tick');
      delayedId = (await mails.add('delayed', { delay: '1h' })).id;
      await cluster.admin.backups.create();
    }, CLEANING);
    const second = await first.restored(async ({ admin }) => {
      await admin.backups.prune();
    });
    await second.successor(async (cluster) => {
      await cluster.restore();
      const [shop, ran] = [connectShop(cluster), [] as string[]];
      shop.queue<string>('mails').process(({ data }) => void ran.push(data));
      shop
        .queue('uploads')
        .process(async (job) =>
          job.id === 'parent' ? (await job.children()).map(({ result }) => result).join() : job.data,
        );
      expect(await shop.queue('uploads').wait('parent')).to.equal('mails,uploads');
      await shop.queue('mails').runNow(delayedId);
      await cluster.fixture.until(() => ran.includes('tick') && ran.includes('delayed'));
      expect(ran.filter((data) => data !== 'tick')).to.have.members(['due', 'delayed']);
    }, CLEANING);
  });
});

describe('the copy of a log in backups @extended', () => {
  for (const hasNewLeader of [false, true]) {
    it(`loses a key whose tombstone was removed between two backups${hasNewLeader ? ', with a new leader' : ''}`, async () => {
      const lost = await BackedUpCluster.run(async (cluster) => {
        await cluster.createTopics(['accounts'], COMPACTED);
        await write(cluster, [['deleted', 'a secret'], ...entries(40)]);
        await cluster.backUp();
        await write(cluster, [['deleted', null]]);
        await compact(cluster);
        if (hasNewLeader) {
          leader(cluster)!.host.end('kill');
          await cluster.fixture.until(() => leader(cluster));
        }
        expect(new Map(await read(cluster)).has('deleted'), 'in the log').to.equal(false);
        await outliveBackups(cluster);
        expect(storedText(cluster).includes('deleted')).to.equal(false);
      }, CLEANING);
      await lost.restored(async (cluster) => {
        expect((await read(cluster)).filter(([key]) => key !== 'filler')).to.deep.equal(entries(40));
      });
    });
  }

  it('has a value that is replaced while the copy is running', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await withTwoChunks(cluster);
      await cluster.fixture.configureTopic('accounts', COMPACTED);
      await write(cluster, [['balance', 'before'], ...entries(300)]);
      await limitRate(cluster, 'copy', 1);
      const [known, count] = [cluster.backups, objects(cluster).length];
      await cluster.setInterval(1);
      await cluster.fixture.until(() => objects(cluster).length > count);
      await cluster.setInterval(3_600_000);
      await write(cluster, [['balance', 'after']]);
      await compact(cluster);
      await limitRate(cluster, 'copy', 1e9);
      await cluster.fixture.until(() => cluster.backups.some((key) => !known.includes(key)));
    }, CLEANING);
    await lost.restored(async (cluster) => {
      expect(new Map(await read(cluster)).get('balance')).to.equal('before');
    });
  });

  it('has the jobs that finish and expire while the copy is running', async () => {
    const work = async ({ fixture, tidemark }: BackedUpCluster): Promise<void> => {
      const ran = new Set<unknown>();
      tidemark.queue('mails').process(({ data }) => void ran.add(data));
      await fixture.until(() => ran.size === 10);
    };
    const lost = await BackedUpCluster.run(async (cluster) => {
      const { admin, fixture, tidemark } = cluster;
      await admin.queues.create('mails', { partitions: 1 });
      await fixture.configureTopic('mails', { 'retention.bytes': '1' });
      for (const [, value] of entries(10)) await tidemark.queue('mails').add(value);
      await limitRate(cluster, 'copy', 1);
      // This uses up the quotas, so that the first chunk has to wait.
      for (const { node } of fixture.hosts)
        await node!.serving!.node.broker!.remoteLogs.uploadQuota.acquire(1_000);
      await cluster.setInterval(1);
      await fixture.until(() => fixture.hosts[0]!.node!.replicas!.image.backups().length > 0);
      await cluster.setInterval(3_600_000);
      await work(cluster);
      await fixture.pause(8_000);
      await limitRate(cluster, 'copy', 1e9);
      await fixture.until(() => cluster.backups.length > 0);
      await fixture.until(async () => (await fixture.values('mails')).length < 10);
    }, CLEANING);
    await lost.restored(work);
  });

  it('gets the marker of a decided transaction, and lets producers continue after their lost batches', async () => {
    let [backup, producerId] = ['', 0];
    const lost = await BackedUpCluster.run(async (cluster) => {
      const { admin, fixture } = cluster;
      await cluster.createTopics(['accounts'], {});
      await write(cluster, [['key', 'plain']]);
      ({ producerId } = leader(cluster)!.partition.log.producers.all[0]!);
      const producer = new Producer({ ...fixture.main.options, config: { 'transactional.id': 'billing' } });
      const committing = producer.transaction(async (transaction) => {
        await transaction.send({ topic: 'accounts', value: 'decided' });
        cluster.freeze('accounts');
      });
      await fixture.until(
        async () => (await admin.transactions.list()).transactions[0]?.state === 'PrepareCommit',
      );
      backup = await cluster.firstBackup();
      await committing;
    });
    expect(lost.manifest(backup).partitions.flatMap(({ open }) => open)).to.have.length(1);
    await lost.restored(async (cluster) => {
      expect(await cluster.fixture.values('accounts')).to.deep.equal(['plain', 'decided']);
      for (const { partition } of replicas(cluster)) {
        expect(partition.log.producers.get(producerId as ProducerId)).to.equal(undefined);
        expect(partition.log.producers.mayHaveForgotten(producerId as ProducerId)).to.equal(true);
      }
    }, backup);
  });

  it('has the records of the new leader after an unclean election', async () => {
    const later = entries(41, (n) => `later ${n}`);
    const lost = await BackedUpCluster.run(async (cluster) => {
      const { admin, fixture } = cluster;
      const configs = { 'unclean.leader.election.enable': 'true' };
      await admin.topics.create({ name: 'accounts', partitions: 1, replicationFactor: 2, configs });
      await fixture.until(() => replicas(cluster).length === 2);
      const first = leader(cluster)!.host;
      const second = replicas(cluster).find(({ host }) => host !== first)!.host;
      second.end('kill');
      await write(cluster, entries(40));
      await cluster.backUp();
      first.end('kill');
      second.start();
      await write(cluster, later);
      await cluster.backUp();
    });
    await lost.restored(async (cluster) => {
      expect(await read(cluster)).to.deep.equal(later);
    });
  });

  it('is not uploaded again by an idle or a new leader, unless an object has disappeared', () =>
    BackedUpCluster.run(async (cluster) => {
      await withTwoChunks(cluster);
      await outliveBackups(cluster);
      const before = objects(cluster);
      leader(cluster)!.host.end('kill');
      await cluster.fixture.until(() => leader(cluster));
      await outliveBackups(cluster);
      expect(objects(cluster)).to.deep.equal(before);
      const { length } = storedText(cluster);
      cluster.fixture.store.bucket.delete(objects(cluster, '.log')[0]!);
      await outliveBackups(cluster);
      expect(storedText(cluster).length).to.be.closeTo(length, 10);
    }, CLEANING));

  it('has few objects after many backups, and none after the topic is emptied, excluded or deleted', () =>
    BackedUpCluster.run(async (cluster) => {
      const topics = ['accounts', 'excluded', 'deleted'];
      await cluster.createTopics(topics, {});
      await cluster.setInterval(1);
      for (const entry of entries(16)) {
        for (const topic of topics) await write(cluster, [entry], topic);
        await cluster.fixture.pause(300);
      }
      await outliveBackups(cluster);
      expect(objects(cluster, '.log').length).to.be.within(3, 12);
      await cluster.admin.topics.deleteRecords([{ topic: 'accounts', partition: 0, beforeOffset: 16 }]);
      await cluster.fixture.configureTopic('excluded', { 'backup.enable': 'false' });
      await cluster.admin.topics.delete('deleted');
      await cluster.createTopics(['deleted'], {});
      await outliveBackups(cluster);
      expect(objects(cluster)).to.deep.equal([]);
    }, CLEANING));

  it('follows the default of the cluster, and for all topics of a queue the setting of its jobs', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      const { admin, fixture } = cluster;
      await admin.configs.alter({
        resource: { type: 'broker', name: '' },
        changes: { 'log.backup.enable': 'false' },
      });
      for (const name of ['mails', 'thumbnails']) await admin.queues.create(name, { partitions: 1 });
      await fixture.configureTopic('mails', { 'backup.enable': 'true' });
      expect(await failureOf(fixture.configureTopic('mails-dead', { 'backup.enable': 'false' }))).to.contain(
        'for mails instead',
      );
      await cluster.backUp();
    });
    await lost.successor(async (cluster) => {
      const included = (await cluster.restore()).topics.filter(({ hasRecords }) => hasRecords);
      expect(included.map(({ topic }) => topic)).to.deep.equal(['mails', 'mails-dead', 'mails-job-events']);
    });
  });

  it('does not delay compaction while the store is down', () =>
    BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['accounts'], COMPACTED);
      await cluster.setInterval(1);
      await write(
        cluster,
        entries(20, () => 'filler'),
      );
      await cluster.fixture.until(() => objects(cluster).length > 0);
      cluster.fixture.store.inject({ state: 'down' });
      await compact(cluster);
      expect((await read(cluster)).length).to.be.below(10);
    }, CLEANING));

  it('starts inside a batch, and lacks aborted and open transactions, also after a second loss', async () => {
    const first = await BackedUpCluster.run(async (cluster) => {
      const [topic, { options }] = ['accounts', cluster.fixture.main];
      await cluster.createTopics([topic], {});
      const producer = new Producer({ ...options, config: { 'transactional.id': 'billing' } });
      const run = (values: readonly string[], end?: () => Promise<void>) =>
        producer.transaction(async (transaction) => {
          await Promise.all(values.map((value) => transaction.send({ topic, value })));
          await end?.();
        });
      await run(['deleted', 'committed']);
      await failureOf(run(['aborted'], () => Promise.reject(new Error('no funds'))));
      await cluster.admin.topics.deleteRecords([{ topic, partition: 0, beforeOffset: 1 }]);
      await run(['open'], () => write(cluster, [['key', 'plain']]).then(() => cluster.backUp()));
    });
    const second = await first.restored(async (cluster) => {
      await write(cluster, [['key', 'new']]);
      await cluster.backUp();
    });
    await second.restored(async ({ fixture }) => {
      expect(await fixture.values('accounts')).to.deep.equal(['committed', 'plain', 'new']);
    });
  });

  it('is restored although its leader crashes and the store fails, and is not needed afterwards', async () => {
    const lost = await BackedUpCluster.run(withTwoChunks);
    await lost.successor(async (cluster) => {
      const { fixture } = cluster;
      await limitRate(cluster, 'fetch', 1);
      const interrupted = failureOf(cluster.restore());
      await fixture.until(() => leader(cluster)?.partition.log.logEndOffset === 40);
      fixture.store.inject({ state: 'down' });
      await fixture.restartBrokers();
      await fixture.pause(5_000);
      fixture.store.clearFaults();
      await limitRate(cluster, 'fetch', 1e9);
      await interrupted;
      await cluster.restore();
      fixture.store.inject({ state: 'down' });
      leader(cluster)!.host.end('kill');
      await write(cluster, entries(2));
      expect(await read(cluster)).to.deep.equal([...entries(40), ...entries(1), ...entries(2)]);
    });
  });

  it('is restored from behind a damaged or missing object only on request', async () => {
    const lost = await BackedUpCluster.run(withTwoChunks);
    const [{ bucket }, key] = [lost.fixture.store, objects(lost, '.log')[0]!];
    const backup = lost.backups.at(-1)!.split('/').at(-2)!;
    bucket.get(key)![100]! ^= 1;
    await lost.successor(async (cluster) => {
      expect(await failureOf(cluster.restore())).to.contain(`${key} does not match its CRC`);
      expect((await cluster.restore({ allowIncomplete: true })).warnings.join()).to.contain(
        'below offset 40',
      );
      expect(await read(cluster)).to.deep.equal(entries(1));
    });
    bucket.delete(key);
    await lost.successor(async (cluster) => {
      expect((await cluster.restore({ backup })).result).to.equal('incomplete');
      expect((await cluster.restore({ backup, allowIncomplete: true })).topics[0]).to.include({
        lostOffsets: 40,
      });
      expect(await read(cluster)).to.deep.equal(entries(1));
    });
  });
});

describe('a single topic in a backup @extended', () => {
  it('comes back after it was deleted by mistake', () =>
    BackedUpCluster.run(async (cluster) => {
      const { topics } = cluster.admin;
      await cluster.createTopics(['accounts'], COMPACTED);
      await write(cluster, entries(3));
      await cluster.backUp();
      const { sourceCluster } = await topics.listStored();
      expect((await topics.restore('accounts', { sourceCluster })).result).to.equal('exists');
      await topics.delete('accounts');
      for (const result of ['restored', 'already-restored'])
        expect(await topics.restore('accounts', { sourceCluster })).to.include({ result });
      expect(await read(cluster)).to.deep.equal(entries(3));
    }));

  it('gets another name in another cluster, which knows neither its producers nor its schedules', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['accounts'], {});
      await write(cluster, entries(2));
      const headers = { 'tidemark.delay.ms': '100' };
      await new Producer(cluster.fixture.main.options).send({
        topic: 'accounts',
        key: 'due',
        value: 'once',
        headers,
      });
      await cluster.fixture.until(async () => (await read(cluster)).length === 3);
      await cluster.backUp();
    });
    await lost.successor(async (cluster) => {
      const { sourceCluster, backedUpTopics } = await cluster.admin.topics.listStored();
      expect(backedUpTopics).to.deep.equal(['accounts']);
      await cluster.admin.topics.restore('accounts', { sourceCluster, as: 'copy' });
      await write(cluster, entries(2), 'copy');
      await cluster.fixture.pause(3_000);
      expect(await read(cluster, 'copy')).to.deep.equal([...entries(2), ['due', 'once'], ...entries(2)]);
    });
  });
});
