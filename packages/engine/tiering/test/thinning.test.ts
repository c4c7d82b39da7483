import { expect } from 'chai';
import { OffsetSet } from '@tidemark/core';
import { restore, startBeside } from './restore-calls.ts';
import { CLEANUP_DELAY_MS, range, TIERED, TieredCluster } from './tiered-cluster.ts';

const COUNT = 300;
const OLD = OffsetSet.fromRanges([
  [3, 4],
  [155, 156],
]);

/** All records are uploaded, and have passed the local retention. */
async function holding(needed: () => OffsetSet): Promise<TieredCluster> {
  const cluster = await TieredCluster.start();
  await cluster.create(TIERED);
  cluster.leader.replicas.floors.add({ name: 'old jobs', needed, neededFrom: () => needed().first });
  await cluster.upload(0, COUNT);
  await cluster.clock.advance(CLEANUP_DELAY_MS);
  return cluster;
}

async function expire(cluster: TieredCluster): Promise<void> {
  expect(await cluster.alter({ 'retention.ms': 1_000 })).to.equal(undefined);
  await cluster.clock.advance(3 * CLEANUP_DELAY_MS);
}

describe('a tiered log with held records @extended', () => {
  it('keeps only those on the disk, and after the total retention also in the bucket', async () => {
    const cluster = await holding(() => OLD);
    expect(cluster.partition.localLog.sizeBytes).to.be.below(1_000);
    expect(await cluster.consume()).to.deep.equal(range(0, COUNT));
    await expire(cluster);
    expect(await cluster.consume()).to.deep.equal([3, 155]);
    expect(cluster.keys('/segments/')).to.have.length(1);
    cluster.expectNoLeftovers();
  });

  it('keeps a record that is resent while the thinned segment is uploaded', async () => {
    let isUploaded = (): boolean => false;
    const cluster = await holding(() => (isUploaded() ? OLD.withAllFrom(COUNT - 1) : OLD));
    const known = new Set(cluster.keys('/segments/'));
    isUploaded = () => cluster.keys('/segments/').some((key) => !known.has(key));
    await expire(cluster);
    expect(await cluster.consume()).to.deep.equal([3, 155, COUNT - 1]);
  });

  it('leaves them to a restored topic that borrows its objects', async () => {
    const source = await holding(() => OLD.withAllFrom(COUNT + 49));
    const cluster = await startBeside(source);
    await restore(cluster);
    await source.upload(COUNT, COUNT + 50);
    await expire(source);
    expect(await cluster.consume()).to.deep.equal([3, 155]);
    expect(cluster.problems()).to.equal('');
  });
});
