import { expect } from 'chai';
import { range, TIERED, TieredCluster, withRemoteRecords } from './tiered-cluster.ts';

const PAUSED = { 'remote.log.copy.disable': true, 'local.retention.ms': -2 };

async function until({ clock }: TieredCluster, isReached: () => boolean): Promise<void> {
  for (let left = 20_000; !isReached(); left--) {
    if (left === 0) expect.fail('the state was not reached');
    await clock.advance(0.2);
  }
}

describe('a running round', () => {
  it('does not bring back records that have expired since uploads were disabled', async () => {
    const cluster = await TieredCluster.start();
    const { store, clock } = cluster;
    await cluster.create(TIERED);
    await cluster.produce(range(0, 10));
    await until(cluster, () => store.bucket.keys().some((key) => key.includes('/segments/')));
    store.inject({ state: 'down' });
    await cluster.produce(range(10, 20));
    await cluster.alter({ ...PAUSED, 'retention.ms': 100 });
    await clock.advance(1_000);
    expect(cluster.partition.log.logStartOffset).to.equal(20);
    await cluster.alter({ 'retention.ms': -1 });
    store.clearFaults();
    await clock.advance(3_000);
    expect(cluster.partition.log.logStartOffset).to.equal(20);
  });

  it('keeps expired records that are needed again before its commit', async () => {
    const cluster = await withRemoteRecords(10);
    await cluster.alter({ 'retention.ms': 500 });
    const { put } = cluster.store.requests;
    await until(cluster, () => cluster.store.requests.put > put);
    cluster.leader.replicas.floors.add({ name: 'resent jobs', neededFrom: () => 0 });
    await cluster.clock.advance(1_000);
    expect(await cluster.consume()).to.deep.equal(range(0, 10));
  });

  it('rejects a resend of the records that its commit deletes', async () => {
    const cluster = await withRemoteRecords(10);
    const { partition, leader } = cluster;
    const { retention } = leader.sharePartitions;
    // As if the group had finished all records.
    retention.neededFrom = () => Infinity;
    await cluster.alter({ 'retention.ms': 500, 'share.retention.groups': 'workers' });
    await until(cluster, () => partition.log.proposed?.startOffset === 10);
    const resend = (offset: number) =>
      retention.retainDuring(partition, 'workers', offset, () => Promise.resolve(undefined));
    expect(await resend(9)).to.include({ error: 'OFFSET_NOT_AVAILABLE' });
    expect(await resend(10)).to.equal(undefined);
  });
});
