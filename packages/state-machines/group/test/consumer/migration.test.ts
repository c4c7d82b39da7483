// Groups that change between the classic and the consumer protocol while they have members (KIP-848).

import { expect } from 'chai';
import { ClassicMember } from './classic-member.ts';
import { ConsumerScenario } from './consumer-scenario.ts';

const settings = { initialRebalanceDelayMs: 0, minSessionTimeoutMs: 1 };
const orders = { orders: { partitions: 4 } };

/** A stable classic group with one member. */
function classicGroup(scenario: ConsumerScenario): ClassicMember {
  const member = new ClassicMember(scenario, 'old');
  expect(member.sync(member.join(), [['old', [0, 1, 2, 3]]])).to.deep.equal([0, 1, 2, 3]);
  return member;
}

/** A stable group in which `old` has the classic protocol and partitions 0 and 1, and `new` has the rest. */
function mixedGroup(scenario: ConsumerScenario): ClassicMember {
  const old = classicGroup(scenario);
  scenario.beat('new', 0);
  expect(old.sync(old.join())).to.deep.equal([0, 1]);
  return old;
}

/** A stable classic group whose only member has the instance ID `one`. */
function staticGroup(scenario: ConsumerScenario): ClassicMember {
  const member = new ClassicMember(scenario, 'old', 'one');
  const joining = member.join();
  member.memberId = 'old';
  expect(member.sync(joining, [['old', [0, 1, 2, 3]]])).to.deep.equal([0, 1, 2, 3]);
  return member;
}

const typeOf = (scenario: ConsumerScenario): string => {
  const listed = scenario.coordinator.shard.list();
  return listed.ok ? listed.groups.map(({ type, state }) => `${type} ${state}`).join() : listed.error;
};

