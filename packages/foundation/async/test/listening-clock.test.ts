import { expect } from 'chai';
import { DelayMeter, ListeningClock } from '../src/listening-clock.ts';
import { ManualClock } from './manual-clock.ts';

function started() {
  const clock = new ManualClock();
  const listening = new ListeningClock(clock);
  listening.start(200);
  const firedAtMs: number[] = [];
  const timer = listening.setTimer(1_000, () => firedAtMs.push(clock.monotonicMs()));
  return { clock, listening, firedAtMs, timer };
}

describe('the listening clock', () => {
  it('runs like its clock while the event loop is on time', async () => {
    const { clock, listening, firedAtMs } = started();
    await clock.advance(1_050);
    expect([listening.monotonicMs(), listening.delayedMs, firedAtMs]).to.deep.equal([1_050, 0, [1_000]]);
  });

  it('counts a pause as one and a half ticks, also before the next tick has run', async () => {
    const { clock, listening, firedAtMs } = started();
    const delays = new DelayMeter(listening);
    clock.stall(10_000);
    expect([listening.monotonicMs(), delays.take(), delays.take()]).to.deep.equal([300, 9_700, 0]);
    await clock.advance(2_000);
    expect([firedAtMs, delays.take()]).to.deep.equal([[10_700], 0]);
  });

  it('lets a timeout expire although every turn is late', async () => {
    const { clock, firedAtMs } = started();
    for (let turn = 0; turn < 5; turn++) {
      clock.stall(600);
      await clock.advance(0);
    }
    expect(firedAtMs).to.deep.equal([2_400]);
  });

  it('leaves no timer behind, and does not stop once it is closed', async () => {
    const { clock, listening, timer } = started();
    clock.stall(10_000);
    await clock.advance(0);
    timer.cancel();
    listening.close();
    expect(clock.timerCount).to.equal(0);
    await clock.advance(5_000);
    expect(listening.monotonicMs()).to.equal(5_300);
  });
});
