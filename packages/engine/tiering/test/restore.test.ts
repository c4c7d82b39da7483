import { expect } from 'chai';
import { crc32c } from '@tidemark/record';
import { type ProducerEpoch, type ProducerId } from '@tidemark/core';
import { attempt, errorOf, restore, restoresOf, startBeside } from './restore-calls.ts';
import {
  CLEANUP_DELAY_MS,
  range,
  TIERED,
  TieredCluster,
  withRemoteRecords,
  type Settings,
} from './tiered-cluster.ts';

/** An empty cluster with the bucket of a stopped one. */
async function afterLoss(count: number, settings: Settings = {}): Promise<TieredCluster> {
  const source = await withRemoteRecords(count);
  await source.stopNode(1);
  return startBeside(source, settings);
}

describe('a restore', () => {
  it('continues the offsets and epochs on fewer brokers, and survives a failover @extended', async () => {
    const source = await withRemoteRecords(10, {}, [2, 3, 4, 1]);
    await source.stopNode(2);
    await source.upload(10, 20);
    const cluster = await startBeside(source, {}, 3);
    const planned = await restore(cluster, { validateOnly: true });
    expect(cluster.controller.image.topicByName('t')).to.equal(undefined);
    expect(planned.partitions[0]).to.include({ startOffset: 0, endOffset: 20, damage: '' });
    expect(planned.warnings.join()).to.include('is 3 instead of 4');
    expect(await restore(cluster)).to.deep.equal(planned);
    expect(cluster.partition.leaderEpoch).to.equal(2);
    await cluster.produce(range(20, 30));
    const { leader } = cluster.controller.image.topicByName('t')!.partitions[0]!;
    await cluster.stopNode(leader);
    await cluster.startNode(leader);
    await cluster.clock.advance(2_000);
    expect((await restore(cluster)).result).to.equal('already-restored');
    expect(await cluster.consume()).to.deep.equal(range(0, 30));
  });

  it('leaves the objects of the source alone, also when the copy is trimmed and deleted', async () => {
    const cluster = await afterLoss(100);
    const keys = cluster.store.bucket.keys();
    await restore(cluster);
    await cluster.deleteRecords(90);
    await cluster.clock.advance(CLEANUP_DELAY_MS);
    await cluster.deleteTopic();
    await cluster.clock.advance(CLEANUP_DELAY_MS + 1_000);
    expect(cluster.store.bucket.keys()).to.deep.equal(keys);
  });

  it('follows a running source that deletes segments and pages, and does not take over from it @extended', async () => {
    const source = await withRemoteRecords(400);
    const drill = await startBeside(source);
    await restore(drill);
    await drill.stopNode(1);
    await source.deleteRecords(170);
    await source.upload(400, 410);
    await source.clock.advance(CLEANUP_DELAY_MS);
    await drill.startNode(1);
    await drill.clock.advance(1_000);
    await drill.upload(1_000, 1_010);
    const { logStartOffset, remoteEndOffset } = drill.partition.log;
    expect(logStartOffset).to.be.within(120, 170);
    expect(remoteEndOffset).to.equal(410);
    expect(await drill.consume()).to.deep.equal([...range(logStartOffset, 400), ...range(1_000, 1_010)]);
    expect(await errorOf(drill, { takeOver: true })).to.include('may still be running');
  });

  it('works if the source replaces its manifest before the new leader has read it', async () => {
    const source = await withRemoteRecords(10);
    const drill = await startBeside(source, { 'remote.log.manager.task.interval.ms': 3_000 });
    await restore(drill);
    await source.upload(10, 20);
    expect(source.store.bucket.get(drill.partition.log.remote!.state.manifest!.key)).to.equal(undefined);
    await drill.clock.advance(2_000);
    expect(await drill.consume()).to.deep.equal(range(0, 10));
  });

  it('passes the objects on through two take-overs, and deletes them in the end', async () => {
    const second = await afterLoss(100);
    await restore(second);
    await second.upload(100, 110);
    expect(await second.clock.settle(restoresOf(second).listTopics('', ''))).to.include({
      sourceCluster: 'test',
    });
    expect((await restore(second, { takeOver: true })).result).to.equal('taken-over');
    await second.stopNode(1);
    const third = await startBeside(second, { 'cluster.id': 'third' });
    expect(await third.clock.settle(restoresOf(third).listTopics('', ''))).to.include({
      error: 'INVALID_REQUEST',
    });
    expect(await errorOf(third, { takeOver: true })).to.include('from cluster new instead');
    await restore(third, { sourceCluster: 'new', takeOver: true });
    await third.deleteRecords(60);
    await third.clock.advance(2 * CLEANUP_DELAY_MS + 1_000);
    third.expectNoLeftovers();
    expect(await third.consume()).to.deep.equal(range(60, 110));
    await third.deleteTopic();
    await third.clock.advance(CLEANUP_DELAY_MS + 1_000);
    expect(third.store.bucket.keys()).to.deep.equal([]);
  });

  it('never lets a topic delete objects that another topic of the cluster lists', async () => {
    const cluster = await afterLoss(10);
    await restore(cluster);
    expect(await errorOf(cluster, { sourceCluster: 'new', topic: 'u' })).to.include('belong to topic t');
    expect(await errorOf(cluster, { topic: 'u', takeOver: true })).to.include('Topic t also reads');
    await restore(cluster, { topic: 'u' });
    expect(await errorOf(cluster, { topic: 'u', takeOver: true })).to.include('Topic t also reads');
    const other = await startBeside(cluster, { 'cluster.id': 'other' });
    const [, loss] = /--accept-loss=(\w+)/.exec(await errorOf(other, { takeOver: true }))!;
    await restore(other, { takeOver: true, acceptedLosses: [loss!] });
    expect(await errorOf(other, { sourceCluster: 'new', topic: 'u' })).to.include('belong to topic t');
    await other.deleteTopic();
    expect(await errorOf(other)).to.include('is deleting the objects');
  });

  it('chooses the latest topic of a name, but not between an original and its copy', async () => {
    const sameId = { 'cluster.id': 'test' };
    const second = await afterLoss(10, sameId);
    await second.create();
    await second.upload(100, 104);
    expect((await restore(second, { takeOver: true })).result).to.equal('exists');
    const drill = await startBeside(second, sameId);
    const { prefix, warnings } = await restore(drill);
    expect(warnings.join()).to.include('an earlier topic');
    await drill.upload(200, 202);
    const last = await startBeside(second);
    expect(await errorOf(last)).to.include('may be from a drill');
    await restore(last, { generation: prefix.split('/')[2]! });
    expect(await last.consume()).to.deep.equal(range(100, 104));
  });

  it('keeps the retention of the source, and reports expired records and settings that need groups', async () => {
    const source = await TieredCluster.start(1, { 'log.retention.ms': 8_000 });
    await source.create({ 'remote.storage.enable': true, 'local.retention.ms': 200 });
    await source.upload(0, 10);
    await source.create(
      { ...TIERED, 'unroutable.topic.name': 't', 'share.retention.groups': 'q' },
      { name: 'q' },
    );
    await source.stopNode(1);
    const cluster = await startBeside(source, {
      'log.retention.ms': 300,
      'log.retention.bytes': 1,
      'log.cleanup.policy': 'compact',
    });
    expect((await restore(cluster, { storedTopic: 'q', topic: 'r' })).warnings.join()).to.match(
      /--set unroutable.topic.name=t.*progress of r/,
    );
    await restore(cluster);
    expect(await cluster.consume()).to.deep.equal(range(0, 10));
    await cluster.deleteTopic();
    await cluster.clock.advance(8_000);
    expect((await restore(cluster, { validateOnly: true })).partitions[0]!.expiredOffsets).to.equal(10);
    expect(await errorOf(cluster, { takeOver: true })).to.include('expire at once: partition 0: 0 to 9.');
    await restore(cluster, { takeOver: true, configs: { 'retention.ms': '-1' } });
    expect(await cluster.consume()).to.deep.equal(range(0, 10));
  });

  it('needs consent if objects are missing, and does not take an outage for that @extended', async () => {
    const source = await TieredCluster.start();
    await source.create(TIERED, { partitions: 20 });
    await source.upload(0, 10);
    await source.upload(10, 20);
    await source.stopNode(1);
    const { bucket } = source.store;
    for (const part of ['/0/segments/', '/19/manifests/'])
      bucket.delete(bucket.keys().find((key) => key.includes(part))!);
    bucket.put(`${bucket.keys().find((key) => key.includes('/1/manifests/'))!}z`, new Uint8Array(9));
    const cluster = await startBeside(source);
    cluster.store.inject({ state: 'down' });
    expect(await errorOf(cluster, { allowIncomplete: true })).to.include('The bucket cannot be read');
    cluster.store.clearFaults();
    cluster.store.inject({ maxDelayMs: 50 });
    expect(await attempt(cluster, {}, 10)).to.equal(undefined);
    const { result, partitions } = await restore(cluster);
    expect(result).to.equal('incomplete');
    expect(partitions.filter(({ damage }) => damage !== '').map(({ partition }) => partition)).to.deep.equal([
      0, 1, 19,
    ]);
    expect(partitions[0]).to.include({ startOffset: 10, unreadableOffsets: 10 });
    expect((await restore(cluster, { allowIncomplete: true })).result).to.equal('restored');
    expect(await cluster.consume()).to.deep.equal(range(10, 20));
  });

  it('hides an aborted transaction whose marker is lost, but not a new one with its producer ID', async () => {
    const producerOf = (id: number) => ({ producerId: id as ProducerId, producerEpoch: 0 as ProducerEpoch });
    const begin = (cluster: TieredCluster, id: number, values: number[]) => {
      cluster.leader.addPartitionsToTxnManager.join = () => Promise.resolve(undefined);
      return cluster.produce(values, {
        build: { ...producerOf(id), baseSequence: 0, isTransactional: true },
      });
    };
    const end = ({ leader, partition: { topic, topicId, index } }: TieredCluster, committed: boolean) =>
      void leader.replicas.appendMarker(
        { topic, topicId, partition: index },
        { ...producerOf(7), coordinatorEpoch: 0, transactionVersion: 1, committed },
        1_000,
      );
    const source = await withRemoteRecords(2);
    await begin(source, 7, [-1, -2]);
    await begin(source, 8, [-3, -4]);
    end(source, false);
    await source.alter({ 'remote.upload.interval.ms': 1_000 });
    await source.clock.advance(1_500);
    const cluster = await startBeside(source);
    expect((await restore(cluster)).partitions[0]).to.include({ endOffset: 4, notUploadedOffsets: 3 });
    await begin(cluster, 7, [2, 3]);
    end(cluster, true);
    for (const waitMs of [20, 1_500]) {
      await cluster.clock.advance(waitMs);
      expect(await cluster.consume('read_committed')).to.deep.equal(range(0, 4));
    }
  });

  for (const rounds of [1, 3]) {
    it(`repairs a cluster whose volumes are behind the bucket by ${rounds} of its manifests`, async () => {
      const cluster = await withRemoteRecords(10);
      expect((await restore(cluster, { detach: true })).result).to.equal('exists');
      await cluster.stopNode(1);
      const rollBack = cluster.backUp(1);
      await cluster.startNode(1);
      await cluster.clock.advance(500);
      for (const round of range(0, rounds)) await cluster.upload(10 + 2 * round, 12 + 2 * round);
      await cluster.stopNode(1);
      rollBack();
      await cluster.startNode(1);
      await cluster.clock.advance(500);
      await cluster.upload(100, 104);
      expect(cluster.leader.remoteLogs.uploadStatus(cluster.partition)!.error).to.include(
        'restore t --detach',
      );
      const { result, warnings } = await restore(cluster, { detach: true });
      expect(result).to.equal('detached');
      expect(warnings.join()).to.include('has records that t may lack');
      await cluster.clock.advance(1_500);
      expect((await restore(cluster)).warnings.join()).to.include(`partition 0: 10 to ${9 + 2 * rounds}`);
      expect(cluster.partition.log.remoteEndOffset).to.equal(14);
      expect(await cluster.consume()).to.deep.equal([...range(0, 10), ...range(100, 104)]);
      await cluster.deleteTopic();
      for (const key of cluster.keys('/conflict')) cluster.store.bucket.delete(key);
      await restore(cluster, { takeOver: true });
      await cluster.clock.advance(2 * CLEANUP_DELAY_MS + 1_000);
      expect(await cluster.consume()).to.deep.equal(range(0, 10 + 2 * rounds));
      cluster.expectNoLeftovers();
    });
  }

  it('names the format of manifests that another version has written', async () => {
    const cluster = await afterLoss(10);
    for (const key of cluster.keys('/manifests/')) {
      const bytes = Buffer.from(cluster.store.bucket.get(key)!.buffer);
      bytes[0] = 1;
      bytes.writeUInt32BE(crc32c(bytes, 0, bytes.length - 4), bytes.length - 4);
    }
    expect(await errorOf(cluster)).to.include('has format 1');
  });

  it('observes the limits for new topics', async () => {
    const old = await afterLoss(2);
    const small = await startBeside(old, { 'state.max.bytes': 48 * 1024 });
    await restore(small);
    expect(await errorOf(small, { topic: 'u' })).to.include('state.max.bytes');
    expect(await attempt(small, { storedTopic: '../t' })).to.include({ error: 'INVALID_TOPIC_EXCEPTION' });
  });
});
