// Share groups at their coordinator: share states exist before members get partitions, and are deleted with
// the group. And where groups start.

import { expect } from 'chai';
import type { OffsetReset } from '@tidemark/config';
import type { MetadataImage } from '@tidemark/controller';
import { ShareStartOffsetResolver, type ShareStatePort } from '@tidemark/coordinators';
import {
  failure,
  type BrokerId,
  type Failure,
  type NodeId,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { NO_PARTITIONS, type GroupId, type MemberId } from '@tidemark/group';
import type { PeerResponse, PeerRequestHandler } from '@tidemark/quorum';
import type { ListOffsetsPartition } from '@tidemark/replica';
import { ManualClock } from '../../../foundation/async/test/manual-clock.ts';
import { GroupNode } from './group-node.ts';

/** Share states by partition index, with the epoch and offset at which they start. */
class FakeStates implements ShareStatePort {
  readonly states = new Map<number, string>();
  failing = new Set<number>();
  readonly initialize: ShareStatePort['initialize'] = ({ partition, stateEpoch, startOffset }) => {
    if (this.failing.has(partition)) return Promise.resolve(failure('COORDINATOR_NOT_AVAILABLE'));
    this.states.set(partition, `epoch ${stateEpoch} from ${startOffset}`);
    return Promise.resolve(undefined);
  };
  readonly delete: ShareStatePort['delete'] = ({ partition }) => {
    if (this.failing.has(partition)) return Promise.resolve(failure('COORDINATOR_NOT_AVAILABLE'));
    this.states.delete(partition);
    return Promise.resolve(undefined);
  };
  readonly summary = (): Promise<Failure> => Promise.resolve(failure('COORDINATOR_NOT_AVAILABLE'));
}

const groupId = 'workers' as GroupId;

function beat(node: GroupNode, memberEpoch: number, mayDescribe = (): boolean => true) {
  const isJoin = memberEpoch === 0;
  const reported: { of: string } = { of: 'waiting' };
  const pending = node.groups.send<'consumerHeartbeat'>({
    type: 'consumerHeartbeat',
    isShare: true,
    groupId,
    memberId: 'a' as MemberId,
    memberEpoch,
    instanceId: undefined,
    clientId: 'c',
    clientHost: 'h',
    rack: undefined,
    pattern: undefined,
    rebalanceTimeoutMs: isJoin ? 0 : undefined,
    topics: isJoin ? ['t'] : undefined,
    assignor: undefined,
    owned: NO_PARTITIONS,
    maxWaitMs: 5_000,
    mayDescribe,
  });
  void pending.response.then((response) => {
    reported.of = response.ok
      ? `${response.memberEpoch}: ${response.assignment?.size ?? '-'}`
      : response.error;
  });
  return reported;
}

async function started(states: FakeStates): Promise<GroupNode> {
  const node = await GroupNode.start();
  node.shareStates = states;
  await node.restart();
  return node;
}

describe('the coordinator of a share group', () => {
  let node: GroupNode;
  afterEach(() => node.close());

  it('takes partitions from a member as soon as an ACL denies it their topic', async () => {
    node = await started(new FakeStates());
    let isAllowed = true;
    beat(node, 0, () => isAllowed);
    await node.clock.advance(10);
    const waiting = beat(node, 2, () => isAllowed);
    await node.clock.advance(10);
    expect(waiting.of).to.equal('waiting');
    isAllowed = false;
    node.change({
      type: 'acl',
      resourceType: 'topic',
      resourceName: 't',
      patternType: 'literal',
      principal: 'User:*',
      host: '*',
      operation: 'all',
      permission: 'deny',
    });
    await node.clock.advance(10);
    expect(waiting.of).to.equal('3: 0');
  });

  it('gives members only partitions with a share state, and tries again to create the others', async () => {
    const states = new FakeStates();
    states.failing.add(2);
    node = await started(states);
    const joining = beat(node, 0);
    await node.clock.advance(10);
    expect(joining.of).to.equal('2: 2');
    const waiting = beat(node, 2);
    states.failing.clear();
    await node.clock.advance(110);
    expect(waiting.of).to.equal('3: 3');
    expect([...states.states.values()]).to.deep.equal(['epoch 1 from 0', 'epoch 1 from 0', 'epoch 2 from 0']);
    expect(node.groups.checkShareMember('workers', 'a')).to.equal(undefined);
    expect(node.groups.checkShareMember('workers', 'b')?.error).to.equal('UNKNOWN_MEMBER_ID');
  });

  for (const [what, isDeleted, hasMember] of [
    ['deletes it when its topic is deleted and it has no members', true, false],
    ['keeps it without members while its topic exists', false, false],
    ['keeps it without a topic while it has a member', true, true],
  ] as const) {
    it(what, async () => {
      node = await started(new FakeStates());
      beat(node, 0);
      // The session of the member expires before the first cleaning, unless it joins again.
      await node.clock.advance(590_000);
      if (hasMember) beat(node, 0);
      await node.clock.advance(10);
      if (isDeleted) node.change({ type: 'removeTopic', topicId: node.replicas.image.topicByName('t')!.id });
      await node.clock.advance(15_000);
      expect(node.groups.describe(groupId).ok).to.equal(!isDeleted || hasMember);
    });
  }

  it('creates the remaining share states after a restart', async () => {
    const states = new FakeStates();
    [0, 1, 2].forEach((partition) => states.failing.add(partition));
    node = await started(states);
    beat(node, 0);
    await node.clock.advance(10);
    states.failing.clear();
    await node.restart();
    expect(states.states.size).to.equal(3);
  });

  it('deletes the share states with the group, also in a second attempt', async () => {
    const states = new FakeStates();
    node = await started(states);
    beat(node, 0);
    await node.clock.advance(10);
    const deletion = async (): Promise<string> => {
      const { response: result } = node.groups.send<'deleteGroup'>({ type: 'deleteGroup', groupId });
      await node.clock.advance(200);
      const response = await result;
      return response.ok ? 'ok' : response.error;
    };
    expect(await deletion()).to.equal('NON_EMPTY_GROUP');
    expect(states.states.size).to.equal(3);
    beat(node, -1);
    await node.clock.advance(10);
    states.failing.add(1);
    expect(await deletion()).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect([...states.states.keys()]).to.deep.equal([1]);
    states.failing.clear();
    expect(await deletion()).to.equal('ok');
    expect(states.states.size).to.equal(0);
    expect(node.groups.describe(groupId)).to.include({ error: 'GROUP_ID_NOT_FOUND' });
  });
});

describe('a share group starts in a partition', () => {
  const NOW = 1_000_000;
  const topicId = 'dG9waWMtdG9waWMtdG9waQ' as TopicId;
  let requested: string[];
  let handler: PeerRequestHandler;

  /**
   * Broker 1 sends the requests, and `leader` leads the partition, which has 100 records. One of them is at
   * or after each time.
   */
  function starts(leader: number): ShareStartOffsetResolver {
    const clock = new ManualClock();
    Object.defineProperty(clock, 'wallMs', { value: () => NOW });
    const partitions = [{ leader }];
    return new ShareStartOffsetResolver({
      self: 1 as BrokerId,
      clock,
      image: () => ({ topicById: () => ({ partitions }) }) as unknown as MetadataImage,
      replicas: {
        listOffsets: (requests: readonly ListOffsetsPartition[]) => {
          requested.push(
            ...requests.map(({ query }) => ('timestampMs' in query ? `${query.timestampMs}` : query.kind)),
          );
          return Promise.resolve(
            requests.map(({ address, query }) => {
              const offset = query.kind === 'end' ? 100 : query.kind === 'timestamp' ? 40 : -1;
              return { ...address, offset, timestampMs: -1, leaderEpoch: 1 };
            }),
          );
        },
      },
      requests: {
        serve: (_kind, serving) => (handler = serving),
        call: async (to, _kind, body): Promise<PeerResponse> => {
          requested.push(`broker ${to}`);
          return { ok: true, body: await handler(1 as NodeId, body, { deadlineMs: 0 }) };
        },
      },
    });
  }
  beforeEach(() => (requested = []));

  const find = async (leader: number, heardAtMs: number, reset: OffsetReset): Promise<number | string> => {
    const at = { topicId, partition: 0 as PartitionIndex, isCommitted: false };
    const found = await starts(leader).find({ ...at, heardAtMs, reset });
    return found.ok ? found.offset : found.error;
  };

  it('at its end when the group first heard of it, which another broker may know', async () => {
    expect(await find(1, NOW - 100, { kind: 'latest' })).to.equal(100);
    expect(await find(2, NOW - 100, { kind: 'latest' })).to.equal(100);
    expect(requested).to.deep.equal(['end', 'broker 2', 'end']);
  });

  it('at the records since then if that was a while ago', async () => {
    expect(await find(2, NOW - 5_000, { kind: 'latest' })).to.equal(40);
    expect(requested).to.deep.equal(['broker 2', 'end', `${NOW - 5_000}`]);
  });

  it('as share.auto.offset.reset says', async () => {
    expect(await find(1, NOW, { kind: 'by-duration', durationMs: 60_000 })).to.equal(40);
    expect(requested).to.deep.equal(['end', `${NOW - 60_000}`]);
    expect(await find(1, NOW, { kind: 'earliest' })).to.equal(0);
    expect(await find(1, 0, { kind: 'latest' }), 'created later').to.equal(0);
    expect(await find(-1, NOW, { kind: 'latest' })).to.equal('LEADER_NOT_AVAILABLE');
  });
});
