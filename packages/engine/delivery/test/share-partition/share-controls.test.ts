// Retention, pausing and rate limits of share groups, where they meet resends, compaction and slow writes.

import { expect } from 'chai';
import type { Offset, PartitionIndex } from '@tidemark/core';
import { BatchBuilder } from '@tidemark/record';
import type { Partition } from '@tidemark/replica';
import { at } from '../../../replica/test/replica-node.ts';
import { ShareNode } from '../share-node.ts';

describe('the controls of a share group', () => {
  let node: ShareNode;
  beforeEach(async () => {
    node = await ShareNode.start();
    await node.initialize();
  });
  afterEach(() => node.close());

  const partition = (): Partition => node.replicas.partition('t', 0 as PartitionIndex)!;

  function configure(configs: Record<string, string>): void {
    for (const [name, value] of Object.entries({ ...configs, 'share.retention.groups': 'g' }))
      node.change({ type: 'topicConfig', topicId: node.topicId, name, value });
  }

  function set(settings: Partial<ShareNode['settings']>): void {
    node.settings = { ...node.settings, ...settings };
  }

  it('keep a record that is resent while retention runs', async () => {
    configure({ 'retention.ms': '1' });
    await node.write('a', 'b');
    await node.took('x');
    await node.accept('x', 0, 1);
    const { floors } = node.replicas;
    const end = (): Offset => floors.removableEnd(partition(), 'retention');
    await node.clock.settle(floors.update(partition(), 'retention')!);
    const before = end();
    expect(before).equal(2);
    node.store(false);
    const resending = node.shares.redeliver('g', at('t'), [1]);
    // This reads the state from before the resend.
    await node.clock.settle(floors.update(partition(), 'retention')!);
    await node.clock.settle(partition().localLog.runRetention(node.clock.wallMs(), before, end));
    node.store(true);
    expect(await node.clock.settle(resending)).equal(undefined);
    await node.clock.advance(300_000);
    expect(node.shares.retentionHolds()[0]).include({ groupId: 'g', offset: 1 });
    expect(node.retentionWarnings).deep.equal(['g 1']);
    expect(await node.took('x')).equal('1-1 #1');
  });

  it('keep unfinished records from compaction', async () => {
    configure({ 'cleanup.policy': 'compact', 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0.01' });
    for (let count = 0; count < 4; count++) {
      const builder = new BatchBuilder({ capacityBytes: 64 });
      builder.append(node.clock.wallMs(), Uint8Array.of(1), Uint8Array.of(count));
      await node.produce('t', builder.build().slice());
      await node.clock.advance(10);
    }
    await node.clock.advance(90_000);
    expect(partition().localLog.firstDirtyOffset).equal(0);
    expect(await node.took('x')).equal('0-3 #1');
    await node.accept('x', 0, 3);
    await node.clock.advance(30_000);
    expect(partition().localLog.firstDirtyOffset).above(2);
  });

  it('take back a delivery that is being stored when the group is paused', async () => {
    await node.took('x');
    await node.write('a');
    node.store(false);
    const taking = node.take('x', { maxWaitMs: 10_000 });
    await node.clock.advance(100);
    set({ isPaused: true });
    node.store(true);
    await node.clock.advance(1_000);
    expect(taking.text).equal(undefined);
    set({ isPaused: false });
    await node.clock.advance(10);
    expect(taking.text).equal('0-0 #1');
  });

  it('divide batches for a rate limit, also for members that neither wait nor report starts', async () => {
    set({ rateLimit: { max: 2, windowMs: 60_000 } });
    await node.write('a', 'b', 'c');
    expect(await node.took('x')).equal('0-1 #1');
    await node.accept('x', 0, 1);
    await node.restart();
    await node.clock.advance(59_000);
    expect(await node.took('x')).equal('');
    await node.clock.advance(7_000);
    expect(await node.took('x')).equal('2-2 #1');
  });
});
