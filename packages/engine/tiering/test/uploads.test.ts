import { expect } from 'chai';
import { CLEANUP_DELAY_MS, range, TIERED, TieredCluster, withRemoteRecords } from './tiered-cluster.ts';

const OFF = { 'remote.storage.enable': false, 'remote.log.delete.on.disable': true };

describe('uploads and deletions', () => {
  it('keep all records on the disk during an outage, report it, and catch up', async () => {
    const cluster = await withRemoteRecords(10);
    const status = () => cluster.leader.remoteLogs.uploadStatus(cluster.partition)!;
    cluster.store.inject({ state: 'down' });
    await cluster.produce(range(10, 100));
    await cluster.clock.advance(5_000);
    expect(cluster.partition.log.localLogStartOffset).to.equal(10);
    expect(status().error).to.contain('the store is down');
    expect(status().overdueMs).to.be.closeTo(5_000, 500);
    cluster.store.clearFaults();
    await cluster.clock.advance(3_000);
    expect(status()).to.deep.equal({
      lagBytes: 0,
      lagMs: 0,
      overdueMs: 0,
      isOverdue: false,
      error: undefined,
      hasConflict: false,
      missingObjects: 0,
    });
    expect(await cluster.consume()).to.deep.equal(range(0, 100));
  });

  it('leave nothing behind after lost responses and late uploads @extended', async () => {
    const cluster = await withRemoteRecords(10);
    cluster.store.inject({
      lostResponseOneIn: 3,
      lateWriteOneIn: 4,
      maxLateMs: 2_000,
      shufflesListings: true,
    });
    await cluster.produce(range(10, 200));
    await cluster.clock.advance(20_000);
    cluster.store.clearFaults();
    await cluster.clock.advance(3 * CLEANUP_DELAY_MS);
    cluster.expectNoLeftovers();
    expect(await cluster.consume()).to.deep.equal(range(0, 200));
  });

  it('move a trickle of records off the disk, and only list the markers while the topic is idle', async () => {
    const cluster = await withRemoteRecords(2);
    for (const value of range(2, 30)) {
      await cluster.produce([value]);
      await cluster.clock.advance(100);
    }
    expect(cluster.partition.log.localLogStartOffset).to.be.above(20);
    await cluster.clock.advance(CLEANUP_DELAY_MS);
    const { requests } = cluster.store;
    await cluster.clock.advance(5 * CLEANUP_DELAY_MS);
    expect(cluster.store.requests).to.deep.equal({ ...requests, list: requests.list + 5 * 3 });
  });

  it('continue after DeleteRecords at every position, which needs no store @extended', async () => {
    const cluster = await withRemoteRecords(40);
    let end = 40;
    for (const before of [...range(1, 6), 31, 32, 33, 71, 76, 81, 88]) {
      cluster.store.inject({ state: 'down' });
      await cluster.produce(range(end, (end += 4)));
      await cluster.deleteRecords(before);
      cluster.store.clearFaults();
      await cluster.clock.advance(1_000);
      expect(cluster.partition.log).to.include({ logStartOffset: before, localLogStartOffset: end });
      expect(await cluster.consume()).to.deep.equal(range(before, end));
    }
    await cluster.clock.advance(2 * CLEANUP_DELAY_MS);
    expect(cluster.keys('/segments/')).to.deep.equal([]);
    cluster.expectNoLeftovers();
  });

  it('apply the total retention by size and by time', async () => {
    const cluster = await withRemoteRecords(400);
    await cluster.alter({ 'retention.bytes': 8_000 });
    await cluster.clock.advance(2 * CLEANUP_DELAY_MS);
    const { log } = cluster.partition;
    expect(log.sizeBytes).to.be.within(8_000, 8_000 + 2_048);
    expect(await cluster.consume()).to.deep.equal(range(log.logStartOffset, 400));
    cluster.expectNoLeftovers();
    await cluster.alter({ 'retention.ms': 20_000 });
    await cluster.clock.advance(20_000);
    expect(log.logStartOffset).to.equal(400);
    expect(cluster.keys('/segments/')).to.deep.equal([]);
    cluster.expectNoLeftovers();
  });

  it('keep the unfinished records of a queue beyond the total retention', async () => {
    const cluster = await withRemoteRecords(10);
    await cluster.alter({ 'retention.ms': 500, 'share.retention.groups': 'workers' });
    await cluster.clock.advance(2_000);
    expect(await cluster.consume()).to.deep.equal(range(0, 10));
  });

  it('upload the local records again when tiering is switched off and on', async () => {
    const cluster = await withRemoteRecords(10);
    await cluster.alter({ 'local.retention.ms': -1, 'remote.upload.interval.ms': 100 });
    await cluster.produce(range(10, 50));
    await cluster.clock.advance(1_000);
    expect(cluster.partition.log.remoteEndOffset).to.equal(50);
    await cluster.alter(OFF);
    await cluster.alter(TIERED);
    await cluster.clock.advance(CLEANUP_DELAY_MS + 1_000);
    expect(cluster.partition.log.localLogStartOffset).to.equal(50);
    expect(await cluster.consume()).to.deep.equal(range(10, 50));
    cluster.expectNoLeftovers();
  });

  it('pause with remote.log.copy.disable, while both tiers still expire', async () => {
    const cluster = await withRemoteRecords(10);
    await cluster.alter({
      'remote.log.copy.disable': true,
      'local.retention.ms': -2,
      'retention.ms': 5_000,
      'remote.upload.interval.ms': 1,
    });
    await cluster.produce(range(10, 20));
    await cluster.clock.advance(1_000);
    expect(cluster.partition.log.remoteEndOffset).to.equal(10);
    expect(await cluster.consume()).to.deep.equal(range(0, 20));
    await cluster.clock.advance(6_000);
    await cluster.alter({ ...TIERED, 'remote.log.copy.disable': false });
    await cluster.produce(range(20, 30));
    await cluster.clock.advance(1_000);
    expect(await cluster.consume()).to.deep.equal(range(20, 30));
  });

  it('remove a topic that was deleted during an outage, also after a restart, but not its successor', async () => {
    const cluster = await withRemoteRecords(100);
    cluster.store.inject({ state: 'down' });
    await cluster.deleteTopic();
    await cluster.stopNode(1);
    await cluster.startNode(1);
    await cluster.create();
    await cluster.produce([7]);
    cluster.store.clearFaults();
    await cluster.clock.advance(2 * CLEANUP_DELAY_MS);
    cluster.expectNoLeftovers();
    expect(cluster.controller.image.retiredPrefixes()).to.deep.equal([]);
    expect(await cluster.consume()).to.deep.equal([7]);
  });

  it('put no marker into the folder of a deleted topic that another broker has emptied', async () => {
    const cluster = await withRemoteRecords(10);
    const { store } = cluster;
    store.inject({ listsEmptyFolders: true });
    await cluster.deleteTopic();
    for (const key of store.bucket.keys()) store.bucket.delete(key);
    await cluster.clock.advance(1_000);
    expect(store.bucket.keys()).to.deep.equal([]);
  });

  it('stop if the bucket is newer than the metadata', async () => {
    const cluster = await withRemoteRecords(10);
    const { key } = cluster.partition.log.remote!.state.manifest!;
    await cluster.stopNode(1);
    cluster.store.bucket.put(key.replace('/manifests/0', '/manifests/1'), new Uint8Array(1));
    const keys = [...cluster.store.bucket.keys(), key.replace(/manifests.*/, 'commits/conflict')].sort();
    await cluster.startNode(1);
    await cluster.produce([10]);
    await cluster.clock.advance(2 * CLEANUP_DELAY_MS);
    expect(cluster.store.bucket.keys()).to.deep.equal(keys);
    expect(cluster.leader.remoteLogs.uploadStatus(cluster.partition)!.error).to.contain('older copy');
  });
});

