// Groups with the consumer protocol (KIP-848): joining, revoking partitions, fencing, static members,
// patterns and changes of topics.

import { expect } from 'chai';
import type { PartitionIndex } from '@tidemark/core';
import type { GroupDescription } from '@tidemark/group';
import { ClassicMember } from './classic-member.ts';
import { ConsumerScenario, groupId } from './consumer-scenario.ts';
import { topicIdOf } from './topics.ts';

const orders = { orders: { partitions: 4 } };
const ALL = 'orders-0 orders-1 orders-2 orders-3';

describe('a group with the consumer protocol', () => {
  it('gives the only member all partitions in the first response', () => {
    const scenario = new ConsumerScenario(orders);
    expect(scenario.responseText(scenario.beat('a', 0))).to.equal(`2: ${ALL}`);
    expect(scenario.state).to.equal('Stable');
  });

  it('moves partitions to a new member as soon as the old one has revoked them', () => {
    const scenario = new ConsumerScenario(orders);
    scenario.beat('a', 0);
    const waiting = scenario.beat('a', 2, { owned: ALL.split(' ') });
    expect(scenario.responseText(waiting)).to.equal('waiting');
    const joining = scenario.beat('b', 0);
    expect(scenario.responseText(waiting)).to.equal('2: orders-0 orders-1');
    expect(scenario.responseText(joining)).to.equal('waiting');
    // Still closing the other partitions.
    expect(scenario.responseText(scenario.beat('a', 2))).to.equal('2: unchanged');
    expect(scenario.responseText(scenario.beat('a', 2, { owned: ['orders-0', 'orders-1'] }))).to.equal(
      '3: orders-0 orders-1',
    );
    expect(scenario.responseText(joining)).to.equal('3: orders-2 orders-3');
    expect(scenario.state).to.equal('Stable');
  });

  it('waits for a member that may have taken its partitions since its last report', () => {
    const scenario = new ConsumerScenario(orders);
    scenario.beat('a', 0, { owned: [] });
    const waiting = scenario.beat('a', 2);
    const joining = scenario.beat('b', 0);
    expect(scenario.responseText(waiting)).to.equal('2: orders-0 orders-1');
    expect(scenario.responseText(joining)).to.equal('waiting');
    scenario.beat('a', 2, { owned: [] });
    expect(scenario.responseText(joining)).to.equal('3: orders-2 orders-3');
  });

  it('responds to a new member after the heartbeat interval if others still own its partitions', () => {
    const scenario = new ConsumerScenario(orders);
    scenario.beat('a', 0);
    const joining = scenario.beat('b', 0);
    scenario.advance(4_999);
    expect(scenario.responseText(joining)).to.equal('waiting');
    scenario.advance(1);
    expect(scenario.responseText(joining)).to.equal('3: ');
  });

  it('responds at once if the client does not want to wait', () => {
    const scenario = new ConsumerScenario(orders);
    scenario.beat('a', 0);
    expect(scenario.responseText(scenario.beat('a', 2, { maxWaitMs: 0 }))).to.equal('2: unchanged');
    expect(scenario.responseText(scenario.beat('b', 0, { maxWaitMs: 0 }))).to.equal('3: ');
  });

  it('removes a member that does not revoke its partitions in time', () => {
    const scenario = new ConsumerScenario(orders);
    scenario.beat('a', 0, { rebalanceTimeoutMs: 3_000 });
    scenario.beat('a', 2, { owned: ALL.split(' ') });
    const joining = scenario.beat('b', 0);
    scenario.advance(3_000);
    expect(scenario.responseText(joining)).to.equal(`4: ${ALL}`);
    expect(scenario.responseText(scenario.beat('a', 2))).to.equal('UNKNOWN_MEMBER_ID');
  });

  it('removes a silent member when its session ends, and one that leaves at once', () => {
    const scenario = new ConsumerScenario(orders);
    scenario.beat('a', 0);
    scenario.advance(44_999);
    expect(scenario.state).to.equal('Stable');
    scenario.advance(1);
    expect(scenario.state).to.equal('Empty');
    scenario.beat('a', 0);
    expect(scenario.responseText(scenario.beat('a', -1))).to.equal('-1: unchanged');
    expect(scenario.state).to.equal('Empty');
  });

  it('remembers why it has new epochs', () => {
    const scenario = new ConsumerScenario(orders);
    scenario.beat('a', 0, { rebalanceTimeoutMs: 3_000 });
    scenario.beat('a', 2, { owned: ALL.split(' ') });
    scenario.beat('b', 0);
    scenario.advance(3_000);
    scenario.beat('b', 4, { topics: ['orders', 'bills'] });
    scenario.setTopics({ orders: { partitions: 5 } }, ['orders']);
    scenario.beat('b', -1);
    const described = scenario.coordinator.shard.describe(groupId);
    const { rebalances } = (described as { readonly group: GroupDescription }).group;
    const reported = rebalances.map(({ generation, cause }) => {
      return `${generation} ${cause.type}${'memberId' in cause ? ` ${cause.memberId}` : ''}`;
    });
    expect(reported).to.deep.equal([
      '0 memberJoined a',
      '2 memberJoined b',
      '3 revocationTimedOut a',
      '4 subscriptionChanged b',
      '5 topicsChanged',
      '6 memberLeft b',
    ]);
  });

  it('fences members with a wrong epoch, but not one that missed a response', () => {
    const scenario = new ConsumerScenario(orders);
    scenario.beat('a', 0);
    expect(scenario.responseText(scenario.beat('a', 3))).to.equal('FENCED_MEMBER_EPOCH');
    expect(scenario.responseText(scenario.beat('x', 2))).to.equal('UNKNOWN_MEMBER_ID');
    scenario.beat('b', 0, { maxWaitMs: 0 });
    scenario.beat('a', 2, { owned: ALL.split(' ') });
    scenario.beat('a', 2, { owned: ['orders-0', 'orders-1'] });
    const kept = { owned: ['orders-0', 'orders-1'] };
    expect(scenario.responseText(scenario.beat('a', 2, kept))).to.equal('3: orders-0 orders-1');
    expect(scenario.responseText(scenario.beat('a', 2, { owned: ALL.split(' ') }))).to.equal(
      'FENCED_MEMBER_EPOCH',
    );
  });

  it('rejects unknown groups, assignors and patterns, and members beyond the limit', () => {
    const consumer = { sessionTimeoutMs: 1_000, heartbeatIntervalMs: 100, maxSize: 1 };
    const settings = { consumer: { ...consumer, migrationPolicy: 'disabled' as const } };
    const scenario = new ConsumerScenario(orders, settings);
    expect(scenario.responseText(scenario.beat('a', 2))).to.equal('GROUP_ID_NOT_FOUND');
    expect(scenario.responseText(scenario.beat('a', 0, { assignor: 'fair' }))).to.equal(
      'UNSUPPORTED_ASSIGNOR',
    );
    expect(scenario.responseText(scenario.beat('a', 0, { pattern: '(' }))).to.equal(
      'INVALID_REGULAR_EXPRESSION',
    );
    expect(scenario.state).to.equal('GROUP_ID_NOT_FOUND');
    scenario.beat('a', 0);
    expect(scenario.responseText(scenario.beat('b', 0))).to.equal('GROUP_MAX_SIZE_REACHED');
  });

  it('never sends an assignment before it is committed', () => {
    const scenario = new ConsumerScenario(orders);
    const { coordinator } = scenario;
    coordinator.commitsAtOnce = false;
    const joining = scenario.beat('a', 0);
    const again = scenario.beat('a', 0);
    expect([scenario.responseText(joining), scenario.responseText(again)]).to.deep.equal([
      'waiting',
      'waiting',
    ]);
    coordinator.commit(coordinator.log.length, 0);
    expect(scenario.responseText(again)).to.equal(`2: ${ALL}`);
  });

  it('forgets a join that could not be written', () => {
    const scenario = new ConsumerScenario(orders);
    scenario.coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
    expect(scenario.responseText(scenario.beat('a', 0))).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect(scenario.state).to.equal('GROUP_ID_NOT_FOUND');
    expect(scenario.responseText(scenario.beat('a', 0))).to.equal(`2: ${ALL}`);
    scenario.coordinator.commitsAtOnce = false;
    const joining = scenario.beat('b', 0, { maxWaitMs: 0 });
    scenario.coordinator.failHeld('NOT_ENOUGH_REPLICAS', 0);
    expect(scenario.responseText(joining)).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect(scenario.responseText(scenario.beat('b', 2))).to.equal('UNKNOWN_MEMBER_ID');
    expect(scenario.state).to.equal('Stable');
  });
});

