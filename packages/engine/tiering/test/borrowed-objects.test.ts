import { expect } from 'chai';
import { errorOf, restore, startBeside } from './restore-calls.ts';
import { CLEANUP_DELAY_MS, range, TIERED, TieredCluster, withRemoteRecords } from './tiered-cluster.ts';

const COUNT = 300;

/**
 * The backup has all records in both tiers. The cluster starts from it after the `mistake`, and is detached.
 */
async function detachedAfter(mistake: (cluster: TieredCluster) => Promise<unknown>): Promise<TieredCluster> {
  const cluster = await TieredCluster.start();
  await cluster.create({ ...TIERED, 'local.retention.ms': -1, 'remote.upload.interval.ms': 200 });
  await cluster.upload(0, COUNT);
  const rollBack = cluster.backUp(1);
  await mistake(cluster);
  await cluster.clock.advance(CLEANUP_DELAY_MS / 2);
  await cluster.stopNode(1);
  rollBack();
  await cluster.startNode(1);
  await cluster.clock.advance(500);
  expect((await restore(cluster, { detach: true })).result).to.equal('detached');
  return cluster;
}

async function expectAllInStore(cluster: TieredCluster): Promise<void> {
  await cluster.clock.advance(2 * CLEANUP_DELAY_MS);
  await cluster.alter({ 'local.retention.ms': 200 });
  await cluster.clock.advance(2 * CLEANUP_DELAY_MS);
  expect(await cluster.consume()).to.deep.equal(range(0, COUNT));
  expect(cluster.partition.log.localLogStartOffset).to.equal(COUNT);
}

describe('a detached topic @extended', () => {
  for (const offset of [170, COUNT]) {
    it(`keeps the records on its disk although the newer history has deleted those before ${offset}`, async () => {
      await expectAllInStore(await detachedAfter((cluster) => cluster.deleteRecords(offset)));
    });
  }

  it('uploads its records again if the newer history was removing the topic', async () => {
    const cluster = await detachedAfter(async (newer) => {
      await newer.deleteTopic();
      for (const key of newer.keys('/manifests/')) newer.store.bucket.delete(key);
    });
    await expectAllInStore(cluster);
  });
});

describe('the objects that a restored topic borrows @extended', () => {
  for (const index of [0, 5]) {
    it(`show in the health check if segment ${index} is missing`, async () => {
      const source = await withRemoteRecords(COUNT);
      await source.stopNode(1);
      const cluster = await startBeside(source);
      await restore(cluster);
      const key = source.keys('/segments/')[index]!;
      source.store.bucket.delete(key);
      await cluster.clock.advance(2 * CLEANUP_DELAY_MS);
      expect(cluster.problems('inventory')).to.include(`${key} was not found`);
    });
  }

  it('are not missing if their owner has deleted them', async () => {
    const source = await withRemoteRecords(COUNT);
    const drill = await startBeside(source);
    await restore(drill);
    await drill.stopNode(1);
    await source.deleteRecords(170);
    await source.clock.advance(CLEANUP_DELAY_MS);
    await drill.startNode(1);
    await drill.clock.advance(2 * CLEANUP_DELAY_MS);
    expect(drill.problems()).to.equal('');
  });

  it('stay when the source returns and deletes its topic', async () => {
    const source = await withRemoteRecords(10);
    const cluster = await startBeside(source);
    await restore(cluster);
    await source.deleteTopic();
    await source.clock.advance(3 * CLEANUP_DELAY_MS);
    expect(await cluster.consume()).to.deep.equal(range(0, 10));
    expect(source.problems('ownership')).to.include('new/t/');
    await restore(cluster, { takeOver: true });
    await cluster.deleteTopic();
    await cluster.clock.advance(2 * CLEANUP_DELAY_MS);
    expect(cluster.keys('/')).to.deep.equal([]);
  });

  it('are not taken over by a third cluster without consent', async () => {
    const source = await withRemoteRecords(10);
    await source.stopNode(1);
    const cluster = await startBeside(source);
    await restore(cluster);
    const drill = await startBeside(cluster, { 'cluster.id': 'drill' });
    expect(await errorOf(drill, { takeOver: true }))
      .to.include('new/t/')
      .and.include('--accept-loss');
  });
});
