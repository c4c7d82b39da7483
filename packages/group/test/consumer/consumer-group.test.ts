// Groups with the new protocol (KIP-848): joining, giving up partitions, fencing, static members, patterns and changes of topics.

import { expect } from 'chai';
import type { PartitionIndex } from '@tidemark/core';
import type { GroupDescription } from '@tidemark/group';
import { ClassicMember } from './classic-member.ts';
import { ConsumerStory, groupId } from './consumer-story.ts';
import { topicIdOf } from './topics.ts';

const orders = { orders: { partitions: 4 } };
const ALL = 'orders-0 orders-1 orders-2 orders-3';

describe('a group with the new protocol', () => {
  it('gives the only member all partitions in the first response', () => {
    const story = new ConsumerStory(orders);
    expect(story.told(story.beat('a', 0))).to.equal(`2: ${ALL}`);
    expect(story.state).to.equal('Stable');
  });

  it('moves partitions to a new member as soon as the old one has given them up', () => {
    const story = new ConsumerStory(orders);
    story.beat('a', 0);
    const waiting = story.beat('a', 2, { owned: ALL.split(' ') });
    expect(story.told(waiting)).to.equal('waiting');
    const joining = story.beat('b', 0);
    expect(story.told(waiting)).to.equal('2: orders-0 orders-1');
    expect(story.told(joining)).to.equal('waiting');
    // Still closing the other partitions.
    expect(story.told(story.beat('a', 2))).to.equal('2: unchanged');
    expect(story.told(story.beat('a', 2, { owned: ['orders-0', 'orders-1'] }))).to.equal(
      '3: orders-0 orders-1',
    );
    expect(story.told(joining)).to.equal('3: orders-2 orders-3');
    expect(story.state).to.equal('Stable');
  });

  it('waits for a member that may have taken its partitions since its last report', () => {
    const story = new ConsumerStory(orders);
    story.beat('a', 0, { owned: [] });
    const waiting = story.beat('a', 2);
    const joining = story.beat('b', 0);
    expect(story.told(waiting)).to.equal('2: orders-0 orders-1');
    expect(story.told(joining)).to.equal('waiting');
    story.beat('a', 2, { owned: [] });
    expect(story.told(joining)).to.equal('3: orders-2 orders-3');
  });

  it('answers a new member after the heartbeat interval if others still own its partitions', () => {
    const story = new ConsumerStory(orders);
    story.beat('a', 0);
    const joining = story.beat('b', 0);
    story.advance(4_999);
    expect(story.told(joining)).to.equal('waiting');
    story.advance(1);
    expect(story.told(joining)).to.equal('3: ');
  });

  it('answers at once if the client does not want to wait', () => {
    const story = new ConsumerStory(orders);
    story.beat('a', 0);
    expect(story.told(story.beat('a', 2, { maxWaitMs: 0 }))).to.equal('2: unchanged');
    expect(story.told(story.beat('b', 0, { maxWaitMs: 0 }))).to.equal('3: ');
  });

  it('removes a member that does not give up its partitions in time', () => {
    const story = new ConsumerStory(orders);
    story.beat('a', 0, { rebalanceTimeoutMs: 3_000 });
    story.beat('a', 2, { owned: ALL.split(' ') });
    const joining = story.beat('b', 0);
    story.advance(3_000);
    expect(story.told(joining)).to.equal(`4: ${ALL}`);
    expect(story.told(story.beat('a', 2))).to.equal('UNKNOWN_MEMBER_ID');
  });

  it('removes a silent member when its session ends, and one that leaves at once', () => {
    const story = new ConsumerStory(orders);
    story.beat('a', 0);
    story.advance(44_999);
    expect(story.state).to.equal('Stable');
    story.advance(1);
    expect(story.state).to.equal('Empty');
    story.beat('a', 0);
    expect(story.told(story.beat('a', -1))).to.equal('-1: unchanged');
    expect(story.state).to.equal('Empty');
  });

  it('remembers why it has new epochs', () => {
    const story = new ConsumerStory(orders);
    story.beat('a', 0, { rebalanceTimeoutMs: 3_000 });
    story.beat('a', 2, { owned: ALL.split(' ') });
    story.beat('b', 0);
    story.advance(3_000);
    story.beat('b', 4, { topics: ['orders', 'bills'] });
    story.setTopics({ orders: { partitions: 5 } }, ['orders']);
    story.beat('b', -1);
    const described = story.coordinator.shard.describe(groupId);
    const { rebalances } = (described as { readonly group: GroupDescription }).group;
    const told = rebalances.map(({ generation, cause }) => {
      return `${generation} ${cause.type}${'memberId' in cause ? ` ${cause.memberId}` : ''}`;
    });
    expect(told).to.deep.equal([
      '0 memberJoined a',
      '2 memberJoined b',
      '3 revocationTimedOut a',
      '4 subscriptionChanged b',
      '5 topicsChanged',
      '6 memberLeft b',
    ]);
  });

  it('fences members with a wrong epoch, but not one that missed a response', () => {
    const story = new ConsumerStory(orders);
    story.beat('a', 0);
    expect(story.told(story.beat('a', 3))).to.equal('FENCED_MEMBER_EPOCH');
    expect(story.told(story.beat('x', 2))).to.equal('UNKNOWN_MEMBER_ID');
    story.beat('b', 0, { maxWaitMs: 0 });
    story.beat('a', 2, { owned: ALL.split(' ') });
    story.beat('a', 2, { owned: ['orders-0', 'orders-1'] });
    const kept = { owned: ['orders-0', 'orders-1'] };
    expect(story.told(story.beat('a', 2, kept))).to.equal('3: orders-0 orders-1');
    expect(story.told(story.beat('a', 2, { owned: ALL.split(' ') }))).to.equal('FENCED_MEMBER_EPOCH');
  });

  it('rejects unknown groups, assignors and patterns, and members beyond the limit', () => {
    const consumer = { sessionTimeoutMs: 1_000, heartbeatIntervalMs: 100, maxSize: 1 };
    const settings = { consumer: { ...consumer, migrationPolicy: 'disabled' as const } };
    const story = new ConsumerStory(orders, settings);
    expect(story.told(story.beat('a', 2))).to.equal('GROUP_ID_NOT_FOUND');
    expect(story.told(story.beat('a', 0, { assignor: 'fair' }))).to.equal('UNSUPPORTED_ASSIGNOR');
    expect(story.told(story.beat('a', 0, { pattern: '(' }))).to.equal('INVALID_REGULAR_EXPRESSION');
    expect(story.state).to.equal('GROUP_ID_NOT_FOUND');
    story.beat('a', 0);
    expect(story.told(story.beat('b', 0))).to.equal('GROUP_MAX_SIZE_REACHED');
  });

  it('never tells an assignment before it is committed', () => {
    const story = new ConsumerStory(orders);
    const { coordinator } = story;
    coordinator.commitsAtOnce = false;
    const joining = story.beat('a', 0);
    const again = story.beat('a', 0);
    expect([story.told(joining), story.told(again)]).to.deep.equal(['waiting', 'waiting']);
    coordinator.commit(coordinator.log.length, 0);
    expect(story.told(again)).to.equal(`2: ${ALL}`);
  });

  it('forgets a join that could not be written', () => {
    const story = new ConsumerStory(orders);
    story.coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
    expect(story.told(story.beat('a', 0))).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect(story.state).to.equal('GROUP_ID_NOT_FOUND');
    expect(story.told(story.beat('a', 0))).to.equal(`2: ${ALL}`);
    story.coordinator.commitsAtOnce = false;
    const joining = story.beat('b', 0, { maxWaitMs: 0 });
    story.coordinator.failHeld('NOT_ENOUGH_REPLICAS', 0);
    expect(story.told(joining)).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect(story.told(story.beat('b', 2))).to.equal('UNKNOWN_MEMBER_ID');
    expect(story.state).to.equal('Stable');
  });
});

