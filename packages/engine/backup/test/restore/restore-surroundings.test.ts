// Backups and restores when topics change, brokers fail, or the new cluster differs from the lost one.
import { expect } from 'chai';
import { connect, Producer } from '@tidemark/client';
import { BackedUpCluster, TIERED } from '@tidemark/simulation/fixtures';

const DAY_MS = 86_400_000;
const ORDERS = { topic: 'orders', partition: 0 };
const offsetsOf = async ({ admin }: BackedUpCluster, group: string) =>
  (await admin.groups.listOffsets(group)).map(({ offset }) => offset);
const backupsOf = ({ fixture }: BackedUpCluster) =>
  fixture.hosts[1]!.node!.serving!.node.metadata.image.backups();

async function withOrder(cluster: BackedUpCluster, configs: Record<string, string> = {}): Promise<void> {
  await cluster.createTopics(['orders'], { ...TIERED, ...configs });
  await cluster.tidemark.topic('orders').send('a');
  await cluster.admin.groups.alterOffsets('billing', [{ ...ORDERS, offset: 1 }]);
}

describe('the backups of a cluster @extended', () => {
  it('wait neither for an open transaction nor for a partition without a leader', () =>
    BackedUpCluster.run(
      async (cluster) => {
        const { admin, fixture } = cluster;
        await withOrder(cluster);
        const config = { 'transactional.id': 'slow', 'transaction.timeout.ms': 600_000 };
        await new Producer({ ...fixture.main.options, config }).transaction(async (transaction) => {
          await transaction.send({ topic: 'orders', value: 'open' });
          await cluster.setInterval(1_000);
          await fixture.pause(13_000);
          expect(await cluster.health()).to.equal('');
        });
        await admin.topics.create({ name: 'lonely', partitions: 3, replicationFactor: 1 });
        fixture.hosts[2]!.end('kill');
        await fixture.pause(16_000);
        expect(await cluster.health())
          .to.match(/held-back-backup.*lonely-\d/)
          .and.not.contain('overdue-backup');
      },
      { maxEvents: 1_000_000 },
    ));

  it('go on after the broker in charge was killed in the middle of one, whose objects are deleted', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await withOrder(cluster);
      await cluster.setInterval(1);
      await cluster.fixture.until(() => backupsOf(cluster).at(-1)?.isComplete === false);
      cluster.fixture.hosts[0]!.end('kill');
      await cluster.backUp();
      await cluster.fixture.until(() => backupsOf(cluster).every(({ isComplete }) => isComplete));
    });
    await lost.restored(
      async (cluster) => void expect(await offsetsOf(cluster, 'billing')).to.deep.equal([1]),
    );
  });

  it('have the offsets of their moment while these are overwritten and compacted', async () => {
    let backup = '';
    const lost = await BackedUpCluster.run(
      async (cluster) => {
        await withOrder(cluster);
        await cluster.setInterval(200);
        for (let offset = 2; offset < 80; offset++) {
          await cluster.tidemark.topic('orders').send('b');
          await cluster.admin.groups.alterOffsets('billing', [{ ...ORDERS, offset }]);
          await cluster.fixture.pause(20);
        }
        backup = cluster.backups.at(-1)!.split('/').at(-2)!;
      },
      { hasCleanup: true },
    );
    await lost.restored(async (cluster) => {
      const { topicId } = await cluster.admin.topics.describe('orders');
      const { highWatermark } = lost.manifest(backup).partitions.find((each) => each.topicId === topicId)!;
      expect((await offsetsOf(cluster, 'billing'))[0]).to.be.within(highWatermark - 1, highWatermark);
    }, backup);
  });
});

