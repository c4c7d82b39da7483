// The window of a consumer follows its pace, however it acknowledges.
import { expect } from 'chai';
import { DeliveryWindow, type SentRecords, type WindowLimits } from '../../src/records/delivery-window.ts';

const LIMITS = { minRecords: 2, maxRecords: 10_000, maxBytes: Infinity, processingTimeoutMs: 300_000 };

/** Returns how many of the `held` records the client acknowledges next, and after how many ms. */
type Pace = (held: number, step: number) => readonly [number, number];

/** Returns how many records the client has after `steps` acknowledgements. */
function heldAfter(steps: number, pace: Pace, limits: Partial<WindowLimits> = {}): number {
  const window = new DeliveryWindow({ ...LIMITS, ...limits });
  const held: SentRecords[] = [];
  for (let step = 0, nowMs = 0; ; step++) {
    for (let { records } = window.room; records > 0 && window.room.bytes > 0; records--) {
      held.push({
        count: 1,
        bytes: 100,
        sentMs: nowMs,
        standing: 'queued',
        acknowledgedBefore: window.acknowledgedCount,
      });
      window.add(held.at(-1)!);
    }
    if (step === steps) return held.length;
    const [count, ms] = pace(held.length, step);
    window.acknowledge(held.splice(0, count), (nowMs += ms));
  }
}

describe('the window of a consumer', () => {
  it('holds about a second of work', () => {
    expect(heldAfter(500, () => [1, 20])).to.be.within(25, 60);
    expect(heldAfter(500, () => [1, 30_000])).to.be.within(2, 3);
    expect(heldAfter(50, (held) => [held, 20 * held])).to.be.within(40, 70);
  });

  it('opens within four round trips for a fast client at a distance', () => {
    expect(heldAfter(4, (held) => [held, 100])).to.equal(10_000);
  });

  it('grows for a client that acknowledges on a timer, whenever the first tick comes', () => {
    for (const firstMs of [10, 1_000, 2_500, 5_000])
      expect(
        heldAfter(25, (held, step) => [held, step === 0 ? firstMs : 5_000]),
        `${firstMs}`,
      ).to.be.above(1_000);
  });

  it('shrinks when the client becomes slow', () => {
    expect(heldAfter(2_000, (_, step) => [1, step < 500 ? 2 : 500])).to.be.within(2, 6);
  });

  it('keeps the limits of the client', () => {
    const fast: Pace = (held) => [held, 1];
    expect(heldAfter(9, fast, { maxRecords: 3 })).to.equal(3);
    expect(heldAfter(9, fast, { maxBytes: 450 })).to.equal(5);
    expect(heldAfter(9, () => [1, 9_000], { minRecords: 100 })).to.equal(100);
  });
});
