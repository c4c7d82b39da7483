import { expect } from 'chai';
import type { NodeId } from '@tidemark/core';
import { decodeObject, encodeObject, manifestCodec } from '../src/index.ts';
import {
  addressOf,
  CLEANUP_DELAY_MS,
  range,
  TIERED,
  TieredCluster,
  withRemoteRecords,
} from './tiered-cluster.ts';

const OFF = { 'remote.storage.enable': false, 'remote.log.delete.on.disable': true };
const DELETIONS: Readonly<Record<string, (cluster: TieredCluster) => Promise<unknown>>> = {
  'writes new records': (cluster) => cluster.upload(100, 110),
  'deletes records': (cluster) => cluster.deleteRecords(10),
  'lowers the retention': (cluster) => cluster.alter({ 'retention.ms': 300 }),
  'switches tiering off': (cluster) => cluster.alter(OFF),
  'deletes the topic': (cluster) => cluster.deleteTopic(),
};

async function restart(cluster: TieredCluster, whileStopped?: () => void): Promise<void> {
  await cluster.stopNode(1);
  whileStopped?.();
  await cluster.startNode(1);
  await cluster.clock.advance(500);
}

async function expectKept(cluster: TieredCluster, keys: readonly string[]): Promise<void> {
  await cluster.clock.advance(3 * CLEANUP_DELAY_MS);
  expect(cluster.store.bucket.keys()).to.include.members(keys);
}

describe('a cluster that starts from older volumes @extended', () => {
  for (const [name, act] of Object.entries(DELETIONS)) {
    it(`keeps the objects of one newer upload when it ${name}`, async () => {
      const cluster = await withRemoteRecords(10);
      const rollBack = cluster.backUp(1);
      await cluster.upload(10, 20);
      const newer = [...cluster.keys('/segments/'), ...cluster.keys('/manifests/')];
      await restart(cluster, rollBack);
      expect(cluster.problems('ownership')).to.include('older copy');
      await act(cluster);
      await restart(cluster);
      await expectKept(cluster, newer);
      expect(cluster.problems('ownership')).to.include('test/t/');
    });
  }

  it('keeps the newer objects if the topic is deleted before a leader has seen the bucket', async () => {
    const cluster = await withRemoteRecords(10);
    const rollBack = cluster.backUp(1);
    await cluster.upload(10, 20);
    const keys = cluster.store.bucket.keys();
    cluster.store.inject({ state: 'down' });
    await restart(cluster, rollBack);
    await cluster.deleteTopic();
    cluster.store.clearFaults();
    await expectKept(cluster, keys);
    expect(cluster.controller.image.retiredPrefixes()).to.deep.equal([]);
  });

  it('keeps its new records on the disk', async () => {
    const cluster = await withRemoteRecords(10);
    const rollBack = cluster.backUp(1);
    await cluster.upload(10, 20);
    const segments = cluster.keys('/segments/');
    await restart(cluster, rollBack);
    await cluster.upload(100, 110);
    expect(cluster.partition.log.localLogStartOffset).to.equal(10);
    expect(cluster.keys('/segments/')).to.deep.equal(segments);
  });

  it('keeps a segment that the lost cluster has not committed, and continues its uploads', async () => {
    const cluster = await withRemoteRecords(10);
    const rollBack = cluster.backUp(1);
    await cluster.produce(range(10, 20));
    while (cluster.keys('/segments/').length < 2) await cluster.clock.advance(0.2);
    cluster.store.inject({ state: 'down' });
    const segments = cluster.keys('/segments/');
    await restart(cluster, rollBack);
    cluster.store.clearFaults();
    await cluster.upload(100, 120);
    await cluster.clock.advance(1_500);
    expect(cluster.partition.log.localLogStartOffset).to.equal(30);
    await cluster.deleteRecords(30);
    await restart(cluster);
    await expectKept(cluster, segments);
    expect(cluster.problems('ownership')).to.include('list-doubtful t');
  });

  it('notices a newer bucket without markers', async () => {
    const cluster = await withRemoteRecords(10);
    const rollBack = cluster.backUp(1);
    for (const from of [10, 20]) await cluster.upload(from, from + 10);
    await restart(cluster, () => {
      rollBack();
      for (const key of cluster.keys('/commits/')) cluster.store.bucket.delete(key);
    });
    expect(cluster.problems('ownership')).to.include('older copy');
  });
});

describe('a copy of a running cluster @extended', () => {
  for (const [name, act] of Object.entries(DELETIONS)) {
    it(`deletes nothing of the idle original when it ${name}`, async () => {
      const original = await withRemoteRecords(10);
      const keys = [...original.keys('/segments/'), ...original.keys('/manifests/')];
      const copy = await original.startCopy();
      await act(copy);
      await expectKept(copy, keys);
      expect(original.problems('ownership')).to.include('another cluster');
      expect(copy.problems('ownership')).to.include('another cluster');
      expect(await original.consume()).to.deep.equal(range(0, 10));
    });
  }

  it('does not stop the uploads of an original that is ahead, which deletes again when the copy has gone', async () => {
    const original = await withRemoteRecords(10);
    original.store.inject({ state: 'down' });
    const copy = await original.startCopy();
    await copy.stopNode(1);
    original.store.clearFaults();
    await original.upload(10, 20);
    await copy.startNode(1);
    await original.clock.advance(500);
    const segments = original.keys('/segments/');
    await original.deleteRecords(20);
    await original.upload(20, 30);
    expect(original.partition.log.localLogStartOffset).to.equal(30);

    const removeConflict = (): void => original.store.bucket.delete(original.keys('/conflict')[0]!);
    removeConflict();
    await expectKept(original, segments);
    await copy.stopNode(1);
    removeConflict();
    await original.clock.advance(3 * CLEANUP_DELAY_MS);
    original.expectNoLeftovers();
    expect(original.problems()).to.equal('');
  });
});

