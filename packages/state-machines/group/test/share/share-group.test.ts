// Share groups (KIP-932): joining, shared partitions, where the group starts, fencing, and other types of
// groups with the same ID.

import { expect } from 'chai';
import { topicIdOf } from '../consumer/topics.ts';
import { ShareScenario } from './share-scenario.ts';

const orders = { orders: { partitions: 2 } };
/** Each of two members has half of them. */
const manyOrders = { orders: { partitions: 8 } };

/** A group with a member that has all partitions. */
function started(topics: ConstructorParameters<typeof ShareScenario>[0] = orders): ShareScenario {
  const scenario = new ShareScenario(topics);
  scenario.share('a', 0);
  scenario.initialized();
  return scenario;
}

describe('a share group', () => {
  it('responds to the first member as soon as its partitions have a share state', () => {
    const scenario = new ShareScenario(orders);
    const joining = scenario.share('a', 0);
    expect(scenario.responseText(joining)).to.equal('waiting');
    scenario.initialized([1]);
    expect(scenario.responseText(joining)).to.equal('2: orders-1');
    const waiting = scenario.share('a', 2);
    scenario.initialized();
    expect(scenario.responseText(waiting)).to.equal('3: orders-0 orders-1');
    expect([scenario.state, scenario.uninitialized]).to.deep.equal(['Stable', undefined]);
  });

  it('creates no share state before the subscription is committed', () => {
    const scenario = new ShareScenario(orders);
    scenario.coordinator.commitsAtOnce = false;
    scenario.share('a', 0);
    expect(scenario.uninitialized).to.equal(undefined);
    scenario.coordinator.commit(scenario.coordinator.log.length, 0);
    expect(scenario.uninitialized?.stateEpoch).to.equal(1);
  });

  it('notifies all members at once when one joins, without waiting for others to revoke partitions', () => {
    const scenario = started(manyOrders);
    const waiting = scenario.share('a', 2);
    expect(scenario.responseText(scenario.share('b', 0))).to.equal('3: orders-4 orders-5 orders-6 orders-7');
    expect(scenario.responseText(waiting)).to.equal('3: orders-0 orders-1 orders-2 orders-3');
  });

  it('lets several members share a partition', () => {
    const scenario = started();
    for (const member of ['b', 'c']) scenario.share(member, 0);
    const all = 'orders-0 orders-1';
    expect(scenario.assigned).to.deep.equal({ a: all, b: all, c: all });
    expect(scenario.responseText(scenario.share('b', -1))).to.equal('-1: unchanged');
    expect(scenario.assigned).to.deep.equal({ a: all, c: all });
  });

  it('writes and tells nothing to the members whose partitions stay the same', () => {
    const scenario = started();
    const waiting = scenario.share('a', 2);
    const recordCounts = ['b', 'c', 'd'].map((member, at) => {
      const before = scenario.coordinator.log.length;
      scenario.share(member, 0);
      scenario.share(member, 3 + at);
      return scenario.coordinator.log.length - before;
    });
    expect(recordCounts).to.deep.equal([5, 5, 5]);
    expect(scenario.responseText(waiting)).to.equal('waiting');
    scenario.failOver();
    const resumed = scenario.share('a', 2);
    scenario.advance(5_000);
    expect(scenario.responseText(resumed)).to.equal('2: unchanged');
  });

  it('removes a silent member when its session ends', () => {
    const scenario = started();
    scenario.advance(45_000);
    expect(scenario.state).to.equal('Empty');
    expect(scenario.responseText(scenario.share('a', 2))).to.equal('UNKNOWN_MEMBER_ID');
  });

  it('fences members with a wrong epoch, but not one that missed a response', () => {
    const scenario = started(manyOrders);
    scenario.share('b', 0);
    expect(scenario.responseText(scenario.share('a', 2))).to.equal('3: orders-0 orders-1 orders-2 orders-3');
    scenario.failOver();
    expect(scenario.responseText(scenario.share('a', 2))).to.equal('3: orders-0 orders-1 orders-2 orders-3');
    expect(scenario.responseText(scenario.share('a', 1))).to.equal('FENCED_MEMBER_EPOCH');
    expect(scenario.responseText(scenario.share('a', 4))).to.equal('FENCED_MEMBER_EPOCH');
    expect(scenario.responseText(scenario.share('x', 1))).to.equal('UNKNOWN_MEMBER_ID');
    expect(scenario.responseText(scenario.share('a', -2))).to.equal('INVALID_REQUEST');
    expect(scenario.responseText(scenario.share('y', 0, []))).to.equal('INVALID_REQUEST');
  });

  it('follows the subscription of a member', () => {
    const scenario = started({ orders: { partitions: 1 }, bills: { partitions: 1 } });
    const changed = scenario.share('a', 2, ['bills']);
    expect(scenario.responseText(changed)).to.equal('3: ');
    const waiting = scenario.share('a', 3);
    scenario.initialized();
    expect(scenario.responseText(waiting)).to.equal('4: bills-0');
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
    const scenario = new ShareScenario(orders, { share, overrides: () => ({ sessionTimeoutMs: 2_000 }) });
    scenario.share('a', 0);
    expect(scenario.responseText(scenario.share('b', 0))).to.equal('GROUP_MAX_SIZE_REACHED');
    scenario.advance(1_999);
    expect(scenario.state).to.equal('Stable');
    scenario.advance(200);
    expect(scenario.state).to.equal('Empty');
  });
});