describe('the settings of a tiered topic', () => {
  it('are rejected with the cause if they would lose records or have no effect', async () => {
    const cluster = await withRemoteRecords(2);
    for (const [configs, text] of [
      [{ 'remote.storage.enable': false }, 'remote.log.delete.on.disable=true'],
      [{ 'cleanup.policy': 'compact,delete' }, 'are not compacted'],
      [{ 'retention.ms': 100 }, 'local.retention.ms is 200, above retention.ms of 100'],
      [{ 'retention.bytes': 100, 'local.retention.bytes': -1 }, 'is unlimited, above'],
      [{ 'remote.log.copy.disable': true }, 'Set local.retention.ms=-2'],
    ] as const)
      expect((await cluster.alter(configs))?.message).to.contain(text);
    expect((await cluster.create(TIERED, { name: '__consumer_offsets' }))?.message).to.contain(
      'internal topic',
    );
    await cluster.alter({ 'log.cleanup.policy': 'compact' }, 'broker');
    expect((await cluster.create(TIERED, { name: 'other' }))?.message).to.contain('are not compacted');
    expect(cluster.partition.settings.log.cleanupPolicy).to.equal('delete');
  });

  for (const [settings, text] of [[{ 'remote.log.storage.url': '' }, 'needs an object store']] as const) {
    it(`are rejected with ${JSON.stringify(settings)}`, async () => {
      expect((await (await TieredCluster.start(1, settings)).create())?.message).to.contain(text);
    });
  }
});
