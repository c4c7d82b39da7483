import { expect } from 'chai';
import { ByteRate } from '../src/index.ts';

describe('a replication quota (KIP-73)', () => {
  it('enforces its rate, whatever the size of a request', () => {
    const quota = new ByteRate();
    quota.setRate(1_000_000, 0);
    let nowMs = 0;
    let taken = 0;
    while (nowMs < 10_000) {
      const waitMs = quota.waitMs(nowMs);
      if (waitMs > 0) {
        nowMs += waitMs;
        continue;
      }
      const bytes = 1 + ((taken * 7919) % 300_000);
      quota.charge(bytes, nowMs);
      taken += bytes;
      nowMs += 1;
    }
    expect(taken / 10_000_000).to.be.within(0.98, 1.05);
  });

  it('allows only a short burst, and then waits', () => {
    const quota = new ByteRate();
    quota.setRate(1_000, 0);
    expect(quota.waitMs(60_000)).to.equal(0);
    quota.charge(1_100, 60_000);
    expect(quota.waitMs(60_000), '100 ms were saved').to.equal(1_000);
    expect(quota.waitMs(61_000)).to.equal(0);
  });

  it('has no limit before a rate is set and after it is removed', () => {
    const quota = new ByteRate();
    quota.charge(1e12, 0);
    expect(quota.waitMs(0)).to.equal(0);
    quota.setRate(10, 0);
    quota.charge(1e6, 0);
    expect(quota.waitMs(0)).to.equal(100_000_000);
    quota.setRate(Infinity, 0);
    expect(quota.waitMs(0)).to.equal(0);
  });
});
