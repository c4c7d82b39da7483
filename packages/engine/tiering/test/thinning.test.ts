import { expect } from 'chai';
import { OffsetSet, type Offset, type ProducerEpoch, type ProducerId } from '@tidemark/core';
import { restore, startBeside } from './restore-calls.ts';
import { addressOf, CLEANUP_DELAY_MS, range, TIERED, TieredCluster } from './tiered-cluster.ts';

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

describe('a thinned disk that is newer than its metadata @extended', () => {
  async function start(cluster: TieredCluster, id = 1): Promise<void> {
    if (!cluster.nodes.has(id)) await cluster.startNode(id);
    const { floors } = cluster.nodes.get(id)!.broker!.replicas;
    floors.add({ name: 'old jobs', needed: () => OLD, neededFrom: () => 0 });
    await cluster.clock.advance(500);
  }

  /** The metadata goes back to the time when the topic had `configs`, and `known` records. */
  async function recovered(known: number, configs = TIERED): Promise<TieredCluster> {
    const cluster = await TieredCluster.start();
    await cluster.create({ ...configs, 'local.retention.ms': -1, 'retention.ms': -1 });
    await cluster.produce(range(0, known));
    // A new leader uploads the records of its predecessor at once.
    await cluster.stopNode(1);
    await start(cluster);
    await cluster.stopNode(1);
    const rollBack = cluster.backUpMetadata(1);
    await start(cluster);
    await cluster.alter(TIERED);
    await cluster.upload(known, COUNT);
    await cluster.clock.advance(1_000);
    expect(cluster.partition.localLog.sizeBytes).to.be.below(1_000);
    await cluster.stopNode(1);
    await rollBack();
    await start(cluster);
    // A real recovery raises the leader epochs. Here, restarts do that.
    while (cluster.partition.leaderEpoch < cluster.partition.localLog.latestEpoch!) {
      await cluster.stopNode(1);
      await start(cluster);
    }
    return cluster;
  }

  async function readError(cluster: TieredCluster, offset: number): Promise<string | undefined> {
    const read = () => cluster.fetch([[addressOf(), offset]]);
    const outcomes = [...(await read()), ...(await read())];
    expect(outcomes.map(({ sizeBytes }) => sizeBytes)).to.deep.equal([0, 0]);
    return outcomes.find(({ failure }) => failure !== undefined)?.failure!.message;
  }

  it('serves known uploads from the store', async () => {
    const cluster = await recovered(COUNT);
    expect(cluster.partition.log.remote!.state.localGapsEnd).to.equal(0);
    expect(await cluster.consume()).to.deep.equal(range(0, COUNT));
  });

  for (const known of [0, 100]) {
    it(`fails reads from offset ${known} on, until a detach finds the uploads`, async () => {
      const cluster = await recovered(known);
      expect(await readError(cluster, known)).to.include(`offsets ${known} to ${COUNT - 1}`);
      await cluster.detach();
      await cluster.upload(COUNT, COUNT + 10);
      expect(await cluster.consume()).to.deep.equal(range(0, COUNT + 10));
      expect(cluster.problems()).to.equal('');
    });
  }

  it('is not uploaded in the place of uploads that cannot be found', async () => {
    const cluster = await recovered(100);
    const { key } = cluster.partition.log.remote!.state.manifest!;
    for (const each of cluster.keys('/manifests/')) if (each !== key) cluster.store.bucket.delete(each);
    await cluster.detach();
    expect(cluster.partition.log.remoteEndOffset).to.equal(100);
    expect(cluster.problems('upload')).to.include('Offsets 100 to 299');
  });

  it('fails reads of a topic that seems untiered, until the uploads are given up', async () => {
    const cluster = await recovered(0, {});
    expect(await readError(cluster, 0)).to.include('remote.log.delete.on.disable');
    await cluster.alter({ 'remote.log.delete.on.disable': true });
    expect(await cluster.consume()).to.deep.equal([3, 155]);
    await cluster.alter(TIERED);
    await cluster.upload(COUNT, COUNT + 1);
    expect(await cluster.consume()).to.deep.equal([3, 155, COUNT]);
    expect(cluster.problems()).to.equal('');
  });

  it('sends readers away from a follower that has copied it, also after a restart', async () => {
    const cluster = await TieredCluster.start(2);
    await cluster.create(TIERED, { replicas: [1, 2] });
    const { remote: outdated } = cluster.partition.log;
    await cluster.stopNode(2);
    await start(cluster);
    await cluster.upload(0, COUNT);
    await cluster.clock.advance(1_000);
    for (let starts = 0; starts < 2; starts++) {
      await cluster.startNode(2);
      await cluster.clock.advance(3_000);
      const { log } = cluster.nodes.get(2)!.broker!.replicas.partition('t', cluster.partition.index)!;
      expect(log.logEndOffset).to.equal(COUNT);
      log.remote = outdated;
      const read = log.read(4 as Offset, { upTo: log.logEndOffset, maxBytes: 1_000, atLeastOne: true });
      expect(await cluster.clock.settle(Promise.resolve(read))).to.include({
        error: 'NOT_LEADER_OR_FOLLOWER',
      });
      await cluster.stopNode(2);
    }
  });
});
