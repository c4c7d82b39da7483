import { expect } from 'chai';
import type { Admin } from '@tidemark/client/admin';
import { planEvacuation, planRebalance, planReplicationFactor } from '../src/moves/replica-rebalance.ts';

/** Broker 1 has both partitions of `orders`. Brokers 1 and 2 are full. */
function adminOfFullCluster(): Admin {
  const nodes = [1, 2, 3].map((id) => ({ id, rack: '', impairments: id < 3 ? ['disk'] : [] }));
  const partitions = [0, 1].map((partition) => ({
    topic: 'orders',
    partition,
    replicas: [1],
    addingReplicas: [],
    removingReplicas: [],
    sizeBytes: 10,
  }));
  const describe = () => Promise.resolve([{ name: 'orders', partitions }]);
  return {
    cluster: { describe: () => Promise.resolve({ nodes, brokers: nodes }) },
    topics: {
      list: describe,
      describeMany: describe,
      listNames: () => Promise.resolve(['orders']),
      describeReplicas: () => Promise.resolve({ replicas: partitions }),
    },
  } as unknown as Admin;
}

describe('plans for a cluster with full disks', () => {
  it('move replicas from full brokers, but never to them', async () => {
    const admin = adminOfFullCluster();
    const plans = [
      await planRebalance(admin, { by: 'disk', maxMoves: 10 }, 1),
      await planEvacuation(admin, [1], 1),
      await planReplicationFactor(admin, 'orders', 2, 1),
    ];
    expect(plans.map(({ plan }) => plan.map(({ replicas }) => replicas.join('')).join())).to.deep.equal([
      '3',
      '3,3',
      '13,13',
    ]);
  });
});
