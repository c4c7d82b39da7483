import { expect } from 'chai';
import fc from 'fast-check';
import { ByteBudget } from '@tidemark/async';
import { settled } from './manual-clock.ts';

describe('a byte budget', () => {
  it('admits requests in order, even if later ones are smaller', async () => {
    const budget = new ByteBudget(100, 10);
    const admitted: string[] = [];
    const acquire = (name: string, bytes: number): void => {
      void budget.acquire(bytes).then((ok) => admitted.push(`${name}:${ok}`));
    };
    acquire('a', 80);
    acquire('b', 50);
    acquire('c', 10);
    await settled();
    expect(admitted).to.deep.equal(['a:true']);
    expect(budget.tryAcquire(1), 'no request overtakes the waiting ones').to.equal(false);
    budget.release(80);
    await settled();
    expect(admitted).to.deep.equal(['a:true', 'b:true', 'c:true']);
    expect(budget.usedBytes).to.equal(60);
  });

  it('admits a request above the limit if it is the only one', async () => {
    const budget = new ByteBudget(100, 10);
    expect(await budget.acquire(500)).to.equal(true);
    expect(budget.tryAcquire(1)).to.equal(false);
    budget.release(500);
    expect(budget.tryAcquire(1)).to.equal(true);
  });

  it('rejects requests if too many wait, and all of them when it is closed', async () => {
    const budget = new ByteBudget(10, 1);
    expect(await budget.acquire(10)).to.equal(true);
    const waiting = budget.acquire(1);
    expect(await budget.acquire(1)).to.equal(false);
    budget.close();
    expect(await waiting).to.equal(false);
  });

  it('never exceeds its limit, except for a single large request', async () => {
    await fc.assert(
      fc.asyncProperty(fc.array(fc.integer({ min: 1, max: 150 }), { maxLength: 30 }), async (sizes) => {
        const budget = new ByteBudget(100, 1000);
        const held: number[] = [];
        const done = sizes.map((bytes) => budget.acquire(bytes).then(() => held.push(bytes)));
        for (let round = 0; round < sizes.length; round++) {
          await settled();
          expect(budget.usedBytes).to.equal(held.reduce((sum, each) => sum + each, 0));
          expect(budget.usedBytes <= 100 || held.length === 1).to.equal(true);
          const first = held.shift();
          if (first !== undefined) budget.release(first);
        }
        await Promise.all(done);
      }),
      { numRuns: 30 },
    );
  });
});
