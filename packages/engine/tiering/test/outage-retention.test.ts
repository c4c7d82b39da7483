import { expect } from 'chai';
import { CLEANUP_DELAY_MS, range, TIERED, TieredCluster, withRemoteRecords } from './tiered-cluster.ts';

describe('the total retention while the store is unavailable', () => {
  /** Appends two records every 100 ms. */
  async function trickle(cluster: TieredCluster, from: number, to: number): Promise<void> {
    for (let value = from; value < to; value += 2) {
      await cluster.produce([value, value + 1]);
      await cluster.clock.advance(100);
    }
  }

  async function expectRecovery(cluster: TieredCluster, endOffset: number): Promise<void> {
    const { logStartOffset } = cluster.partition.log;
    expect(await cluster.consume()).to.deep.equal(range(logStartOffset, endOffset));
    await cluster.alter({ 'retention.ms': -1, 'retention.bytes': -1 });
    cluster.store.clearFaults();
    await cluster.clock.advance(3 * CLEANUP_DELAY_MS);
    expect(cluster.partition.log).to.include({ logStartOffset, localLogStartOffset: endOffset });
    expect(await cluster.consume()).to.deep.equal(range(logStartOffset, endOffset));
    cluster.expectNoLeftovers();
  }

  it('bounds the disks of all replicas by size, also after an election', async () => {
    const cluster = await withRemoteRecords(10, {}, [2, 1]);
    await cluster.alter({ 'retention.bytes': 2_000 });
    cluster.store.inject({ state: 'down' });
    await trickle(cluster, 10, 110);
    for (const { broker } of cluster.nodes.values()) {
      const { localLog } = broker!.replicas.partition('t', cluster.partition.index)!;
      expect(localLog.sizeBytes).to.be.within(2_000, 3_000);
    }
    await cluster.stopNode(2);
    await cluster.alter({ 'min.insync.replicas': 1 });
    await trickle(cluster, 110, 170);
    await cluster.clock.advance(1_000);
    expect(cluster.partition.localLog.sizeBytes).to.be.within(2_000, 3_000);
    await expectRecovery(cluster, 170);
  });

  it('bounds the disk by time while the store hangs, also if the disk keeps all records @extended', async () => {
    const cluster = await TieredCluster.start();
    const configs = { 'retention.ms': 3_000, 'segment.ms': 200, 'remote.upload.interval.ms': 200 };
    await cluster.create({ 'remote.storage.enable': true, ...configs });
    await trickle(cluster, 0, 80);
    cluster.store.inject({ state: 'frozen' });
    for (const from of [80, 120, 160]) {
      await trickle(cluster, from, from + 40);
      expect(from + 40 - cluster.partition.localLog.logStartOffset).to.be.within(56, 76);
    }
  });

  for (const leader of ['its uploader', 'a new leader']) {
    it(`keeps expired local records behind a remote one that has not expired, on ${leader}`, async () => {
      const cluster = await TieredCluster.start();
      await cluster.create({ ...TIERED, 'retention.ms': 2_000 });
      await cluster.produce([0, 1], { timestampOf: () => cluster.clock.wallMs() + 8_000 });
      await cluster.clock.advance(1_500);
      cluster.store.inject({ state: 'down' });
      await cluster.produce([2, 3]);
      if (leader === 'a new leader') await cluster.stopNode(1).then(() => cluster.startNode(1));
      await cluster.clock.advance(5_000);
      expect(cluster.partition.log).to.include({ logStartOffset: 0, localLogStartOffset: 2 });
      await cluster.clock.advance(5_000);
      expect(cluster.partition.log).to.include({ logStartOffset: 4, localLogStartOffset: 4 });
    });
  }

  it('keeps the unfinished records of a queue', async () => {
    const cluster = await withRemoteRecords(10);
    cluster.store.inject({ state: 'down' });
    await cluster.alter({ 'retention.ms': 500, 'share.retention.groups': 'workers' });
    await trickle(cluster, 10, 60);
    expect(cluster.partition.log).to.include({ logStartOffset: 0, localLogStartOffset: 10 });
  });
});
