import { expect } from 'chai';
import { fingerprintRecord } from '@tidemark/record';
import { FingerprintWindow } from '../../src/record-ids/fingerprint-window.ts';

const WINDOW_MS = 120_000;
const fingerprint = (id: number) => fingerprintRecord(7, null, Buffer.from(`order-${id}`));

describe('FingerprintWindow', () => {
  for (const perSecond of [100, 10_000]) {
    it(`knows ${perSecond} IDs per second for their window, in 25 bytes each${perSecond > 100 ? ' @extended' : ''}`, () => {
      let [sizeBytes, peakBytes] = [0, 0];
      const window = new FingerprintWindow(
        (bytes) => (peakBytes = Math.max(peakBytes, (sizeBytes += bytes))),
      );
      const count = (perSecond * WINDOW_MS) / 1_000;
      for (let id = 0; id < 2 * count; id++) {
        const nowMs = Math.floor((1_000 * id) / perSecond);
        const added = fingerprint(id);
        if (window.has(added)) expect.fail(`${id} was never added`);
        window.add(added, id, nowMs, WINDOW_MS);
        if (id % 97 !== 0) continue;
        window.dropBefore(nowMs - WINDOW_MS);
        if (!window.has(fingerprint(Math.max(0, id - count)))) expect.fail(`forgotten early at ${id}`);
        if (window.has(fingerprint(id - Math.ceil(1.13 * count)))) expect.fail(`kept too long at ${id}`);
      }
      expect(peakBytes / count).to.be.below(25);
      window.dropBefore(Infinity);
      expect(sizeBytes).to.equal(0);
    });
  }

  it('keeps the first offset of an ID, also beyond 32 bits', () => {
    for (const offset of [0, 2 ** 31, 2 ** 32 - 1, 2 ** 50 + 3]) {
      const window = new FingerprintWindow(() => undefined);
      for (let copy = 0; copy < 20; copy++) window.add(fingerprint(1), offset + copy, 0, WINDOW_MS);
      expect(window.offsetOf(fingerprint(1), offset + 1e9)).to.equal(offset);
      expect(window.offsetOf(fingerprint(2), offset + 1e9)).to.equal(undefined);
    }
  });

  it('tells a missing key from an empty one, and a key from the start of the ID', () => {
    const pairs = [
      [null, 'ab'],
      ['', 'ab'],
      ['a', 'b'],
      ['b', 'a'],
    ] as const;
    const all = pairs.map(([key, id]) =>
      fingerprintRecord(0, key === null ? null : Buffer.from(key), Buffer.from(id)).join(),
    );
    expect(new Set(all).size).to.equal(pairs.length);
  });
});
