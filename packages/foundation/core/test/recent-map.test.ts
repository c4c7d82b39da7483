import { expect } from 'chai';
import { RecentMap } from '../src/recent-map.ts';

describe('RecentMap', () => {
  it('removes the entry that was set longest ago when it is full', () => {
    const map = new RecentMap<string, number>(2, () => false);
    for (const [at, key] of ['a', 'b', 'a', 'c'].entries()) map.set(key, at);
    expect(['a', 'b', 'c'].map((key) => map.get(key))).to.deep.equal([2, undefined, 3]);
  });

  it('does not grow with keys that are never used again', () => {
    let nowMs = 0;
    const map = new RecentMap<number, number>(1_000, (setMs) => nowMs - setMs >= 10);
    for (; nowMs < 100; nowMs++) map.set(nowMs, nowMs);
    expect([map.size, map.get(89), map.get(90)]).to.deep.equal([10, undefined, 90]);
  });
});
