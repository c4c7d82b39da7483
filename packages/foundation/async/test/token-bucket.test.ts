import { expect } from 'chai';
import fc from 'fast-check';
import { TokenBucket } from '../src/index.ts';

describe('TokenBucket', () => {
  it('enforces its rate, whatever the size of a request', () => {
    const bucket = new TokenBucket();
    bucket.setRate(1_000_000, 0);
    let nowMs = 0;
    let taken = 0;
    while (nowMs < 10_000) {
      const waitMs = bucket.waitMs(nowMs);
      if (waitMs > 0) {
        nowMs += waitMs;
        continue;
      }
      const bytes = 1 + ((taken * 7919) % 300_000);
      bucket.charge(bytes, nowMs);
      taken += bytes;
      nowMs += 1;
    }
    expect(taken / 10_000_000).to.be.within(0.98, 1.05);
  });

  it('lets a caller take what is left, without a debt', () => {
    const bucket = TokenBucket.full(1_000, 100, 0);
    expect([bucket.take(70, 0), bucket.take(70, 0), bucket.take(70, 10)]).to.deep.equal([70, 30, 10]);
    expect(bucket.debt(10)).to.equal(0);
    bucket.charge(50, 10);
    expect(bucket.take(70, 10)).to.equal(0);
  });

  it('allows only a short burst, and then waits', () => {
    const bucket = new TokenBucket();
    bucket.setRate(1_000, 0);
    expect(bucket.waitMs(60_000)).to.equal(0);
    bucket.charge(1_100, 60_000);
    expect(bucket.waitMs(60_000), '100 ms were saved').to.equal(1_000);
    expect(bucket.waitMs(61_000)).to.equal(0);
  });

  it('has no limit before a rate is set and after it is removed', () => {
    const bucket = new TokenBucket();
    bucket.charge(1e12, 0);
    expect(bucket.waitMs(0)).to.equal(0);
    bucket.setRate(10, 0);
    bucket.charge(1e6, 0);
    expect(bucket.waitMs(0)).to.equal(100_000_000);
    bucket.setRate(Infinity, 0);
    expect(bucket.waitMs(0)).to.equal(0);
  });

  it('allows at most the rate, the burst and one overdraft over any period', () => {
    fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 1000 }),
        fc.array(fc.tuple(fc.nat(300), fc.nat(500)), { maxLength: 60 }),
        (rate, steps) => {
          const bucket = TokenBucket.full(rate, 1_000, 0);
          let nowMs = 0;
          let passed = 0;
          for (const [pauseMs, amount] of steps) {
            nowMs += pauseMs;
            if (bucket.waitMs(nowMs) > 0) continue;
            expect(passed).to.be.at.most(rate + (rate * nowMs) / 1000 + 1e-6);
            bucket.charge(amount, nowMs);
            passed += amount;
          }
        },
      ),
    );
  });

  it('returns the time until the debt is paid', () => {
    const bucket = TokenBucket.full(100, 1_000, 0);
    bucket.charge(300, 0);
    expect(bucket.waitMs(0)).to.equal(2000);
    expect(bucket.waitMs(1500)).to.equal(500);
    expect(bucket.waitMs(2000)).to.equal(0);
    expect(bucket.isFull(2900)).to.equal(false);
    expect(bucket.isFull(3000)).to.equal(true);
  });

  it('never returns a time that does not fit into a timer or a response', () => {
    const bucket = TokenBucket.full(1, 1_000, 0);
    bucket.charge(2 ** 40, 0);
    expect(bucket.waitMs(0)).to.equal(2 ** 31 - 1);
  });
});
