import { expect } from 'chai';
import { TidemarkError, type Clock } from '@tidemark/core';
import { SimClock } from '@tidemark/simulation';
import type { ReleaseMemory } from '../src/memory/memory-part.ts';
import { StreamMemory } from '../src/memory/stream-memory.ts';

/** The client ID stands for the namespace. */
const inNamespace = (clientId: string) => ({ principal: 'User:ann', host: '10.0.0.1', clientId });
const [ann, shop, bank] = [inNamespace(''), inNamespace('shop'), inNamespace('bank')];

describe('the memory of public streams', () => {
  let nowMs: number;
  /** It has 1,400 bytes for streams, 1,312 of them also for readers, and 100 for each kind of data. */
  let memory: StreamMemory;
  let granted: Map<string, ReleaseMemory>;
  const wait = (name: string, bytes: number, caller = ann) =>
    memory.wait(caller, bytes, 'read', (release) => granted.set(name, release));
  const grantedNames = () => Promise.resolve().then(() => [...granted.keys()]);

  beforeEach(() => {
    nowMs = 0;
    granted = new Map();
    memory = new StreamMemory(
      { monotonicMs: () => nowMs } as Clock,
      1_600,
      ({ clientId }) => clientId || undefined,
    );
  });

  it('serves writers when idle and stalled readers have all that they can get', () => {
    memory.admit(ann, 1_312, 'read');
    memory.charge(ann, 500, 'read');
    expect(() => memory.admit(ann, 1, 'read')).to.throw(TidemarkError, /1312 bytes .* open streams/);
    expect(() => memory.reserve(ann, 1, 'read')).to.throw(/data for readers/);
    memory.admit(ann, 88, 'write');
    memory.reserve(ann, 100, 'write');
    expect(memory.usage.map(({ rejections }) => rejections)).to.deep.equal([1, 1, 0]);
    expect(memory.hasRefusedRecently).to.equal(true);
    nowMs += 60_000;
    expect(memory.hasRefusedRecently).to.equal(false);
  });

  it('admits no more than the heap has room for, and new streams as soon as others have ended', () => {
    memory = new StreamMemory({ monotonicMs: () => 0 } as Clock, 2 ** 30, () => undefined);
    const release = memory.admit(ann, 2 ** 24, 'read');
    memory.limitGrowth(100);
    expect(() => memory.admit(ann, 1, 'read')).to.throw('max-old-space-size');
    memory.admit(ann, 100, 'write');
    release();
    memory.admit(ann, 2 ** 23, 'read');
  });

  it('leaves room for other namespaces', () => {
    memory.admit(shop, 656, 'read');
    expect(() => memory.admit(shop, 1, 'read')).to.throw('namespace shop has used up its share');
    memory.admit(bank, 100, 'read');
  });

  it('serves the writers of a namespace whose readers have all that they can get', () => {
    expect(() => {
      for (;;) memory.admit(shop, 1, 'read');
    }).to.throw('namespace shop');
    memory.admit(shop, 30, 'write');
  });

  it('reclaims the oldest idle clients, and no more than it needs', () => {
    for (const bytes of [1_100, 200]) memory.offer(memory.admit(ann, bytes, 'write'));
    memory.admit(ann, 150, 'write');
    expect(memory.usage[0]!.usedBytes).to.equal(350);
  });

  it('serves waiters in order, even one that is larger than the limit', async () => {
    const release = memory.reserve(ann, 10, 'read');
    wait('large', 150);
    wait('small', 1);
    expect(memory.tryReserve(bank, 1, 'read')).to.equal(undefined);
    release();
    expect(await grantedNames()).to.deep.equal(['large']);
    granted.get('large')!();
    expect(await grantedNames()).to.deep.equal(['large', 'small']);
  });

  it('resets the oldest stalled reader, but only when another reader needs its memory', async () => {
    const clock = new SimClock();
    const reset: string[] = [];
    memory = new StreamMemory(clock, 1_600, () => undefined);
    for (const name of ['old', 'new'])
      memory.chargeUnsent({ caller: ann, reset: () => void reset.push(name) }, 50);
    await clock.advance(60_000);
    expect(reset).to.deep.equal([]);
    wait('healthy', 10);
    await clock.advance(1_000);
    expect([reset, await grantedNames()]).to.deep.equal([['old'], ['healthy']]);
  });

  it('does not wait for a namespace that has used up its share', async () => {
    memory.reserve(shop, 50, 'read');
    wait('shop', 10, shop);
    wait('bank', 10, bank);
    expect(await grantedNames()).to.deep.equal(['bank']);
  });

  it('loses nothing when a wait is cancelled before or after its turn, or memory is released twice', async () => {
    const release = memory.reserve(ann, 100, 'read');
    const [cancelEarly, cancelLate] = [wait('early', 100), wait('late', 100)];
    cancelEarly();
    release();
    release();
    cancelLate();
    expect(await grantedNames()).to.deep.equal([]);
    expect(memory.usage[1]).to.include({ usedBytes: 0, waiterCount: 0 });
  });
});