describe('a deposed leader @extended', () => {
  it('does not take the commits of its successor for those of another cluster', async () => {
    const cluster = await withRemoteRecords(10, { 'broker.session.timeout.ms': 4_000 }, [2, 3]);
    cluster.network.partition([2 as NodeId], [1, 3] as NodeId[]);
    await cluster.clock.advance(3 * CLEANUP_DELAY_MS);
    await cluster.upload(10, 20);
    expect(cluster.keys('/conflict')).to.deep.equal([]);
    expect(cluster.partition.log.localLogStartOffset).to.equal(20);
  });
});

describe('a leader whose metadata lacks uploads @extended', () => {
  /** The metadata of node 1 goes back in time, but the disk of the leader does not. */
  async function withGap(
    uploadedBefore: number,
    atBackup?: (cluster: TieredCluster) => void,
  ): Promise<TieredCluster> {
    const cluster = await TieredCluster.start();
    cluster.store.inject({ state: uploadedBefore === 0 ? 'down' : 'up' });
    await cluster.create(TIERED);
    await cluster.upload(0, uploadedBefore);
    await cluster.stopNode(1);
    const rollBack = cluster.backUpMetadata(1);
    atBackup?.(cluster);
    cluster.store.clearFaults();
    await cluster.startNode(1);
    await cluster.clock.advance(500);
    await cluster.upload(uploadedBefore, 30);
    await cluster.alter({ 'local.retention.ms': -1 });
    await cluster.produce(range(30, 40));
    await cluster.stopNode(1);
    await rollBack();
    await cluster.startNode(1);
    await cluster.clock.advance(500);
    return cluster;
  }

  for (const offset of [0, 10]) {
    it(`fails reads and lookups at offset ${offset}, where the known uploads end`, async () => {
      const cluster = await withGap(offset);
      await cluster.clock.advance(2 * CLEANUP_DELAY_MS);
      expect(await cluster.listOffset({ kind: 'start' })).to.equal(0);
      const outcomes = [
        await cluster.fetch([[addressOf(), offset]]),
        await cluster.fetch([[addressOf(), offset]]),
      ].flat();
      expect(outcomes.map(({ sizeBytes }) => sizeBytes)).to.deep.equal([0, 0]);
      expect(outcomes.find(({ failure }) => failure !== undefined)?.failure!.message).to.include(
        `offsets ${offset} to 29`,
      );
      const timestampMs = cluster.clock.wallMs() - 2 * CLEANUP_DELAY_MS - 2_000;
      expect(await cluster.listOffset({ kind: 'timestamp', timestampMs })).to.equal('KAFKA_STORAGE_ERROR');
    });

    it(`gets the uploads from offset ${offset} on back when it is detached`, async () => {
      const cluster = await withGap(offset);
      await cluster.detach();
      await cluster.upload(40, 50);
      expect(cluster.partition.log.localLogStartOffset).to.equal(50);
      expect(await cluster.consume()).to.deep.equal(range(0, 50));
      expect(cluster.problems()).to.equal('');
    });
  }

  it('keeps the gap after a detach if the bucket goes beyond its log, until the records are deleted', async () => {
    const cluster = await withGap(10);
    const key = cluster.keys('/manifests/').at(-1)!;
    const manifest = decodeObject(manifestCodec, cluster.store.bucket.get(key)!);
    cluster.store.bucket.put(`${key}z`, encodeObject(manifestCodec, { ...manifest, endOffset: 60 }));
    await cluster.detach();
    expect(cluster.problems('upload')).to.include('Offsets 10 to 29 of t-0 are only in');
    expect(await cluster.listOffset({ kind: 'start' })).to.equal(0);
    await cluster.deleteRecords(30);
    await cluster.clock.advance(3_000);
    expect(cluster.partition.log.remoteEndOffset).to.equal(40);
  });

  it('keeps the records before the gap when the newer objects are deleted on purpose', async () => {
    const older = new Map<string, Uint8Array>();
    const cluster = await withGap(10, ({ store: { bucket } }) => {
      for (const key of bucket.keys()) older.set(key, bucket.get(key)!);
    });
    const { bucket } = cluster.store;
    await restart(cluster, () => {
      for (const key of bucket.keys()) bucket.delete(key);
      for (const [key, bytes] of older) bucket.put(key, bytes);
    });
    await cluster.clock.advance(3 * CLEANUP_DELAY_MS);
    expect(cluster.problems('upload')).to.include('Offsets 10 to 29 of t-0 are neither');
    expect(await cluster.listOffset({ kind: 'start' })).to.equal(0);
    await cluster.alter({ 'retention.ms': 1_000 });
    await cluster.clock.advance(CLEANUP_DELAY_MS);
    expect(cluster.partition.log.remoteEndOffset).to.equal(40);
    expect(cluster.problems()).to.equal('');
  });

  it('does not skip the gap if uploads are disabled', async () => {
    const cluster = await withGap(10);
    await cluster.alter({ 'remote.log.copy.disable': true, 'local.retention.ms': -2 });
    await cluster.clock.advance(CLEANUP_DELAY_MS);
    expect(await cluster.listOffset({ kind: 'start' })).to.equal(0);
  });
});
