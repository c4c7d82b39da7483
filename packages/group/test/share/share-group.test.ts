// Share groups (KIP-932): joining, shared partitions, where the group starts, fencing, and other types of groups with the same ID.

import { expect } from 'chai';
import { topicIdOf } from '../consumer/topics.ts';
import { ShareStory } from './share-story.ts';

const orders = { orders: { partitions: 2 } };
/** Each of two members has half of them. */
const manyOrders = { orders: { partitions: 8 } };

/** A group with a member that has all partitions. */
function started(topics: ConstructorParameters<typeof ShareStory>[0] = orders): ShareStory {
  const story = new ShareStory(topics);
  story.share('a', 0);
  story.initialized();
  return story;
}

describe('a share group', () => {
  it('is not created above the limit, also after a failover, until another one is deleted', () => {
    const story = new ShareStory(orders, { maxShareGroups: 1 });
    const reset = () =>
      story.answer(
        story.ask({
          type: 'changeShares',
          groupId: 'other',
          change: 'reset',
          partitions: [{ topic: 'orders', topicId: topicIdOf('orders'), partitions: [0] }],
        }),
      );
    expect(reset()).to.include({ ok: true });
    expect(story.told(story.share('a', 0))).to.equal('GROUP_MAX_SIZE_REACHED');
    story.failOver();
    expect(story.told(story.share('a', 0))).to.equal('GROUP_MAX_SIZE_REACHED');
    story.ask({ type: 'deleteGroup', groupId: 'other' });
    story.share('a', 0);
    story.share('b', 0);
    expect(story.assigned).to.have.keys('a', 'b');
    expect(reset()).to.include({ error: 'GROUP_MAX_SIZE_REACHED' });
  });

  it('answers the first member as soon as its partitions have a share state', () => {
    const story = new ShareStory(orders);
    const joining = story.share('a', 0);
    expect(story.told(joining)).to.equal('waiting');
    story.initialized([1]);
    expect(story.told(joining)).to.equal('2: orders-1');
    const waiting = story.share('a', 2);
    story.initialized();
    expect(story.told(waiting)).to.equal('3: orders-0 orders-1');
    expect([story.state, story.uninitialized]).to.deep.equal(['Stable', undefined]);
  });

  it('creates no share state before the subscription is committed', () => {
    const story = new ShareStory(orders);
    story.coordinator.commitsAtOnce = false;
    story.share('a', 0);
    expect(story.uninitialized).to.equal(undefined);
    story.coordinator.commit(story.coordinator.log.length, 0);
    expect(story.uninitialized?.stateEpoch).to.equal(1);
  });

  it('tells all members at once when one joins, without waiting for others to give up partitions', () => {
    const story = started(manyOrders);
    const waiting = story.share('a', 2);
    expect(story.told(story.share('b', 0))).to.equal('3: orders-4 orders-5 orders-6 orders-7');
    expect(story.told(waiting)).to.equal('3: orders-0 orders-1 orders-2 orders-3');
  });

  it('lets several members share a partition', () => {
    const story = started();
    for (const member of ['b', 'c']) story.share(member, 0);
    const all = 'orders-0 orders-1';
    expect(story.assigned).to.deep.equal({ a: all, b: all, c: all });
    expect(story.told(story.share('b', -1))).to.equal('-1: unchanged');
    expect(story.assigned).to.deep.equal({ a: all, c: all });
  });

  it('removes a silent member when its session ends', () => {
    const story = started();
    story.advance(45_000);
    expect(story.state).to.equal('Empty');
    expect(story.told(story.share('a', 2))).to.equal('UNKNOWN_MEMBER_ID');
  });

  it('fences members with a wrong epoch, but not one that missed a response', () => {
    const story = started(manyOrders);
    story.share('b', 0);
    expect(story.told(story.share('a', 2))).to.equal('3: orders-0 orders-1 orders-2 orders-3');
    story.failOver();
    expect(story.told(story.share('a', 2))).to.equal('3: orders-0 orders-1 orders-2 orders-3');
    expect(story.told(story.share('a', 1))).to.equal('FENCED_MEMBER_EPOCH');
    expect(story.told(story.share('a', 4))).to.equal('FENCED_MEMBER_EPOCH');
    expect(story.told(story.share('x', 1))).to.equal('UNKNOWN_MEMBER_ID');
    expect(story.told(story.share('a', -2))).to.equal('INVALID_REQUEST');
    expect(story.told(story.share('y', 0, []))).to.equal('INVALID_REQUEST');
  });

  it('follows the subscription of a member', () => {
    const story = started({ orders: { partitions: 1 }, bills: { partitions: 1 } });
    const changed = story.share('a', 2, ['bills']);
    expect(story.told(changed)).to.equal('3: ');
    const waiting = story.share('a', 3);
    story.initialized();
    expect(story.told(waiting)).to.equal('4: bills-0');
  });

  it('checks members for fetches', () => {
    const { shard } = started().coordinator;
    const check = (group: string, member: string): string | undefined =>
      shard.checkShareMember(group as never, member as never)?.error;
    expect([check('g', 'a'), check('g', 'x'), check('h', 'a')]).to.deep.equal([
      undefined,
      'UNKNOWN_MEMBER_ID',
      'GROUP_ID_NOT_FOUND',
    ]);
  });

  it('has limits of its own', () => {
    const share = { sessionTimeoutMs: 1_000, heartbeatIntervalMs: 100, maxSize: 1 };
    const story = new ShareStory(orders, { share, overrides: () => ({ sessionTimeoutMs: 2_000 }) });
    story.share('a', 0);
    expect(story.told(story.share('b', 0))).to.equal('GROUP_MAX_SIZE_REACHED');
    story.advance(1_999);
    expect(story.state).to.equal('Stable');
    story.advance(200);
    expect(story.state).to.equal('Empty');
  });
});

