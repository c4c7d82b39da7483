import { expect } from 'chai';
import { isFailure } from '@tidemark/core';
import { crc32c } from '@tidemark/record';
import { SimPrng } from '@tidemark/simulation';
import { objectKey, type DoubtfulFolder } from '../src/index.ts';
import { restore, restoresOf, startBeside } from './restore-calls.ts';
import { CLEANUP_DELAY_MS, range, type TieredCluster, withRemoteRecords } from './tiered-cluster.ts';

const SAME_ID = { 'cluster.id': 'test' };

/** Lists the doubtful objects of `t`, and deletes those of `seen`. */
async function resolve(
  cluster: TieredCluster,
  seen: readonly DoubtfulFolder[] = [],
): Promise<readonly DoubtfulFolder[]> {
  const request = { storedTopic: 't', deleteIds: seen.map(({ id }) => id) };
  const outcome = await cluster.clock.settle(
    restoresOf(cluster).resolveDoubtfulObjects('id', request, 60_000),
  );
  return isFailure(outcome) ? expect.fail(outcome.message) : outcome!.folders;
}

/**
 * The volumes have 0 to 199. The bucket also has 200 to 203, and the manifest of the volumes only if
 * `keepsManifest`.
 */
async function onOlderVolumes(keepsManifest = true): Promise<TieredCluster> {
  const cluster = await withRemoteRecords(200);
  await cluster.stopNode(1);
  const rollBack = cluster.backUp(1);
  const { bucket } = cluster.store;
  const manifests = cluster.keys('/manifests/').map((key) => [key, bucket.get(key)!] as const);
  await cluster.startNode(1);
  await cluster.clock.advance(500);
  await cluster.upload(200, 204);
  await cluster.stopNode(1);
  for (const [key, bytes] of manifests) {
    bucket.delete(key);
    if (keepsManifest) bucket.put(key, bytes);
  }
  rollBack();
  await cluster.startNode(1);
  await cluster.clock.advance(500);
  return cluster;
}

/** A partition that goes on uploading, but deletes nothing. */
async function withConflict(count: number): Promise<TieredCluster> {
  const cluster = await withRemoteRecords(count);
  cluster.store.bucket.put(cluster.keys('/commits/')[0]!.replace(/[^/]+$/, 'conflict'), new Uint8Array(1));
  await cluster.clock.advance(CLEANUP_DELAY_MS);
  return cluster;
}

