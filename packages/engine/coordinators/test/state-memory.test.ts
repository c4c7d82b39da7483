import { expect } from 'chai';
import type { PartitionIndex, ProducerEpoch, ProducerId } from '@tidemark/core';
import { type GroupId, GroupShard, type MemberId, NO_GENERATION, NO_MEMBER_ID } from '@tidemark/group';
import { LatestOffsets } from '../src/coordinator/latest-offsets.ts';
import { GroupNode } from './group-node.ts';

const KIB = 1024;
const nameOf = (index: number): string => `${index}`.padEnd(1_000, '-');

describe('the stored state of a coordinator', () => {
  let node: GroupNode;
  afterEach(() => node.close());

  async function restartWith(capacityBytes: number): Promise<void> {
    node.capacityBytes = capacityBytes;
    node.limits = { ...node.limits, loadChunkBytes: 2_000 };
    await node.restart();
    await node.clock.advance(100);
  }

  async function outcomeOf({
    response,
  }: {
    response: Promise<{ ok: boolean; error?: string }>;
  }): Promise<string> {
    await node.clock.advance(10);
    return (await response).error ?? 'ok';
  }

  const remove = (index: number) =>
    node.groups.send<'deleteGroup'>({ type: 'deleteGroup', groupId: nameOf(index) as GroupId });

  const join = (index: number) =>
    node.groups.send<'join'>({
      type: 'join',
      groupId: nameOf(index) as GroupId,
      memberId: NO_MEMBER_ID,
      newMemberId: 'member' as MemberId,
      instanceId: undefined,
      clientId: '',
      clientHost: '',
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 10_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: new Uint8Array(0) }],
      reason: undefined,
    });

  it('is not changed by a rejected commit', async () => {
    node = await GroupNode.start();
    await restartWith(200 * KIB);
    let count = 0;
    while (count < 100 && (await outcomeOf(node.commit(nameOf(count), 1))) === 'ok') count++;
    const { usedBytes, limitBytes } = node.memory.usage;
    expect(usedBytes).to.be.within(limitBytes - 5 * KIB, limitBytes);
    expect(await outcomeOf(node.commit(nameOf(count), 1))).to.equal('POLICY_VIOLATION');
    expect(node.memory.usage.usedBytes).to.equal(usedBytes);
    expect(node.groups.groupIds()).to.have.length(count);
    expect(node.offsets.log.logEndOffset).to.equal(count);
    for (let index = 0; index < count; index++) await outcomeOf(remove(index));
    expect(node.memory.usage.kinds['groups']).to.equal(0);
  });

  it('takes the offsets of a committed transaction even if it is full', async () => {
    node = await GroupNode.start();
    await restartWith(200 * KIB);
    const producer = { producerId: 7 as ProducerId, producerEpoch: 1 as ProducerEpoch };
    const partition = 0 as PartitionIndex;
    const commit = (producerId: number) =>
      node.groups.send<'commitOffsets'>({
        type: 'commitOffsets',
        groupId: 'g' as GroupId,
        producer: { ...producer, producerId },
        memberId: NO_MEMBER_ID,
        instanceId: undefined,
        generation: NO_GENERATION,
        offsets: [{ topic: 't', topicId: undefined, partition, offset: 5, leaderEpoch: -1, metadata: '' }],
      });
    expect(await outcomeOf(commit(7))).to.equal('ok');
    // The group keeps its entry for pending offsets, so its first committed offset adds state.
    expect(await outcomeOf(commit(8))).to.equal('ok');
    await node.createTopic('large', { partitions: 8 });
    expect(node.memory.usage.usedBytes).to.be.above(200 * KIB);
    const marker = { ...producer, coordinatorEpoch: 0, transactionVersion: 0, committed: true } as const;
    expect(await node.clock.settle(node.groups.endTransaction(partition, marker))).to.equal(undefined);
    expect(node.committed('g')).to.deep.equal({ 't-0': 5 });
  });

  it('includes joins that are abandoned, until their member IDs expire', async () => {
    node = await GroupNode.start();
    await restartWith(200 * KIB);
    let count = 0;
    while (count < 100 && (await outcomeOf(join(count))) === 'MEMBER_ID_REQUIRED') count++;
    expect(await outcomeOf(join(count))).to.equal('POLICY_VIOLATION');
    await node.clock.advance(11_000);
    expect(node.memory.usage.kinds['groups']).to.equal(0);
  });

  it('is loaded within the limit from a log that has passed through a larger state @extended', async () => {
    node = await GroupNode.start();
    for (let index = 0; index < 60; index++) await outcomeOf(node.commit(nameOf(index), 1));
    for (let index = 1; index < 60; index++) await outcomeOf(remove(index));
    await outcomeOf(node.commit(nameOf(0), 2));
    const { replay } = Object.getOwnPropertyDescriptors(GroupShard.prototype);
    let peakBytes = 0;
    GroupShard.prototype.replay = function (...replayed) {
      replay.value!.apply(this, replayed);
      peakBytes = Math.max(peakBytes, this.sizeBytes);
    };
    try {
      await restartWith(128 * KIB);
    } finally {
      Object.defineProperties(GroupShard.prototype, { replay });
    }
    expect(peakBytes).to.be.below(80 * KIB);
    expect(node.committed(nameOf(0))).to.deep.equal({ 't-0': 2 });
    expect(node.groups.groupIds()).to.have.length(1);
    expect(node.errors).to.deep.equal([]);
  });

  it('stays unloaded if it does not fit, until there is room', async () => {
    node = await GroupNode.start();
    for (let index = 0; index < 20; index++) await outcomeOf(node.commit(nameOf(index), 1));
    const topicId = await node.createTopic('large', { partitions: 4 });
    await restartWith(200 * KIB);
    expect(node.committed(nameOf(0))).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect(node.memory.usage.unloaded).to.deep.equal(['__consumer_offsets-0']);
    expect(node.errors.splice(0).join()).to.match(/is not loaded.*state\.max\.bytes/);
    node.change({ type: 'removeTopic', topicId });
    node.memory.update();
    await node.clock.advance(100);
    expect(node.committed(nameOf(19))).to.deep.equal({ 't-0': 1 });
  });
});

describe('the search for the last record of each key', () => {
  it('has the same result if the keys need several passes', () => {
    const log = Array.from({ length: 2_000 }, (_, offset) => {
      const key = new TextEncoder().encode(`key-${(offset * 7) % 500}`);
      return { key, value: offset >= 1_500 && offset % 2 === 0 ? null : key, offset };
    });
    const latest = new LatestOffsets(4 * KIB);
    let passes = 0;
    do {
      passes++;
      for (const record of log) latest.take(record);
      expect(latest.sizeBytes).to.be.at.most(4 * KIB + 8 * 250);
    } while (latest.endPass());
    expect(passes).to.be.above(5);
    expect([...latest.sorted()]).to.deep.equal(Array.from({ length: 250 }, (_, at) => 1_501 + 2 * at));
  });
});