describe('a group that changes its protocol', () => {
  it('accepts a member with the consumer protocol, and returns to the classic one when it leaves', () => {
    const scenario = new ConsumerScenario(orders, settings);
    const old = classicGroup(scenario);
    const joining = scenario.beat('new', 0);
    expect(typeOf(scenario)).to.equal('consumer Reconciling');
    expect(scenario.responseText(joining)).to.equal('waiting');
    expect(old.heartbeat()).to.equal('REBALANCE_IN_PROGRESS');
    // With the eager protocol, a member revokes everything before it joins.
    expect(old.sync(old.join())).to.deep.equal([0, 1]);
    expect(scenario.responseText(joining)).to.equal('2: orders-2 orders-3');
    expect([old.heartbeat(), typeOf(scenario)]).to.deep.equal(['ok', 'consumer Stable']);

    scenario.beat('new', -1);
    expect(typeOf(scenario)).to.equal('classic PreparingRebalance');
    expect(old.heartbeat()).to.equal('REBALANCE_IN_PROGRESS');
    expect(old.sync(old.join(), [['old', [0, 1, 2, 3]]])).to.deep.equal([0, 1, 2, 3]);
    expect(typeOf(scenario)).to.equal('classic Stable');
  });

  it('repeats the rebalance after its return to the classic protocol if the coordinator changes', () => {
    const scenario = new ConsumerScenario(orders, settings);
    const old = mixedGroup(scenario);
    scenario.beat('new', -1);
    scenario.failOver();
    expect(old.heartbeat()).to.equal('REBALANCE_IN_PROGRESS');
    expect(old.sync(old.join(), [['old', [0, 1, 2, 3]]])).to.deep.equal([0, 1, 2, 3]);
    scenario.failOver();
    expect([old.heartbeat(), typeOf(scenario)]).to.deep.equal(['ok', 'classic Stable']);
  });

  it('continues that rebalance if the next change of the protocol cannot be written', () => {
    const scenario = new ConsumerScenario(orders, settings);
    const old = mixedGroup(scenario);
    scenario.beat('new', -1);
    scenario.coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
    expect(scenario.responseText(scenario.beat('next', 0))).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect(old.heartbeat()).to.equal('REBALANCE_IN_PROGRESS');
  });

  it('takes only the partitions that move from a cooperative member', () => {
    const scenario = new ConsumerScenario(orders, settings);
    const old = classicGroup(scenario);
    const joining = scenario.beat('new', 0);
    expect(old.sync(old.join(0, 1, 2, 3))).to.deep.equal([0, 1]);
    expect([old.heartbeat(), scenario.responseText(joining)]).to.deep.equal([
      'REBALANCE_IN_PROGRESS',
      'waiting',
    ]);
    expect(old.sync(old.join(0, 1))).to.deep.equal([0, 1]);
    expect([old.heartbeat(), scenario.responseText(joining)]).to.deep.equal(['ok', '2: orders-2 orders-3']);
  });

  it('lets a classic member into a group with the consumer protocol, also after a change of the coordinator', () => {
    const scenario = new ConsumerScenario(orders, settings);
    scenario.beat('new', 0);
    const waiting = scenario.beat('new', 2, { owned: ['orders-0', 'orders-1', 'orders-2', 'orders-3'] });
    const old = new ClassicMember(scenario, 'old');
    const joining = old.join();
    expect(old.sync(joining)).to.equal('waiting');
    expect(scenario.responseText(waiting)).to.equal('2: orders-0 orders-1');
    scenario.beat('new', 2, { owned: ['orders-0', 'orders-1'] });
    expect(old.sync(joining)).to.deep.equal([2, 3]);
    scenario.failOver();
    expect([old.heartbeat(), typeOf(scenario)]).to.deep.equal(['ok', 'consumer Stable']);
    scenario.advance(10_000);
    // Only the classic member has a session of 10 s.
    expect(typeOf(scenario)).to.equal('consumer Reconciling');
  });

  it('gives the partitions of a static member to its successor with the other protocol', () => {
    const scenario = new ConsumerScenario(orders, settings);
    const old = staticGroup(scenario);
    // A static member with the classic protocol does not leave when it stops.
    const successor = scenario.beat('new', 0, { instance: 'one' });
    expect(scenario.responseText(successor)).to.equal('1: orders-0 orders-1 orders-2 orders-3');
    expect(old.heartbeat()).to.equal('UNKNOWN_MEMBER_ID');
    new ClassicMember(scenario, 'again', 'one').join();
    expect(typeOf(scenario)).to.equal('classic PreparingRebalance');
  });

  it('finishes a rebalance that the successor of a static member interrupts', () => {
    const scenario = new ConsumerScenario(orders, settings);
    const old = staticGroup(scenario);
    new ClassicMember(scenario, 'other').join();
    expect(old.heartbeat()).to.equal('REBALANCE_IN_PROGRESS');
    expect(scenario.responseText(scenario.beat('new', 0, { instance: 'one' }))).to.equal(
      '2: orders-0 orders-1',
    );
  });

  it('gives partitions without an owner to the successor of a static member', () => {
    const scenario = new ConsumerScenario(orders, settings);
    staticGroup(scenario);
    // The leader stops before it learns of the new partition.
    scenario.setTopics({ orders: { partitions: 5 } });
    const successor = scenario.beat('new', 0, { instance: 'one' });
    expect(scenario.responseText(successor)).to.equal('2: orders-0 orders-1 orders-2 orders-3 orders-4');
  });

  it('does so only if group.consumer.migration.policy allows it', () => {
    const consumer = { sessionTimeoutMs: 45_000, heartbeatIntervalMs: 5_000, maxSize: 9 };
    const migrationPolicy = 'disabled' as const;
    const scenario = new ConsumerScenario(orders, {
      ...settings,
      consumer: { ...consumer, migrationPolicy },
    });
    const old = classicGroup(scenario);
    expect(scenario.responseText(scenario.beat('new', 0))).to.equal('GROUP_ID_NOT_FOUND');
    expect([old.heartbeat(), typeOf(scenario)]).to.deep.equal(['ok', 'classic Stable']);
  });

  it('stays as it was if the change cannot be written', () => {
    const scenario = new ConsumerScenario(orders, settings);
    const old = classicGroup(scenario);
    scenario.coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
    expect(scenario.responseText(scenario.beat('new', 0))).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect([old.heartbeat(), typeOf(scenario)]).to.deep.equal(['ok', 'classic Stable']);
    const joining = scenario.beat('new', 0);
    old.sync(old.join());
    expect(scenario.responseText(joining)).to.equal('2: orders-2 orders-3');
    scenario.coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
    expect(scenario.responseText(scenario.beat('new', -1))).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect([old.heartbeat(), typeOf(scenario)]).to.deep.equal(['ok', 'consumer Stable']);
    scenario.beat('new', -1);
    expect(typeOf(scenario)).to.equal('classic PreparingRebalance');
  });

  it('still removes an expired member if the return to the classic protocol cannot be written', () => {
    const scenario = new ConsumerScenario(orders, settings);
    const old = mixedGroup(scenario);
    const wait = (seconds: number): void => {
      for (let second = 0; second < seconds; second++) {
        scenario.advance(1_000);
        old.heartbeat();
      }
    };
    scenario.coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
    wait(50);
    expect([scenario.coordinator.nextFailure, typeOf(scenario)]).to.deep.equal([
      undefined,
      'consumer Stable',
    ]);
    wait(50);
    expect(typeOf(scenario)).to.equal('classic PreparingRebalance');
  });

  it('takes the protocol of the first member if it is empty', () => {
    const scenario = new ConsumerScenario(orders, settings);
    scenario.beat('new', 0);
    scenario.beat('new', -1);
    expect(typeOf(scenario)).to.equal('consumer Empty');
    classicGroup(scenario);
    expect(typeOf(scenario)).to.equal('classic Stable');
  });
});
