// Tests rebalance plans: they must not contain unnecessary moves or lose replicas.
import { expect } from 'chai';
import { weightByCount } from '@tidemark/controller';
import { hostLookup } from '@tidemark/core';
import { balanceLeaderPlan } from '../src/moves/leader-plan.ts';
import { proposeReassignment } from '../src/moves/reassignment-plan.ts';
import {
  balanceReplicaPlan,
  evacuationPlan,
  replacementPlan,
  replicationFactorPlan,
  type WeightedPartition,
} from '../src/moves/rebalance-plan.ts';
import fc from 'fast-check';

const partition = (at: number, replicas: readonly number[], weight = 1): WeightedPartition => ({
  topic: 'orders',
  partition: at,
  replicas,
  weight,
});
const brokers = [1, 2, 3, 4].map((id) => ({ id, rack: '' }));
const after = (before: readonly WeightedPartition[], plan: readonly { readonly partition: number }[]) =>
  before.map((each) => ({ ...each, ...plan.find(({ partition: at }) => at === each.partition) }));

describe('a plan for another replication factor', () => {
  const planned = (lists: readonly (readonly number[])[], count: number, among = brokers) =>
    replicationFactorPlan(
      lists.map((replicas, at) => partition(at, replicas)),
      count,
      among,
    ).map(({ replicas }) => replicas.join(''));

  it('keeps the replicas that exist, and spreads the new ones', () => {
    expect(planned([[1], [1], [2], [2], [3, 4]], 2)).to.deep.equal(['13', '14', '23', '24']);
  });

  it('removes unavailable replicas before replicas that share a rack', () => {
    const racked = brokers.map(({ id }) => ({ id, rack: id < 3 ? 'a' : 'b' }));
    expect(
      planned(
        [
          [9, 1, 2],
          [1, 2, 3],
          [8, 9, 4],
        ],
        2,
        racked,
      ),
    ).to.deep.equal(['12', '13', '48']);
  });

  it('needs a host for each replica', () => {
    expect(() => planned([[1]], 5)).to.throw('hosts are available for only 4');
  });
});

describe('plans for hosts with several brokers', () => {
  const nodes = [1, 2, 3, 11, 12, 13].map((id) => ({ id, rack: '', hostId: `h${id % 10}` }));
  const hostOf = hostLookup(nodes);
  const only = (...ids: readonly number[]) => nodes.filter(({ id }) => ids.includes(id));
  const before = [0, 1, 2, 3].map((at) => partition(at, [1, 2, 3]));

  it('keep one replica on each host', () => {
    for (const plan of [
      // Broker 2 is fenced, but its host still has a replica.
      balanceReplicaPlan(before, only(1, 3, 11, 12), 100, hostOf),
      evacuationPlan(before, 3, only(1, 11, 12, 13), hostOf),
      replacementPlan(before, 3, 11, only(1, 2, 11, 13), hostOf),
      proposeReassignment(before, [1, 11, 12, 13], hostOf),
    ]) {
      expect(plan).to.not.deep.equal([]);
      for (const { replicas } of plan) expect(replicas.map(hostOf)).to.have.members(['h1', 'h2', 'h3']);
    }
  });

  it('fail if too few hosts are left', () => {
    expect(() => evacuationPlan(before, 3, only(1, 2, 11, 12), hostOf)).to.throw('no other broker');
    expect(() => proposeReassignment(before, [1, 2, 11], hostOf)).to.throw('only brokers of 2 hosts');
  });
});

describe('plans for queues', () => {
  it('move an event log together with partition 0 of its jobs', () => {
    const queues = ['a', 'b', 'c', 'd', 'e'];
    const topics = queues.flatMap((queue) => [queue, `${queue}-job-events`]);
    const before = topics.map((topic) => ({ ...partition(0, [1, 2]), topic }));
    for (const plan of [
      balanceReplicaPlan(before, brokers, 100),
      evacuationPlan(before, 1, brokers.slice(1)),
      balanceLeaderPlan(before),
    ]) {
      const moved = new Map(plan.map(({ topic, replicas }) => [topic, replicas]));
      expect(moved.size).to.be.at.least(4);
      for (const queue of queues) expect(moved.get(`${queue}-job-events`)).to.deep.equal(moved.get(queue));
    }
  });
});

