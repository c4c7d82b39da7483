// The generic coordinator with a shard that knows nothing about consumer groups.

import { expect } from 'chai';
import { COMMIT_TIMEOUT_MS, COUNTERS, CounterNode } from './counter-node.ts';

/** The high watermark does not advance until the test removes replica 2 from the ISR. */
const HELD = { replicas: [1, 2], isr: [1, 2] };

describe('a coordinator with a shard of its own', () => {
  let node: CounterNode;
  afterEach(() => node.close());

  it('replies and shows new state when the high watermark has passed the records', async () => {
    node = await CounterNode.start(HELD);
    const [first, second, invalid] = [node.add('a', 1), node.add('a', 2), node.add('a', 0)];
    await node.clock.advance(10);
    expect([first.seen, second.seen, invalid.seen]).to.deep.equal([undefined, undefined, 'INVALID_REQUEST']);
    expect(node.read('a')).to.equal(undefined);
    node.decide({ isr: [1] });
    await node.clock.advance(10);
    expect([first.seen, second.seen, node.read('a')]).to.deep.equal([1, 3, 3]);
  });

  it('handles a deadline in a later turn if other partitions have used up the time of this one', async () => {
    node = await CounterNode.start();
    const served = node.coordinator.partitions[0]!;
    node.clock.setTimer(100, () => served['options'].background.spend(node.clock.monotonicMs() - 100));
    node.add('a', 1, 100);
    await node.clock.advance(100);
    expect(served.replayed).to.deep.equal(['a']);
    await node.clock.advance(1);
    expect(served.replayed).to.deep.equal(['a', 'a']);
  });

  it('loads what earlier leaders wrote, and serves it when all of it is committed', async () => {
    node = await CounterNode.start(HELD);
    const pending = node.add('a', 5);
    await node.clock.advance(10);
    await node.restart();
    expect(pending.seen).to.equal('NOT_COORDINATOR');
    expect(node.read('a')).to.equal('COORDINATOR_LOAD_IN_PROGRESS');
    node.decide({ isr: [1] });
    await node.clock.advance(10);
    expect(node.read('a')).to.equal(5);
  });

  it('replays only the last record of each key if the shard allows it', async () => {
    node = await CounterNode.start();
    for (const name of ['a', 'b', 'a', 'c', 'b']) node.add(name, 1);
    await node.clock.advance(10);
    const replayed = async (): Promise<string> => {
      await node.restart();
      return node.coordinator.partitions[0]!.replayed.join(' ');
    };
    expect(await replayed()).to.equal('a b a c b');
    node.skipsReplaced = true;
    expect(await replayed()).to.equal('a c b');
    expect(['a', 'b', 'c'].map((name) => node.read(name))).to.deep.equal([2, 2, 1]);
  });

  it('unloads the shard when another broker becomes the leader', async () => {
    node = await CounterNode.start(HELD);
    const pending = node.add('a', 5);
    await node.clock.advance(10);
    node.decide({ leader: 2 });
    await node.clock.advance(0);
    expect(pending.seen).to.equal('NOT_COORDINATOR');
    expect(node.read('a')).to.equal('NOT_COORDINATOR');
    expect(node.coordinator.partitions).to.have.length(0);
    const late = node.add('a', 1);
    await node.clock.advance(0);
    expect(late.seen).to.equal('NOT_COORDINATOR');
  });

  it('reverts the state when an append fails', async () => {
    node = await CounterNode.start();
    const before = node.add('a', 1);
    await node.clock.advance(10);
    node.disk.inject({ operation: 'write', path: (path) => path.endsWith('.log'), error: 'ENOSPC' });
    const lost = [node.add('a', 10), node.add('a', 100)];
    await node.clock.advance(10);
    expect([before, ...lost].map(({ seen }) => seen)).to.deep.equal([
      1,
      'NOT_COORDINATOR',
      'NOT_COORDINATOR',
    ]);
    const after = node.add('a', 1);
    await node.clock.advance(10);
    expect([after.seen, node.read('a')]).to.deep.equal([2, 2]);
  });

  it('responds with an error after the commit timeout, and keeps the state', async () => {
    node = await CounterNode.start(HELD);
    const late = node.add('a', 1);
    await node.clock.advance(COMMIT_TIMEOUT_MS + 1);
    expect(late.seen).to.equal('COORDINATOR_NOT_AVAILABLE');
    node.decide({ isr: [1] });
    await node.clock.advance(10);
    expect(node.read('a')).to.equal(1);
  });

  it('runs timers, also those of earlier leaders', async () => {
    node = await CounterNode.start();
    node.add('short', 1, 1_000);
    node.add('long', 1, 10_000);
    await node.clock.advance(999);
    expect(node.read('short')).to.equal(1);
    await node.clock.advance(11);
    expect([node.read('short'), node.read('long')]).to.deep.equal([undefined, 1]);
    await node.restart();
    await node.clock.advance(8_000);
    expect(node.read('long')).to.equal(1);
    await node.clock.advance(1_000);
    expect(node.read('long')).to.equal(undefined);
  });

  it('repeats a timer once a second while its records cannot be written', async () => {
    node = await CounterNode.start({ ...HELD, configs: { 'min.insync.replicas': '2' } });
    node.decide({ isr: [1] });
    node.decide({ isr: [1, 2] });
    node.add('a', 1, 1_000);
    await node.clock.advance(100);
    node.decide({ isr: [1] });
    const { events } = node.clock;
    await node.clock.advance(10_000);
    expect(node.clock.events - events, 'no busy loop').to.be.below(200);
    expect(node.partition.log.nextOffset, 'no tombstone').to.equal(1);
    node.decide({ isr: [1, 2] });
    await node.clock.advance(1_001);
    expect(node.partition.log.nextOffset, 'a tombstone').to.equal(2);
  });

  it('finds the partition of a key by its hash', async () => {
    node = await CounterNode.start({ partitions: 3 });
    for (const name of ['a', 'b', 'c']) node.add(name, 1);
    await node.clock.advance(10);
    const ends = [0, 1, 2].map((index) => node.replicas.partition(COUNTERS, index as never)!.log.nextOffset);
    expect(ends).to.deep.equal([1, 1, 1]);
    expect(node.coordinator.status.partitions).to.deep.include({ active: 3 });
  });
});
