import { expect } from 'chai';
import { ObjectStoreError } from '@tidemark/core';
import { CLEANUP_DELAY_MS, range, TIERED, TieredCluster, withRemoteRecords } from './tiered-cluster.ts';

describe('the disk of a tiered partition', () => {
  it('is freed of records from the future, unless it has their only copy', async () => {
    const cluster = await withRemoteRecords(2);
    const future = { timestampOf: () => cluster.clock.wallMs() + 3_000_000 };
    await cluster.alter({ 'retention.ms': 500 });
    await cluster.produce([2], future);
    await cluster.clock.advance(1_500);
    expect(cluster.partition.log.localLogStartOffset).to.equal(3);
    expect(await cluster.consume()).to.deep.equal([2]);
    await cluster.alter({ 'remote.log.copy.disable': true, 'local.retention.ms': -2 });
    await cluster.deleteRecords(3);
    await cluster.produce([3], future);
    await cluster.clock.advance(1_500);
    expect(await cluster.consume()).to.deep.equal([3]);
  });

  it('is freed after an outage has filled it @extended', async () => {
    const cluster = await withRemoteRecords(2, {}, [2]);
    cluster.store.inject({ state: 'down' });
    // These records must take more space than the headroom of the disk.
    await cluster.produce(range(2, 200), { valueBytes: 400 });
    cluster.diskOf(2).capacityBytes = cluster.diskOf(2).usedBytes;
    cluster.diskOf(2).totalBytes = cluster.diskOf(2).usedBytes;
    expect(await cluster.produce(range(200, 400)).catch(() => 'full')).to.equal('full');
    cluster.store.clearFaults();
    await cluster.clock.advance(10_000);
    await cluster.produce(range(cluster.partition.highWatermark, 300));
    expect(await cluster.consume()).to.deep.equal(range(0, 300));
  });

  for (const fault of ['missing', 'damaged']) {
    it(`is freed once the records of a ${fault} manifest are deleted, as the error advises`, async () => {
      const cluster = await withRemoteRecords(10);
      const { key } = cluster.partition.log.remote!.state.manifest!;
      await cluster.stopNode(1);
      if (fault === 'missing') cluster.store.bucket.delete(key);
      else cluster.store.bucket.get(key)![3]! ^= 1;
      const objects = () => [...cluster.keys('/segments/'), ...cluster.keys('/manifests/')];
      const keys = objects();
      await cluster.startNode(1);
      await cluster.produce(range(10, 20));
      await cluster.clock.advance(CLEANUP_DELAY_MS + 1_000);
      expect(objects()).to.deep.equal(keys);
      const { error } = cluster.leader.remoteLogs.uploadStatus(cluster.partition)!;
      await cluster.deleteRecords(10);
      await cluster.clock.advance(2 * CLEANUP_DELAY_MS);
      expect(cluster.partition.log.localLogStartOffset).to.equal(20);
      expect(await cluster.consume()).to.deep.equal(range(10, 20));
      cluster.expectNoLeftovers();
      expect(error).to.contain(key).and.to.contain('partition 0 of t before offset 10');
    });
  }
});

describe('requests to the store', () => {
  it('upload one small object per task interval at most, even with local.retention.ms=0 @extended', async () => {
    const cluster = await withRemoteRecords(2);
    await cluster.alter({ 'local.retention.ms': 0 });
    cluster.store.inject({ maxDelayMs: 10 });
    const [startMs, { put }] = [cluster.clock.monotonicMs(), cluster.store.requests];
    for (const value of range(2, 100)) {
      await cluster.produce([value]);
      await cluster.clock.advance(10);
    }
    // A segment, a manifest, a marker, and on average a page.
    const intervals = Math.ceil((cluster.clock.monotonicMs() - startMs) / 100);
    expect(cluster.store.requests.put - put).to.be.at.most(4 * intervals);
  });

  it('remove a deleted topic although the objects of another one are locked', async () => {
    const cluster = await TieredCluster.start(0);
    const client = cluster.store.client();
    cluster.store.client = () => ({
      ...client,
      delete: (key) =>
        key.startsWith('test/a/')
          ? Promise.reject(new ObjectStoreError('rejected', 'delete', key, 'locked'))
          : client.delete(key),
    });
    await cluster.startNode(1);
    for (const name of ['a', 'b']) await cluster.create(TIERED, { name });
    void cluster.controller.submit({ type: 'deleteTopics', topics: [{ name: 'a' }, { name: 'b' }] }, 1_000);
    await cluster.clock.advance(2 * CLEANUP_DELAY_MS);
    expect(cluster.store.bucket.keys('test/b/')).to.deep.equal([]);
    expect(cluster.controller.image.retiredPrefixes()).to.have.length(1);
    expect([...cluster.nodes.get(1)!.broker!.remoteLogs.problems()][0]?.cause).to.contain('locked');
  });
});
