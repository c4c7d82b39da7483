// The backups and the clients that earlier clusters have left behind.
import { expect } from 'chai';
import { BackedUpCluster, failureOf, TIERED } from '@tidemark/simulation/fixtures';

const LONG = { maxEvents: 1_000_000 };

const histories = ({ fixture }: BackedUpCluster): number =>
  new Set(fixture.store.bucket.keys().flatMap((key) => /backups=[^/]+/.exec(key) ?? [])).size;

/** Resolves with the ID of a backup that has the order. */
async function order({ admin, tidemark }: BackedUpCluster, value: number): Promise<string> {
  await tidemark.topic('orders').send(value);
  return (await admin.backups.create()).backup;
}

async function withOrder(cluster: BackedUpCluster): Promise<void> {
  await cluster.createTopics(['orders'], {});
  await order(cluster, 1);
}

/** Starts the cluster from the volumes that it had before `lost`. */
async function revert({ fixture }: BackedUpCluster, lost: () => Promise<unknown>): Promise<void> {
  await fixture.pause(500);
  const snapshots = fixture.hosts.map((host) => host.snapshot());
  await lost();
  fixture.allowDataLoss();
  for (const restore of snapshots) restore();
  for (const host of fixture.hosts) host.start();
  await fixture.pause(3_000);
}

describe('the backups of earlier clusters @extended', () => {
  it('are pruned after two restores, also if the store fails in between', async () => {
    const first = await BackedUpCluster.run(withOrder);
    const second = await first.restored(async (cluster) => {
      await order(cluster, 2);
    });
    const third = await second.restored(async (cluster) => {
      const { admin, fixture } = cluster;
      const keys = fixture.store.bucket.keys();
      fixture.store.inject({ maxDelayMs: 30, listsEmptyFolders: true });
      const interrupted = failureOf(admin.backups.prune());
      await fixture.until(() => keys.some((key) => fixture.store.bucket.get(key) === undefined));
      fixture.store.inject({ state: 'down' });
      expect(await interrupted).to.contain('KAFKA_STORAGE_ERROR');
      fixture.store.inject({ state: 'up' });
      await admin.backups.prune();
      expect([histories(cluster), await admin.backups.prune()]).to.deep.equal([1, []]);
    });
    await third.restored(async ({ fixture }) => {
      expect(await fixture.values('orders')).to.deep.equal(['1', '2']);
    });
  });

  it('are kept while the new backup lacks their records or passwords, or is not whole', async () => {
    const lost = await BackedUpCluster.run(
      async (cluster) => {
        await cluster.admin.security.upsertCredential({ user: 'billing', password: 'a long password' });
        await withOrder(cluster);
      },
      { backupSecret: 'the secret' },
    );
    await lost.successor(async (cluster) => {
      const { admin, fixture } = cluster;
      expect(await failureOf(admin.backups.prune())).to.contain('POLICY_VIOLATION');
      const { backup } = await cluster.restore({ allowIncomplete: true, replicationFactor: 1 });
      await admin.topics.deleteRecords([{ topic: 'orders', partition: 0, beforeOffset: 1 }]);
      expect(await failureOf(admin.backups.prune())).to.contain(
        'records of orders-0, and the passwords of billing',
      );
      const { leader } = fixture.hosts[0]!.node!.replicas!.image.topicByName('orders')!.partitions[0]!;
      fixture.hosts[leader - 1]!.end('kill');
      await fixture.pause(3_000);
      expect(await failureOf(admin.backups.prune({ acceptedLosses: [backup] }))).to.contain('held back');
      expect(histories(cluster)).to.equal(2);
    });
  });

  it('keep the newer records after a start from older volumes, until the operator gives them up', async () => {
    let [newer, continued] = ['', ''];
    const lost = await BackedUpCluster.run(async (cluster) => {
      await withOrder(cluster);
      await revert(cluster, async () => (newer = await order(cluster, 2)));
      for (const value of [3, 4, 5]) continued = await order(cluster, value);
      await cluster.fixture.pause(6_000);
    }, LONG);
    await lost.successor(async (cluster) => {
      const { admin, fixture } = cluster;
      const { sourceCluster, backedUpTopics } = await admin.topics.listStored();
      expect(backedUpTopics).to.deep.equal(['orders']);
      expect(await failureOf(cluster.restore()))
        .to.contain(newer)
        .and.contain(continued);
      await cluster.restore({ backup: continued });
      expect(await failureOf(admin.backups.prune())).to.contain(`--accept-loss=${newer}`);
      await admin.topics.restore('orders', { sourceCluster, generation: newer, as: 'newer' });
      await admin.backups.prune({ acceptedLosses: [newer] });
      expect(histories(cluster)).to.equal(1);
      expect(await fixture.values('orders')).to.deep.equal(['1', '3', '4', '5']);
      expect(await fixture.values('newer')).to.deep.equal(['1', '2']);
    });
  });

  it('get successors after a start from older volumes, although a tiered topic is outdated', () =>
    BackedUpCluster.run(async (cluster) => {
      const log = () => cluster.tidemark.topic('logs').send('line');
      await cluster.createTopics(['logs'], TIERED);
      await withOrder(cluster);
      await revert(cluster, () => log().then(() => order(cluster, 2)));
      await log();
      const { parts } = await cluster.admin.backups.create();
      expect(parts.filter(({ state }) => state !== 'current').map(({ name }) => name)).to.deep.equal([
        'logs',
      ]);
    }, LONG));
});

describe('a worker that has seen the empty cluster before a restore @extended', () => {
  it('completes its jobs afterwards', () =>
    BackedUpCluster.run(async (cluster) => {
      const { admin, fixture, tidemark } = cluster;
      const mails = tidemark.queue<string>('mails');
      let finish: (() => void) | undefined;
      await revert(cluster, async () => {
        mails.process(({ data }) =>
          data === 'lost' ? new Promise<void>((resolve) => (finish = resolve)) : data,
        );
        await mails.request('kept');
        await admin.backups.create();
        await mails.add('lost');
        await fixture.until(() => finish);
      });
      finish!();
      await fixture.pause(5_000);
      await cluster.restore();
      expect(await mails.request('new')).to.equal('new');
    }, LONG));
});
