import { SimPrng } from '@tidemark/simulation';
import { expect } from 'chai';
import type { BrokerId, LeaderEpoch } from '@tidemark/core';
import { folderOf, objectKey } from '../src/index.ts';
import { CLEANUP_DELAY_MS, range, withRemoteRecords } from './tiered-cluster.ts';

describe('the replicas of a tiered log', () => {
  it('join and lead while the store is down, and know the leader epochs of remote records @extended', async () => {
    const cluster = await withRemoteRecords(10, {}, [2, 3]);
    await cluster.stopNode(2);
    await cluster.produce(range(10, 20));
    await cluster.clock.advance(1_500);
    cluster.store.inject({ state: 'down' });
    await cluster.produce(range(20, 30));
    const partitions = [{ topic: 't', partition: 0, replicas: [1 as BrokerId] }];
    void cluster.controller.submit(
      { type: 'reassignPartitions', partitions, allowReplicationFactorChange: true },
      1_000,
    );
    await cluster.clock.advance(1_500);
    const { log, inSyncReplicas } = cluster.partition;
    expect(inSyncReplicas).to.deep.equal([1]);
    expect(log).to.include({ logStartOffset: 0, localLogStartOffset: 20 });
    expect(log.endOffsetForEpoch(0 as LeaderEpoch)).to.deep.equal({ epoch: 0, endOffset: 10 });
    cluster.store.clearFaults();
    expect(await cluster.consume()).to.deep.equal(range(0, 30));
  });

  it('continue at the end of the remote log after an unclean election @extended', async () => {
    const cluster = await withRemoteRecords(10, { 'unclean.leader.election.enable': true }, [2, 3]);
    await cluster.stopNode(3);
    await cluster.produce(range(10, 20));
    await cluster.clock.advance(1_500);
    await cluster.stopNode(2);
    await cluster.startNode(3);
    await cluster.clock.advance(500);
    await cluster.produce(range(20, 30));
    await cluster.startNode(2);
    await cluster.clock.advance(1_500);
    expect(cluster.partition.inSyncReplicas).to.have.length(2);
    expect(await cluster.consume()).to.deep.equal(range(0, 30));
  });

  it('discard records that an unclean election would put at uploaded offsets', async () => {
    const cluster = await withRemoteRecords(10, { 'unclean.leader.election.enable': true }, [2, 3]);
    await cluster.stopNode(3);
    cluster.store.inject({ state: 'down' });
    await cluster.produce(range(100, 130));
    await cluster.stopNode(2);
    cluster.store.clearFaults();
    await cluster.startNode(3);
    await cluster.clock.advance(500);
    await cluster.produce(range(10, 20));
    await cluster.clock.advance(1_500);
    await cluster.stopNode(3);
    await cluster.startNode(2);
    await cluster.clock.advance(500);
    expect(await cluster.consume()).to.deep.equal(range(0, 20));
  });

  it('remove a late upload of an earlier leader, although the topic is idle @extended', async () => {
    const cluster = await withRemoteRecords(10, {}, [2, 3]);
    const { topicId, leaderEpoch, log } = cluster.partition;
    const folder = folderOf(cluster.controller.image.remoteTopic(topicId)!.prefix, 0, 'segments');
    const name = {
      version: log.remote!.state.version + 1,
      leaderEpoch,
      sequence: 99,
      offsets: { baseOffset: 8, endOffset: 10 },
    };
    await cluster.stopNode(2);
    cluster.store.bucket.put(objectKey(folder, name, new SimPrng(1)), new Uint8Array(1));
    await cluster.clock.advance(3 * CLEANUP_DELAY_MS);
    cluster.expectNoLeftovers();
  });

  it('cannot commit with an earlier epoch, version or prefix', async () => {
    const cluster = await withRemoteRecords(10, {}, [2, 3]);
    await cluster.stopNode(2);
    const { topicId, index: partition, leaderEpoch, log } = cluster.partition;
    const { state } = log.remote!;
    const next = {
      ...state,
      version: state.version + 1,
      commitId: 'other',
      manifest: { key: 'other', sizeBytes: 1 },
    };
    const valid = {
      topicId,
      partition,
      leaderEpoch,
      next,
      startOffset: 0,
      prefix: cluster.controller.image.remoteTopic(topicId)!.prefix,
    };
    const changes = [
      { ...valid, leaderEpoch: 0 as LeaderEpoch },
      { ...valid, prefix: 'other/' },
      { ...valid, next: { ...next, version: state.version } },
      { ...valid, next: { ...next, endOffset: 8 } },
      valid,
      valid,
    ];
    const response = await cluster.clock.settle(
      cluster.controller.submit({ type: 'alterRemoteLogs', changes }, 1_000),
    );
    expect('results' in response && response.results.map(({ ok }) => ok)).to.deep.equal([
      false,
      false,
      false,
      false,
      true,
      true,
    ]);
  });
});