describe('rebalance plan', () => {
  it('balances leaders by reordering as few replica lists as possible', () => {
    const before = [0, 1, 2, 3, 4, 5].map((at) => partition(at, [1, 2, 3]));
    const plan = balanceLeaderPlan(before);
    expect(plan).to.have.length(4);
    const leaders = after(before, plan).map(({ replicas }) => replicas[0]);
    for (const id of [1, 2, 3]) expect(leaders.filter((leader) => leader === id)).to.have.length(2);
    expect(balanceLeaderPlan(after(before, plan)), 'a second plan is empty').to.deep.equal([]);
  });

  it('balances the leaders of each topic, even if the totals are even', () => {
    const before = [
      ...[0, 1].map((at) => partition(at, [1, 2])),
      ...[0, 1].map((at) => ({ ...partition(at, [2, 1]), topic: 'idle' })),
    ];
    expect(balanceLeaderPlan(before)).to.deep.equal([
      { topic: 'orders', partition: 0, replicas: [2, 1] },
      { topic: 'idle', partition: 0, replicas: [1, 2] },
    ]);
  });

  it('balances replicas by size, and stops if nothing improves', () => {
    const before = [partition(0, [1, 2], 100), partition(1, [1, 2], 50), partition(2, [1, 2], 50)];
    const plan = balanceReplicaPlan(before, brokers, 100);
    const loads = new Map(brokers.map(({ id }) => [id, 0]));
    for (const { replicas, weight } of after(before, plan)) {
      for (const id of replicas) loads.set(id, loads.get(id)! + weight);
    }
    expect([...loads.values()]).to.deep.equal([100, 100, 100, 100]);
    expect(balanceReplicaPlan(after(before, plan), brokers, 100)).to.deep.equal([]);
    expect(balanceReplicaPlan(before, brokers, 1)).to.have.length(1);
  });

  it('keeps the racks of a partition', () => {
    const racked = [1, 2, 3, 4].map((id) => ({ id, rack: id < 3 ? 'a' : 'b' }));
    const plan = balanceReplicaPlan([partition(0, [1, 3], 10), partition(1, [1, 3], 10)], racked, 100);
    for (const { replicas } of plan) {
      expect(new Set(replicas.map((id) => racked[id - 1]!.rack)).size).to.equal(2);
    }
  });

  it('keeps replicas distinct and their count unchanged, and a second plan is empty', () => {
    const replicas = fc.uniqueArray(fc.integer({ min: 1, max: 4 }), { minLength: 1, maxLength: 4 });
    const cluster = fc.array(fc.tuple(replicas, fc.nat(1000)), { maxLength: 30 });
    fc.assert(
      fc.property(cluster, (drawn) => {
        const before = drawn.map(([ids, weight], at) => partition(at, ids, weight));
        for (const plan of [balanceLeaderPlan(before), balanceReplicaPlan(before, brokers, 1000)]) {
          for (const each of plan) {
            expect(new Set(each.replicas).size).to.equal(before[each.partition]!.replicas.length);
          }
        }
        const leaders = after(before, balanceLeaderPlan(before));
        expect(balanceLeaderPlan(leaders)).to.deep.equal([]);
        const balanced = after(before, balanceReplicaPlan(before, brokers, 1000));
        expect(balanceReplicaPlan(balanced, brokers, 1000)).to.deep.equal([]);
      }),
    );
  });
});

describe('plan to empty a broker', () => {
  it('moves its replicas to the least loaded brokers, and nothing else', () => {
    const before = [partition(0, [1, 2]), partition(1, [2, 1]), partition(2, [2, 3])];
    const others = brokers.filter(({ id }) => id !== 1);
    expect(evacuationPlan(before, 1, others)).to.deep.equal([
      { topic: 'orders', partition: 0, replicas: [4, 2] },
      { topic: 'orders', partition: 1, replicas: [2, 3] },
    ]);
  });

  it('moves its replicas to a given broker, or to others if that one already has the partition', () => {
    const before = [partition(0, [1, 2]), partition(1, [4, 1]), partition(2, [2, 3])];
    const others = brokers.filter(({ id }) => id !== 1);
    expect(replacementPlan(before, 1, 4, others)).to.deep.equal([
      { topic: 'orders', partition: 0, replicas: [4, 2] },
      { topic: 'orders', partition: 1, replicas: [4, 3] },
    ]);
  });

  it('reports a partition without enough other brokers', () => {
    const others = [{ id: 2, rack: '' }];
    expect(() => evacuationPlan([partition(0, [1, 2])], 1, others)).to.throw('orders:0 has 2 replicas');
  });
});

describe('plan by replica count', () => {
  const zoned = [1, 2, 3, 4, 5].map((id) => ({ id, rack: `zone-${id % 3}` }));
  const before = Array.from({ length: 312 }, (_, at) => ({
    ...partition(at, [1, 2, 3]),
    topic: at < 300 ? 'large' : 'small',
  }));

  it('gives new brokers a share of each topic, and keeps a replica in each rack @extended', () => {
    const plan = balanceReplicaPlan(weightByCount(before), zoned, Infinity);
    for (const id of [4, 5]) {
      const received = plan.filter(({ replicas }) => replicas.includes(id));
      expect(received).to.have.length(156);
      expect(received.filter(({ topic }) => topic === 'small').length).to.be.within(5, 7);
    }
    for (const { replicas } of plan) expect(replicas.map((id) => id % 3)).to.have.members([0, 1, 2]);
  });
});