describe('static members of a group with the new protocol', () => {
  it('keep their partitions for a restart, without a new epoch', () => {
    const story = new ConsumerStory(orders);
    story.beat('a', 0, { instance: 'one' });
    expect(story.told(story.beat('b', 0, { instance: 'one' }))).to.equal('UNRELEASED_INSTANCE_ID');
    expect(story.told(story.beat('a', -2, { instance: 'one' }))).to.equal('-2: unchanged');
    expect(story.told(story.beat('b', 0, { instance: 'one' }))).to.equal(`2: ${ALL}`);
    expect(story.told(story.beat('a', 2, { instance: 'one' }))).to.equal('FENCED_INSTANCE_ID');
  });

  it('are replaced after a crash if the client wants that', () => {
    const story = new ConsumerStory(orders);
    story.beat('a', 0, { instance: 'one' });
    const waiting = story.beat('a', 2, { instance: 'one', owned: ALL.split(' ') });
    expect(story.told(story.beat('b', 0, { instance: 'one', takesOver: true }))).to.equal(`2: ${ALL}`);
    expect(story.told(waiting)).to.equal('FENCED_INSTANCE_ID');
    expect(story.told(story.beat('a', 2, { instance: 'one' }))).to.equal('FENCED_INSTANCE_ID');
  });

  it('lose their partitions if they do not come back', () => {
    const story = new ConsumerStory(orders);
    story.beat('a', 0, { instance: 'one' });
    story.beat('a', -2, { instance: 'one' });
    const other = story.beat('b', 0);
    story.advance(5_000);
    expect(story.told(other)).to.equal('3: ');
    story.advance(35_000);
    const waiting = story.beat('b', 3, { owned: [] });
    story.advance(5_000);
    expect(story.told(waiting)).to.equal(`4: ${ALL}`);
  });
});

