// Taking, describing and verifying backups on request.
import { expect } from 'chai';
import { BackedUpCluster, failureOf, TIERED } from '@tidemark/simulation/fixtures';

const states = async ({ admin }: BackedUpCluster) =>
  Object.fromEntries((await admin.backups.status()).parts.map(({ name, state }) => [name, state]));

async function withRecords(cluster: BackedUpCluster): Promise<void> {
  await cluster.createTopics(['tiered']);
  await cluster.createTopics(['copied'], {});
  for (const topic of ['tiered', 'copied']) await cluster.tidemark.topic(topic).send('a');
  await cluster.admin.groups.alterOffsets('audit', [{ topic: 'copied', partition: 0, offset: 1 }]);
}

describe('the verification of a backup', () => {
  it('names each object that is missing, truncated or has a flipped bit @extended', () =>
    BackedUpCluster.run(async (cluster) => {
      const { backups } = cluster.admin;
      const { bucket } = cluster.fixture.store;
      await withRecords(cluster);
      await backups.create();
      const keys = bucket.keys().filter((key) => /backups=|\/segments\//.test(key));
      expect(keys).to.have.length(5);
      for (const key of keys) {
        const bytes = bucket.get(key)!;
        for (const damaged of [
          undefined,
          bytes.slice(0, -1),
          bytes.map((byte, at) => (at === 7 ? byte ^ 1 : byte)),
        ]) {
          bucket.delete(key);
          if (damaged !== undefined) bucket.put(key, damaged);
          expect((await backups.verify()).problems.join()).to.contain(key);
        }
        bucket.delete(key);
        bucket.put(key, bytes);
      }
      expect((await backups.verify()).problems).to.deep.equal([]);
    }));

  it('names no object whose downloads are damaged only in transit @extended', () =>
    BackedUpCluster.run(async (cluster) => {
      await withRecords(cluster);
      await cluster.admin.backups.create();
      cluster.fixture.store.inject({ garblesFirstReads: true });
      expect((await cluster.admin.backups.verify()).problems).to.deep.equal([]);
    }));

  it('checks the secret, also in another cluster @extended', async () => {
    const lost = await BackedUpCluster.run(
      async (cluster) => {
        await withRecords(cluster);
        await cluster.admin.security.upsertCredential({ user: 'billing', password: 'a long password' });
        await cluster.admin.backups.create();
        expect((await cluster.admin.backups.verify()).problems).to.deep.equal([]);
      },
      { backupSecret: 'the secret' },
    );
    await lost.successor(
      async ({ admin }) => {
        expect(await failureOf(admin.backups.create())).to.contain('POLICY_VIOLATION');
        expect(await failureOf(admin.backups.verify())).to.contain('RESOURCE_NOT_FOUND');
        const { problems } = await admin.backups.verify(await admin.topics.listStored());
        expect(problems.join()).to.contain('remote.backup.secret is another one');
      },
      { backupSecret: 'wrong' },
    );
  });
});

describe('the commands for backups @extended', () => {
  it('show what is pending, excluded and missing, and so does the health', () =>
    BackedUpCluster.run(async (cluster) => {
      await withRecords(cluster);
      await cluster.createTopics(['scratch'], { 'backup.enable': 'false' });
      await cluster.admin.backups.create();
      await cluster.admin.queues.create('mails');
      expect(await states(cluster)).to.include({
        tiered: 'current',
        copied: 'current',
        offsets: 'current',
        scratch: 'excluded',
        mails: 'pending',
      });
      await cluster.createTopics(['paused'], { ...TIERED, 'remote.log.copy.disable': 'true' });
      expect(await cluster.health()).to.match(/records-not-backed-up: .*topic paused/);
    }));

  it('leave the time of the latest backup in the health report, also while the store is down', () =>
    BackedUpCluster.run(async (cluster) => {
      const summary = async () => (await cluster.admin.cluster.health()).summary;
      await withRecords(cluster);
      expect(await summary()).to.include({ backupTimestampMs: -1 });
      const { backup } = await cluster.admin.backups.create();
      cluster.fixture.store.inject({ state: 'down' });
      await failureOf(cluster.admin.backups.create());
      expect(await summary()).to.include({ backupTimestampMs: Number.parseInt(backup, 10) });
    }));

  it('send the operator to a health report that names the cause, until the bucket works again', () =>
    BackedUpCluster.run(async (cluster) => {
      const { admin, fixture } = cluster;
      await cluster.createTopics(['copied'], {});
      await admin.backups.create();
      for (const state of ['rejecting', 'down', 'frozen'] as const) {
        fixture.store.inject({ state });
        expect(await failureOf(admin.backups.create())).to.contain('KAFKA_STORAGE_ERROR');
        expect(await cluster.health(), state).to.match(/unusable-bucket: .* on brokers? 1\b/);
        fixture.store.clearFaults();
        await fixture.pause(3 * fixture.store.timeoutMs);
        expect(await cluster.health(), state).to.equal('');
      }
    }));

  it('continue on the next broker', () =>
    BackedUpCluster.run(async (cluster) => {
      const { admin, fixture } = cluster;
      await withRecords(cluster);
      fixture.store.inject({ state: 'down' });
      const creating = admin.backups.create();
      await fixture.pause(100);
      fixture.hosts[0]!.end('kill');
      fixture.store.clearFaults();
      const { backup } = await creating;
      fixture.hosts[0]!.start();
      await fixture.pause(3_000);
      expect(await admin.backups.status()).to.include({ backup });
    }));

  it('fail during an outage of the store, and a failover does not hide the overdue backup', () =>
    BackedUpCluster.run(async (cluster) => {
      const { admin, fixture } = cluster;
      await withRecords(cluster);
      await admin.backups.create();
      fixture.store.inject({ state: 'down' });
      await cluster.setInterval(1_000);
      for (const call of ['create', 'verify'] as const)
        expect(await failureOf(admin.backups[call]())).to.contain('KAFKA_STORAGE_ERROR');
      await fixture.pause(11_000);
      expect(await states(cluster)).to.include({ copied: 'overdue' });
      fixture.hosts[0]!.end('kill');
      await fixture.pause(3_000);
      expect(await cluster.health()).to.contain('overdue-backup');
    }));
});
