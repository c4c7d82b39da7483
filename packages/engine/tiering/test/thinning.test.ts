import { expect } from 'chai';
import { OffsetSet, type ProducerEpoch, type ProducerId } from '@tidemark/core';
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

  it('keeps the outcomes of their transactions', async () => {
    // The first records of the second and the third transaction, which take 43 offsets each.
    const held = OffsetSet.fromRanges([COUNT + 43, COUNT + 86].map((at) => [at, at + 1]));
    const cluster = await holding(() => OLD.union(held));
    const { replicas, addPartitionsToTxnManager } = cluster.leader;
    const { topic, topicId, index } = cluster.partition;
    addPartitionsToTxnManager.join = () => Promise.resolve(undefined);
    const producer = { producerId: 7 as ProducerId, producerEpoch: 0 as ProducerEpoch };
    for (const [at, committed] of [false, false, true].entries()) {
      await cluster.produce([1_000 + at, 0], {
        build: { ...producer, baseSequence: 2 * at, isTransactional: true },
      });
      await cluster.produce(range(0, 40));
      const marker = { ...producer, coordinatorEpoch: 0, transactionVersion: 1, committed } as const;
      void replicas.appendMarker({ topic, topicId, partition: index }, marker, 1_000);
      await cluster.clock.advance(100);
    }
    await expire(cluster);
    expect(await cluster.consume()).to.deep.equal([3, 155, 1_001, 1_002]);
    expect(await cluster.consume('read_committed')).to.deep.equal([3, 155, 1_002]);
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