describe('a share group starts', () => {
  it('where a partition was when the group first heard of it, also after a change of the coordinator', () => {
    const story = new ShareStory(orders);
    story.share('a', 0);
    story.failOver();
    expect(story.starts).to.deep.equal([
      'orders-0 from when it was heard of',
      'orders-1 from when it was heard of',
    ]);
  });

  it('at the beginning of partitions that are added later, even while it has no members', () => {
    const story = started();
    story.setTopics({ orders: { partitions: 3 } }, ['orders']);
    expect(story.starts).to.deep.equal(['orders-2 from the beginning']);
    story.initialized();
    story.share('a', -1);
    story.setTopics({ orders: { partitions: 4 } }, ['orders']);
    story.share('b', 0);
    expect(story.starts).to.deep.equal(['orders-3 from the beginning']);
  });

  it('at the beginning of a topic that is created, or created again, after the subscription', () => {
    const story = new ShareStory({});
    const joining = story.share('a', 0);
    story.setTopics({ orders: { partitions: 1 } }, ['orders']);
    expect(story.starts).to.deep.equal(['orders-0 from the beginning']);
    story.initialized();
    expect(story.told(joining)).to.equal('1: ');
    expect(story.told(story.share('a', 1))).to.equal('3: orders-0');
    story.share('a', -1);
    story.setTopics({}, ['orders']);
    story.setTopics({ orders: { partitions: 1, incarnation: 1 } }, ['orders']);
    story.share('b', 0);
    expect(story.uninitialized?.partitions).to.deep.equal([
      { topicId: topicIdOf('orders', 1), topic: 'orders', partition: 0, heardAtMs: 0 },
    ]);
  });

  it('anew in partitions whose share state was deleted', () => {
    const story = started();
    const partitions = [{ topicId: topicIdOf('orders'), topic: 'orders', partitions: [0, 1] }];
    const change = (kind: string): string => {
      const response = story.answer(story.ask({ type: 'changeShares', change: kind, partitions }))!;
      return response.ok ? 'ok' : response.error;
    };
    expect(change('deleting')).to.equal('NON_EMPTY_GROUP');
    story.share('a', -1);
    expect([change('deleting'), change('deleted')]).to.deep.equal(['ok', 'ok']);
    story.share('a', 0);
    expect(story.starts[0]).to.equal('orders-0 from when it was heard of');
  });
});

describe('the ID of a share group', () => {
  it('cannot be used by consumer groups', () => {
    const story = started();
    expect(story.told(story.beat('b', 0))).to.equal('GROUP_ID_NOT_FOUND');
    const classic = {
      memberId: '',
      newMemberId: 'n',
      protocolType: 'consumer',
      protocols: [],
      clientId: 'c',
    };
    const joining = {
      ...classic,
      type: 'join',
      clientHost: 'h',
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 1,
    };
    expect(story.answer(story.ask(joining as never))).to.include({ error: 'INCONSISTENT_GROUP_PROTOCOL' });
    const committing = { type: 'commitOffsets', memberId: '', generation: -1, offsets: [] } as const;
    expect(story.answer(story.ask(committing))).to.include({ error: 'GROUP_ID_NOT_FOUND' });
  });

  it('must not be that of a consumer group, and is free again after the group was deleted', () => {
    const story = new ShareStory(orders);
    story.beat('a', 0);
    expect(story.told(story.share('b', 0))).to.equal('GROUP_ID_NOT_FOUND');
    story.beat('a', -1);
    expect(story.told(story.share('b', 0))).to.equal('GROUP_ID_NOT_FOUND');
    story.ask({ type: 'deleteGroup' });
    story.share('b', 0);
    expect(story.answer(story.ask({ type: 'deleteGroup' }))).to.include({ error: 'NON_EMPTY_GROUP' });
    story.share('b', -1);
    expect(story.answer(story.ask({ type: 'deleteGroup' }))).to.include({ ok: true });
    expect(story.state).to.equal('GROUP_ID_NOT_FOUND');
    story.beat('a', 0);
    expect(story.state).to.equal('Stable');
  });

  it('stays in use without members, offsets or a retention time', () => {
    const story = started();
    story.share('a', -1);
    story.advance(365 * 86_400_000);
    const { shard } = story.coordinator;
    expect(shard.expireOffsets({ nowMs: story.nowMs, timestampMs: story.nowMs }).records).to.deep.equal([]);
  });
});
