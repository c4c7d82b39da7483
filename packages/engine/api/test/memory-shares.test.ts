import { expect } from 'chai';
import { DataMemory, MemoryShares, StreamHeap } from '@tidemark/api';
import { NodeMemory } from '@tidemark/async';
import { SimClock } from '@tidemark/simulation';

const MIB = 1024 * 1024;

describe('the shares of the memory of clients', () => {
  let clock: SimClock;
  let memory: NodeMemory;
  let shares: MemoryShares;

  beforeEach(() => {
    clock = new SimClock();
    memory = new NodeMemory(clock, { heapBytes: 16 * MIB, bufferBytes: 32 * MIB });
    shares = new MemoryShares(memory, ({ principal }) => /^User:(\w+)\./.exec(principal)?.[1]);
  });

  function callOf(user: string) {
    const caller = { principal: `User:${user}`, host: '', clientId: '' };
    const reset = (): void => account.close();
    const account = memory.open(caller.principal, { end: reset });
    return { caller, memory: account, reset };
  }

  /** Opens readers with 1 MiB each, until one gets none. */
  function fill(user: string) {
    const readers = [];
    for (;;) {
      const call = callOf(user);
      if (!new DataMemory(shares, call, 'read').tryAcquire(MIB)) return readers;
      readers.push(call);
    }
  }

  it('let a client or a namespace hold as much data as it leaves free, and keep readers from writers', () => {
    expect(['a.ann', 'a.bob', 'cy', 'di'].map((user) => fill(user).length)).to.deep.equal([4, 0, 2, 1]);
    expect(new DataMemory(shares, callOf('a.ann'), 'write').tryAcquire(4 * MIB)).to.equal(true);
  });

  it('end no call while the queue moves, however long a reader waits', async () => {
    const holders = fill('ann');
    const waiting = Array.from({ length: 4 }, () =>
      new DataMemory(shares, callOf('ann'), 'read').acquire(MIB),
    );
    for (const holder of holders) await clock.advance(4_000).then(holder.reset);
    expect(await Promise.all(waiting)).to.deep.equal([true, true, true, true]);
    expect(memory.endedCounts.buffers).to.equal(0);
  });

  it('end the readers that hold memory, and not a larger one that waits, if the queue stands still', async () => {
    const holders = fill('ann');
    const waiting = new DataMemory(shares, callOf('ann'), 'read').acquire(2 * MIB);
    await clock.advance(4_900);
    expect(memory.endedCounts.buffers).to.equal(0);
    await clock.advance(300);
    expect(await waiting).to.equal(true);
    expect(holders.filter(({ memory }) => memory.isClosed)).to.have.length(2);
  });

  it('charge a batch beyond the share to its call, and reset the call if the node has no room for it', () => {
    const call = callOf('ann');
    const data = new DataMemory(shares, call, 'fetch');
    data.add(10 * MIB);
    expect([memory.total.buffers.usedBytes, shares.data.fetch.buffers.usedBytes]).to.deep.equal([
      10 * MIB,
      0,
    ]);
    data.release(9 * MIB);
    expect(memory.total.buffers.usedBytes).to.equal(MIB);
    data.add(32 * MIB);
    expect([call.memory.isClosed, memory.total.buffers.usedBytes]).to.deep.equal([true, 0]);
  });

  it('refuse reading streams before writers, and a namespace before its neighbors', () => {
    const open = (user: string, use: 'read' | 'write', mib: number) => () =>
      new StreamHeap(shares, callOf(user), use, mib * MIB);
    open('a.ann', 'read', 8)();
    expect(open('a.bob', 'write', 1)).to.throw(/THROTTLING_QUOTA_EXCEEDED.*namespace a/);
    open('cy', 'read', 6)();
    expect(open('cy', 'read', 1)).to.throw(/client\.heap\.max\.bytes allows for reading streams/);
    open('cy', 'write', 1)();
  });

  it('let accepted streams grow after new ones are refused, but not into the reserve', () => {
    const accepted = new StreamHeap(shares, callOf('ann'), 'read', MIB);
    accepted.accept();
    const starting = new StreamHeap(shares, callOf('ann'), 'read', 13 * MIB);
    expect(() => starting.resize('partitions', 1)).to.throw('reading streams');
    accepted.resize('partitions', MIB / 2);
    expect(() => accepted.resize('partitions', MIB)).to.throw('reading streams');
  });

  it('keep the charge of a client that outlives its stream', () => {
    const call = callOf('ann');
    const heap = new StreamHeap(shares, call, 'read', MIB);
    heap.resize('partitions', 2 * MIB);
    call.reset();
    expect(memory.total.heap.usedBytes).to.equal(3 * MIB);
    heap.close();
    expect([memory.total.heap.usedBytes, memory.owners.size]).to.deep.equal([0, 0]);
  });
});
