import { expect } from 'chai';
import type { Admin } from '@tidemark/client/admin';
import { planEvacuation, planRebalance, planReplicationFactor } from '../src/moves/replica-rebalance.ts';

/** `lists` has the replicas of each partition of `orders`. */
function adminOf(ids: readonly number[], lists: readonly number[][], full: readonly number[] = []): Admin {
  const nodes = ids.map((id) => ({ id, rack: '', impairments: full.includes(id) ? ['disk'] : [] }));
  const partitions = lists.map((replicas, partition) => ({
    topic: 'orders',
    partition,
    replicas,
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
    const admin = adminOf([1, 2, 3], [[1], [1]], [1, 2]);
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

describe('a plan that evens out the disks', () => {
  it('gives an empty broker its share of the preferred leaders, and reorders only what it moves', async () => {
    const lists = Array.from({ length: 12 }, (_, at) => [1, 2, 3].map((id) => ((id + 2 * at) % 3) + 1));
    const { plan } = await planRebalance(adminOf([1, 2, 3, 4], lists), { by: 'disk', maxMoves: 100 }, 1);
    expect(plan.map(({ replicas }) => replicas.includes(4))).to.deep.equal(Array(9).fill(true));
    const leaders = lists.map(
      (list, at) => (plan.find((move) => move.partition === at)?.replicas ?? list)[0],
    );
    expect(leaders.toSorted().join('')).to.equal('111222333444');
  });
});