describe('a share group starts', () => {
  it('where a partition was when the group first heard of it, also after a change of the coordinator', () => {
    const scenario = new ShareScenario(orders);
    scenario.share('a', 0);
    scenario.failOver();
    expect(scenario.starts).to.deep.equal([
      'orders-0 from when it was heard of',
      'orders-1 from when it was heard of',
    ]);
  });

  it('at the beginning of partitions that are added later, even while it has no members', () => {
    const scenario = started();
    scenario.setTopics({ orders: { partitions: 3 } }, ['orders']);
    expect(scenario.starts).to.deep.equal(['orders-2 from the beginning']);
    scenario.initialized();
    scenario.share('a', -1);
    scenario.setTopics({ orders: { partitions: 4 } }, ['orders']);
    scenario.share('b', 0);
    expect(scenario.starts).to.deep.equal(['orders-3 from the beginning']);
  });

  it('at the beginning of a topic that is created, or created again, after the subscription', () => {
    const scenario = new ShareScenario({});
    const joining = scenario.share('a', 0);
    scenario.setTopics({ orders: { partitions: 1 } }, ['orders']);
    expect(scenario.starts).to.deep.equal(['orders-0 from the beginning']);
    scenario.initialized();
    expect(scenario.responseText(joining)).to.equal('1: ');
    expect(scenario.responseText(scenario.share('a', 1))).to.equal('3: orders-0');
    scenario.share('a', -1);
    scenario.setTopics({}, ['orders']);
    scenario.setTopics({ orders: { partitions: 1, incarnation: 1 } }, ['orders']);
    scenario.share('b', 0);
    expect(scenario.uninitialized?.partitions).to.deep.equal([
      { topicId: topicIdOf('orders', 1), topic: 'orders', partition: 0, heardAtMs: 0 },
    ]);
  });

  it('anew in partitions whose share state was deleted', () => {
    const scenario = started();
    const partitions = [{ topicId: topicIdOf('orders'), topic: 'orders', partitions: [0, 1] }];
    const change = (kind: string): string => {
      const response = scenario.respond(scenario.send({ type: 'changeShares', change: kind, partitions }))!;
      return response.ok ? 'ok' : response.error;
    };
    expect(change('deleting')).to.equal('NON_EMPTY_GROUP');
    scenario.share('a', -1);
    expect([change('deleting'), change('deleted')]).to.deep.equal(['ok', 'ok']);
    scenario.share('a', 0);
    expect(scenario.starts[0]).to.equal('orders-0 from when it was heard of');
  });
});

describe('the ID of a share group', () => {
  it('cannot be used by consumer groups', () => {
    const scenario = started();
    expect(scenario.responseText(scenario.beat('b', 0))).to.equal('GROUP_ID_NOT_FOUND');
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
    expect(scenario.respond(scenario.send(joining as never))).to.include({
      error: 'INCONSISTENT_GROUP_PROTOCOL',
    });
    const committing = { type: 'commitOffsets', memberId: '', generation: -1, offsets: [] } as const;
    expect(scenario.respond(scenario.send(committing))).to.include({ error: 'GROUP_ID_NOT_FOUND' });
  });

  it('must not be that of a consumer group, and is free again after the group was deleted', () => {
    const scenario = new ShareScenario(orders);
    scenario.beat('a', 0);
    expect(scenario.responseText(scenario.share('b', 0))).to.equal('GROUP_ID_NOT_FOUND');
    scenario.beat('a', -1);
    expect(scenario.responseText(scenario.share('b', 0))).to.equal('GROUP_ID_NOT_FOUND');
    scenario.send({ type: 'deleteGroup' });
    scenario.share('b', 0);
    expect(scenario.respond(scenario.send({ type: 'deleteGroup' }))).to.include({ error: 'NON_EMPTY_GROUP' });
    scenario.share('b', -1);
    expect(scenario.respond(scenario.send({ type: 'deleteGroup' }))).to.include({ ok: true });
    expect(scenario.state).to.equal('GROUP_ID_NOT_FOUND');
    scenario.beat('a', 0);
    expect(scenario.state).to.equal('Stable');
  });

  it('stays in use without members, offsets or a retention time', () => {
    const scenario = started();
    scenario.share('a', -1);
    scenario.advance(365 * 86_400_000);
    const { shard } = scenario.coordinator;
    expect(shard.expireOffsets({ nowMs: scenario.nowMs, timestampMs: scenario.nowMs }).records).to.deep.equal(
      [],
    );
  });
});
