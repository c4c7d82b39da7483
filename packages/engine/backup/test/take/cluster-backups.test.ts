// Taking, choosing and deleting the backups of a cluster, and restores that go wrong.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { BackedUpCluster, failureOf } from '@tidemark/simulation/fixtures';

const SECRET = { backupSecret: 'the secret' };
const idOf = (key: string): string => key.split('/').at(-2)!;
const usersOf = async ({ admin }: BackedUpCluster) =>
  (await admin.security.describeCredentials()).map(({ user }) => user);

async function withOffsets(cluster: BackedUpCluster): Promise<void> {
  await cluster.createTopics(['orders']);
  await cluster.tidemark.topic('orders').send('a');
  for (let group = 0; group < 10; group++)
    await cluster.admin.groups.alterOffsets(`group-${group}`, [{ topic: 'orders', partition: 0, offset: 1 }]);
  await cluster.backUp();
}

async function withUser(cluster: BackedUpCluster): Promise<void> {
  const { security, namespaces } = cluster.admin;
  await cluster.createTopics(['orders']);
  await security.upsertCredential({ user: 'billing', password: 'a long password' });
  await security.createAcls([
    {
      resourceType: 'topic',
      resourceName: 'orders',
      patternType: 'literal',
      principal: 'User:billing',
      host: '*',
      operation: 'read',
      permission: 'allow',
    },
  ]);
  await security.alterQuotas({ user: 'billing' }, { producer_byte_rate: 1_000 });
  await namespaces.create('shop', { allowAnonymous: true });
  await cluster.backUp();
}

describe('the backups of a cluster', () => {
  it('have its users only in encrypted form, and its ACLs, quotas and namespaces', async () => {
    let storedKey = '';
    const lost = await BackedUpCluster.run(async (cluster) => {
      await withUser(cluster);
      const { scram } = cluster.fixture.hosts[0]!.node!.serving!.node.metadata.image.access;
      storedKey = Buffer.from([...scram.values()].find(({ user }) => user === 'billing')!.storedKey).toString(
        'hex',
      );
      expect(await cluster.health()).to.equal('');
    }, SECRET);
    const { bucket } = lost.fixture.store;
    for (const key of bucket.keys())
      expect(Buffer.from(bucket.get(key)!).toString('hex')).not.to.contain(storedKey);
    await lost.successor(
      async (cluster) => {
        expect(await failureOf(cluster.restore())).to.contain('remote.backup.secret is another one');
      },
      { backupSecret: 'wrong' },
    );
    await lost.successor(async (cluster) => {
      expect((await cluster.restore()).contents).to.include({ users: 1, acls: 1, quotas: 1, namespaces: 1 });
      const { scram } = cluster.fixture.hosts[0]!.node!.serving!.node.metadata.image.access;
      expect([...scram.values()].map((each) => Buffer.from(each.storedKey).toString('hex'))).to.include(
        storedKey,
      );
      expect(await cluster.admin.security.describeAcls()).to.have.length(1);
      expect(await cluster.admin.security.describeQuotas()).to.have.length(1);
      expect((await cluster.admin.namespaces.list()).map(({ name }) => name)).to.deep.equal(['shop']);
    }, SECRET);
  });

  it('are deleted when two later ones exist, but never by another cluster @extended', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await withOffsets(cluster);
      await cluster.backUp();
      await cluster.fixture.pause(4_000);
      expect(cluster.backups).to.have.length(2);
    });
    const before = lost.backups;
    await lost.successor(async (cluster) => {
      await cluster.createTopics(['other']);
      await cluster.backUp();
      await cluster.fixture.pause(4_000);
      expect(cluster.backups).to.have.length(4).and.to.include.members(before);
    });
    await lost.successor(async (cluster) => {
      expect(await failureOf(cluster.restore()))
        .to.contain('select one with --backup')
        .and.to.contain(idOf(before[1]!));
      expect(
        (await cluster.restore({ backup: idOf(before[1]!) })).topics.map(({ topic }) => topic),
      ).to.deep.equal(['orders']);
    });
  });
});

