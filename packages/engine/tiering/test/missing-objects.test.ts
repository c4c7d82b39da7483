import { expect } from 'chai';
import { ObjectStoreError } from '@tidemark/core';
import { CLEANUP_DELAY_MS, range, TIERED, TieredCluster } from './tiered-cluster.ts';

const COUNT = 300;

/** All records are in both tiers, and some segments are listed through pages. */
async function withTwoCopies(): Promise<TieredCluster> {
  const cluster = await TieredCluster.start();
  await cluster.create({ ...TIERED, 'local.retention.ms': -1, 'remote.upload.interval.ms': 200 });
  await cluster.upload(0, COUNT);
  await cluster.clock.advance(2 * CLEANUP_DELAY_MS);
  expect(cluster.keys('/pages/')).not.to.deep.equal([]);
  return cluster;
}

async function restart(cluster: TieredCluster): Promise<void> {
  await cluster.stopNode(1);
  await cluster.startNode(1);
}

async function expectRepaired(cluster: TieredCluster, key: string): Promise<void> {
  await cluster.clock.advance(4 * CLEANUP_DELAY_MS);
  expect(cluster.problems())
    .to.include('no object is missing any more')
    .and.include(key.replace(/[^/]+$/, ''));
  expect(cluster.partition.log.localLogStartOffset).to.equal(COUNT);
  cluster.expectNoLeftovers();
  await restart(cluster);
  await cluster.clock.advance(500);
  expect(await cluster.consume()).to.deep.equal(range(0, COUNT));
}

describe('objects that disappear from the bucket @extended', () => {
  for (const kind of ['/segments/', '/pages/', '/manifests/', '/']) {
    it(`are noticed before local retention, and uploaded again: all with ${kind}`, async () => {
      const cluster = await withTwoCopies();
      const keys = cluster.keys(kind);
      await cluster.alter({ 'local.retention.ms': 3 * CLEANUP_DELAY_MS });
      await cluster.clock.advance(1_000);
      for (const key of cluster.keys(kind)) cluster.store.bucket.delete(key);
      await cluster.clock.advance(4 * CLEANUP_DELAY_MS);
      await expectRepaired(cluster, kind === '/' ? 'test/t/' : keys[0]!);
    });

    it(`are noticed by a new leader, and uploaded again: all with ${kind}`, async () => {
      const cluster = await withTwoCopies();
      const keys = cluster.keys(kind);
      for (const key of keys) cluster.store.bucket.delete(key);
      await restart(cluster);
      await cluster.clock.advance(2_000);
      expect(cluster.problems('inventory')).to.include('no object is missing any more');
      await cluster.alter({ 'local.retention.ms': 200 });
      await expectRepaired(cluster, kind === '/' ? 'test/t/' : keys[0]!);
    });
  }

  it('keep the orphan of a failed upload that has the same records', async () => {
    const cluster = await TieredCluster.start();
    await cluster.create();
    await cluster.upload(0, 10);
    const { bucket } = cluster.store;
    const key = cluster.keys('/segments/')[0]!;
    const orphan = key.replace(/[\w-]{8}(?=\.\d+-\d+$)/, 'orphaned');
    bucket.put(orphan, bucket.get(key)!);
    bucket.delete(key);
    await restart(cluster);
    await cluster.clock.advance(3 * CLEANUP_DELAY_MS);
    expect(cluster.keys('/segments/')).to.include(orphan);
  });

  it('include a segment that was cut short', async () => {
    const cluster = await withTwoCopies();
    const { bucket } = cluster.store;
    const key = cluster.keys('/segments/')[3]!;
    const bytes = bucket.get(key)!;
    bucket.delete(key);
    bucket.put(key, bytes.subarray(0, 100));
    await cluster.alter({ 'local.retention.ms': 200 });
    await expectRepaired(cluster, key);
  });

  for (const kind of ['/manifests/', '/pages/']) {
    it(`include damaged ones: all with ${kind}`, async () => {
      const cluster = await withTwoCopies();
      const keys = cluster.keys(kind);
      for (const key of keys) cluster.store.bucket.get(key)![3]! ^= 1;
      await restart(cluster);
      await cluster.alter({ 'local.retention.ms': 200 });
      await expectRepaired(cluster, keys[0]!);
    });
  }

  it('are noticed although the store rejects deletions', async () => {
    const cluster = await TieredCluster.start(0);
    const client = cluster.store.client();
    cluster.store.client = () => ({
      ...client,
      delete: (key) => Promise.reject(new ObjectStoreError('rejected', 'delete', key, 'denied')),
    });
    await cluster.startNode(1);
    await cluster.create();
    await cluster.upload(0, 10);
    const key = cluster.keys('/segments/')[0]!;
    cluster.store.bucket.delete(key);
    await cluster.clock.advance(2 * CLEANUP_DELAY_MS);
    expect(cluster.problems('inventory')).to.include(key);
  });

  it('stay in the health check if no disk has their records, until they are back', async () => {
    const cluster = await TieredCluster.start();
    await cluster.create();
    for (const from of [0, 10]) await cluster.upload(from, from + 10);
    const { bucket } = cluster.store;
    const key = cluster.keys('/segments/')[1]!;
    const bytes = bucket.get(key)!;
    bucket.delete(key);
    await cluster.clock.advance(CLEANUP_DELAY_MS);
    expect(cluster.problems('inventory'))
      .to.include(`${key} was not found`)
      .and.include('offsets 0 to 19 for good');
    await cluster.upload(20, 30);
    expect(cluster.partition.log.localLogStartOffset).to.equal(30);
    expect(cluster.leader.remoteLogs.uploadStatus(cluster.partition)!.missingObjects).to.equal(1);
    bucket.put(key, bytes);
    await cluster.clock.advance(CLEANUP_DELAY_MS + 500);
    expect(cluster.leader.remoteLogs.uploadStatus(cluster.partition)!.missingObjects).to.equal(0);
    await cluster.clock.advance(3_600_000);
    expect(cluster.problems()).to.equal('');
  });

  it('cannot be ruled out during an outage, so uploaded records stay on the disk', async () => {
    const cluster = await withTwoCopies();
    cluster.store.inject({ state: 'down' });
    await cluster.alter({ 'local.retention.ms': 200 });
    await cluster.clock.advance(CLEANUP_DELAY_MS);
    expect(cluster.partition.log.localLogStartOffset).to.equal(0);
    cluster.store.clearFaults();
    await cluster.clock.advance(2_000);
    expect(cluster.partition.log.localLogStartOffset).to.equal(COUNT);
  });
});