describe('topics of a group with the new protocol', () => {
  it('are assigned as soon as they exist, and those that match a pattern', () => {
    const story = new ConsumerStory({});
    const mayDescribe = (topic: string): boolean => topic !== 'orders.secret';
    const fields = { topics: [], pattern: 'orders.*', mayDescribe };
    expect(story.told(story.beat('a', 0, fields))).to.equal('1: ');
    const waiting = story.beat('a', 1, { owned: [], mayDescribe });
    const created = { orders: { partitions: 1 }, 'orders.secret': { partitions: 1 }, my: { partitions: 1 } };
    story.setTopics(created, ['orders', 'orders.secret', 'my']);
    expect(story.told(waiting)).to.equal('2: orders-0');
  });

  it('are read from the beginning if they were created after the subscription, also for the next coordinator', () => {
    const story = new ConsumerStory({ old: { partitions: 2 } });
    const startsOf = (topic: string): string => {
      const at = (partition: number) => ({
        topic,
        topicId: topicIdOf(topic),
        partition: partition as PartitionIndex,
      });
      const found = story.coordinator.shard.fetchOffsets(groupId, [at(0), at(1)]);
      if (!found.ok) return found.error;
      return found.offsets
        .map((at) => at.committed?.offset ?? (at.isRecreated ? 'beginning' : 'none'))
        .join();
    };
    story.beat('a', 0, { topics: ['old', 'orders', 'parcels'] });
    const topics = { old: { partitions: 2 }, orders: { partitions: 2 } };
    story.setTopics(topics, ['orders']);
    expect([startsOf('old'), startsOf('orders')]).to.deep.equal(['none,none', '0,beginning']);
    story.failOver();
    expect([startsOf('old'), startsOf('orders')]).to.deep.equal(['none,none', '0,beginning']);
    story.setTopics({ ...topics, parcels: { partitions: 2 } });
    expect(startsOf('parcels')).to.equal('0,beginning');
  });

  it('are not read from the beginning if a member subscribes to them later', () => {
    const story = new ConsumerStory({ old: { partitions: 1 }, older: { partitions: 1 } });
    story.beat('a', 0, { topics: ['old'] });
    story.beat('a', 2, { topics: ['old', 'older'], owned: ['old-0'] });
    story.setTopics({ old: { partitions: 1 }, older: { partitions: 1 }, other: { partitions: 1 } }, [
      'other',
    ]);
    expect(story.coordinator.shard.offsetCount(groupId)).to.equal(0);
  });

  it('are assigned later if the change cannot be written at once', () => {
    const story = new ConsumerStory({ orders: { partitions: 1 } });
    story.beat('a', 0);
    const waiting = story.beat('a', 2, { owned: ['orders-0'] });
    story.coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
    story.setTopics({ orders: { partitions: 2 } }, ['orders']);
    expect(story.told(waiting)).to.equal('COORDINATOR_NOT_AVAILABLE');
    story.advance(1);
    expect(story.told(story.beat('a', 2))).to.equal('3: orders-0 orders-1');
  });

  for (const next of ['a tick', 'a new member', 'a classic member'] as const) {
    it(`are read from the beginning if their creation cannot be written at once, and ${next} comes next`, () => {
      const story = new ConsumerStory({});
      story.beat('a', 0);
      story.coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
      story.setTopics({ orders: { partitions: 2 } }, ['orders']);
      expect(story.coordinator.shard.offsetCount(groupId)).to.equal(0);
      if (next === 'a tick') story.advance(1);
      else if (next === 'a new member') story.beat('b', 0);
      else new ClassicMember(story, 'b').join();
      expect(story.coordinator.shard.offsetCount(groupId)).to.equal(1);
    });
  }

  it('have new partitions after they were deleted and created again', () => {
    const story = new ConsumerStory({ orders: { partitions: 1 } });
    story.beat('a', 0);
    const waiting = story.beat('a', 2, { owned: ['orders-0'] });
    story.setTopics({ orders: { partitions: 2, incarnation: 1 } }, ['orders']);
    // The old partition is given up first.
    expect(story.told(waiting)).to.equal('2: ');
    const answer = story.answer(story.beat('a', 2, { owned: [] }));
    expect(answer).to.deep.include({ ok: true, memberEpoch: 3 });
    expect((answer as { assignment: ReadonlySet<string> }).assignment.size).to.equal(2);
  });
});