describe('the backups of a cluster @extended', () => {
  it('have no record without all records that were acknowledged before it, also if a broker is far away', () =>
    BackedUpCluster.run(async (cluster) => {
      const { admin, fixture } = cluster;
      await admin.topics.create({ name: 'chain', partitions: 3, replicationFactor: 1 });
      fixture.slowDown(fixture.hosts[0]!, fixture.hosts[2]!, 30);
      await cluster.setInterval(1);
      const producer = new Producer({ ...fixture.main.options, config: { 'linger.ms': 0 } });
      for (let sent = 0; cluster.backups.length < 5; sent++)
        await producer.send({ topic: 'chain', partition: sent % 3, value: 'x' });
      for (const key of cluster.backups) {
        const ends = cluster.manifest(key).partitions.map(({ highWatermark }) => highWatermark);
        const sent = ends.reduce((sum, end) => sum + end);
        expect(ends).to.deep.equal([0, 1, 2].map((partition) => Math.ceil((sent - partition) / 3) || 0));
      }
    }));

  it('leave out passwords without a secret, and say so', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await withUser(cluster);
      expect(await cluster.health()).to.contain('users-not-backed-up');
    });
    await lost.successor(async (cluster) => {
      expect((await cluster.restore()).warnings.join()).to.match(/not restored.*: billing/);
      expect(await usersOf(cluster)).to.deep.equal([]);
    });
  });

  it('are overdue during an outage of the store, and resume after it', () =>
    BackedUpCluster.run(async (cluster) => {
      await withOffsets(cluster);
      cluster.fixture.store.inject({ state: 'down' });
      await cluster.setInterval(1_000);
      await cluster.fixture.pause(62_000);
      expect(await cluster.health()).to.contain('overdue-backup');
      cluster.fixture.store.clearFaults();
      await cluster.fixture.until(async () => (await cluster.health()) === '');
    }));

  it('are taken by another broker while the first one is down', () =>
    BackedUpCluster.run(async (cluster) => {
      await withOffsets(cluster);
      cluster.fixture.hosts[0]!.end('kill');
      await cluster.backUp();
    }));

  it('are still deleted after the clocks were a year ahead', () =>
    BackedUpCluster.run(async (cluster) => {
      await withOffsets(cluster);
      for (const jumpMs of [365 * 86_400_000, -365 * 86_400_000]) {
        for (const host of cluster.fixture.hosts) host.setClock(1, jumpMs);
        await cluster.backUp();
      }
      await cluster.fixture.pause(4_000);
      expect(cluster.backups).to.have.length(2);
    }));

  it('get a new history when a copy of the volumes writes to the same one', () =>
    BackedUpCluster.run(async (cluster) => {
      await withOffsets(cluster);
      const { bucket } = cluster.fixture.store;
      const latest = cluster.backups.at(-1)!;
      bucket.put(
        latest.replace(
          idOf(latest),
          `${String(Number.parseInt(idOf(latest), 10) + 1).padStart(15, '0')}-copy`,
        ),
        bucket.get(latest)!,
      );
      const shared = cluster.backups;
      await cluster.backUp();
      await cluster.fixture.pause(4_000);
      expect(cluster.backups).to.include.members(shared);
      expect(new Set(cluster.backups.map((key) => key.split('/')[1])).size).to.equal(2);
    }));

  it('are kept while the latest one is missing from the bucket', () =>
    BackedUpCluster.run(async (cluster) => {
      await withOffsets(cluster);
      await cluster.backUp();
      cluster.fixture.store.bucket.delete(cluster.backups.at(-1)!);
      const left = cluster.backups;
      await cluster.fixture.pause(6_000);
      expect(cluster.backups).to.deep.equal(left);
      expect(await cluster.health()).to.contain('has disappeared from the bucket');
    }));
});