describe('a restored cluster @extended', () => {
  it('has tiered topics without records, and the offsets of an emptied one', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await withOrder(cluster);
      await cluster.admin.topics.deleteRecords([{ ...ORDERS, beforeOffset: 1 }]);
      await cluster.createTopics(['unused']);
      await cluster.admin.groups.alterOffsets('early', [{ topic: 'unused', partition: 0, offset: 0 }]);
      await cluster.backUp();
    });
    await lost.restored(async (cluster) => {
      await cluster.tidemark.topic('orders').send('b');
      expect((await cluster.fixture.records('orders')).map(({ offset }) => offset)).to.deep.equal([1]);
      expect([await offsetsOf(cluster, 'billing'), await offsetsOf(cluster, 'early')]).to.deep.equal([
        [1],
        [0],
      ]);
    });
  });

  it('keeps records whose retention was raised after the backup, and offsets, a month later', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await withOrder(cluster, { 'retention.ms': `${DAY_MS}` });
      await cluster.backUp();
      await cluster.fixture.configureTopic('orders', { 'retention.ms': '-1' });
      await cluster.upload();
    });
    await lost.successor(
      async (cluster) => {
        for (const host of cluster.fixture.hosts) host.setClock(1, 30 * DAY_MS);
        await cluster.restore();
        await cluster.fixture.pause(3_000);
        expect(await cluster.fixture.values('orders')).to.deep.equal(['"a"']);
        expect(await offsetsOf(cluster, 'billing')).to.deep.equal([1]);
      },
      { hasCleanup: true },
    );
  });

  it('keeps the retention of the lost cluster although one of its own brokers has a shorter one', async () => {
    const year = `log.retention.ms=${365 * DAY_MS}`;
    const lost = await BackedUpCluster.run(
      async (cluster) => {
        await withOrder(cluster);
        await cluster.upload();
        await cluster.backUp();
      },
      { brokerSettings: [year] },
    );
    await lost.successor(
      async (cluster) => {
        const { admin, fixture } = cluster;
        const resource = { type: 'broker', name: '3' } as const;
        await admin.configs.alter({ resource, changes: { 'log.retention.ms': `${DAY_MS}` } });
        await fixture.pause(2_000);
        await cluster.restore();
        const { image } = fixture.hosts[0]!.node!.serving!.node.metadata;
        expect(image.topicConfigs('orders').get('retention.ms')).to.equal(`${365 * DAY_MS}`);
      },
      { brokerSettings: [year] },
    );
  });

  it('has no offsets of a topic whose name was used again before the backup', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await withOrder(cluster);
      await cluster.upload();
      await cluster.admin.topics.delete('orders');
      await cluster.createTopics(['orders']);
      await cluster.tidemark.topic('orders').send('new');
      await cluster.backUp();
    });
    await lost.restored(async (cluster) => {
      expect(await cluster.fixture.values('orders')).to.deep.equal(['"new"']);
      expect(await offsetsOf(cluster, 'billing')).to.deep.equal([]);
    });
  });

  it('names the later topic if a name was used again after the backup, and the objects of the earlier one are deleted', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await withOrder(cluster);
      await cluster.backUp();
      await cluster.admin.topics.delete('orders');
      await cluster.createTopics(['orders']);
      await cluster.tidemark.topic('orders').send('new');
      await cluster.fixture.pause(10_000);
    });
    await lost.successor(async (cluster) => {
      expect((await cluster.restore()).result).to.equal('incomplete');
      const { warnings } = await cluster.restore({ allowIncomplete: true });
      expect(warnings.join()).to.contain('a later topic with the name orders');
      expect(await cluster.fixture.values('orders')).to.deep.equal([]);
    });
  });

  it('accepts writes with fewer brokers than min.insync.replicas of the lost one', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await withOrder(cluster, { 'min.insync.replicas': '2' });
      await cluster.backUp();
    });
    await lost.successor(async (cluster) => {
      await cluster.restore({ replicationFactor: 1 });
      await cluster.tidemark.topic('orders').send('b');
      expect(await offsetsOf(cluster, 'billing')).to.deep.equal([1]);
    });
  });

  it('has the queues, selectors and attempts of a namespace that the operator has already created again', async () => {
    const shopOf = ({ fixture }: BackedUpCluster) => {
      const { brokers, ...options } = fixture.process('shop').options;
      return connect(brokers, { ...options, namespace: 'shop', onError: () => undefined });
    };
    const define = async ({ admin }: BackedUpCluster, maxPartitions: number) => {
      await admin.namespaces.create('shop', { allowAnonymous: true, limits: { maxPartitions } });
      await admin.security.alterQuotas({ user: 'ann' }, { producer_byte_rate: maxPartitions });
      const resource = { resourceType: 'topic', resourceName: 'a', patternType: 'literal' };
      await admin.security.createAcls([
        { ...resource, principal: 'User:ann', host: '*', operation: 'read', permission: 'allow' },
      ]);
    };
    const lost = await BackedUpCluster.run(async (cluster) => {
      await define(cluster, 4);
      await cluster.createTopics(['shop.events']);
      await cluster.createQueue('shop.mails', { attempts: 3, backoff: [8_000] });
      const shop = shopOf(cluster);
      await shop.queue('mails').bind('events', { type: 'headers', selector: "kind = 'mail'" });
      await shop.queue('mails').add('failed once');
      const worker = shop.queue('mails').process(() => Promise.reject(new Error('later')));
      await cluster.fixture.pause(2_000);
      await worker.close();
      await cluster.backUp();
    });
    await lost.successor(async (cluster) => {
      await define(cluster, 1);
      await cluster.restore();
      const [shop, ran] = [shopOf(cluster), [] as string[]];
      for (const kind of ['other', 'mail']) await shop.topic('events').send(kind, { headers: { kind } });
      shop.queue<string>('mails').process(({ data, attempt }) => void ran.push(`${data} ${attempt}`));
      await cluster.fixture.until(() => ran.length >= 2);
      expect(ran).to.have.members(['failed once 2', 'mail 1']);
      expect(await cluster.admin.security.describeAcls()).to.have.length(1);
      expect((await cluster.admin.namespaces.describe('shop')).limits).to.include({ maxPartitions: 4 });
    });
  });
});
