import { expect } from 'chai';
import { isFailure, type Offset } from '@tidemark/core';
import { addressOf, valuesOf, withRemoteRecords } from './tiered-cluster.ts';

describe('a consumer in the rack of a follower', () => {
  it('reads remote records from that follower', async () => {
    const cluster = await withRemoteRecords(10, {}, [1, 2]);
    const fetchFrom = async (id: number) => {
      const { response } = cluster.nodes.get(id)!.broker!.replicas.fetch({
        maxWaitMs: 500,
        minBytes: 1,
        maxBytes: 10_000,
        location: { rack: 'zone-2', client: '' },
        partitions: [
          { address: addressOf(), currentLeaderEpoch: undefined, fetchOffset: 0 as Offset, maxBytes: 150 },
        ],
      });
      const result = await cluster.clock.settle(response);
      return isFailure(result) ? expect.fail(result.message) : result.outcomes[0]!;
    };
    expect((await fetchFrom(1)).preferredReadReplica).to.equal(2);
    expect(valuesOf(await fetchFrom(2))).to.deep.equal([0, 1]);
  });
});