describe('static members of a group with the consumer protocol', () => {
  it('keep their partitions for a restart, without a new epoch', () => {
    const scenario = new ConsumerScenario(orders);
    scenario.beat('a', 0, { instance: 'one' });
    expect(scenario.responseText(scenario.beat('b', 0, { instance: 'one' }))).to.equal(
      'UNRELEASED_INSTANCE_ID',
    );
    expect(scenario.responseText(scenario.beat('a', -2, { instance: 'one' }))).to.equal('-2: unchanged');
    expect(scenario.responseText(scenario.beat('b', 0, { instance: 'one' }))).to.equal(`2: ${ALL}`);
    expect(scenario.responseText(scenario.beat('a', 2, { instance: 'one' }))).to.equal('FENCED_INSTANCE_ID');
  });

  it('are replaced after a crash if the client wants that', () => {
    const scenario = new ConsumerScenario(orders);
    scenario.beat('a', 0, { instance: 'one' });
    const waiting = scenario.beat('a', 2, { instance: 'one', owned: ALL.split(' ') });
    expect(scenario.responseText(scenario.beat('b', 0, { instance: 'one', takesOver: true }))).to.equal(
      `2: ${ALL}`,
    );
    expect(scenario.responseText(waiting)).to.equal('FENCED_INSTANCE_ID');
    expect(scenario.responseText(scenario.beat('a', 2, { instance: 'one' }))).to.equal('FENCED_INSTANCE_ID');
  });

  it('lose their partitions if they do not come back', () => {
    const scenario = new ConsumerScenario(orders);
    scenario.beat('a', 0, { instance: 'one' });
    scenario.beat('a', -2, { instance: 'one' });
    const other = scenario.beat('b', 0);
    scenario.advance(5_000);
    expect(scenario.responseText(other)).to.equal('3: ');
    scenario.advance(35_000);
    const waiting = scenario.beat('b', 3, { owned: [] });
    scenario.advance(5_000);
    expect(scenario.responseText(waiting)).to.equal(`4: ${ALL}`);
  });
});

