import { expect } from 'chai';
import { ScheduledClock, TURN_MS, WorkScheduler } from '@tidemark/async';
import type { Clock } from '@tidemark/core';
import { ManualLoop } from './manual-loop.ts';

describe('a scheduled clock', () => {
  it('runs timers that are due together in order and in turns, unless they are cancelled meanwhile', async () => {
    let nowMs = 0;
    const [loop, due, seen] = [new ManualLoop(), [] as (() => void)[], [] as string[]];
    const real: Clock = {
      wallMs: () => nowMs,
      monotonicMs: () => nowMs,
      setTimer: (_, callback) => (due.push(callback), { cancel: () => undefined }),
    };
    const clock = new ScheduledClock(real, new WorkScheduler(real, loop), 'a', 'begun');
    const timers = ['a', 'b', 'c'].map((name) =>
      clock.setTimer(0, () => {
        seen.push(name);
        nowMs += TURN_MS;
      }),
    );
    for (const callback of due) callback();
    timers[1]!.cancel();
    while (!loop.isIdle) {
      seen.push('|');
      await loop.turn();
    }
    expect(seen.join(' ')).to.equal('| a | c |');
  });
});