describe('a restore of a cluster @extended', () => {
  it('is refused if an application has created a topic, but not if one has only looked for its group', async () => {
    const lost = await BackedUpCluster.run(withOffsets);
    await lost.successor(async (cluster) => {
      await cluster.admin.groups.listOffsets('group-1');
      await cluster.createTopics(['orders'], {});
      expect(await failureOf(cluster.restore())).to.contain('but this one has orders.');
      await cluster.admin.topics.delete('orders');
      expect((await cluster.restore()).result).to.equal('restored');
      expect(await cluster.admin.groups.listOffsets('group-1')).to.have.length(1);
      expect((await cluster.restore()).result).to.equal('already-restored');
    });
  });

  it('is not prevented by applications that start too early, also if the store was down at the start', async () => {
    const lost = await BackedUpCluster.run(withOffsets);
    await lost.successor(async (cluster) => {
      const { admin, fixture, tidemark } = cluster;
      fixture.store.inject({ state: 'down' });
      for (const { node } of fixture.hosts) {
        const { broker, clusterId } = node!.serving!.node;
        await broker!.backups.awaitedRestore.detect(clusterId);
      }
      fixture.store.clearFaults();
      await fixture.pause(10_000);
      for (const use of [() => tidemark.topic('orders').send('b'), () => tidemark.queue('mails').add('b')])
        expect(await failureOf(use())).to.match(/POLICY_VIOLATION.*tidemark restore/);
      expect((await cluster.restore()).result).to.equal('restored');
      await tidemark.topic('orders').send('b');
      await tidemark.queue('mails').add('b');
      const [end] = await admin.topics.listOffsets([{ topic: 'orders', partition: 0, spec: 'end' }]);
      expect(end!.offset).to.equal(2);
    });
  });

  it('uses the backup for which the cluster waits, if other clusters share the bucket', async () => {
    const lost = await BackedUpCluster.run(withOffsets);
    await lost.successor(async (cluster) => {
      cluster.fixture.store.bucket.put('staging/backups=1/1-1/manifest', Uint8Array.of(1));
      expect(await failureOf(cluster.restore())).to.contain('--from-cluster');
      for (const { node } of cluster.fixture.hosts) {
        const { broker, clusterId } = node!.serving!.node;
        await broker!.backups.awaitedRestore.detect(clusterId);
      }
      expect((await cluster.restore()).result).to.equal('restored');
    });
  });

  it('changes nothing in a dry run, or if the backup is damaged', async () => {
    const lost = await BackedUpCluster.run(withOffsets);
    await lost.successor(async (cluster) => {
      expect((await cluster.restore({ validateOnly: true })).contents).to.include({ groupOffsets: 10 });
      const [previous, latest] = cluster.backups.slice(-2);
      const { bucket } = cluster.fixture.store;
      bucket.delete(bucket.keys(latest!.replace('manifest', 'state'))[0]!);
      expect(await failureOf(cluster.restore())).to.contain(
        `is missing. Put the object back, or use the previous one with --backup=${idOf(previous!)}`,
      );
      expect(await cluster.admin.topics.list()).to.deep.equal([]);
    });
  });

  it('starts a partition whose objects are gone at its cut, if that is allowed', async () => {
    const lost = await BackedUpCluster.run(withOffsets);
    await lost.successor(async (cluster) => {
      const { bucket } = cluster.fixture.store;
      for (const key of bucket.keys().filter((each) => each.includes('/orders/'))) bucket.delete(key);
      expect((await cluster.restore()).result).to.equal('incomplete');
      expect((await cluster.restore({ allowIncomplete: true })).topics[0]).to.include({ lostOffsets: 1 });
      await cluster.tidemark.topic('orders').send('b');
      expect((await cluster.fixture.records('orders')).map(({ offset }) => offset)).to.deep.equal([1]);
    });
  });

  it('serves no group until it is complete, and continues after all brokers were killed', async () => {
    const lost = await BackedUpCluster.run(withOffsets);
    await lost.successor(async (cluster) => {
      const { fixture, admin } = cluster;
      const image = () => fixture.hosts[0]!.node!.serving!.node.metadata.image;
      let isKilled = false;
      fixture.onCommitted((topic, partition) => {
        const written = fixture.hosts.some(
          ({ node }) => (node?.replicas?.partition(topic, partition as never)?.highWatermark ?? 0) > 0,
        );
        if (isKilled || topic !== '__consumer_offsets' || !written) return;
        isKilled = true;
        fixture.store.inject({ state: 'down' });
        void fixture.pause(0).then(() => fixture.restartBrokers());
      });
      expect(await failureOf(cluster.restore())).not.to.equal('no error');
      fixture.store.clearFaults();
      await fixture.pause(3_000);
      expect(image().clusterRestore?.isRunning).to.equal(true);
      expect(await cluster.health()).to.contain('unfinished-restore');
      const waiting = admin.groups.listOffsets('group-9');
      await fixture.pause(1_000);
      expect((await cluster.restore()).result).to.equal('restored');
      expect(await waiting).to.have.length(1);
      expect(await admin.groups.listOffsets('group-0')).to.have.length(1);
    });
  });
});
