// Backups whose copies are slow, fail or are damaged.
import { expect } from 'chai';
import { failure, type PartitionIndex, type TopicName } from '@tidemark/core';
import { BackedUpCluster, failureOf } from '@tidemark/simulation/fixtures';

const LONG = { maxEvents: 1_000_000 };

const states = async ({ admin }: BackedUpCluster) =>
  Object.fromEntries((await admin.backups.status()).parts.map(({ name, state }) => [name, state]));

const registered = ({ fixture }: BackedUpCluster) => fixture.hosts[0]!.node!.replicas!.image.backups();

async function withOrders(cluster: BackedUpCluster): Promise<void> {
  await cluster.createTopics(['orders', 'ledger'], {});
  for (const topic of ['orders', 'ledger']) await cluster.tidemark.topic(topic).send(1);
}

/** Reads of `orders` fail or hang on all brokers, until the returned function is called. */
function disturbReads({ fixture }: BackedUpCluster, how: 'fail' | 'hang'): () => void {
  let resume: () => void;
  const resumed = new Promise<void>((resolve) => (resume = resolve));
  for (const { node } of fixture.hosts) {
    const log = node!.replicas!.partition('orders', 0 as PartitionIndex)!.localLog;
    const [read, readCommitted] = [log.read.bind(log), log.readCommitted.bind(log)];
    if (how === 'fail') log.readCommitted = () => failure('CORRUPT_MESSAGE');
    log.read = (...args) => (how === 'fail' ? failure('CORRUPT_MESSAGE') : resumed.then(() => read(...args)));
    void resumed.then(() => Object.assign(log, { read, readCommitted }));
  }
  return () => resume();
}

describe('DeleteRecords during a backup @extended', () => {
  for (const copyMs of [7_000, 20_000]) {
    it(`succeeds, and takes no record from a restored group, if the copy needs ${copyMs} ms`, async () => {
      const lost = await BackedUpCluster.run(async (cluster) => {
        const { admin, fixture } = cluster;
        const address = { topic: 'orders' as TopicName, topicId: undefined, partition: 0 as PartitionIndex };
        const commit = (offset: number) => admin.groups.alterOffsets('app', [{ ...address, offset }]);
        await withOrders(cluster);
        await commit(0);
        void fixture.pause(copyMs).then(disturbReads(cluster, 'hang'));
        const creating = admin.backups.create();
        await fixture.until(() => registered(cluster).length > 0);
        await commit(1);
        // The client would hide a retriable error.
        const leader = fixture.hosts
          .map(({ node }) => node!.replicas!)
          .find((each) => each.partition('orders', address.partition)!.isLeader)!;
        const [deleted] = await leader.deleteRecords([{ address, beforeOffset: undefined }], 30_000);
        expect(deleted).to.include({ logStartOffset: 1 });
        await creating;
      }, LONG);
      await lost.restored(async ({ admin, fixture }) => {
        const [committed] = await admin.groups.listOffsets('app');
        expect([committed!.offset, await fixture.values('orders')]).to.deep.equal(
          copyMs < 15_000 ? [0, ['1']] : [1, []],
        );
      });
    });
  }
});

describe('backups after a setback @extended', () => {
  it('resume in a restored cluster whose first copies have failed', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await withOrders(cluster);
      await cluster.admin.backups.create();
    });
    await lost.restored(async (cluster) => {
      const repair = disturbReads(cluster, 'fail');
      expect(await failureOf(cluster.admin.backups.create())).to.contain('orders-0');
      repair();
      await cluster.admin.backups.create();
    });
  });

  for (const isTiered of [false, true]) {
    it(`hold back only a partition whose ${isTiered ? 'uploads keep failing' : 'copy does not end'}`, () =>
      BackedUpCluster.run(async (cluster) => {
        const { admin, fixture } = cluster;
        await withOrders(cluster);
        const resume = disturbReads(cluster, isTiered ? 'fail' : 'hang');
        if (isTiered) await fixture.configureTopic('orders', { 'remote.storage.enable': 'true' });
        const startMs = fixture.nowMs;
        await admin.backups.create();
        expect(fixture.nowMs - startMs, 'one attempt has waited').to.be.below(60_000);
        expect(await states(cluster)).to.include({ orders: 'held-back', ledger: 'current' });
        resume();
        await admin.backups.create();
        expect(await states(cluster)).to.include({ orders: 'current' });
      }, LONG));
  }

  it('are unhealthy after a verification has found damage, until the next one has replaced the objects', () =>
    BackedUpCluster.run(async (cluster) => {
      const [{ backups }, { bucket }] = [cluster.admin, cluster.fixture.store];
      await withOrders(cluster);
      await backups.create();
      for (const suffix of ['.log', '.index']) {
        for (const key of bucket.keys().filter((each) => each.endsWith(suffix))) bucket.get(key)![7]! ^= 1;
        expect((await backups.verify()).problems).to.have.length(2);
        expect(await cluster.health()).to.contain('records-not-backed-up');
        await backups.create();
        expect(await cluster.health()).not.to.contain('records-not-backed-up');
        expect((await backups.verify()).problems).to.deep.equal([]);
      }
    }));

  it('forget failed attempts although the bucket has lost the latest one', () =>
    BackedUpCluster.run(async (cluster) => {
      const { admin, fixture } = cluster;
      await withOrders(cluster);
      await admin.backups.create();
      for (const key of fixture.store.bucket.keys()) fixture.store.bucket.delete(key);
      disturbReads(cluster, 'fail');
      await failureOf(admin.backups.create());
      // The controller refuses all backups if too many failed ones remain.
      await fixture.until(() => registered(cluster).length === 2);
    }, LONG));

  it('stay overdue after a failover before the first one', () =>
    BackedUpCluster.run(async (cluster) => {
      const { fixture } = cluster;
      fixture.store.inject({ state: 'down' });
      await withOrders(cluster);
      await cluster.setInterval(1_000);
      await fixture.pause(12_000);
      fixture.hosts[0]!.end('kill');
      await fixture.pause(3_000);
      expect(await cluster.health()).to.contain('overdue-backup');
    }));

  it('keep the objects of a deleted topic while it is being restored', () =>
    BackedUpCluster.run(async (cluster) => {
      const { admin, fixture } = cluster;
      const limitDownloads = (bytes: number) =>
        admin.configs.alter({
          resource: { type: 'broker', name: '' },
          changes: { 'remote.log.manager.fetch.max.bytes.per.second': String(bytes) },
        });
      await withOrders(cluster);
      await admin.backups.create();
      await admin.topics.delete('orders');
      await admin.backups.create();
      await limitDownloads(1);
      await fixture.pause(500);
      for (const { node } of fixture.hosts)
        await node!.serving!.node.broker!.remoteLogs.downloadQuota.acquire(1_000);
      const restoring = admin.topics.restore('orders', await admin.topics.listStored());
      await fixture.pause(500);
      await admin.backups.create();
      await fixture.pause(8_000);
      await limitDownloads(1e9);
      await restoring;
      expect(await fixture.values('orders')).to.deep.equal(['1']);
    }, LONG));
});