describe('topics of a group with the consumer protocol', () => {
  it('are assigned as soon as they exist, and those that match a pattern', () => {
    const scenario = new ConsumerScenario({});
    const mayDescribe = (topic: string): boolean => topic !== 'orders.secret';
    const fields = { topics: [], pattern: 'orders.*', mayDescribe };
    expect(scenario.responseText(scenario.beat('a', 0, fields))).to.equal('1: ');
    const waiting = scenario.beat('a', 1, { owned: [], mayDescribe });
    const created = { orders: { partitions: 1 }, 'orders.secret': { partitions: 1 }, my: { partitions: 1 } };
    scenario.setTopics(created, ['orders', 'orders.secret', 'my']);
    expect(scenario.responseText(waiting)).to.equal('2: orders-0');
  });

  it('are read from the beginning if they were created after the subscription, also for the next coordinator', () => {
    const scenario = new ConsumerScenario({ old: { partitions: 2 } });
    const startsOf = (topic: string): string => {
      const at = (partition: number) => ({
        topic,
        topicId: topicIdOf(topic),
        partition: partition as PartitionIndex,
      });
      const found = scenario.coordinator.shard.fetchOffsets(groupId, [at(0), at(1)]);
      if (!found.ok) return found.error;
      return found.offsets
        .map((at) => at.committed?.offset ?? (at.isRecreated ? 'beginning' : 'none'))
        .join();
    };
    scenario.beat('a', 0, { topics: ['old', 'orders', 'parcels'] });
    const topics = { old: { partitions: 2 }, orders: { partitions: 2 } };
    scenario.setTopics(topics, ['orders']);
    expect([startsOf('old'), startsOf('orders')]).to.deep.equal(['none,none', '0,beginning']);
    scenario.failOver();
    expect([startsOf('old'), startsOf('orders')]).to.deep.equal(['none,none', '0,beginning']);
    scenario.setTopics({ ...topics, parcels: { partitions: 2 } });
    expect(startsOf('parcels')).to.equal('0,beginning');
  });

  it('are not read from the beginning if a member subscribes to them later', () => {
    const scenario = new ConsumerScenario({ old: { partitions: 1 }, older: { partitions: 1 } });
    scenario.beat('a', 0, { topics: ['old'] });
    scenario.beat('a', 2, { topics: ['old', 'older'], owned: ['old-0'] });
    scenario.setTopics({ old: { partitions: 1 }, older: { partitions: 1 }, other: { partitions: 1 } }, [
      'other',
    ]);
    expect(scenario.coordinator.shard.offsetCount(groupId)).to.equal(0);
  });

  it('are assigned later if the change cannot be written at once', () => {
    const scenario = new ConsumerScenario({ orders: { partitions: 1 } });
    scenario.beat('a', 0);
    const waiting = scenario.beat('a', 2, { owned: ['orders-0'] });
    scenario.coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
    scenario.setTopics({ orders: { partitions: 2 } }, ['orders']);
    expect(scenario.responseText(waiting)).to.equal('COORDINATOR_NOT_AVAILABLE');
    scenario.advance(1);
    expect(scenario.responseText(scenario.beat('a', 2))).to.equal('3: orders-0 orders-1');
  });

  for (const next of ['a tick', 'a new member', 'a classic member'] as const) {
    it(`are read from the beginning if their creation cannot be written at once, and ${next} comes next`, () => {
      const scenario = new ConsumerScenario({});
      scenario.beat('a', 0);
      scenario.coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
      scenario.setTopics({ orders: { partitions: 2 } }, ['orders']);
      expect(scenario.coordinator.shard.offsetCount(groupId)).to.equal(0);
      if (next === 'a tick') scenario.advance(1);
      else if (next === 'a new member') scenario.beat('b', 0);
      else new ClassicMember(scenario, 'b').join();
      expect(scenario.coordinator.shard.offsetCount(groupId)).to.equal(1);
    });
  }

  it('have new partitions after they were deleted and created again', () => {
    const scenario = new ConsumerScenario({ orders: { partitions: 1 } });
    scenario.beat('a', 0);
    const waiting = scenario.beat('a', 2, { owned: ['orders-0'] });
    scenario.setTopics({ orders: { partitions: 2, incarnation: 1 } }, ['orders']);
    // The old partition is revoked first.
    expect(scenario.responseText(waiting)).to.equal('2: ');
    const response = scenario.respond(scenario.beat('a', 2, { owned: [] }));
    expect(response).to.deep.include({ ok: true, memberEpoch: 3 });
    expect((response as { assignment: ReadonlySet<string> }).assignment.size).to.equal(2);
  });
});
