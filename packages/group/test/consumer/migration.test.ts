// Groups that change between the classic and the new protocol while they have members (KIP-848).

import { expect } from 'chai';
import { ClassicMember } from './classic-member.ts';
import { ConsumerStory } from './consumer-story.ts';

const settings = { initialRebalanceDelayMs: 0, minSessionTimeoutMs: 1 };
const orders = { orders: { partitions: 4 } };

/** A stable classic group with one member. */
function classicGroup(story: ConsumerStory): ClassicMember {
  const member = new ClassicMember(story, 'old');
  expect(member.sync(member.join(), [['old', [0, 1, 2, 3]]])).to.deep.equal([0, 1, 2, 3]);
  return member;
}

/** A stable group in which `old` has the classic protocol and partitions 0 and 1, and `new` has the rest. */
function mixedGroup(story: ConsumerStory): ClassicMember {
  const old = classicGroup(story);
  story.beat('new', 0);
  expect(old.sync(old.join())).to.deep.equal([0, 1]);
  return old;
}

/** A stable classic group whose only member has the instance ID `one`. */
function staticGroup(story: ConsumerStory): ClassicMember {
  const member = new ClassicMember(story, 'old', 'one');
  const joining = member.join();
  member.memberId = 'old';
  expect(member.sync(joining, [['old', [0, 1, 2, 3]]])).to.deep.equal([0, 1, 2, 3]);
  return member;
}

const typeOf = (story: ConsumerStory): string => {
  const listed = story.coordinator.shard.list();
  return listed.ok ? listed.groups.map(({ type, state }) => `${type} ${state}`).join() : listed.error;
};

