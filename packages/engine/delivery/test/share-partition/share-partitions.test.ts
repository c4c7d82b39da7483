import { expect } from 'chai';
import type { Offset, PartitionIndex, ProducerEpoch, ProducerId, TopicName } from '@tidemark/core';
import { BatchBuilder } from '@tidemark/record';
import { at } from '../../../replica/test/replica-node.ts';
import { ShareNode, WRITE_TIMEOUT_MS } from '../share-node.ts';

describe('the leader of a partition with a share group', () => {
  let node: ShareNode;
  beforeEach(async () => {
    node = await ShareNode.start();
    await node.initialize();
    await node.write('a', 'b');
    await node.write('c');
  });
  afterEach(() => node.close());

  describe('and a member that sets minBytes', () => {
    const waiting = { minBytes: 1_000, maxWaitMs: 5_000 };

    it('waits until the log has that much, or the time is over', async () => {
      const first = node.take('x', waiting);
      await node.clock.advance(1_000);
      expect(first.text).equal(undefined);
      await node.write('d'.repeat(1_000));
      await node.clock.advance(100);
      expect(first.text).equal('0-3 #1');
      await node.write('e');
      const second = node.take('x', waiting);
      await node.clock.advance(4_900);
      expect(second.text).equal(undefined);
      await node.clock.advance(200);
      expect(second.text).equal('4-4 #1');
      expect(node.memory.usedBytes).equal(0);
    });

    it('does not wait with a backlog, even if the response is smaller', async () => {
      await node.write('d'.repeat(1_000));
      const taking = node.take('x', { ...waiting, maxRecords: 1 });
      await node.clock.advance(100);
      expect(taking.text).equal('0-1 #1');
    });

    it('locks nothing while it waits, or after it has disconnected', async () => {
      const taking = node.take('x', waiting);
      await node.clock.advance(100);
      expect(await node.took('y', 1)).equal('0-1 #1');
      taking.cancel();
      await node.clock.advance(100);
      expect([taking.text, await node.took('y')]).deep.equal(['', '2-2 #1']);
    });

    it('responds when another broker becomes the leader', async () => {
      const taking = node.take('x', waiting);
      await node.clock.advance(100);
      node.lead(2);
      await node.clock.advance(100);
      expect(taking.text).equal('NOT_LEADER_OR_FOLLOWER');
    });
  });

  it('sends records only after their delivery is stored', async () => {
    expect(await node.took('x', 1)).equal('0-1 #1');
    node.store(false);
    const taking = node.take('x');
    await node.clock.advance(WRITE_TIMEOUT_MS - 10);
    expect(taking.text).equal(undefined);
    node.store(true);
    await node.clock.advance(1_000);
    expect(taking.text).equal('2-2 #1');
  });

  it('refuses a repeated result only after the first one is stored', async () => {
    expect(await node.took('x')).equal('0-2 #1');
    node.store(false);
    expect(await node.accept('x', 1)).equal('REQUEST_TIMED_OUT');
    expect(await node.accept('x', 1)).equal('REQUEST_TIMED_OUT');
    node.store(true);
    expect(await node.accept('x', 1)).equal('INVALID_RECORD_STATE');
  });

  it('responds in time while the state cannot be read', async () => {
    node.store(false);
    const taking = node.take('x', { maxWaitMs: 60_000 });
    await node.clock.advance(WRITE_TIMEOUT_MS);
    expect(taking.text).equal('REQUEST_TIMED_OUT');
    node.store(true);
    await node.clock.advance(1_000);
    expect(await node.took('x')).equal('0-2 #1');
  });

  it('takes records back whose delivery could not be stored in time', async () => {
    expect(await node.took('x', 1)).equal('0-1 #1');
    node.store(false);
    const taking = node.take('x');
    await node.clock.advance(WRITE_TIMEOUT_MS + 1);
    expect(taking.text).equal('REQUEST_TIMED_OUT');
    node.store(true);
    await node.clock.advance(1_000);
    expect(await node.took('y')).equal('2-2 #1');
  });

  it('neither sends nor counts a delivery if the member leaves while it is stored', async () => {
    expect(await node.took('x', 1)).equal('0-1 #1');
    node.store(false);
    const taking = node.take('x');
    await node.clock.advance(10);
    node.shares.memberGone('g', 'x', 'closed');
    node.store(true);
    await node.clock.advance(1_000);
    expect([taking.text, await node.took('y')]).deep.equal(['', '0-1 #2, 2-2 #1']);
  });

  it('counts the attempts before a crash, after which the members keep their records', async () => {
    expect(await node.took('x')).equal('0-2 #1');
    expect(await node.accept('x', 1)).equal('ok');
    expect(await node.say('x', 'start', 2)).equal('ok');
    await node.restart();
    expect(await node.took('y')).equal('');
    expect(await node.accept('x', 0)).equal('ok');
    await node.clock.advance(30_000);
    expect(await node.took('y')).equal('2-2 #2');
  });

  it('gives records to others at once if their members do not acknowledge those of earlier leaders', async () => {
    expect(await node.took('x')).equal('0-2 #1');
    await node.restart();
    expect(await node.tookAgain('x')).equal('0-2 #2');
    expect(await node.tookAgain('x')).equal('');
  });

  it('does not keep the locks of members that have left before a crash', async () => {
    expect(await node.took('x')).equal('0-2 #1');
    node.shares.memberGone('g', 'x', 'closed');
    await node.clock.advance(10);
    await node.restart();
    expect(await node.took('y')).equal('0-2 #2');
  });

  it('gives the records of an expired lock to a waiting member within 100 ms', async () => {
    await node.took('x');
    const taking = node.take('y', { maxWaitMs: 60_000 });
    await node.clock.advance(29_800);
    expect(taking.text).equal(undefined);
    await node.clock.advance(200);
    expect(taking.text).equal('0-0 #1');
  });

  it('wakes one member for each record that arrives', async () => {
    await node.took('x');
    const [first, second] = [node.take('y', { maxWaitMs: 9_000 }), node.take('z', { maxWaitMs: 9_000 })];
    await node.clock.advance(10);
    await node.write('d');
    await node.clock.advance(100);
    expect([first.text, second.text]).deep.equal(['3-3 #1', undefined]);
    await node.write('e');
    await node.clock.advance(100);
    expect(second.text).equal('4-4 #1');
  });

  it('wakes the next member if the first one does not take everything, or has gone', async () => {
    await node.took('x');
    const acquireOptions = { maxWaitMs: 9_000, maxRecords: 1 };
    const [gone, first, second] = [
      node.take('w', acquireOptions),
      node.take('y', acquireOptions),
      node.take('z', acquireOptions),
    ];
    await node.clock.advance(10);
    gone.cancel();
    // Two batches arrive at once.
    await node.produce('t', new Uint8Array([...batchOf('d'), ...batchOf('e')]));
    await node.clock.advance(100);
    expect([first.text, second.text]).deep.equal(['3-3 #1', '4-4 #1']);
  });

  it('reports an unknown outcome if it stops while it stores a release', async () => {
    await node.took('x');
    node.store(false);
    const responses = (['release', 'accept'] as const).map((type, offset) =>
      node.shares.acknowledge('g', 'x', at('t'), [
        { firstOffset: offset, lastOffset: offset, types: [type] },
      ]),
    );
    await node.clock.advance(10);
    await node.restart();
    const errors = (await Promise.all(responses)).map((failed) => failed?.error);
    expect(errors).deep.equal(['REQUEST_TIMED_OUT', 'NOT_LEADER_OR_FOLLOWER']);
    node.store(true);
    await node.clock.advance(1_000);
    // A repeated release would end this delivery, because it has the same count.
    expect(await node.took('x')).equal('0-0 #1');
  });

  it('ends waits when it loses the leadership, and continues from the stored state when it leads again', async () => {
    await node.took('x');
    const taking = node.take('y', { maxWaitMs: 60_000 });
    await node.clock.advance(10);
    node.lead(2);
    await node.clock.advance(10);
    expect(taking.text).equal('NOT_LEADER_OR_FOLLOWER');
    expect(await node.accept('x', 0)).equal('NOT_LEADER_OR_FOLLOWER');
    node.lead(1);
    await node.clock.advance(1_000);
    expect(await node.accept('x', 0)).equal('ok');
    await node.clock.advance(30_000);
    expect(await node.took('y')).equal('1-1 #1');
  });

  it('delivers finished records again to a group that requests them, and keeps the locks of others', async () => {
    const redeliver = (...offsets: number[]): Promise<unknown> =>
      node.clock.settle(node.shares.redeliver('g', at('t'), offsets));
    expect(await node.took('x', 1)).equal('0-1 #1');
    await node.accept('x', 0);
    await node.accept('x', 1);
    await node.write('d', 'e');
    expect(await node.took('x')).equal('2-4 #1');
    await node.accept('x', 3);
    expect(await redeliver(3, 5)).include({ error: 'INVALID_REQUEST' });
    // Record 4 is still locked.
    expect(await redeliver(3, 0, 4, 0)).equal(undefined);
    expect(await node.took('y')).equal('0-0 #1, 3-3 #1');
    expect(await node.took('y')).equal('');
    expect(await node.accept('x', 2)).equal('ok');
    expect(await node.accept('x', 4)).equal('ok');
    expect(await node.accept('y', 0)).equal('ok');
    expect(await node.accept('y', 3)).equal('ok');
    await node.restart();
    expect(await node.tookAgain('y')).equal('');
    const deletion = { address: at('t'), beforeOffset: 2 as Offset };
    await node.clock.settle(node.replicas.deleteRecords([deletion], 1_000));
    expect(await redeliver(3, 1)).include({ error: 'OFFSET_OUT_OF_RANGE' });
  });

  it('loses no record if the group gets an order while records are read', async () => {
    await node.took('x');
    const fails = [{ firstOffset: 0, lastOffset: 2, types: ['fail' as const], retryDelayMs: 5_000 }];
    await node.clock.settle(node.shares.acknowledge('g', 'x', at('t'), fails));
    await node.write('d');
    // Afterwards, the records are not in memory, so that reading them takes time.
    await node.restart();
    await node.accept('x', 0);
    const taking = node.take('x');
    await node.clock.advance(0);
    const rules = { inspection: 'order', filter: undefined, expiration: undefined, agingMs: undefined };
    node.settings = { ...node.settings, rules: { ...rules, isOrdered: true } };
    await node.accept('x', 0);
    await node.clock.advance(100);
    expect(taking.text).equal('3-3 #1');
    await node.clock.advance(5_000);
    expect(await node.took('x')).equal('0-2 #2');
  });

  it('describes single records without changing their state', async () => {
    const describe = (offset: number, group = 'g') =>
      node.clock.settle(node.shares.describe(group, at('t'), offset));
    await node.took('x', 1);
    const fails = [{ firstOffset: 1, lastOffset: 1, types: ['fail' as const], retryDelayMs: 5_000 }];
    await node.clock.settle(node.shares.acknowledge('g', 'x', at('t'), fails));
    expect(await describe(0)).include({ state: 'acquired', deliveryCount: 1, member: 'x' });
    expect(await describe(1)).include({ state: 'waiting', deliveryCount: 1, member: undefined });
    expect(await describe(1))
      .property('remainingMs')
      .within(4_900, 5_010);
    expect(await describe(2)).include({ state: 'available', deliveryCount: 0 });
    expect(await describe(9)).include({ state: 'available', deliveryCount: 0 });
    await node.accept('x', 0);
    expect(await describe(0)).include({ state: 'passed' });
    expect(await describe(0, 'other')).include({ error: 'RESOURCE_NOT_FOUND' });
    expect(await node.took('y')).equal('2-2 #1');
  });

  it('counts records that the group archives, also after it has lost the partition', async () => {
    await node.took('x');
    const rejection = { firstOffset: 0, lastOffset: 1, types: ['reject' as const] };
    await node.clock.settle(node.shares.acknowledge('g', 'x', at('t'), [rejection]));
    expect(node.shares.status()).deep.equal({ available: 0, locked: 1, waiting: 0, blocked: 0, dead: 0 });
    node.lead(2);
    await node.clock.advance(10);
    expect([...node.shares.countsByGroup('droppedCount')]).deep.equal([['g', 2]]);
  });

  it('skips records that were deleted', async () => {
    const deletion = { address: at('t'), beforeOffset: 2 as Offset };
    await node.clock.settle(node.replicas.deleteRecords([deletion], 1_000));
    expect(await node.took('x')).equal('2-2 #1');
  });

  it('delivers records of aborted and open transactions only to groups that want them', async () => {
    const partition = { topic: 't' as TopicName, topicId: node.topicId, partition: 0 as PartitionIndex };
    const marker = {
      producerId: 7 as ProducerId,
      producerEpoch: 1 as ProducerEpoch,
      coordinatorEpoch: 0,
      transactionVersion: 2 as const,
      committed: false,
    };
    await node.clock.settle(node.beginTransactional('t', batchOf('aborted', 7)));
    await node.clock.settle(node.replicas.appendMarker(partition, marker, 1_000));
    await node.write('f');
    node.settings = { ...node.settings, isolationLevel: 'read_committed' };
    expect(await node.took('x')).equal('0-2 #1, 5-5 #1');
    for (const offset of [3, 4]) {
      expect(await node.clock.settle(node.shares.redeliver('g', at('t'), [offset]))).include({
        error: 'OFFSET_OUT_OF_RANGE',
      });
    }
    await node.clock.settle(node.beginTransactional('t', batchOf('open', 8)));
    expect(await node.took('x')).equal('');
    node.settings = { ...node.settings, isolationLevel: 'read_uncommitted' };
    expect(await node.took('x')).equal('6-6 #1');
  });

  it('delivers new records after an unclean election has removed records that the group has finished', async () => {
    await node.initialize(100, 2);
    expect(await node.took('x')).equal('');
    await node.write('d');
    expect(await node.took('x')).equal('3-3 #1');
    await node.restart();
    expect(await node.tookAgain('x')).equal('3-3 #2');
  });

  it('keeps the start of a group that begins at the end of the log', async () => {
    await node.initialize(-1, 2);
    expect(await node.took('x')).equal('');
    await node.write('d');
    await node.restart();
    expect(await node.took('x')).equal('3-3 #1');
  });

  it('forgets the state of a deleted topic', async () => {
    const id = { groupId: 'g', topicId: node.topicId, partition: 0 as PartitionIndex };
    const summary = async (): Promise<boolean> => (await node.clock.settle(node.states.summary(id))).ok;
    node.change({ type: 'removeTopic', topicId: node.topicId });
    expect(await summary()).equal(true);
    await node.clock.advance(600_000);
    expect(await summary()).equal(false);
  });

  it('notices new offsets when the next member fetches, although there is nothing to store', async () => {
    await node.took('x');
    expect(await node.accept('x', 0, 2)).equal('ok');
    node.shares.memberGone('g', 'x', 'closed');
    await node.initialize(1, 2);
    expect(await node.took('y')).equal('FENCED_STATE_EPOCH');
    expect(await node.took('y')).equal('1-2 #1');
  });

  it('serves a group whose state was replaced from its new start', async () => {
    await node.took('x');
    await node.initialize(2, 2);
    expect(await node.accept('x', 0)).equal('FENCED_STATE_EPOCH');
    expect(await node.took('x')).equal('2-2 #1');
  });
});

function batchOf(value: string, producerId?: number): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 128 });
  builder.append(1_800_000_000_000, null, new TextEncoder().encode(value));
  if (producerId === undefined) return builder.build().slice();
  const transaction = { producerEpoch: 0, baseSequence: 0, isTransactional: true };
  return builder.build({ producerId, ...transaction }).slice();
}
