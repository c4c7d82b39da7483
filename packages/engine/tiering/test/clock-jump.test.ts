import { expect } from 'chai';
import { TIERED, TieredCluster } from './tiered-cluster.ts';

describe('tiered storage on a single node whose clock jumps ahead', () => {
  it('keeps the records in the bucket', async () => {
    const cluster = await TieredCluster.start();
    await cluster.create({ ...TIERED, 'retention.ms': 60_000 });
    await cluster.produce([0, 1], { timestampOf: () => cluster.clock.wallMs() });
    await cluster.clock.advance(3_000);
    cluster.clock.jumpWall(86_400_000);
    await cluster.clock.advance(5_000);
    expect(cluster.partition.log).to.include({ logStartOffset: 0, localLogStartOffset: 2 });
  });
});
