// What whole nodes do when one of them was restarted with other settings.
import { expect } from 'chai';
import { TieredCluster, type Settings } from './tiered-cluster.ts';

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
});