describe('doubtful objects @extended', () => {
  it('do not exist in a healthy topic, in a borrowed prefix, or while a topic is being deleted', async () => {
    const source = await withRemoteRecords(10);
    expect(await resolve(source)).to.deep.equal([]);
    const drill = await startBeside(source, SAME_ID);
    await restore(drill);
    expect(await resolve(drill)).to.deep.equal([]);
    await drill.deleteTopic();
    expect((await resolve(drill)).map(({ prefix }) => prefix)).to.deep.equal([
      source.controller.image.remoteTopic(source.partition.topicId)!.prefix,
    ]);
  });

  it('are the newer history of older volumes, after whose deletion the partition resumes', async () => {
    const cluster = await onOlderVolumes();
    await cluster.upload(1_000, 1_002);
    const keys = cluster.keys('/');
    const seen = await resolve(cluster);
    expect(seen).to.have.length(1);
    expect(seen[0]).to.deep.include({
      reason: 'conflict',
      offsets: [{ baseOffset: 200, endOffset: 204 }],
      keepReason: '',
      isDeleted: false,
    });
    expect(cluster.keys('/')).to.deep.equal(keys);
    expect((await resolve(cluster, seen))[0]!.isDeleted).to.equal(true);
    await cluster.clock.advance(10 * CLEANUP_DELAY_MS);
    expect(cluster.problems()).to.equal('');
    expect(cluster.partition.log.localLogStartOffset).to.equal(202);
    expect(await cluster.consume()).to.deep.equal([...range(0, 200), 1_000, 1_001]);
    cluster.expectNoLeftovers();
  });

  for (const lost of ['manifest', 'page']) {
    it(`are not deleted without the committed ${lost}`, async () => {
      const cluster = await onOlderVolumes(lost !== 'manifest');
      if (lost === 'page') for (const key of cluster.keys('/pages/')) cluster.store.bucket.delete(key);
      const keys = cluster.keys('/');
      expect((await resolve(cluster, await resolve(cluster)))[0]!.keepReason).to.include(
        'restore t --detach',
      );
      expect(cluster.keys('/')).to.deep.equal(keys);
    });
  }

  it('can be deleted while uploads and retention go on', async () => {
    const cluster = await withConflict(200);
    const seen = await resolve(cluster);
    await cluster.upload(200, 210);
    await cluster.deleteRecords(150);
    await cluster.clock.advance(1_000);
    expect((await resolve(cluster, seen))[0]!.isDeleted).to.equal(true);
    expect(await cluster.consume()).to.deep.equal(range(150, 210));
  });

  it('never include an upload in flight', async () => {
    const cluster = await withConflict(10);
    const { log, leaderEpoch } = cluster.partition;
    const folder = cluster.keys('/segments/')[0]!.replace(/[^/]+$/, '');
    const offsets = { baseOffset: 10, endOffset: 20 };
    const key = objectKey(
      folder,
      { version: log.remote!.state.version + 1, leaderEpoch, sequence: 9, offsets },
      new SimPrng(1),
    );
    cluster.store.bucket.put(key, new Uint8Array(1));
    expect((await resolve(cluster, await resolve(cluster)))[0]).to.deep.include({
      offsets: [],
      isDeleted: true,
    });
    expect(cluster.keys('/segments/')).to.include(key);
  });

  it('include a prefix without a topic, which is deleted only as it was shown', async () => {
    const source = await withRemoteRecords(10);
    const successor = await startBeside(source, SAME_ID);
    const seen = await resolve(successor);
    expect(seen[0]).to.deep.include({ reason: 'no-topic', offsets: [{ baseOffset: 0, endOffset: 10 }] });
    await source.upload(10, 12);
    await source.stopNode(1);
    const changed = await resolve(successor, seen);
    expect(changed[0]).to.deep.include({ offsets: [{ baseOffset: 0, endOffset: 12 }], isDeleted: false });
    await resolve(successor, changed);
    expect(successor.keys('/')).to.deep.equal([]);
  });

  for (const takeOver of [false, true]) {
    it(`are not deleted if another cluster has ${takeOver ? 'adopted' : 'borrowed'} them under another name`, async () => {
      const source = await withRemoteRecords(10);
      await source.stopNode(1);
      const other = await startBeside(source);
      await restore(other, { topic: 'u', takeOver });
      if (takeOver) await source.startNode(1);
      const cluster = takeOver ? source : await startBeside(source, SAME_ID);
      const segments = cluster.keys('/segments/');
      const [folder] = await resolve(cluster, await resolve(cluster));
      expect(folder).to.include({ isDeleted: false });
      expect(folder!.keepReason).to.include('The topic in new/u/');
      expect(cluster.keys('/segments/')).to.deep.equal(segments);
    });
  }

  it('are not deleted while a newer version has a topic in the bucket, which may need them', async () => {
    const source = await withRemoteRecords(10);
    await source.stopNode(1);
    const other = await startBeside(source);
    await restore(other, { topic: 'u' });
    await other.stopNode(1);
    const cluster = await startBeside(source, SAME_ID);
    const deleteIds = (await resolve(cluster)).map(({ id }) => id);
    for (const key of cluster.keys('/manifests/').filter((each) => each.startsWith('new/u/'))) {
      const bytes = Buffer.from(cluster.store.bucket.get(key)!.buffer);
      bytes[0] = 255;
      bytes.writeUInt32BE(crc32c(bytes, 0, bytes.length - 4), bytes.length - 4);
    }
    const segments = cluster.keys('/segments/');
    const outcome = await cluster.clock.settle(
      restoresOf(cluster).resolveDoubtfulObjects('id', { storedTopic: 't', deleteIds }, 60_000),
    );
    expect(cluster.keys('/segments/')).to.deep.equal(segments);
    expect(outcome).to.have.property('message').that.includes('has format 255');
  });
});
