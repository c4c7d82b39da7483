// What whole nodes do when one of them was restarted with other settings.
import { expect } from 'chai';
import { isFailure, type Offset } from '@tidemark/core';
import { addressOf, TieredCluster, type Settings } from './tiered-cluster.ts';

const OTHER_BUCKET = { 'remote.log.storage.url': 's3://other' };

async function restart(cluster: TieredCluster, id: number, differing: Settings): Promise<void> {
  await cluster.stopNode(id);
  await cluster.startNode(id, differing);
  await cluster.clock.advance(3_000);
}

describe('an unfit broker @extended', () => {
  it('leaves the backups to a fit one, although it has the lowest ID', async () => {
    const cluster = await TieredCluster.start(2);
    await cluster.create({}, { replicas: [2, 1] });
    await restart(cluster, 1, OTHER_BUCKET);
    for (const { broker } of cluster.nodes.values())
      expect(broker!.backups.findBroker()).to.include({ brokerId: 2 });
  });

  it('gets no consumers from the leader, although it is in their rack', async () => {
    const cluster = await TieredCluster.start(2);
    await cluster.create({}, { replicas: [1, 2] });
    await cluster.produce([0, 1]);
    const redirect = async (client: string): Promise<number | undefined> => {
      const partitions = [
        { address: addressOf(), currentLeaderEpoch: undefined, fetchOffset: 0 as Offset, maxBytes: 150 },
      ];
      const request = {
        maxWaitMs: 0,
        minBytes: 1,
        maxBytes: 150,
        partitions,
        location: { rack: 'zone-2', client },
      };
      const response = await cluster.clock.settle(cluster.leader.replicas.fetch(request).response);
      if (isFailure(response)) expect.fail(response.message);
      return response.outcomes[0]!.preferredReadReplica;
    };
    await restart(cluster, 2, {});
    expect(await redirect('first')).to.equal(2);
    await restart(cluster, 2, OTHER_BUCKET);
    expect(await redirect('second')).to.equal(undefined);
  });

  it('does not make the leader accept records without a key, which compaction would remove later', async () => {
    const cluster = await TieredCluster.start(2, { 'log.cleanup.policy': 'compact' });
    await cluster.create({}, { replicas: [1, 2] });
    await restart(cluster, 2, { 'log.cleanup.policy': 'delete' });
    const { log, requiresKeys } = cluster.partition.settings;
    expect([log.cleanupPolicy, requiresKeys]).to.deep.equal(['delete', true]);
  });
});
