import { expect } from 'chai';
import { SilenceTimer, type SilenceTimerOptions } from '@tidemark/async';
import { SimClock } from '@tidemark/simulation';

function start(options: Partial<SilenceTimerOptions> = {}) {
  const clock = new SimClock();
  const lostMs: number[] = [];
  const timer = new SilenceTimer({
    clock,
    intervalMs: 100,
    isLost: (silentIntervals) => silentIntervals >= 3,
    onLost: () => lostMs.push(clock.monotonicMs()),
    ...options,
  });
  return { clock, timer, lostMs };
}

describe('a silence timer', () => {
  it('starts over with a sign of life, and reports the loss once', async () => {
    const { clock, timer, lostMs } = start();
    await clock.advance(250);
    timer.heard();
    await clock.advance(5_000);
    expect(lostMs).to.deep.equal([600]);
  });

  it('counts a late check as one interval', async () => {
    const delaysMs = [100, 4_000, 100];
    const { clock, lostMs } = start({ intervalMs: () => delaysMs.shift()! });
    await clock.advance(5_000);
    expect(lostMs).to.deep.equal([4_200]);
  });

  it('can be cancelled from within a check', async () => {
    const { clock, timer, lostMs } = start({ onCheck: () => timer.cancel() });
    await clock.advance(5_000);
    expect(lostMs).to.deep.equal([]);
  });
});