describe('a group that changes its protocol', () => {
  it('accepts a member with the new protocol, and returns to the classic one when it leaves', () => {
    const story = new ConsumerStory(orders, settings);
    const old = classicGroup(story);
    const joining = story.beat('new', 0);
    expect(typeOf(story)).to.equal('consumer Reconciling');
    expect(story.told(joining)).to.equal('waiting');
    expect(old.heartbeat()).to.equal('REBALANCE_IN_PROGRESS');
    // The eager protocol gives up everything before it joins.
    expect(old.sync(old.join())).to.deep.equal([0, 1]);
    expect(story.told(joining)).to.equal('2: orders-2 orders-3');
    expect([old.heartbeat(), typeOf(story)]).to.deep.equal(['ok', 'consumer Stable']);

    story.beat('new', -1);
    expect(typeOf(story)).to.equal('classic PreparingRebalance');
    expect(old.heartbeat()).to.equal('REBALANCE_IN_PROGRESS');
    expect(old.sync(old.join(), [['old', [0, 1, 2, 3]]])).to.deep.equal([0, 1, 2, 3]);
    expect(typeOf(story)).to.equal('classic Stable');
  });

  it('repeats the rebalance after its return to the classic protocol if the coordinator changes', () => {
    const story = new ConsumerStory(orders, settings);
    const old = mixedGroup(story);
    story.beat('new', -1);
    story.failOver();
    expect(old.heartbeat()).to.equal('REBALANCE_IN_PROGRESS');
    expect(old.sync(old.join(), [['old', [0, 1, 2, 3]]])).to.deep.equal([0, 1, 2, 3]);
    story.failOver();
    expect([old.heartbeat(), typeOf(story)]).to.deep.equal(['ok', 'classic Stable']);
  });

  it('continues that rebalance if the next change of the protocol cannot be written', () => {
    const story = new ConsumerStory(orders, settings);
    const old = mixedGroup(story);
    story.beat('new', -1);
    story.coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
    expect(story.told(story.beat('next', 0))).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect(old.heartbeat()).to.equal('REBALANCE_IN_PROGRESS');
  });

  it('takes only the partitions that move from a cooperative member', () => {
    const story = new ConsumerStory(orders, settings);
    const old = classicGroup(story);
    const joining = story.beat('new', 0);
    expect(old.sync(old.join(0, 1, 2, 3))).to.deep.equal([0, 1]);
    expect([old.heartbeat(), story.told(joining)]).to.deep.equal(['REBALANCE_IN_PROGRESS', 'waiting']);
    expect(old.sync(old.join(0, 1))).to.deep.equal([0, 1]);
    expect([old.heartbeat(), story.told(joining)]).to.deep.equal(['ok', '2: orders-2 orders-3']);
  });

  it('lets a classic member into a group with the new protocol, also after a change of the coordinator', () => {
    const story = new ConsumerStory(orders, settings);
    story.beat('new', 0);
    const waiting = story.beat('new', 2, { owned: ['orders-0', 'orders-1', 'orders-2', 'orders-3'] });
    const old = new ClassicMember(story, 'old');
    const joining = old.join();
    expect(old.sync(joining)).to.equal('waiting');
    expect(story.told(waiting)).to.equal('2: orders-0 orders-1');
    story.beat('new', 2, { owned: ['orders-0', 'orders-1'] });
    expect(old.sync(joining)).to.deep.equal([2, 3]);
    story.failOver();
    expect([old.heartbeat(), typeOf(story)]).to.deep.equal(['ok', 'consumer Stable']);
    story.advance(10_000);
    // Only the classic member has a session of 10 s.
    expect(typeOf(story)).to.equal('consumer Reconciling');
  });

  it('gives the partitions of a static member to its successor with the other protocol', () => {
    const story = new ConsumerStory(orders, settings);
    const old = staticGroup(story);
    // A static member with the classic protocol does not leave when it stops.
    const successor = story.beat('new', 0, { instance: 'one' });
    expect(story.told(successor)).to.equal('1: orders-0 orders-1 orders-2 orders-3');
    expect(old.heartbeat()).to.equal('UNKNOWN_MEMBER_ID');
    new ClassicMember(story, 'again', 'one').join();
    expect(typeOf(story)).to.equal('classic PreparingRebalance');
  });

  it('finishes a rebalance that the successor of a static member interrupts', () => {
    const story = new ConsumerStory(orders, settings);
    const old = staticGroup(story);
    new ClassicMember(story, 'other').join();
    expect(old.heartbeat()).to.equal('REBALANCE_IN_PROGRESS');
    expect(story.told(story.beat('new', 0, { instance: 'one' }))).to.equal('2: orders-0 orders-1');
  });

  it('gives partitions without an owner to the successor of a static member', () => {
    const story = new ConsumerStory(orders, settings);
    staticGroup(story);
    // The leader stops before it learns of the new partition.
    story.setTopics({ orders: { partitions: 5 } });
    const successor = story.beat('new', 0, { instance: 'one' });
    expect(story.told(successor)).to.equal('2: orders-0 orders-1 orders-2 orders-3 orders-4');
  });

  it('does so only if group.consumer.migration.policy allows it', () => {
    const consumer = { sessionTimeoutMs: 45_000, heartbeatIntervalMs: 5_000, maxSize: 9 };
    const migrationPolicy = 'disabled' as const;
    const story = new ConsumerStory(orders, { ...settings, consumer: { ...consumer, migrationPolicy } });
    const old = classicGroup(story);
    expect(story.told(story.beat('new', 0))).to.equal('GROUP_ID_NOT_FOUND');
    expect([old.heartbeat(), typeOf(story)]).to.deep.equal(['ok', 'classic Stable']);
  });

  it('stays as it was if the change cannot be written', () => {
    const story = new ConsumerStory(orders, settings);
    const old = classicGroup(story);
    story.coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
    expect(story.told(story.beat('new', 0))).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect([old.heartbeat(), typeOf(story)]).to.deep.equal(['ok', 'classic Stable']);
    const joining = story.beat('new', 0);
    old.sync(old.join());
    expect(story.told(joining)).to.equal('2: orders-2 orders-3');
    story.coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
    expect(story.told(story.beat('new', -1))).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect([old.heartbeat(), typeOf(story)]).to.deep.equal(['ok', 'consumer Stable']);
    story.beat('new', -1);
    expect(typeOf(story)).to.equal('classic PreparingRebalance');
  });

  it('still removes an expired member if the return to the classic protocol cannot be written', () => {
    const story = new ConsumerStory(orders, settings);
    const old = mixedGroup(story);
    const wait = (seconds: number): void => {
      for (let second = 0; second < seconds; second++) {
        story.advance(1_000);
        old.heartbeat();
      }
    };
    story.coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
    wait(50);
    expect([story.coordinator.nextFailure, typeOf(story)]).to.deep.equal([undefined, 'consumer Stable']);
    wait(50);
    expect(typeOf(story)).to.equal('classic PreparingRebalance');
  });

  it('takes the protocol of the first member if it is empty', () => {
    const story = new ConsumerStory(orders, settings);
    story.beat('new', 0);
    story.beat('new', -1);
    expect(typeOf(story)).to.equal('consumer Empty');
    classicGroup(story);
    expect(typeOf(story)).to.equal('classic Stable');
  });
});
